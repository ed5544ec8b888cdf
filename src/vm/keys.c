/* Root's SSH keys in a guest. cloud-init installs them only at the first boot, so a script asks for
 * them on a serial port from then on, and the VMM asks the metadata service. */
#include "vm/vmm.h"

#include "codec/base64.h"
#include "guest/guest.h"
#include "http/client.h"
#include "model/container/instance.h"
#include "os/fd.h"

#include <pthread.h>
#include <unistd.h>

#define ANSWER_MS 3000

/* It looks after root, and after the image's default user, who has the uid 1000 and sudo. The file
 * `given` has every line that the instance has had. Only those are ever removed, so the owner's
 * lines stay. A file gets new keys if it has had one of them; root's always does, unless
 * cloud-init's disable_root has closed it. If cloud-init has run before this script ever did, the
 * lines without a comment are its own. With $root, it makes one pass over that tree. */
static const char script[] =
	"state=$root/var/lib/triton-keys run=$root/run/triton-keys\n"
	"ask() {\n"
	" port=$(grep -slx $port_name $root/sys/class/virtio-ports/*/name) || return\n"
	" port=${port%/name}\n"
	" { echo >&3 && read -r mark keys <&3; } 3<>\"$root/dev/${port##*/}\" &&\n"
	"  [ \"$mark\" = keys ] && echo \"$keys\" | base64 -d >\"$run/next\" &&\n"
	"  mv \"$run/next\" \"$run/now\"\n"
	"}\n"
	"merge() {\n"
	" awk -v is_root=\"$2\" -v mark='# triton keeps the keys of the instance here' '\n"
	"  function key() { for (i = 1; i <= NF; i++) if ($i ~ /^AAAA/) return $i }\n"
	"  { line = $0; $1 = $1 }\n"
	"  FILENAME ~ /given$/ { given[$0]; next }\n"
	"  FILENAME ~ /now$/ { if (key() != \"\") { now[$0]; order[++n] = $0 }; next }\n"
	"  /Please login as/ { is_root = 0 }\n"
	"  $0 == mark { marked = follows = 1 }\n"
	"  NF && ($0 in given) { follows = 1; if (!($0 in now)) { changed = 1; next } }\n"
	"  { has[key()]; print line }\n"
	"  END {\n"
	"   for (k = 1; k <= n && (follows || is_root); k++) {\n"
	"    $0 = order[k]\n"
	"    if (!(key() in has)) { print; changed = 1 }\n"
	"   }\n"
	"   if (changed && follows && !marked) print mark\n"
	"   exit !changed\n"
	"  }' \"$state/given\" \"$run/now\" \"$1\"\n"
	"}\n"
	"follow() {\n"
	" awk 'NF { $1 = $1; if (!seen[$0]++) print }' \\\n"
	"  \"$state/given\" \"$run/seed\" \"$run/now\" >\"$run/next\" || return\n"
	" cmp -s \"$run/next\" \"$state/given\" ||\n"
	"  { cp \"$run/next\" \"$state/next\" && mv \"$state/next\" \"$state/given\"; }\n"
	" awk -F: '$3 == 0 || $3 == 1000 { print $3 == 0, $6 }' $root/etc/passwd |\n"
	"  while read -r is_root home; do\n"
	"   file=$root$home/.ssh/authorized_keys\n"
	"   [ -f \"$file\" ] && [ ! -L \"$file\" ] && [ ! -L \"${file%/*}\" ] || continue\n"
	"   merged=$(merge \"$file\" \"$is_root\") && new=$(mktemp \"$file.XXXXXX\") || continue\n"
	"   cp -p \"$file\" \"$new\" && printf '%s\\n' \"$merged\" >\"$new\" &&\n"
	"    mv \"$new\" \"$file\" || rm -f \"$new\"\n"
	"  done\n"
	"}\n"
	"[ ! -e \"$run/follows\" ] || exit 0\n"
	"umask 077\n"
	"mkdir -p \"$state\" \"$run\"\n"
	"if [ ! -e \"$state/given\" ]; then\n"
	" [ ! -e $root/var/lib/cloud/instance/sem/config_ssh ] ||\n"
	"  awk 'NF == 2 && $2 ~ /^AAAA/' $root/root/.ssh/authorized_keys >\"$state/given\"\n"
	" touch \"$state/given\"\n"
	"fi\n"
	"echo \"$seed\" | base64 -d | tee \"$run/seed\" >\"$run/now\"\n"
	"modprobe -q virtio_console\n"
	"ask\n"
	"follow\n"
	"[ -z \"$root\" ] || exit 0\n"
	"touch \"$run/follows\"\n"
	"exec </dev/null >/dev/null 2>&1\n" /* cloud-init waits for the end of its output */
	"while sleep $poll_s; do ask; follow; done &\n";

static struct str keys_text(struct arena *a, const struct vm_config *c)
{
	struct strs keys = vmm_seed_keys(a, c);
	struct str lines = strs_join(a, &keys, '\n');

	return base64_encode(a, arena_printf(a, "%.*s\n", STR_ARG(lines)));
}

struct str vmm_keys_commands(struct arena *a, const struct vm_config *c)
{
	struct str seed = keys_text(a, c);

	return arena_printf(a,
	                    "(\nroot=${TRITON_TREE:-} port_name=" VMM_KEYS_PORT
	                    " poll_s=%d seed=%.*s\n%s)\n",
	                    GUEST_KEYS_POLL_S, STR_ARG(seed), script);
}

static int keys_fetch(struct arena *a, struct str *out, struct err *e)
{
	struct http_client c = { .unix_path = STR(GUEST_SOCKET),
		                 .host = STR("metadata"),
		                 .connect_ms = ANSWER_MS,
		                 .stall_ms = ANSWER_MS };
	struct http_head head;
	bool failed = http_request(&c, "GET", STR("/root-keys"), STR_NONE, STR_NONE, &head, e) ||
	              head.status != 200 ||
	              http_body(&c, a, 4 * (size_t)INSTANCE_METADATA_MAX, out, e);

	http_client_release(&c);
	return failed ? -1 : 0;
}

static struct {
	int port;
	struct arena arena;
	struct str keys; /* the last known, in base64 */
} self;

/* What the guest sends is not looked at, and it gets one answer a second at most. */
static void *serve(void *unused)
{
	char request[256];

	for (; read(self.port, request, sizeof request) > 0; sleep(1)) {
		auto_arena a = ARENA_INIT;
		struct str keys, line;
		struct err ignored;

		if (keys_fetch(&a, &keys, &ignored) == 0) {
			arena_release(&self.arena);
			self.keys = base64_encode(&self.arena,
			                          arena_printf(&a, "%.*s\n", STR_ARG(keys)));
		}
		line = arena_printf(&a, "keys %.*s\n", STR_ARG(self.keys));
		if (fd_write_all(self.port, line.p, line.n))
			break;
	}
	return unused;
}

int vmm_keys_serve(const struct vm_config *c, int port, struct err *e)
{
	pthread_t thread;
	int code;

	self.port = port;
	self.keys = keys_text(&self.arena, c);
	code = pthread_create(&thread, NULL, serve, NULL);
	return code ? err_set(e, code, "start the thread for SSH keys: %s", strerror(code)) : 0;
}
