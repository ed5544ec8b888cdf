#include "model/node/disk_holding.h"

const struct field disk_holding_fields[] = {
	FIELD(1, disk_holding, account, "account", 0),
	FIELD(2, disk_holding, node, "node", 0),
	FIELD(3, disk_holding, bytes, "bytes", 0),
	FIELD(4, disk_holding, other, "other", 0),
	FIELD(5, disk_holding, pays, "pays", 0),
	FIELD(6, disk_holding, is_stopped, "stopped", 0),
	FIELD(7, disk_holding, paused, "paused", 0),
	FIELD_KEEP_UNKNOWN(disk_holding, unknown),
	FIELD_END,
};

const struct field disk_holdings_report_fields[] = {
	FIELD_LIST(1, disk_holdings_report, all, "all", 0, disk_holding_fields,
	           struct disk_holding),
	FIELD_END,
};
