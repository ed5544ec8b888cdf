/* `triton node disk`. */
#include "tool/verbs.h"

#include "model/node/system.h"
#include "tool/request.h"

#include <errno.h>

#define REPLACE_MS 600000

static int disks_print(struct admin *c, struct err *e)
{
	struct table t = table_make(&c->arena, "DISK|NAME|>SIZE|USE|MODEL");
	struct system_reply r = { 0 };

	if (c->json)
		return admin_puts(c->answer), 0;
	if (admin_decode(c, system_reply_fields, &r, e))
		return -1;
	for (const struct machine_disk *d = r.disks.v; d < r.disks.v + r.disks.n; d++)
		table_row(&t, d->id, d->name, table_size(&c->arena, d->bytes), d->use, d->model);
	table_print(&t, stdout);
	return 0;
}

static int replace(struct admin *c, const char *node, const char *disk, struct err *e)
{
	struct system_request q = { .disk = str_of(disk), .erase = c->force };

	if (admin_choose(c, e))
		return -1;
	c->http.stall_ms = REPLACE_MS;
	if (admin_send(c, "POST", admin_path(c, "/triton/v1/nodes/", node, "/disks/replace"),
	               system_request_fields, &q, e) ||
	    disks_print(c, e))
		return -1;
	if (!c->json)
		printf("The mirror is being rebuilt; `triton status` shows the progress.\n");
	return 0;
}

static int print_key(struct admin *c, const char *node, struct err *e)
{
	struct system_reply r = { 0 };

	if (admin_ask(c, "POST", admin_path(c, "/triton/v1/nodes/", node, "/disks/key"),
	              system_reply_fields, &r, e))
		return -1;
	admin_puts(c->json ? c->answer : table_clean(&c->arena, r.recovery_key));
	return 0;
}

int node_disk(struct admin *c, char **word, struct err *e)
{
	if (!strcmp(word[0], "replace") && word[2])
		return replace(c, word[1], word[2], e);
	if (!strcmp(word[0], "key") && !word[2] && !c->force)
		return print_key(c, word[1], e);
	if (strcmp(word[0], "list") || word[2] || c->force)
		return err_set(e, EINVAL,
		               "disk takes list NODE, key NODE, or replace NODE DISK [--force]");
	return admin_do(c, "GET", admin_path(c, "/triton/v1/nodes/", word[1], "/disks"), e)
	               ?: disks_print(c, e);
}
