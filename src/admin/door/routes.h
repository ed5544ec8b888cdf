/* The handlers of admin/endpoints.c that are in neither admin.h nor backup_data.h. */
#ifndef ADMIN_ROUTES_H
#define ADMIN_ROUTES_H

#include "admin/admin.h"

endpoint_fn admin_accesskeys, admin_accesskey_add, admin_accesskey_remove;
endpoint_fn admin_users, admin_user_add, admin_user_remove;
endpoint_fn admin_audit, admin_audit_ssh, admin_audit_syslog;
endpoint_fn admin_bill, admin_prices, admin_price_set, admin_currency_set;
endpoint_fn admin_door_enable, admin_door_disable, admin_door_certificate, admin_domains,
	admin_domain_change;
endpoint_fn admin_door_renew, admin_door_status, admin_door_log;
int acme_account_make(struct req *r, struct str *sealed_key, struct str *thumbprint, struct err *e);
endpoint_fn admin_evacuate;
endpoint_fn admin_managers; /* for every caller */
endpoint_fn admin_fwrules, admin_fwrule_add, admin_fwrule_remove, admin_firewall_log, admin_guarded;
endpoint_fn admin_fwrule_enabled, admin_guard; /* PUT: on, DELETE: off */
endpoint_fn admin_images, admin_image_publish, admin_image_unpublish;
endpoint_fn admin_containers, admin_events; /* overview.c */
endpoint_fn admin_pools, admin_pool_add, admin_pool_show, admin_pool_remove;
endpoint_fn admin_portal_link, admin_portal_sign_out; /* for every caller */
endpoint_fn admin_storage_show, admin_storage_set, admin_storage_bucket, admin_storage_check,
	admin_storage_prune;
endpoint_fn admin_backup_schedule_images;
endpoint_fn admin_system_show, admin_system_upgrade, admin_reboot, admin_poweroff, admin_netboot,
	admin_disks, admin_disk_key, admin_disk_replace;
endpoint_fn admin_volumes, admin_volume_move, admin_moves, admin_move_show, admin_move_act,
	admin_volume_set, admin_volume_snapshot, admin_volume_snapshot_status,
	admin_volume_snapshots, admin_volume_snapshot_get, admin_volume_snapshot_remove,
	admin_volume_restore, admin_volume_restore_parts, admin_volume_restore_status;
/* The keys of this kind of one account, or with ?all=1 of every account. */
int admin_choose_prefix(struct req *r, const char *kind, struct str *prefix, struct err *e);
endpoint_fn admin_removed_volumes, admin_removed_volume_show, admin_volume_undelete,
	admin_volume_purge;

int admin_managers_read(struct req *r, struct strs *endpoints, struct err *e); /* Docker's */

#endif
