#include "model/keys.h"

#include "model/account/accesskey.h"
#include "model/account/account.h"
#include "model/account/invitation.h"
#include "model/intent.h"
#include "model/network/address_use.h"
#include "model/network/port_block.h"
#include "model/alert.h"
#include "model/node/authority.h"
#include "model/backup/backup.h"
#include "model/billing/billing.h"
#include "model/object/bucket.h"
#include "model/door/door.h"
#include "model/network/fabric.h"
#include "model/node/disk_holding.h"
#include "model/node/failover.h"
#include "model/network/firewall.h"
#include "model/container/health.h"
#include "model/image/image.h"
#include "model/container/initial_files.h"
#include "model/container/instance.h"
#include "model/object/job.h"
#include "model/account/loss.h"
#include "model/volume/migration.h"
#include "model/volume/drbd_volume.h"
#include "model/object/object.h"
#include "model/container/listing.h"
#include "model/node/group.h"
#include "model/node/node_kind.h"
#include "model/project/operation.h"
#include "model/billing/package.h"
#include "model/network/pool.h"
#include "model/project/project.h"
#include "model/account/rbac.h"
#include "model/volume/removed_volume.h"
#include "model/node/room.h"
#include "model/object/s3_setting.h"
#include "model/account/sealed_credential.h"
#include "model/service/secret.h"
#include "model/service/service.h"
#include "model/service/task_ended.h"
#include "model/service/service_endpoint.h"
#include "model/account/session.h"
#include "model/node/shutdown.h"
#include "model/account/tenancy.h"
#include "model/billing/usage.h"
#include "model/volume/volume_default.h"
#include "model/volume/volume_restore.h"
#include "model/volume/volume_snapshot.h"
#include "model/volume/volume_standby.h"
#include "model/volume/write_tracking.h"

const struct key_kind key_kinds[] = {
	{ "a/", "account",         account_fields,     sizeof(struct account), KIND_OPERATORS_LOGIN, SEEN_BY_GROUP },
	{ "k/", "key",             account_key_fields, sizeof(struct account_key), KIND_OPERATORS_LOGIN, SEEN_BY_GROUP },
	{ "K/", "key-account",     NULL, 0, 0, SEEN_BY_MANAGERS },
	{ KEY_USER "/", "user",    rbac_entry_fields,  sizeof(struct rbac_entry), KIND_OF_ACCOUNT, SEEN_BY_MANAGERS },
	{ KEY_ROLE "/", "role",    rbac_entry_fields,  sizeof(struct rbac_entry), KIND_OF_ACCOUNT, SEEN_BY_MANAGERS },
	{ KEY_POLICY "/", "policy", rbac_entry_fields, sizeof(struct rbac_entry), KIND_OF_ACCOUNT, SEEN_BY_MANAGERS },
	{ KEY_USER_KEY "/", "user-key", account_key_fields, sizeof(struct account_key), KIND_OF_ACCOUNT, SEEN_BY_MANAGERS },
	{ KEY_ACCESSKEY "/", "access-key", accesskey_public_fields, sizeof(struct accesskey), KIND_OF_ACCOUNT, SEEN_BY_MANAGERS },
	{ KEY_ALERT_RECEIVER "/", "alert-receiver", alert_receiver_fields, sizeof(struct alert_receiver), KIND_OF_ACCOUNT, SEEN_BY_MANAGERS },
	{ KEY_ALERT_REPORT "/", "alert-report", alert_report_fields, sizeof(struct alert_report), KIND_OF_ACCOUNT, SEEN_BY_MANAGERS },
	{ KEY_ALERT_SILENCE "/", "alert-silence", alert_silence_fields, sizeof(struct alert_silence), KIND_OF_ACCOUNT, SEEN_BY_MANAGERS },
	{ KEY_LOSS "/", "loss", loss_fields, sizeof(struct loss), KIND_OF_ACCOUNT, SEEN_BY_MANAGERS },
	{ KEY_SECRET "/", "secret", secret_fields, sizeof(struct secret), KIND_OF_ACCOUNT, SEEN_BY_GROUP },
	{ KEY_SECRET_DATA "/", "secret-data", secret_data_fields, sizeof(struct secret_data), KIND_OF_ACCOUNT, SEEN_BY_GROUP },
	{ KEY_ROLE_TAGS "/", "role-tags", role_tags_fields, sizeof(struct role_tags), KIND_OF_ACCOUNT, SEEN_BY_MANAGERS },
	{ KEY_VLAN "/", "vlan",    fabric_vlan_fields, sizeof(struct fabric_vlan), KIND_OF_ACCOUNT, SEEN_BY_GROUP },
	{ "c/", "container",       container_fields,   sizeof(struct container), 0, SEEN_BY_GROUP },
	{ "C/", "container-owner", NULL, 0, 0, SEEN_BY_OWNER },
	{ "n/", "name",            NULL, 0, 0, SEEN_BY_GROUP },
	{ "b/", "bytes",           NULL, 0, 0, SEEN_BY_GROUP },
	{ "w/", "work",            NULL, 0, 0, SEEN_BY_NODE },
	{ "h/", "health",          health_fields,      sizeof(struct health), 0, SEEN_BY_GROUP },
	{ "f/", "initial-files",   initial_chunk_fields, sizeof(struct initial_chunk), 0, SEEN_BY_GROUP },
	{ "l/", "instance",        instance_fields,    sizeof(struct instance), 0, SEEN_BY_GROUP },
	{ "L/", "tombstone",       container_fields,   sizeof(struct container), 0, SEEN_BY_MANAGERS },
	{ "x/", "exec",            exec_fields,        sizeof(struct exec), 0, SEEN_BY_GROUP },
	{ "i/", "image",           image_fields,       sizeof(struct image), KIND_SYSTEM_IMAGES, SEEN_BY_GROUP },
	{ "H/", "image-copy",      NULL, 0, KIND_SYSTEM_IMAGES, SEEN_BY_GROUP_2 },
	{ "t/", "tag",             image_tag_fields,   sizeof(struct image_tag), KIND_SYSTEM_IMAGES, SEEN_BY_GROUP },
	{ KEY_LISTING "/", "listing", listing_fields,  sizeof(struct listing), 0, SEEN_BY_MANAGERS },
	{ "v/", "volume",          volume_fields,      sizeof(struct volume), 0, SEEN_BY_GROUP },
	{ KEY_JOB "/", "job", job_fields, sizeof(struct job), 0, SEEN_BY_MANAGERS },
	{ KEY_JOB_ITEM "/", "job item", job_item_fields, sizeof(struct job_item), 0, SEEN_BY_MANAGERS },
	{ KEY_SERVICE "/", "service", service_fields, sizeof(struct service), 0, SEEN_BY_GROUP },
	{ KEY_TASK_TEMPLATE "/", "task-template", task_template_fields, sizeof(struct task_template), 0, SEEN_BY_GROUP },
	{ KEY_TASK "/", "task", task_fields, sizeof(struct task), 0, SEEN_BY_GROUP },
	{ KEY_ENDPOINT "/", "service-endpoint", service_endpoint_fields, sizeof(struct service_endpoint), 0, SEEN_BY_GROUP },
	{ KEY_TASK_SERVING "/", "task-serving", backend_fields, sizeof(struct backend), 0, SEEN_BY_GROUP },
	{ KEY_SERVICE_DUE "/", "service-due", NULL, 0, 0, SEEN_BY_MANAGERS },
	{ KEY_TASK_DRAINING "/", "task-draining", NULL, 0, 0, SEEN_BY_GROUP },
	{ KEY_TASK_SURVEYED "/", "task-surveyed", NULL, 0, KIND_NOT_RESTORED, SEEN_BY_GROUP },
	{ KEY_TASK_ENDED "/", "task-ended", NULL, 0, 0, SEEN_BY_GROUP },
	{ KEY_SERVICE_LOAD "/", "service-loads", service_loads_fields, sizeof(struct service_loads), KIND_NOT_RESTORED, SEEN_BY_NODE },
	{ KEY_SCALES_BY_CPU "/", "service-by-cpu", NULL, 0, 0, SEEN_BY_GROUP },
	{ KEY_TASK_RELEASE "/", "task-release", task_release_fields, sizeof(struct task_release), KIND_NOT_RESTORED, SEEN_BY_NODE },
	{ KEY_PROJECT "/", "project", project_record_fields, sizeof(struct project_record), KIND_OF_ACCOUNT, SEEN_BY_GROUP },
	{ KEY_RELEASE "/", "release", release_record_fields, sizeof(struct release_record), KIND_OF_ACCOUNT, SEEN_BY_MANAGERS },
	{ KEY_INTENT "/", "intent", intent_fields, sizeof(struct intent), KIND_OF_ACCOUNT | KIND_NOT_RESTORED, SEEN_BY_MANAGERS },
	{ KEY_DEPLOYING "/", "deploying", deploy_begin_fields, sizeof(struct deploy_begin), KIND_OF_ACCOUNT, SEEN_BY_MANAGERS },
	{ KEY_OPERATION "/", "operation", operation_fields, sizeof(struct operation), KIND_OF_ACCOUNT, SEEN_BY_MANAGERS },
	{ KEY_OPERATION_REQUEST "/", "operation-request", operation_request_fields, sizeof(struct operation_request), KIND_OF_ACCOUNT, SEEN_BY_MANAGERS },
	{ KEY_SWARM "/", "swarm", NULL, 0, 0, SEEN_BY_MANAGERS },
	{ KEY_MIGRATION "/", "migration", migration_fields, sizeof(struct migration), 0, SEEN_BY_GROUP },
	{ KEY_SNAPSHOT_PLAN "/", "snapshot-plan", snapshot_plan_fields, sizeof(struct snapshot_plan), 0, SEEN_BY_GROUP },
	{ KEY_RESTORE "/", "restore", volume_restore_fields, sizeof(struct volume_restore), 0, SEEN_BY_GROUP },
	{ KEY_STANDBY "/", "standby", volume_standby_fields, sizeof(struct volume_standby), KIND_NOT_RESTORED, SEEN_BY_GROUP },
	{ KEY_DRBD_VOLUME "/", "mirror", drbd_volume_public_fields, sizeof(struct drbd_volume), KIND_NOT_RESTORED, SEEN_BY_GROUP },
	{ KEY_DRBD_DISCARD "/", "discarded-copy", NULL, 0, KIND_NOT_RESTORED, SEEN_BY_NODE },
	{ KEY_ABSENCE "/", "absence", NULL, 0, KIND_NOT_RESTORED, SEEN_BY_ALL },
	{ KEY_HANDOVER "/", "volume-handover", volume_handover_fields, sizeof(struct volume_handover), KIND_NOT_RESTORED, SEEN_BY_GROUP_2 },
	{ KEY_REMOVED "/", "removed-volume", removed_volume_fields, sizeof(struct removed_volume), KIND_OF_ACCOUNT | KIND_NOT_RESTORED, SEEN_BY_GROUP },
	{ KEY_ORPHAN "/", "orphan", NULL, 0, 0, SEEN_BY_GROUP_2 },
	{ "N/", "network",         network_fields,     sizeof(struct network), 0, SEEN_BY_GROUP },
	{ "A/", "address",         NULL, 0, 0, SEEN_BY_CONTAINER },
	{ "q/", "address-rest",    NULL, 0, 0, SEEN_BY_MANAGERS },
	{ "O/", "stale-instance",  stale_instance_fields, sizeof(struct stale_instance), 0, SEEN_BY_NODE },
	{ "I/", "pool",            pool_fields,        sizeof(struct pool), 0, SEEN_BY_ALL },
	{ "J/", "pool-link",       pool_link_fields,   sizeof(struct pool_link), 0, SEEN_BY_ALL },
	{ "j/", "foreign-address", NULL, 0, 0, SEEN_BY_ALL },
	{ KEY_ADDRESS_USE "/", "address-use", address_use_fields, sizeof(struct address_use), 0, SEEN_BY_MANAGERS },
	{ KEY_PORT_BLOCK "/", "port-block", port_use_fields, sizeof(struct port_use), 0, SEEN_BY_NODE },
	{ KEY_PORT_USE "/", "port-use", port_use_fields, sizeof(struct port_use), 0, SEEN_BY_MANAGERS },
	{ "M/", "mac",             NULL, 0, 0, SEEN_BY_MANAGERS },
	{ "P/", "port",            NULL, 0, KIND_CHANGES_HANDS, SEEN_BY_CONTAINER },
	{ "u/", "uid-range",       NULL, 0, 0, SEEN_BY_NODE },
	{ "p/", "package",         package_fields,     sizeof(struct package), 0, SEEN_BY_ALL },
	{ "d/", "node",            node_fields,        sizeof(struct node), 0, SEEN_BY_ALL },
	{ "D/", "leaving-node",    node_fields,        sizeof(struct node), KIND_NOT_RESTORED, SEEN_BY_ALL },
	{ KEY_LAST_GROUP "/", "last-group", NULL, 0, KIND_NOT_RESTORED, SEEN_BY_MANAGERS },
	{ KEY_CHANGING_GROUP "/", "changing-group", NULL, 0, 0, SEEN_BY_MANAGERS },
	{ KEY_REGROUPING "/", "regrouping", NULL, 0, 0, SEEN_BY_MANAGERS },
	{ KEY_HOSTED "/", "hosted", NULL, 0, KIND_NOT_RESTORED, SEEN_BY_GROUP_2 },
	{ KEY_COMMIT_PERMIT "/", "commit-permit", commit_permit_fields, sizeof(struct commit_permit), KIND_NOT_RESTORED, SEEN_BY_GROUP_2 },
	{ "R/", "room",            node_room_fields,   sizeof(struct node_room), 0, SEEN_BY_NODE },
	{ KEY_DISK_HOLDING "/", "disk-holding", disk_holding_fields, sizeof(struct disk_holding), KIND_OF_ACCOUNT | KIND_NOT_RESTORED, SEEN_BY_GROUP },
	{ "F/", "room-order",      NULL, 0, KIND_NOT_RESTORED, SEEN_BY_MANAGERS },
	{ "S/", "spread",          NULL, 0, 0, SEEN_BY_GROUP },
	{ "Z/", "node-address",    NULL, 0, 0, SEEN_BY_NETWORK },
	{ KEY_OBJECT, "object", object_fields, sizeof(struct object), 0, SEEN_BY_MANAGERS },
	{ KEY_BLOB, "blob", blob_fields, sizeof(struct blob), KIND_CHANGES_HANDS, SEEN_BY_HOLDERS },
	{ KEY_GROUP, "blob-group", blob_group_fields, sizeof(struct blob_group), 0, SEEN_BY_MANAGERS },
	{ KEY_MEMBER, "blob-in-group", NULL, 0, 0, SEEN_BY_MANAGERS },
	{ KEY_GARBAGE, "garbage", blob_garbage_fields, sizeof(struct blob_garbage), 0, SEEN_BY_NODE },
	{ KEY_EXPIRY, "expiry", NULL, 0, 0, SEEN_BY_MANAGERS },
	{ KEY_STORED, "object-usage", object_usage_fields, sizeof(struct object_usage), 0, SEEN_BY_GROUP },
	{ KEY_DISK, "blob-disk", blob_disk_fields, sizeof(struct blob_disk), KIND_CAN_WAIT, SEEN_BY_ALL },
	{ KEY_BUCKET, "bucket", bucket_public_fields, sizeof(struct bucket), 0, SEEN_BY_MANAGERS },
	{ KEY_S3_SETTING "/", "s3-setting", NULL, 0, 0, SEEN_BY_MANAGERS },
	{ KEY_S3_NAME "/", "s3-name", NULL, 0, 0, SEEN_BY_MANAGERS },
	{ KEY_BACKUP, "backup", backup_status_fields, sizeof(struct backup_status), 0, SEEN_BY_MANAGERS },
	{ KEY_STORAGE, "storage", storage_fields, sizeof(struct storage), 0, SEEN_BY_ALL },
	{ "fr/", "fwrule",         fwrule_fields,      sizeof(struct fwrule), KIND_OF_ACCOUNT, SEEN_BY_GROUP },
	{ "fg/", "guarded",        NULL, 0, 0, SEEN_BY_GROUP },
	{ KEY_AUTHORITY, "authority", authority_fields, sizeof(struct authority), 0, SEEN_BY_ALL },
	{ KEY_AUTHORITY_CERTIFICATES, "authority-certificates", NULL, 0, 0, SEEN_BY_ALL },
	{ KEY_AUTHORITY_KEYS "/", "authority-keys", NULL, 0, KIND_NOT_RESTORED, SEEN_BY_NODE },
	{ KEY_INVITATION "/", "invitation", account_invitation_fields, sizeof(struct account_invitation), KIND_NOT_RESTORED, SEEN_BY_MANAGERS },
	{ "T/", "join-token",      join_token_fields,  sizeof(struct join_token), KIND_NOT_RESTORED, SEEN_BY_MANAGERS },
	{ KEY_DOOR, "door", door_fields, sizeof(struct door), 0, SEEN_BY_ALL },
	{ KEY_DOOR_SEALED, "door-sealed", sealed_credential_fields, sizeof(struct sealed_credential), 0, SEEN_BY_MANAGERS },
	{ KEY_DOOR_ACCOUNT "/", "door-account-note", NULL, 0, KIND_OF_ACCOUNT, SEEN_BY_MANAGERS },
	{ "door/", "door-note", NULL, 0, 0, SEEN_BY_MANAGERS },
	{ KEY_DOOR_BACKEND "/", "backend", door_backend_fields, sizeof(struct door_backend), 0, SEEN_BY_MANAGERS },
	{ KEY_CERTIFICATE "/", "certificate", certificate_fields, sizeof(struct certificate), 0, SEEN_BY_MANAGERS },
	{ KEY_SITE_FAILING "/", "failing-site", NULL, 0, KIND_OF_ACCOUNT | KIND_NOT_RESTORED, SEEN_BY_MANAGERS },
	{ KEY_HTPASSWD "/", "htpasswd-note", NULL, 0, KIND_OF_ACCOUNT, SEEN_BY_MANAGERS },
	{ KEY_DOMAIN "/", "domain", NULL, 0, KIND_OF_ACCOUNT, SEEN_BY_MANAGERS },
	{ KEY_ORDERS "/", "order-allowance", NULL, 0, KIND_OF_ACCOUNT, SEEN_BY_MANAGERS },
	{ KEY_SESSION "/", "session", portal_session_fields, sizeof(struct portal_session), KIND_OF_ACCOUNT | KIND_NOT_RESTORED, SEEN_BY_MANAGERS },
	{ "Y/", "usage-hour",      usage_total_fields, sizeof(struct usage_total), 0, SEEN_BY_MANAGERS },
	{ "y/", "usage-day",       usage_total_fields, sizeof(struct usage_total), 0, SEEN_BY_MANAGERS },
	{ KEY_USAGE_SEEN "/", "usage-seen",      usage_seen_fields,  sizeof(struct usage_seen), 0, SEEN_BY_NODE },
	{ KEY_TALLY, "tally",      tally_fields,       sizeof(struct tally), 0, SEEN_BY_MANAGERS },
	{ KEY_CHARGE, "charge",    charge_fields,      sizeof(struct charge), 0, SEEN_BY_MANAGERS },
	{ KEY_PRICES, "prices",    price_history_fields, sizeof(struct price_history), 0, SEEN_BY_MANAGERS },
	{ KEY_BILLING, "billing",  billing_fields,     sizeof(struct billing), 0, SEEN_BY_MANAGERS },
	{ "e/", "event",           event_fields,       sizeof(struct event), 0, SEEN_BY_EVENT },
	{ "m/cluster", "cluster",  cluster_fields,     sizeof(struct cluster), KIND_CAN_WAIT, SEEN_BY_ALL },
	{ KEY_TENANCY, "tenancy",  tenancy_fields,     sizeof(struct tenancy), 0, SEEN_BY_ALL },
	{ KEY_GROUPS, "meta", NULL, 0, 0, SEEN_BY_ALL },
	{ KEY_BYTES_COUNT_SINCE, "meta", NULL, 0, 0, SEEN_BY_ALL },
	{ KEY_DEFAULT_SNAPSHOT, "meta", NULL, 0, 0, SEEN_BY_ALL },
	{ KEY_KEEP_REMOVED, "meta", NULL, 0, 0, SEEN_BY_ALL },
	{ KEY_TRACK_WRITES, "meta", NULL, 0, 0, SEEN_BY_ALL },
	{ "m/door-source", "meta", NULL, 0, 0, SEEN_BY_ALL },
	{ KEY_ENDPOINTS_CHANGED, "meta", NULL, 0, KIND_CAN_WAIT, SEEN_BY_ALL },
	{ KEY_EVENT_GAP, "meta", NULL, 0, KIND_CAN_WAIT, SEEN_BY_ALL },
	{ "m/", "meta",            NULL, 0, 0, SEEN_BY_MANAGERS },
	{ 0 }
};

const struct key_kind *key_kind_of(struct str key)
{
	for (const struct key_kind *k = key_kinds; k->prefix; k++)
		if (str_starts(key, str_of(k->prefix)))
			return k;
	return NULL;
}

struct str (key_make)(struct arena *a, const char *prefix, struct str p1, struct str p2, struct str p3)
{
	if (!p2.p)
		return arena_printf(a, "%s/%.*s", prefix, STR_ARG(p1));
	if (!p3.p)
		return arena_printf(a, "%s/%.*s/%.*s", prefix, STR_ARG(p1), STR_ARG(p2));
	return arena_printf(a, "%s/%.*s/%.*s/%.*s", prefix, STR_ARG(p1), STR_ARG(p2), STR_ARG(p3));
}

struct str (key_prefix)(struct arena *a, const char *prefix, struct str p1, struct str p2)
{
	if (!p2.p)
		return arena_printf(a, "%s/%.*s/", prefix, STR_ARG(p1));
	return arena_printf(a, "%s/%.*s/%.*s/", prefix, STR_ARG(p1), STR_ARG(p2));
}
