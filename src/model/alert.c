#include "model/alert.h"

const struct field alert_receiver_fields[] = {
	FIELD(1, alert_receiver, account, "account", 0),
	FIELD(2, alert_receiver, name, "name", 0),
	FIELD(3, alert_receiver, host, "host", 0),
	FIELD(4, alert_receiver, url, "url", FIELD_SECRET | FIELD_OMIT_EMPTY),
	FIELD(5, alert_receiver, sealed, "sealed", FIELD_SECRET | FIELD_NO_JSON),
	FIELD(6, alert_receiver, heartbeat, "heartbeat", 0),
	FIELD(7, alert_receiver, period_s, "period_s", 0),
	FIELD(8, alert_receiver, created, "created", 0),
	FIELD(9, alert_receiver, sent, "sent", FIELD_OMIT_EMPTY),
	FIELD(10, alert_receiver, error, "error", FIELD_OMIT_EMPTY),
	FIELD(11, alert_receiver, open, "open", 0),
	FIELD_KEEP_UNKNOWN(alert_receiver, unknown),
	FIELD_END,
};

const struct field alert_report_fields[] = {
	FIELD(1, alert_report, account, "account", 0),
	FIELD(2, alert_report, name, "name", 0),
	FIELD(3, alert_report, receiver_created, "receiver_created", 0),
	FIELD(4, alert_report, sequence, "sequence", 0),
	FIELD_LIST(5, alert_report, open, "open", 0, problem_fields, struct problem),
	FIELD(6, alert_report, sent, "sent", 0),
	FIELD(7, alert_report, error, "error", 0),
	FIELD(8, alert_report, losses_sent, "losses_sent", FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(alert_report, unknown),
	FIELD_END,
};

const struct field alert_silence_fields[] = {
	FIELD(1, alert_silence, name, "name", 0),
	FIELD(2, alert_silence, seconds, "seconds", 0),
	FIELD(3, alert_silence, until, "until", 0),
	FIELD_END,
};

const struct field alert_list_fields[] = {
	FIELD_LIST(0, alert_list, receivers, "receivers", 0, alert_receiver_fields,
	           struct alert_receiver),
	FIELD_LIST(0, alert_list, silences, "silences", 0, alert_silence_fields,
	           struct alert_silence),
	FIELD_END,
};
