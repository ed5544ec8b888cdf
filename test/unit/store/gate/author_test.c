#include "unit/store/fixture.h"

#include "base/version.h"
#include "codec/rec.h"
#include "model/account/author.h"
#include "model/account/rbac.h"
#include "model/service/service.h"

static struct fixture f;

static void datacenter_open(void)
{
	const struct node n = { .id = STR("node1"),
		                .name = STR("node1"),
		                .cpus = 8,
		                .memory = 8LL << 30,
		                .disk = 800LL << 30,
		                .records = triton_records };

	fixture_open(&f);
	REQUIRE_OK(fixture_run(&f, CMD_NODE_REGISTER, node_fields, &n, NULL, NULL), f.e);
}

/* The fixture names no author in a wrapped command. An empty `user` is the account. */
static int send_as(struct str user, int cmd, const struct field *fields, const void *in)
{
	return RUN(&f, CMD_AS_USER, user_command,
	           { (uint32_t)cmd, rec_encode_arena(&f.a, fields, in), .user = user });
}

static struct container written_by(struct str author)
{
	return (struct container){ .image_id = f.image_id,
		                   .author = author,
		                   .host.network_mode = STR("none") };
}

static int container_send(struct str user, struct container c)
{
	return send_as(user, CMD_CONTAINER_CREATE, container_create_fields,
	               &(struct container_create){ .c = c });
}

static int service_send(struct str user, struct container c)
{
	const struct service_put put = { .spec = { .name = STR("web"), .template = STR("one") },
		                         .template = { .hash = STR("one"), .container = c } };

	return send_as(user, CMD_SERVICE_PUT, service_put_fields, &put);
}

static struct str user_add(void)
{
	const struct rbac_change in = { .kind = STR(KEY_USER), .name = STR("ci") };
	struct rbac_entry user = { 0 };

	REQUIRE_OK(fixture_run(&f, CMD_RBAC_PUT, rbac_change_fields, &in, rbac_entry_fields, &user),
	           f.e);
	return user.id;
}

TEST(a_container_or_template_must_name_its_author)
{
	int (*const senders[])(struct str, struct container) = { container_send, service_send };
	struct str user;

	datacenter_open();
	user = user_add();
	for (size_t i = 0; i < sizeof senders / sizeof *senders; i++) {
		CHECK_ERR(senders[i](STR_NONE, written_by(STR_NONE)), f.e, "for whom");
		CHECK_ERR(senders[i](user, written_by(STR_NONE)), f.e, "for whom");
		CHECK_ERR(senders[i](user, written_by(STR(AUTHOR_ACCOUNT))), f.e, "somebody else");
		CHECK_OK(senders[i](user, written_by(user)), f.e);
	}
	fixture_close(&f);
}

TEST(the_account_gives_no_host_path_to_a_user_or_a_removed_one)
{
	struct mount_point path = { .type = STR("bind"),
		                    .source = STR("/etc"),
		                    .destination = STR("/e") };
	struct container c;

	datacenter_open();
	c = written_by(user_add());
	c.mounts = (struct mount_points){ &path, 1 };
	CHECK_ERR(service_send(STR_NONE, c), f.e, "is a host path");
	c.author = STR(AUTHOR_UNKNOWN_USER);
	CHECK_ERR(service_send(STR_NONE, c), f.e, "is a host path");
	path = (struct mount_point){ .type = STR("volume"),
		                     .name = STR("data"),
		                     .destination = STR("/d") };
	CHECK_OK(service_send(STR_NONE, c), f.e);
	fixture_close(&f);
}
