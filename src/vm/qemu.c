/* qemu's command line. Formats are stated, never probed, and every device has a fixed address. */
#include "vm/vmm.h"

#include "codec/json_format.h"
#include "codec/uuid.h"

#define SEED_PCI_SLOT (VM_DISK_PCI_SLOT + VM_DISKS_MAX + 1)
#define NIC_PCI_SLOT  (SEED_PCI_SLOT + 1)
#define KEYS_PCI_SLOT 30 /* the last that the chipset leaves */

struct arguments {
	struct arena *arena;
	struct strs words;
};

__attribute__((format(printf, 3, 4))) static void add(struct arguments *args, const char *flag,
                                                      const char *format, ...)
{
	va_list values;

	va_start(values, format);
	strs_add(args->arena, &args->words, str_of(flag));
	strs_add(args->arena, &args->words, arena_vprintf(args->arena, format, values));
	va_end(values);
}

static void add_machine(struct arguments *args, const struct vm_config *c)
{
	bool kvm = str_is(c->settings.accelerator, "kvm");

	add(args, "-machine", "%.*s,sata=off,smbus=off,vmport=off,mem-merge=off",
	    STR_ARG(c->settings.machine));
	add(args, "-accel", "%s", kvm ? "kvm" : "tcg,tb-size=64");
	/* The emulator runs "fast" string instructions byte by byte. */
	add(args, "-cpu", "%s,vmx=off,svm=off", kvm ? "host" : "max,la57=off,erms=off,fsrm=off");
	add(args, "-smp", "%d", (int)c->cpus);
	add(args, "-m", "%lldM", (long long)(c->memory >> 20));
	add(args, "-uuid", "%s", uuid_of_id(args->arena, c->id).p);
	add(args, "-sandbox",
	    "on,obsolete=deny,elevateprivileges=deny,spawn=deny,resourcecontrol=deny");
	add(args, "-action", "panic=exit-failure");
	add(args, "-device", "pvpanic");
	add(args, "-device", "virtio-rng-pci,addr=2");
	if (!c->settings.uefi)
		return;
	add(args, "-drive",
	    "if=pflash,format=raw,readonly=on,file=/usr/share/OVMF/OVMF_CODE_4M.fd");
	add(args, "-drive", "if=pflash,format=raw,file=" VMM_DISKS "/uefi-variables");
}

static void add_consoles(struct arguments *args, int qmp)
{
	add(args, "-chardev", "stdio,id=console,signal=off");
	add(args, "-serial", "chardev:console");
	add(args, "-chardev", "socket,id=qmp,fd=%d", qmp);
	add(args, "-mon", "chardev=qmp,mode=control");
	add(args, "-display", "none");
	add(args, "-vnc", "unix:" VMM_VNC_SOCKET);
	add(args, "-device", "VGA,addr=1");
	add(args, "-device", "virtio-tablet-pci,addr=3");
}

/* werror: by default qemu pauses the guest when the quota is reached, which looks like a hang. */
static void add_disk(struct arguments *args, const struct vmm *v, struct str id, int slot)
{
	struct str disk = json_format(
		args->arena,
		"{'driver':'qcow2','node-name':'disk%d','backing':%s,'discard':'unmap',"
		"'cache':{'direct':%s},'file':{'driver':'file','filename':'%s/%.*s.qcow2'}}",
		slot, slot ? "null" : "\"base\"", JSON_BOOL_ARG(v->direct_io), VMM_DISKS,
		STR_ARG(id));

	add(args, "-blockdev", "%s", disk.p);
	add(args, "-device", "virtio-blk-pci,drive=disk%d,addr=%x,serial=%.*s,werror=report%s",
	    slot, VM_DISK_PCI_SLOT + slot, STR_ARG(str_head(id, 8)), slot ? "" : ",bootindex=0");
}

static void add_disks(struct arguments *args, const struct vmm *v)
{
	const struct vm_disks *disks = &v->config.settings.disks;
	struct str base = json_format(
		args->arena,
		"{'driver':'%s','node-name':'base','read-only':true,%s"
		"'file':{'driver':'file','locking':'off','filename':'%.*s'}}",
		v->base.format,
		strcmp(v->base.format, "raw") ? json_format(args->arena, "'backing':null,").p : "",
		STR_ARG(v->base_path));

	add(args, "-blockdev", "%s", base.p);
	add_disk(args, v, STR("root"), 0);
	for (size_t i = 0; i < disks->n; i++)
		add_disk(args, v, disks->v[i].id, (int)disks->v[i].slot);
	add(args, "-blockdev", "vvfat,node-name=seed,read-only=on,label=CIDATA,dir=" VMM_SEED);
	add(args, "-device", "virtio-blk-pci,drive=seed,serial=seed,addr=%x", SEED_PCI_SLOT);
}

struct strs vmm_qemu_arguments(struct vmm *v, int qmp, int keys)
{
	struct arguments args = { .arena = &v->arena };

	strs_add(args.arena, &args.words, STR("/usr/bin/qemu-system-x86_64"));
	strs_add(args.arena, &args.words, STR("-nodefaults"));
	strs_add(args.arena, &args.words, STR("-no-user-config"));
	add_machine(&args, &v->config);
	add_consoles(&args, qmp);
	add(&args, "-chardev", "socket,id=keys,fd=%d", keys);
	add(&args, "-device", "virtio-serial-pci,max_ports=2,addr=%x", KEYS_PCI_SLOT);
	add(&args, "-device", "virtserialport,chardev=keys,name=" VMM_KEYS_PORT);
	add_disks(&args, v);
	for (size_t i = 0; i < v->config.nics.n; i++) {
		const struct vm_nic *nic = &v->config.nics.v[i];
		int slot = (int)nic->slot;

		add(&args, "-netdev", "tap,id=net%d,ifname=tap%d,script=no,downscript=no", slot,
		    slot);
		add(&args, "-device",
		    "virtio-net-pci,netdev=net%d,addr=%x,mac=%.*s,host_mtu=%d,romfile=", slot,
		    NIC_PCI_SLOT + slot, STR_ARG(nic->mac), (int)nic->mtu);
	}
	return args.words;
}
