/* The JSON shapes of images (render.h). */
#include "docker/render.h"

#include "codec/json.h"

#define SECOND 1000000000ll

struct image_item {
	struct str   id, parent;
	struct strs  tags, digests;
	int64_t      created, size, virtual_size, shared_size, containers;
	struct pairs labels;
};
static const struct field image_item_fields[] = {
	FIELD(1,  image_item, containers,   "Containers",  0),
	FIELD(2,  image_item, created,      "Created",     0),
	FIELD(3,  image_item, id,           "Id",          0),
	FIELD(4,  image_item, labels,       "Labels",      0),
	FIELD(5,  image_item, parent,       "ParentId",    0),
	FIELD(6,  image_item, digests,      "RepoDigests", 0),
	FIELD(7,  image_item, tags,         "RepoTags",    0),
	FIELD(8,  image_item, shared_size,  "SharedSize",  0),
	FIELD(9,  image_item, size,         "Size",        0),
	FIELD(10, image_item, virtual_size, "VirtualSize", 0),
	FIELD_END
};

void render_image_item(struct render_env *env, struct buf *b, const struct image_view *v)
{
	struct image_item j = {
		.id = v->image->id, .parent = v->image->parent, .tags = v->tags, .digests = v->digests,
		.created = v->image->created.ns / SECOND, .size = v->image->size, .virtual_size = v->image->size,
		.shared_size = v->shared_size, .containers = v->containers, .labels = v->image->config.labels,
	};

	(void)env;
	json_encode(b, image_item_fields, &j);
}

struct image_json {
	struct str  id, parent, comment, author, docker_version, architecture, variant, os;
	struct strs tags, digests;
	struct field_time created;
	struct container_config config;
	int64_t     size;
	struct { struct pairs data; struct str name; } graph;
	struct { struct str type; struct strs layers; } rootfs;
	struct { struct field_time last_tagged; } metadata;
};
static const struct field image_graph_fields[] = {
	{ .tag = 1, .kind = F_PAIRS, .off = 0, .size = sizeof(struct pairs), .json = "Data" },
	{ .tag = 2, .kind = F_STR, .off = sizeof(struct pairs), .size = sizeof(struct str), .json = "Name" },
	FIELD_END
};
static const struct field image_rootfs_fields[] = {
	{ .tag = 1, .kind = F_STR, .off = 0, .size = sizeof(struct str), .json = "Type" },
	{ .tag = 2, .kind = F_STRS, .off = sizeof(struct str), .size = sizeof(struct strs), .json = "Layers" },
	FIELD_END
};
static const struct field image_metadata_fields[] = {
	{ .tag = 1, .kind = F_TIME, .off = 0, .size = sizeof(struct field_time), .json = "LastTagTime" },
	FIELD_END
};
static const struct field image_json_fields[] = {
	FIELD(1,  image_json, id,             "Id",            0),
	FIELD(2,  image_json, tags,           "RepoTags",      0),
	FIELD(3,  image_json, digests,        "RepoDigests",   0),
	FIELD(4,  image_json, parent,         "Parent",        0),
	FIELD(5,  image_json, comment,        "Comment",       0),
	FIELD(6,  image_json, created,        "Created",       0),
	FIELD(7,  image_json, docker_version, "DockerVersion", 0),
	FIELD(8,  image_json, author,         "Author",        0),
	FIELD_OBJ(9, image_json, config,      "Config",        0, container_config_fields),
	/* Docker dropped it with API 1.45, but docker-compose 1.29 looks here for the image's volumes. */
	FIELD_OBJ(17, image_json, config,     "ContainerConfig", 0, container_config_fields),
	FIELD(10, image_json, architecture,   "Architecture",  0),
	FIELD(11, image_json, variant,        "Variant",       FIELD_OMIT_EMPTY),
	FIELD(12, image_json, os,             "Os",            0),
	FIELD(13, image_json, size,           "Size",          0),
	FIELD(18, image_json, size,           "VirtualSize",   0), /* until API 1.44; the list has it, too */
	FIELD_OBJ(14, image_json, graph,      "GraphDriver",   0, image_graph_fields),
	FIELD_OBJ(15, image_json, rootfs,     "RootFS",        0, image_rootfs_fields),
	FIELD_OBJ(16, image_json, metadata,   "Metadata",      0, image_metadata_fields),
	FIELD_END
};

void render_image(struct render_env *env, struct buf *b, const struct image_view *v)
{
	const struct image *i = v->image;
	struct image_json j = {
		.id = i->id, .parent = i->parent, .comment = i->comment, .author = i->author, .docker_version = i->docker_version,
		.architecture = i->architecture, .variant = i->variant, .os = i->os, .tags = v->tags, .digests = v->digests,
		.created = i->created, .config = i->config, .size = i->size, .graph.name = STR("overlay2"),
		.rootfs = { STR("layers"), i->layers }, .metadata.last_tagged = i->put,
	};

	if (i->layers.n)
		pairs_set(env->a, &j.graph.data, STR("UpperDir"), arena_printf(env->a, "%.*s/fs/layers/%.*s", STR_ARG(env->data_dir),
			  STR_ARG(str_drop(i->layers.v[i->layers.n - 1], 7))));
	json_encode(b, image_json_fields, &j);
}

struct history_json {
	struct str  id, created_by, comment;
	int64_t     created, size;
	struct strs tags;
};
struct history_jsons { struct history_json *v; size_t n; };
static const struct field history_json_fields[] = {
	FIELD(1, history_json, comment,    "Comment",   0),
	FIELD(2, history_json, created,    "Created",   0),
	FIELD(3, history_json, created_by, "CreatedBy", 0),
	FIELD(4, history_json, id,         "Id",        0),
	FIELD(5, history_json, size,       "Size",      0),
	FIELD(6, history_json, tags,       "Tags",      FIELD_NULL_EMPTY),
	FIELD_END
};

void render_history(struct render_env *env, struct buf *b, const struct image_view *v)
{
	const struct image_histories *h = &v->image->history;
	struct history_jsons out = { arena_new_n(env->a, struct history_json, h->n), h->n };

	for (size_t i = 0; i < h->n; i++) {           /* newest first */
		const struct image_history *from = &h->v[h->n - 1 - i];

		out.v[i] = (struct history_json){ .id = STR("<missing>"), .created_by = from->created_by,
			.comment = from->comment, .created = from->created.ns / SECOND, .size = from->size };
		if (v && v->image->history.n == h->n - i) {
			out.v[i].id = v->image->id;
			out.v[i].tags = v->tags;
			v = v->parent;
		}
	}
	json_encode_list(b, history_json_fields, sizeof(*out.v), &out);
}
