#include "model/object/object.h"

static const struct field object_meta_fields[] = {
	FIELD(1, object_meta, type, "type", 0),
	FIELD(2, object_meta, headers, "headers", 0),
	FIELD(3, object_meta, roles, "roles", 0),
	FIELD(4, object_meta, tags, "tags", FIELD_OMIT_EMPTY),
	FIELD(5, object_meta, acl, "acl", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static const struct field object_upload_fields[] = {
	FIELD(1, object_upload, target, "target", 0),
	FIELD(2, object_upload, result, "result", 0),
	FIELD(3, object_upload, size, "size", 0),
	FIELD(4, object_upload, expires, "expires", 0),
	FIELD(125, object_upload, flat, "flat", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static const struct field object_version_fields[] = {
	FIELD(1, object_version, id, "id", 0),
	FIELD(2, object_version, null, "null", 0),
	FIELD(3, object_version, marker, "marker", 0),
	FIELD(4, object_version, superseded, "superseded", 0),
	FIELD_END,
};

static const struct field object_lock_fields[] = {
	FIELD(1, object_lock, mode, "mode", 0),
	FIELD(2, object_lock, hold, "hold", 0),
	FIELD(3, object_lock, until, "until", 0),
	FIELD_END,
};

static const struct field bucket_versioning_fields[] = {
	FIELD(1, bucket_versioning, status, "status", 0),
	FIELD(2, bucket_versioning, lock, "lock", 0),
	FIELD(3, bucket_versioning, mode, "mode", 0),
	FIELD(4, bucket_versioning, days, "days", 0),
	FIELD(5, bucket_versioning, years, "years", 0),
	FIELD_END,
};

const struct field object_fields[] = {
	FIELD(1, object, id, "id", 0),
	FIELD(2, object, directory, "directory", 0),
	FIELD(3, object, size, "size", 0),
	FIELD(4, object, md5, "md5", FIELD_NO_JSON),
	FIELD(5, object, mtime, "mtime", 0),
	FIELD(6, object, copies, "copies", 0),
	FIELD_OBJ(7, object, meta, "meta", 0, object_meta_fields),
	FIELD(8, object, blob, "blob", 0),
	FIELD(9, object, data, "data", FIELD_NO_JSON),
	FIELD_OBJ(10, object, upload, "upload", 0, object_upload_fields),
	FIELD(11, object, parts_etag, "parts_etag", FIELD_OMIT_EMPTY),
	FIELD_OBJ(125, object, version, "version", FIELD_OMIT_EMPTY, object_version_fields),
	FIELD_OBJ(126, object, lock, "lock", FIELD_OMIT_EMPTY, object_lock_fields),
	FIELD_OBJ(127, object, versioning, "versioning", FIELD_OMIT_EMPTY,
	          bucket_versioning_fields),
	FIELD(135, object, checksum, "checksum", FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(object, unknown),
	FIELD_END,
};

const struct field blob_copies_fields[] = {
	FIELD(1, blob_copies, wanted, "wanted", 0),
	FIELD(2, blob_copies, holders, "holders", 0),
	FIELD(3, blob_copies, suspects, "suspects", 0),
	FIELD(4, blob_copies, expendable, "expendable", FIELD_OMIT_EMPTY),
	FIELD(5, blob_copies, group, "group", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static const struct field blob_part_fields[] = {
	FIELD(1, blob_part, id, "id", 0),
	FIELD(2, blob_part, size, "size", 0),
	FIELD(3, blob_part, checksum, "checksum", FIELD_OMIT_EMPTY),
	FIELD(4, blob_part, pack, "pack", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field blob_fields[] = {
	FIELD(1, blob, size, "size", 0),
	FIELD(2, blob, links, "links", 0),
	FIELD(3, blob, charged, "charged", 0),
	FIELD_OBJ(4, blob, copies, "copies", 0, blob_copies_fields),
	FIELD_LIST(5, blob, parts, "parts", 0, blob_part_fields, struct blob_part),
	FIELD(6, blob, packed, "packed", FIELD_OMIT_EMPTY),
	FIELD(7, blob, default_links, "default_links", FIELD_OMIT_EMPTY),
	FIELD(8, blob, disowned, "disowned", FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(blob, unknown),
	FIELD_END,
};

const struct field blob_group_fields[] = {
	FIELD(1, blob_group, id, "id", 0),
	FIELD_OBJ(2, blob_group, copies, "copies", 0, blob_copies_fields),
	FIELD(3, blob_group, blobs, "blobs", 0),
	FIELD(4, blob_group, bytes, "bytes", 0),
	FIELD_KEEP_UNKNOWN(blob_group, unknown),
	FIELD_END,
};

const struct field blob_garbage_fields[] = {
	FIELD(1, blob_garbage, since, "since", 0),
	FIELD(2, blob_garbage, fence, "fence", 0),
	FIELD_END,
};

const struct field object_usage_fields[] = {
	FIELD(1, object_usage, objects, "objects", 0),
	FIELD(2, object_usage, bytes, "bytes", 0),
	FIELD(3, object_usage, account_id, "account_id", 0),
	FIELD(4, object_usage, since_s, "since_s", 0),
	FIELD(5, object_usage, kib_seconds, "kib_seconds", 0),
	FIELD_KEEP_UNKNOWN(object_usage, unknown),
	FIELD_END,
};

const struct field blob_disk_fields[] = {
	FIELD(1, blob_disk, free, "free", 0),
	FIELD(2, blob_disk, shard, "shard", 0),
	FIELD(3, blob_disk, scrubbed, "scrubbed", 0),
	FIELD(4, blob_disk, scrubs, "scrubs", 0),
	FIELD(160, blob_disk, unchecked, "unchecked", 0),
	FIELD(161, blob_disk, pressure, "pressure", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field storage_fields[] = {
	FIELD(1, storage, objects, "objects", 0),
	FIELD(2, storage, ceiling, "ceiling", 0),
	FIELD(3, storage, grace_s, "grace_s", 0),
	FIELD(4, storage, repair_after_s, "repair_after_s", 0),
	FIELD(5, storage, repair_rate, "repair_rate", 0),
	FIELD(6, storage, fence, "fence", 0),
	FIELD(7, storage, scrubs, "scrubs", 0),
	FIELD(125, storage, lifecycles, "lifecycles", FIELD_OMIT_EMPTY),
	FIELD(210, storage, bucket, "bucket", FIELD_OMIT_EMPTY),
	FIELD(154, storage, encrypted_disks, "encrypted_disks", FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(storage, unknown),
	FIELD_END,
};

const struct field storage_health_fields[] = {
	FIELD(1, storage_health, objects, "objects", 0),
	FIELD(2, storage_health, bytes, "bytes", 0),
	FIELD(3, storage_health, degraded, "degraded", 0),
	FIELD(4, storage_health, unavailable, "unavailable", 0),
	FIELD(5, storage_health, lost, "lost", 0),
	FIELD_END,
};

static const struct field object_conditions_fields[] = {
	FIELD(1, object_conditions, match, "match", 0),
	FIELD(2, object_conditions, none_match, "none_match", 0),
	FIELD(3, object_conditions, unmodified_since, "unmodified_since", 0),
	FIELD_END,
};

const struct field object_change_fields[] = {
	FIELD(1, object_change, path, "path", 0),
	FIELD_OBJ(2, object_change, object, "object", 0, object_fields),
	FIELD_OBJ(3, object_change, conditions, "conditions", 0, object_conditions_fields),
	FIELD(4, object_change, parents, "parents", 0),
	FIELD(5, object_change, set_meta, "set_meta", 0),
	FIELD(6, object_change, set_roles, "set_roles", 0),
	FIELD(7, object_change, source, "source", 0),
	FIELD(8, object_change, holders, "holders", 0),
	FIELD(9, object_change, sealed, "sealed", 0),
	FIELD(10, object_change, parts, "parts", 0),
	FIELD(11, object_change, abort, "abort", 0),
	FIELD_LIST(12, object_change, packed, "packed", 0, blob_part_fields, struct blob_part),
	FIELD(125, object_change, flat, "flat", 0),
	FIELD(126, object_change, version, "version", 0),
	FIELD(127, object_change, source_version, "source_version", 0),
	FIELD(128, object_change, bypass, "bypass", 0),
	FIELD(135, object_change, set_tags, "set_tags", 0),
	FIELD(136, object_change, set_acl, "set_acl", 0),
	FIELD(120, object_change, for_client, "for_client", 0),
	FIELD(161, object_change, at_once, "at_once", 0),
	FIELD(290, object_change, for_room_on, "for_room_on", 0),
	FIELD_END,
};

const struct field blob_change_fields[] = {
	FIELD(1, blob_change, verb, "verb", 0),
	FIELD(2, blob_change, holder, "holder", 0),
	FIELD(3, blob_change, ids, "ids", 0),
	FIELD_END,
};
