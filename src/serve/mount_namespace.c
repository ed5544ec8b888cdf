/* Networks outlive serve as mounts in the run directory, so its mount namespace must outlive it
 * too. */
#include "serve/parts.h"

#include <dirent.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static bool another_process_has(DIR *proc, const struct stat *own)
{
	for (const struct dirent *entry; (entry = readdir(proc));) {
		struct stat other;
		char path[32];
		int64_t pid;

		if (!str_to_i64(str_of(entry->d_name), &pid) || pid == getpid())
			continue;
		snprintf(path, sizeof path, "%d/ns/mnt", (int)pid);
		if (fstatat(dirfd(proc), path, &other, 0) == 0 && other.st_ino == own->st_ino)
			return true;
	}
	return false;
}

void serve_mount_namespace_warn(void)
{
	DIR *proc = opendir("/proc");
	struct stat own;

	if (!proc)
		return;
	if (stat("/proc/self/ns/mnt", &own) == 0 && !another_process_has(proc, &own))
		fputs("triton serve: warning: it has a mount namespace of its own, so running "
		      "containers lose their networks when it restarts; remove PrivateTmp, "
		      "ProtectSystem and the like from its unit\n",
		      stderr);
	closedir(proc);
}
