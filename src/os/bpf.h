/* A small assembler for eBPF programs (bpf(2)), and their maps. Jumps go forward to labels.
 * Private to src/os. */
#ifndef OS_BPF_H
#define OS_BPF_H

#include "base/err.h"

#include <linux/bpf.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define BPF_PROGRAM_MAX 1024

enum bpf_reg { R0, R1, R2, R3, R4, R5, R6, R7, R8, R9, FP };

/* All zeros: empty. */
struct bpf_program {
	struct bpf_insn v[BPF_PROGRAM_MAX];
	int target[BPF_PROGRAM_MAX]; /* the label that a jump waits for; 0: none */
	int n;
};

/* `op` is BPF_MOV, BPF_ADD or the like, `size` BPF_W or the like, `test` BPF_JEQ or the like. */
void bpf_op(struct bpf_program *p, int op, enum bpf_reg to, int32_t value);
void bpf_op32(struct bpf_program *p, int op, enum bpf_reg to, uint32_t value);
void bpf_op_reg(struct bpf_program *p, int op, enum bpf_reg to, enum bpf_reg from);
void bpf_address(struct bpf_program *p, enum bpf_reg to, enum bpf_reg base, int offset);
void bpf_map_address(struct bpf_program *p, enum bpf_reg to, int map);
void bpf_load(struct bpf_program *p, int size, enum bpf_reg to, enum bpf_reg base, int offset);
void bpf_store(struct bpf_program *p, int size, enum bpf_reg base, int offset, enum bpf_reg from);
void bpf_call(struct bpf_program *p, enum bpf_func_id helper);
void bpf_exit(struct bpf_program *p); /* returns R0 */

/* Labels are numbers from 1. */
void bpf_jump(struct bpf_program *p, int test, enum bpf_reg a, int32_t b, int label);
void bpf_jump_reg(struct bpf_program *p, int test, enum bpf_reg a, enum bpf_reg b, int label);
void bpf_label(struct bpf_program *p, int label);

/* Both return a descriptor. `name` has at most 15 characters. */
int bpf_classifier_load(const struct bpf_program *p, const char *name, struct err *e);
int bpf_map_new(enum bpf_map_type type, const char *name, size_t key_bytes, size_t value_bytes,
                uint32_t entries, struct err *e);

int bpf_map_set(int map, const void *key, const void *value, struct err *e);
int bpf_map_get(int map, const void *key, void *value, struct err *e);
int bpf_map_delete(int map, const void *key, struct err *e); /* absent is success */
bool bpf_map_next(int map, const void *key, void *next);     /* key NULL: the first */

/* A map lives as long as a program uses it, and a later process finds it by its number. Returns the
 * map that has this number and name, or else a new one, whose number it stores. */
int bpf_map_open(uint32_t *id, enum bpf_map_type type, const char *name, size_t key_bytes,
                 size_t value_bytes, uint32_t entries, struct err *e);

#endif
