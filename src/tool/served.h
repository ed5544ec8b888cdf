/* The commands that a node runs for the portal (admin/client_code.h). */
#ifndef TOOL_SERVED_H
#define TOOL_SERVED_H

/* Call it in the API role, before that has threads. */
void served_commands_install(void);

#endif
