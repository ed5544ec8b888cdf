/* `triton image`: the images that every account can create instances from. */
#include "codec/crypto/sha256.h"
#include "model/container/listing.h"
#include "tool/commands.h"
#include "tool/request.h"

#define PATH "/triton/v1/images"

const char image_usage[] =
	"usage: triton image list\n"
	"       triton image publish IMAGE NAME@VERSION    offer one of your Docker images to all\n"
	"       triton image unpublish NAME@VERSION        its instances keep running\n"
	"\n"
	"Every account sees public images in CloudAPI and can create instances from them.\n";

const struct option image_options[] = { ADMIN_OPTIONS, OPTION_END };

static int list(struct admin *c, char **word, struct err *e)
{
	struct table t = table_make(&c->arena, "NAME|IMAGE|OWNER");
	LIST_OF(struct publication) all = { 0 };

	(void)word;
	if (admin_get_list(c, STR(PATH), publication_fields, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		table_row(&t, all.v[i].name, str_head(digest_hex(all.v[i].image), 12),
		          all.v[i].owner);
	admin_report_table(c, &t);
	return 0;
}

static int publish(struct admin *c, char **word, struct err *e)
{
	const struct publication q = { .image = str_of(word[0]), .name = str_of(word[1]) };

	if (admin_send(c, "POST", STR(PATH), publication_fields, &q, e))
		return -1;
	admin_report(c, "Published %s as %s.\n", word[0], word[1]);
	return 0;
}

static int unpublish(struct admin *c, char **word, struct err *e)
{
	if (admin_do(c, "DELETE", admin_path(c, PATH "?name=", word[0], ""), e))
		return -1;
	if (!c->json)
		printf("Unpublished %s.\n", word[0]);
	return 0;
}

int tool_image(int argc, char **argv)
{
	static const struct admin_verb verbs[] = {
		{ "list", 0, list, 0 },
		{ "publish", 2, publish, 0 },
		{ "unpublish", 1, unpublish, 0 },
		{ 0 },
	};

	return admin_verbs("image", image_options, verbs, argc, argv);
}
