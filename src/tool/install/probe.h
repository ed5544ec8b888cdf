/* `triton install-probe`, with which `triton install` tries the ways between hosts before any of
 * them is a node.
 *
 *     addresses              prints this machine's IPv4 addresses
 *     wireguard              fails if this machine cannot encrypt
 *     listen PORT            answers on a node's TCP and UDP ports until its input ends
 *     try SOURCE TARGET...   connects from the address SOURCE, or 0.0.0.0, to each IP:PORT, and
 *                            prints the address that it came from. "+IP:PORT" is a listening
 *                            probe, whose answers are checked too
 */
#ifndef TOOL_INSTALL_PROBE_H
#define TOOL_INSTALL_PROBE_H

int install_probe_main(int argc, char **argv);

#endif
