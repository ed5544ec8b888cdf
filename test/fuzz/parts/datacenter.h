/* A data center in one process: the program's own HTTP requests, endpoints, commands and LMDB; nodes that do at once what records want, and run
 * nothing. It has "node1" and "node2", and the tenants alice and bob, each with an image "busybox". Bob has a running container "bobs" with
 * port 8080, an exec, a network "bobnet" and a volume "bobvol". Time and random numbers are the same for each input. */
#ifndef FUZZ_PARTS_DATACENTER_H
#define FUZZ_PARTS_DATACENTER_H

#include "docker/docker.h"
#include "fuzz/parts/fuzz.h"

#define DC_LINES_MAX 40                               /* of an input */
#define BOBS_SECRET  "zq7Kx2Lw9Vd4"                   /* in the labels of all that he has */

extern struct datacenter {
	struct arena a;                               /* until the next dc_begin(), as is all that functions here return */
	struct str   container, exec, network, image; /* ids of those made last */
	bool         slow, failing;                   /* nodes do nothing; their starts and connects fail */
	int64_t      revision, now_ns;
	uint64_t     random;
	struct str   body;                            /* of the request under way */
} dc, dc_bobs;                                        /* now; when bob had all and alice was not there yet */

void dc_begin(void);

/* `line` with the ids for $c, $x, $n and $i (container, exec, network, image), and bob's for the same in capitals. */
struct str dc_expand(struct str line);

/* "METHOD TARGET[\tHEADER]...[ BODY]" as that account, with '~' for a blank in a header; returns the whole answer. The body of a build is its
 * Dockerfile, with ';' between lines. After "cloud " it goes to CloudAPI, where every signature by alice's key "k" holds. */
struct str dc_request(const char *login, struct str line);

/* As that node, with all rights. */
int dc_command(struct str node, const char *login, int cmd, const struct field *f, const void *in, struct err *e);
#define DC_COMMAND(node, login, cmd, type, ...) dc_command(node, login, cmd, type##_fields, &(struct type)__VA_ARGS__, &(struct err){ 0 })

struct view *dc_view(void);
void dc_work(void);                                   /* of the nodes, unless they are slow */
void dc_exit(const struct container *c, int code);

struct containers dc_containers(const char *login);
void dc_check_books(const char *login);               /* what was kept up is what is counted anew (store/books.h) */
struct pairs dc_state(struct arena *a);               /* keys and records, in order; no events or bills */
extern struct pairs dc_bobs_state;

#endif
