#include "tool/image.h"

#include "codec/crypto/sha256.h"
#include "codec/json.h"
#include "model/listing.h"
#include "tool/admin.h"
#include "tool/table.h"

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
	struct {
		struct publication *v;
		size_t n;
	} all = { 0 };
	struct str answer;

	(void)word;
	if (admin_call(c, "GET", STR(PATH), STR_NONE, &answer, e) ||
	    json_decode_list(&c->arena, answer, publication_fields, sizeof *all.v, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		table_cell(&t, all.v[i].name);
		table_cell(&t, str_head(digest_hex(all.v[i].image), 12));
		table_cell(&t, all.v[i].owner);
	}
	if (c->json)
		admin_puts(answer);
	else
		table_print(&t, stdout);
	return 0;
}

static int publish(struct admin *c, char **word, struct err *e)
{
	const struct publication q = { .image = str_of(word[0]), .name = str_of(word[1]) };
	auto_buf body = BUF_INIT(2 << 20);
	struct str answer;

	json_encode(&body, publication_fields, &q);
	if (admin_call(c, "POST", STR(PATH), buf_as_str(&body), &answer, e))
		return -1;
	if (c->json)
		admin_puts(answer);
	else
		printf("Published %s as %s.\n", word[0], word[1]);
	return 0;
}

static int unpublish(struct admin *c, char **word, struct err *e)
{
	struct str answer;

	if (admin_call(c, "DELETE", admin_path(c, PATH "?name=", word[0], ""), STR_NONE, &answer,
	               e))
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
