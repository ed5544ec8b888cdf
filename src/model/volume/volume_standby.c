#include "model/volume/volume_standby.h"

const struct field volume_standby_fields[] = {
	FIELD(1, volume_standby, account, "account", 0),
	FIELD(2, volume_standby, volume, "volume", 0),
	FIELD(3, volume_standby, home, "home", 0),
	FIELD(4, volume_standby, node, "node", 0),
	FIELD(5, volume_standby, id, "id", 0),
	FIELD(6, volume_standby, wanted, "wanted", 0),
	FIELD(7, volume_standby, done, "done", 0),
	FIELD(8, volume_standby, snapshot, "snapshot", 0),
	FIELD(9, volume_standby, fetching, "fetching", 0),
	FIELD(10, volume_standby, error, "error", 0),
	FIELD(11, volume_standby, failures, "failures", 0),
	FIELD(12, volume_standby, retry, "retry", 0),
	FIELD(13, volume_standby, absent, "absent", 0),
	FIELD(14, volume_standby, full, "full", 0),
	FIELD(15, volume_standby, full_since, "full_since", 0),
	FIELD(16, volume_standby, problem, "problem", 0),
	FIELD_KEEP_UNKNOWN(volume_standby, unknown),
	FIELD_END,
};
