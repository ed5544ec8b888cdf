/* What an SSH server on a node runs: the key lookup and the forced command. */
#ifndef TOOL_SSH_H
#define TOOL_SSH_H

#include "model/account/access.h"
#include "tool/agent.h"
#include "tool/applet.h"

extern const char ssh_keys_usage[], ssh_command_usage[];
extern const struct option ssh_keys_options[], ssh_command_options[];

int tool_ssh_keys(int argc, char **argv);
int tool_ssh_command(const struct applet *applets, int argc, char **argv);

/* `setup [sh|powershell]`: has the agent sign a client certificate, and prints a script that
 * installs it. An empty `account` stands for that of the agent's first known key. */
int ssh_setup(const struct access *access, struct str account, struct agent *agent,
              struct strs args, struct err *e);

#endif
