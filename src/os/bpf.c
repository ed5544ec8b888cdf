#include "os/bpf.h"

#include "base/fd.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static void emit(struct bpf_program *p, int code, unsigned dst, unsigned src, int offset,
                 int32_t value)
{
	assert(p->n < BPF_PROGRAM_MAX);
	p->v[p->n++] = (struct bpf_insn){ .code = (uint8_t)code,
		                          .dst_reg = dst & 15,
		                          .src_reg = src & 15,
		                          .off = (int16_t)offset,
		                          .imm = value };
}

void bpf_op(struct bpf_program *p, int op, enum bpf_reg to, int32_t value)
{
	emit(p, BPF_ALU64 | op | BPF_K, to, 0, 0, value);
}

void bpf_op32(struct bpf_program *p, int op, enum bpf_reg to, uint32_t value)
{
	emit(p, BPF_ALU | op | BPF_K, to, 0, 0, (int32_t)value);
}

void bpf_op_reg(struct bpf_program *p, int op, enum bpf_reg to, enum bpf_reg from)
{
	emit(p, BPF_ALU64 | op | BPF_X, to, from, 0, 0);
}

void bpf_address(struct bpf_program *p, enum bpf_reg to, enum bpf_reg base, int offset)
{
	bpf_op_reg(p, BPF_MOV, to, base);
	bpf_op(p, BPF_ADD, to, offset);
}

void bpf_map_address(struct bpf_program *p, enum bpf_reg to, int map)
{
	emit(p, BPF_LD | BPF_DW, to, BPF_PSEUDO_MAP_FD, 0, map);
	emit(p, 0, 0, 0, 0, 0); /* the upper half of the immediate */
}

void bpf_load(struct bpf_program *p, int size, enum bpf_reg to, enum bpf_reg base, int offset)
{
	emit(p, BPF_LDX | BPF_MEM | size, to, base, offset, 0);
}

void bpf_store(struct bpf_program *p, int size, enum bpf_reg base, int offset, enum bpf_reg from)
{
	emit(p, BPF_STX | BPF_MEM | size, base, from, offset, 0);
}

void bpf_call(struct bpf_program *p, enum bpf_func_id helper)
{
	emit(p, BPF_JMP | BPF_CALL, 0, 0, 0, (int32_t)helper);
}

void bpf_exit(struct bpf_program *p)
{
	emit(p, BPF_JMP | BPF_EXIT, 0, 0, 0, 0);
}

void bpf_jump(struct bpf_program *p, int test, enum bpf_reg a, int32_t b, int label)
{
	emit(p, BPF_JMP | test | BPF_K, a, 0, 0, b);
	p->target[p->n - 1] = label;
}

void bpf_jump_reg(struct bpf_program *p, int test, enum bpf_reg a, enum bpf_reg b, int label)
{
	emit(p, BPF_JMP | test | BPF_X, a, b, 0, 0);
	p->target[p->n - 1] = label;
}

void bpf_label(struct bpf_program *p, int label)
{
	for (int i = 0; i < p->n; i++)
		if (p->target[i] == label) {
			p->v[i].off = (int16_t)(p->n - i - 1);
			p->target[i] = 0;
		}
}

int bpf_classifier_load(const struct bpf_program *p, const char *name, struct err *e)
{
	union bpf_attr attr = { 0 };
	int fd;

	attr.prog_type = BPF_PROG_TYPE_SCHED_CLS;
	attr.insns = (uintptr_t)p->v;
	attr.insn_cnt = (uint32_t)p->n;
	attr.license = (uintptr_t) "MIT";
	snprintf(attr.prog_name, sizeof attr.prog_name, "%s", name);
	fd = (int)syscall(SYS_bpf, BPF_PROG_LOAD, &attr, sizeof attr);
	return fd < 0 ? err_sys(e, "load the BPF program %s", name) : fd;
}

int bpf_map_new(enum bpf_map_type type, const char *name, size_t key_bytes, size_t value_bytes,
                uint32_t entries, struct err *e)
{
	union bpf_attr attr = { 0 };
	int fd;

	attr.map_type = type;
	attr.key_size = (uint32_t)key_bytes;
	attr.value_size = (uint32_t)value_bytes;
	attr.max_entries = entries;
	attr.map_flags = type == BPF_MAP_TYPE_HASH ? BPF_F_NO_PREALLOC : 0;
	snprintf(attr.map_name, sizeof attr.map_name, "%s", name);
	fd = (int)syscall(SYS_bpf, BPF_MAP_CREATE, &attr, sizeof attr);
	return fd < 0 ? err_sys(e, "create the BPF map %s", name) : fd;
}

int bpf_map_set(int map, const void *key, const void *value, struct err *e)
{
	union bpf_attr attr = { 0 };

	attr.map_fd = (uint32_t)map;
	attr.key = (uintptr_t)key;
	attr.value = (uintptr_t)value;
	if (syscall(SYS_bpf, BPF_MAP_UPDATE_ELEM, &attr, sizeof attr))
		return err_sys(e, "write to a BPF map");
	return 0;
}

int bpf_map_get(int map, const void *key, void *value, struct err *e)
{
	union bpf_attr attr = { 0 };

	attr.map_fd = (uint32_t)map;
	attr.key = (uintptr_t)key;
	attr.value = (uintptr_t)value;
	if (syscall(SYS_bpf, BPF_MAP_LOOKUP_ELEM, &attr, sizeof attr))
		return err_sys(e, "read a BPF map");
	return 0;
}

int bpf_map_delete(int map, const void *key, struct err *e)
{
	union bpf_attr attr = { 0 };

	attr.map_fd = (uint32_t)map;
	attr.key = (uintptr_t)key;
	if (syscall(SYS_bpf, BPF_MAP_DELETE_ELEM, &attr, sizeof attr) && errno != ENOENT)
		return err_sys(e, "delete from a BPF map");
	return 0;
}

bool bpf_map_next(int map, const void *key, void *next)
{
	union bpf_attr attr = { 0 };

	attr.map_fd = (uint32_t)map;
	attr.key = (uintptr_t)key;
	attr.next_key = (uintptr_t)next;
	return syscall(SYS_bpf, BPF_MAP_GET_NEXT_KEY, &attr, sizeof attr) == 0;
}

static struct bpf_map_info map_info(int map)
{
	struct bpf_map_info info = { 0 };
	union bpf_attr attr = { 0 };

	attr.info.bpf_fd = (uint32_t)map;
	attr.info.info_len = sizeof info;
	attr.info.info = (uintptr_t)&info;
	syscall(SYS_bpf, BPF_OBJ_GET_INFO_BY_FD, &attr, sizeof attr);
	return info;
}

static int map_reopen(uint32_t id, const char *name)
{
	union bpf_attr attr = { 0 };
	auto_fd map = -1;

	attr.map_id = id;
	map = (int)syscall(SYS_bpf, BPF_MAP_GET_FD_BY_ID, &attr, sizeof attr);
	return map >= 0 && strcmp(map_info(map).name, name) == 0 ? fd_take(&map) : -1;
}

int bpf_map_open(uint32_t *id, enum bpf_map_type type, const char *name, size_t key_bytes,
                 size_t value_bytes, uint32_t entries, struct err *e)
{
	int map = *id ? map_reopen(*id, name) : -1;

	if (map < 0)
		map = bpf_map_new(type, name, key_bytes, value_bytes, entries, e);
	if (map >= 0)
		*id = map_info(map).id;
	return map;
}
