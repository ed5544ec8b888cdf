/* Starts a VM as a container that runs `triton vmm`. */
#include "node/container/start_steps.h"

#include "base/fd.h"
#include "codec/crypto/sha256.h"
#include "codec/json.h"
#include "model/admin.h"
#include "model/container/instance.h"
#include "node/image/fetch.h"
#include "os/net/tap.h"
#include "os/path.h"
#include "runtime/guest.h"
#include "store/account/root_keys.h"
#include "store/account/tenancy.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#define DISK_GROUP "107"        /* of the file in a containerDisk */
#define PIN_FILE   "vmm-layers" /* in containers/ID: one digest a line */
#define PIN_MAX    (64 << 10)

#ifdef __x86_64__
#include <cpuid.h>
#include <linux/kvm.h>
#include <sys/ioctl.h>

/* Some nested hosts offer a /dev/kvm without VT-x or AMD-V, which boots only special kernels. */
static bool has_kvm(void)
{
	unsigned unused, basic = 0, extended = 0;
	auto_fd kvm = -1, vm = -1;

	__get_cpuid(1, &unused, &unused, &basic, &unused);
	__get_cpuid(0x80000001, &unused, &unused, &extended, &unused);
	if (basic & 1 << 5 || extended & 1 << 2)
		kvm = open("/dev/kvm", O_RDWR | O_CLOEXEC);
	if (kvm >= 0)
		vm = ioctl(kvm, KVM_CREATE_VM, 0L);
	return vm >= 0;
}
#endif

struct str vm_accelerator(void)
{
#ifdef __x86_64__
	return has_kvm() ? STR("kvm") : STR("emulated");
#else
	return STR_NONE;
#endif
}

static int vmm_image(struct view_txn *t, struct arena *a, struct image *out, struct err *e)
{
	struct image_tag tag = { 0 };
	int found = view_get(t, a, STR(KEY_IMAGE_TAG "/" OPERATOR_ACCOUNT "/" VMM_IMAGE),
	                     image_tag_fields, &tag, e);

	if (found == 1)
		found = view_get(t, a, key_make(a, KEY_IMAGE, STR(OPERATOR_ACCOUNT), tag.image_id),
		                 image_fields, out, e);
	return found == 1 ? 0 : found < 0 ? -1 : err_set(e, ENOTSUP, VMM_MISSING);
}

int vm_fetch(struct node_role *n, struct view_txn *t, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct image vmm = { 0 };

	if (vmm_image(t, &a, &vmm, e))
		return -1;
	return fetch_images(n,
	                    &(struct container){ .account = vmm.account,
	                                         .image_id = vmm.id,
	                                         .layers = vmm.layers },
	                    e);
}

static struct vm_nic nic_of(struct arena *a, const struct container *c,
                            const struct endpoint_settings *ep)
{
	struct vm_nic nic = { .slot = ep->slot, .mac = ep->mac };

	nic.address = arena_printf(a, "%.*s/%d", STR_ARG(ep->ip), (int)ep->prefix_len);
	if (ep->ip6.n)
		nic.address6 = arena_printf(a, "%.*s/%d", STR_ARG(ep->ip6), (int)ep->prefix6_len);
	if (ep == container_gateway(c)) {
		nic.gateway = ep->gateway;
		nic.own = container_own_ip(c, false);
	}
	if (ep == container_gateway6(c)) {
		nic.gateway6 = ep->gateway6;
		nic.own6 = container_own_ip(c, true);
	}
	return nic;
}

static void describe_network(struct arena *a, const struct container *c, struct vm_config *config)
{
	config->nics.v = arena_new_n(a, struct vm_nic, c->endpoints.n);
	for (size_t i = 0; i < c->endpoints.n; i++)
		config->nics.v[config->nics.n++] = nic_of(a, c, &c->endpoints.v[i]);
	config->search = c->host.dns_search;
	if (c->host.dns.n && !container_has_user_network(c))
		config->resolvers = c->host.dns;
	else if (c->endpoints.n)
		strs_add(a, &config->resolvers, container_resolver(c)->gateway);
}

static int describe(struct view_txn *t, struct arena *a, const struct container *c,
                    struct runtime_spec *s, struct err *e)
{
	struct vm_config config = {
		.id = c->id,
		.hostname = s->hostname,
		.settings = c->vm,
		.memory = c->resources.memory,
		.cpus = vm_cpus(&c->resources),
		.env = c->config.env,
	};
	auto_buf json = BUF_INIT(8 << 20);
	struct instance instance = { 0 };
	struct str keys;

	if (view_get(t, a, key_make(a, KEY_INSTANCE, c->account, c->id), instance_fields, &instance,
	             e) < 0 ||
	    root_keys_read(t, a, c, &instance, &keys, e))
		return -1;
	pairs_set(a, &instance.metadata, STR(VM_KEYS), scalar_quote(a, keys));
	config.metadata = instance.metadata;
	config.settings.root_size = vm_root_size(c);
	describe_network(a, c, &config);
	json_encode(&json, vm_config_fields, &config);
	s->vm_config = arena_str(a, buf_as_str(&json));
	return 0;
}

/* Not synced: no VM survives a power cut. */
static int pin_layers(struct node_role *n, struct arena *a, struct str id,
                      const struct strs *layers, struct err *e)
{
	const char *path = arena_printf(a, "containers/%.*s", STR_ARG(id)).p;
	auto_fd dir = path_mkdirs(n->rt.data, path, 0700, e);

	n->images_dirty = true; /* its earlier layers may be free now */
	return dir < 0 ? -1 : path_write(dir, PIN_FILE, strs_join(a, layers, '\n'), 0600, false, e);
}

int vm_pinned_layers(struct node_role *n, struct arena *a, struct strs *layers, struct err *e)
{
	struct strs ids;

	if (path_list(a, n->rt.data, "containers", &ids, e))
		return -1;
	for (size_t i = 0; i < ids.n; i++) {
		const char *path = arena_printf(a, "containers/%s/" PIN_FILE, ids.v[i].p).p;
		struct str rest, line;

		if (path_read(a, n->rt.data, path, PIN_MAX, &rest, e) == 0) {
			while (str_next(&rest, '\n', &line))
				strs_add(a, layers, line);
		} else if (e->code != ENOENT && e->code != ENOTDIR) {
			return -1;
		}
	}
	return 0;
}

int vm_spec(struct node_role *n, struct view_txn *t, struct arena *a, const struct container *c,
            struct runtime_spec *s, struct err *e)
{
	static struct runtime_device devices[] = {
		{ STR("/dev/net/tun"), STR("/dev/net/tun"), STR("rw") },
		{ STR("/dev/kvm"), STR("/dev/kvm"), STR("rw") },
	};
	struct runtime_mount *mounts = arena_new_n(a, struct runtime_mount, 2);
	struct image vmm = { 0 };

	if (tenancy_admit_vm_here(t, a, c, e) || vmm_image(t, a, &vmm, e) ||
	    pin_layers(n, a, c->id, &vmm.layers, e))
		return -1;
	mounts[0] = guest_metadata_mount();
	mounts[1] = (struct runtime_mount){
		.kind = MOUNT_IMAGE,
		.source = c->config.image,
		.target = STR("/image"),
		.layers = s->layers,
		.read_only = true,
	};
	s->mounts = (struct runtime_mounts){ mounts, 2 };
	s->layers = s->env = (struct strs){ 0 };
	for (size_t i = 0; i < vmm.layers.n; i++)
		strs_add(a, &s->layers, digest_hex(vmm.layers.v[i]));
	strs_add(a, &s->groups, STR(DISK_GROUP));
	s->devices = (struct runtime_devices){ devices, str_is(c->vm.accelerator, "kvm") ? 2 : 1 };
	s->caps = 0;
	s->no_new_privs = true;
	return describe(t, a, c, s, e);
}

int vm_attach(const struct container *c, const struct runtime_spec *s, int netns, struct err *e)
{
	for (size_t i = 0; i < c->endpoints.n; i++) {
		char tap[16], link[16];

		snprintf(tap, sizeof tap, "tap%d", (int)c->endpoints.v[i].slot);
		snprintf(link, sizeof link, "eth%d", (int)c->endpoints.v[i].slot);
		if (tap_join(netns, tap, link, (uid_t)s->uid_first, e))
			return -1;
	}
	return 0;
}
