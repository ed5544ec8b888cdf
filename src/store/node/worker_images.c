/* The record of an image that a worker has committed is only that worker's word. Whoever fetches
 * the image checks each layer against its digest. But a node that has a layer already runs it, and
 * sends it on, for any record that names it, and a worker knows the digests of all accounts. */
#include "store/node/worker.h"

#include "base/map_values.h"
#include "model/image/image.h"
#include "model/keys.h"
#include "store/record.h"

enum owners { OF_NOBODY = 1, OF_OTHERS, OF_THE_ACCOUNT };

struct claims {
	struct map layers; /* diff id -> enum owners */
	struct map files;  /* digest of a blob or the config -> the struct str of its layer */
	bool false_file;
};

/* A node keeps one blob of a layer, whichever account has brought it. So a blob may be that of
 * another account, as long as it is of the same layer. */
static void judge_file(struct claims *claims, struct str digest, struct str layer)
{
	const struct str *claimed = digest.n ? map_get(&claims->files, digest) : NULL;

	claims->false_file |= claimed && !(layer.n && str_eq(*claimed, layer));
}

static void judge_by(struct claims *claims, const struct image *known, enum owners owner)
{
	for (size_t i = 0; i < known->layers.n; i++) {
		size_t so_far = map_count(&claims->layers, known->layers.v[i]);

		if (so_far && so_far < owner)
			map_count_set(&claims->layers, known->layers.v[i], owner);
		if (i < known->blobs.n)
			judge_file(claims, known->blobs.v[i], known->layers.v[i]);
	}
	judge_file(claims, known->id, STR_NONE);
	judge_file(claims, known->manifest, STR_NONE);
}

/* A blob that is named twice must be of one layer, or the second claim would hide the first. */
static void claim_file(struct claims *claims, struct str digest, struct str *layer)
{
	judge_file(claims, digest, *layer);
	map_put(&claims->files, digest, layer);
}

int worker_image_is_own(struct command_env *c, const struct image *image, struct err *e)
{
	struct str own = key_prefix(c->a, KEY_IMAGE, c->account), no_layer = STR_NONE;
	auto_scan s = scan_all(c, STR(KEY_IMAGE "/"), image_files_fields, e);
	struct claims claims = { .false_file = image->blobs.n > image->layers.n };
	struct image known;
	bool honest;

	claim_file(&claims, image->id, &no_layer);
	for (size_t i = 0; i < image->layers.n; i++) {
		map_count_set(&claims.layers, image->layers.v[i], OF_NOBODY);
		if (i < image->blobs.n)
			claim_file(&claims, image->blobs.v[i], &image->layers.v[i]);
	}
	while (SCAN_NEXT(&s, &known))
		judge_by(&claims, &known, str_starts(s.key, own) ? OF_THE_ACCOUNT : OF_OTHERS);
	honest = !claims.false_file;
	for (size_t i = 0; i < image->layers.n; i++)
		honest &= map_count(&claims.layers, image->layers.v[i]) != OF_OTHERS;
	map_release(&claims.layers);
	map_release(&claims.files);
	return s.rc ?: honest;
}
