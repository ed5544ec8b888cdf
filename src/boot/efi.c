/* The firmware's boot entries, through efibootmgr. Many firmwares do not look for a loader on a
 * fixed disk by themselves. */
#include "boot/storage.h"

#include "boot/command.h"
#include "boot/efi_plan.h"
#include "boot/files.h"

#include <errno.h>
#include <sys/mount.h>

#define VARIABLES "/sys/firmware/efi/efivars"

bool efi_present(void)
{
	return file_exists("/sys/firmware/efi");
}

int efi_mount(struct arena *a, struct err *e)
{
	if (efi_present() && !file_names(a, VARIABLES).n &&
	    mount("efivarfs", VARIABLES, "efivarfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL))
		return err_sys(e, "mount " VARIABLES);
	return 0;
}

static int read_plan(struct arena *a, struct strs uuids, struct efi_plan *plan, struct err *e)
{
	const char *listing;

	if (command_capture(a, ARGV("efibootmgr"), "", &listing, e))
		return -1;
	*plan = efi_plan(a, listing, uuids);
	return 0;
}

static int change_entries(struct arena *a, struct strs disks, struct strs uuids,
                          const struct efi_plan *plan, struct err *e)
{
	for (size_t i = 0; i < plan->stale.n; i++)
		if (RUN(a, e, "efibootmgr", "-q", "--delete-bootnum", "--bootnum",
		        plan->stale.v[i].p))
			return -1;
	for (size_t i = 0; i < disks.n; i++)
		if (strs_has(&plan->missing, uuids.v[i]) &&
		    RUN(a, e, "efibootmgr", "-q", "--create", "--label", EFI_LABEL, "--disk",
		        disk_path(a, disks.v[i].p), "--part", "3", "--loader",
		        "\\EFI\\BOOT\\BOOTX64.EFI"))
			return -1;
	return 0;
}

int efi_register(struct arena *a, struct strs disks, struct err *e)
{
	struct strs uuids = { 0 };
	struct efi_plan plan;

	if (!efi_present())
		return 0;
	if (efi_mount(a, e))
		return -1;
	for (size_t i = 0; i < disks.n; i++) {
		strs_add(a, &uuids, str_of(esp_uuid(a, disks.v[i].p)));
		if (!uuids.v[i].n)
			return err_set(e, EIO, "cannot read the partitions of %s", disks.v[i].p);
	}
	if (read_plan(a, uuids, &plan, e))
		return -1;
	if ((plan.stale.n || plan.missing.n) &&
	    (change_entries(a, disks, uuids, &plan, e) || read_plan(a, uuids, &plan, e)))
		return -1;
	if (plan.missing.n)
		return err_set(e, EIO, "the firmware does not keep it");
	return *plan.order ? RUN(a, e, "efibootmgr", "-q", "--bootorder", plan.order) : 0;
}
