/* Any bytes as the frames of a served volume, as its checkpoint, as its records and as a hint.
 * Nothing changes beside the volume, which lies in a small tmpfs that is mounted nowhere. Needs
 * root. */
#include "fuzz/parts/fuzz.h"

#include "os/mount.h"
#include "os/path.h"
#include "volume/share/server.h"

#include <sys/fsuid.h>
#include <sys/mman.h>

static const struct share_keys keys;

static void receive(struct str bytes)
{
	static struct share_hints hints;
	auto_fd wire = memfd_create("wire", 0);
	struct share_stream *s = share_stream_new(wire, &keys, SHARE_CLIENT);
	char *aligned = memcpy(share_alloc(bytes.n + 1), bytes.p, bytes.n);

	HOLDS(pwrite(wire, bytes.p, bytes.n, 0) == (ssize_t)bytes.n, "memfd: %m");
	HOLDS(share_stream_read(s, &(char){ 0 }, 1) <= 0, "a forged record was accepted");
	share_hint_store(&hints, str_make(aligned, bytes.n), 0);
	share_alias_reply(&(struct share_aliases){ .moves = 1 }, FUSE_READDIR, aligned, bytes.n);
	free(aligned);
	free(s);
}

/* The input is the record, behind a valid header. */
static void restore(struct share_server *s, struct str record)
{
	const uint64_t header[3] = { 1, sizeof header, record.n };
	auto_fd file = memfd_create("checkpoint", 0);

	fd_write_all(file, header, sizeof header);
	fd_write_all(file, record.p, record.n);
	share_checkpoint_restore(s, file, 1);
}

static void hand_over(struct share_server *s)
{
	auto_fd file = memfd_create("checkpoint", 0);

	HOLDS(share_checkpoint_save(s, file, 1) == 0, "a session could not be saved");
	share_session_end(s);
	share_checkpoint_restore(s, file, 1);
}

static void serve(int root, struct str rest)
{
	auto_fd replies = open("/dev/null", O_WRONLY);
	struct share_server *s = share_alloc(sizeof *s);
	struct share_frame f;
	mode_t mask = umask(0);

	s->root = root;
	s->socket = replies;
	s->stream = share_stream_new(replies, &keys, SHARE_SERVER);
	s->checkpoint = -1;
	restore(s, rest);
	for (; rest.n > sizeof f; rest = str_drop(rest, sizeof f + f.size)) {
		char *aligned;

		memcpy(&f, rest.p, sizeof f);
		if (!f.size || f.size > rest.n - sizeof f)
			break;
		aligned = memcpy(share_alloc(f.size), rest.p + sizeof f, f.size);
		share_handle(s, f.session, str_make(aligned, f.size));
		share_locks_retry(s);
		free(aligned);
	}
	hand_over(s);
	share_session_end(s);
	free(s->stream);
	free(s);
	setfsuid(0);
	setfsgid(0);
	umask(mask);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	const struct mount_option small[] = { { "size", "4m" }, { "nr_inodes", "200" } };
	auto_fd here = open(".", O_PATH), disk = -1, root = -1;
	struct stat before, after;

	receive(str_make(p, n));
	if (geteuid())
		return 0;
	disk = mount_new("tmpfs", small, 2, MOUNT_NODEV, NULL);
	HOLDS(disk >= 0 && !mkdirat(disk, "v", 0777) && !fstat(disk, &before) &&
	              !chdir("/proc/self/fd"),
	      "tmpfs: %m");
	root = path_open(disk, "v", O_RDONLY | O_DIRECTORY, 0, NULL);
	serve(root, str_make(p, n));
	HOLDS(!fchdir(here) && !fstat(disk, &after) && before.st_size == after.st_size &&
	              before.st_mode == after.st_mode && before.st_uid == after.st_uid,
	      "a request has reached outside the volume");
	return 0;
}
