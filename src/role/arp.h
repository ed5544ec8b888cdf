/* Decodes the LAN's ARP packets for the node role or the watchdog, which are root and so must not.
 * It has no privileges, sees no files, and cannot send on its packet socket.
 *
 * argv: its uid. Descriptors: "packets", and "channel" to overlay/arp_reader.h. */
#ifndef ROLE_ARP_H
#define ROLE_ARP_H

int role_arp(int argc, char **argv);

#endif
