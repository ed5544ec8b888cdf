/* `triton install-probe`, with which `triton install` tries the ways between hosts before any of
 * them is a node.
 *
 *     addresses              prints this machine's IPv4 addresses
 *     wireguard              fails if this machine cannot encrypt
 *     listen PORT PID        answers on a node's TCP and UDP ports, in the background, until the
 *                            process PID ends. It prints its own process id
 *     try SOURCE TARGET...   connects from the address SOURCE, or 0.0.0.0, to each IP:PORT, and
 *                            prints the address that it came from. "+IP:PORT" is a listening
 *                            probe, whose answers are checked too, and "IP" gets a ping. Of
 *                            several with commas between them, one must answer
 */
#ifndef TOOL_INSTALL_PROBE_H
#define TOOL_INSTALL_PROBE_H

int install_probe_main(int argc, char **argv);

#endif
