/* The user's commands: each file here is one of them. They take the argv of the applet and return the exit status: 0 done,
 * 1 it failed (one sentence on stderr), 2 wrong usage. */
#ifndef TOOL_COMMANDS_H
#define TOOL_COMMANDS_H

#include "tool/options.h"

int tool_accesskey(int argc, char **argv);
int tool_account(int argc, char **argv);
int tool_alert(int argc, char **argv);
int tool_audit(int argc, char **argv);
int tool_backup(int argc, char **argv);
int tool_restore(int argc, char **argv);
int tool_bill(int argc, char **argv);
int tool_billing(int argc, char **argv);
int tool_env(int argc, char **argv);
int tool_datacenter(int argc, char **argv);
int tool_door(int argc, char **argv);
int tool_forward(int argc, char **argv);
int tool_fwrule(int argc, char **argv);
int tool_image(int argc, char **argv);
int tool_import(int argc, char **argv);
int tool_install(int argc, char **argv);
int tool_log(int argc, char **argv);
int tool_key(int argc, char **argv);
int tool_metrics(int argc, char **argv);
int tool_netboot(int argc, char **argv);
int tool_node(int argc, char **argv);                 /* `node` and `state` are names of roles as well; see triton.c */
int tool_network(int argc, char **argv);
int tool_package(int argc, char **argv);
int tool_portal(int argc, char **argv);
int tool_recover(int argc, char **argv);
int tool_service(int argc, char **argv);
int tool_setup(int argc, char **argv);
int tool_state(int argc, char **argv);
int tool_status(int argc, char **argv);
int tool_storage(int argc, char **argv);
int tool_system(int argc, char **argv);
int tool_token(int argc, char **argv);
int tool_usage(int argc, char **argv);
int tool_user(int argc, char **argv);
int tool_version(int argc, char **argv);
int tool_volume(int argc, char **argv);

extern const char account_usage[], backup_usage[], restore_usage[], env_usage[], key_usage[], node_usage[], package_usage[], service_usage[], setup_usage[], state_usage[], status_usage[], token_usage[], usage_usage[], version_usage[];
extern const struct option account_options[], backup_options[], restore_options[], env_options[], key_options[], node_options[], package_options[], service_options[], setup_options[], state_options[], status_options[], token_options[], usage_options[], version_options[];

extern const char alert_usage[], datacenter_usage[], door_usage[], install_usage[], log_usage[], network_usage[];
extern const struct option alert_options[], datacenter_options[], door_options[], install_options[], log_options[], network_options[];

extern const char user_usage[];
extern const struct option user_options[];
extern const char accesskey_usage[], audit_usage[], bill_usage[], billing_usage[], forward_usage[], fwrule_usage[], image_usage[], import_usage[];
extern const struct option accesskey_options[], audit_options[], bill_options[], billing_options[], forward_options[], fwrule_options[], image_options[], import_options[];

extern const char metrics_usage[], netboot_usage[], portal_usage[], recover_usage[], storage_usage[], system_usage[], volume_usage[];
extern const struct option metrics_options[], netboot_options[], portal_options[], recover_options[], storage_options[], system_options[], volume_options[];

#endif
