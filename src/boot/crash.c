/* The kernel's last words before a panic, which pstore keeps in the firmware across the reboot. */
#include "boot/command.h"
#include "boot/console.h"
#include "boot/files.h"
#include "boot/init.h"

#include <errno.h>
#include <sys/mount.h>
#include <unistd.h>

#define PSTORE     "/sys/fs/pstore"
#define CRASH_FILE SYSTEM_DIR "/crash.log"

static const char *cause(struct arena *a, struct str log)
{
	const char *found = strstr(log.p, "Kernel panic") ?: strstr(log.p, "Oops: ");

	return found ? arena_cstr(a, str_head(str_make(found, strcspn(found, "\n")), 200))
	             : "no cause given";
}

/* A later record holds an earlier part of the log. They are removed because the firmware has
 * little room, and boot entries need it too. */
int crash_service(struct arena *a, struct err *e)
{
	struct strs parts = { 0 };
	struct str text;

	RUN(a, NULL, "modprobe", "-q", "efi-pstore");
	if (mount("pstore", PSTORE, "pstore", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) &&
	    errno != EBUSY)
		return err_sys(e, "mount " PSTORE);

	struct strs names = file_names(a, PSTORE);

	for (size_t i = names.n; i--;)
		if (!file_load(a, arena_printf(a, PSTORE "/%s", names.v[i].p).p, &text, NULL))
			strs_add(a, &parts, text);
	if (!parts.n)
		return 0;
	text = arena_str(a, strs_join(a, &parts, '\n'));
	if (file_store(CRASH_FILE, text, e))
		return -1;
	for (size_t i = 0; i < names.n; i++)
		unlink(arena_printf(a, PSTORE "/%s", names.v[i].p).p);
	text = arena_printf(a,
	                    "the kernel crashed before this boot (%s); its log is in " CRASH_FILE,
	                    cause(a, text));
	console_statusf("crashed", "Warning: %s", text.p);
	/* `triton log` shows the kernel's warnings. */
	file_put("/dev/kmsg", arena_printf(a, "<4>triton init: %s\n", text.p), NULL);
	return 0;
}
