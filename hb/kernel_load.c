/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Loads the BPF programs that the agent carries (hb/bpf/object.h). */
#include "hb/kernel.h"
#include "hb/bpf/object.h"
#include "util/clock.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *const NAMES[PROGRAM_COUNT_] = {
	[PROGRAM_INGRESS] = "hf_ingress",
	[PROGRAM_EGRESS] = "hf_egress",
	[PROGRAM_INGRESS_L3] = "hf_ingress_l3",
	[PROGRAM_EGRESS_L3] = "hf_egress_l3",
};

#define UNIT_NAME "hf_unit"

static void note_program(struct hb_kernel *kernel, enum kernel_program p, uint64_t load_us)
{
	struct hb_kernel_program *program = &kernel->program[p];
	struct bpf_prog_info info = {};
	__u32 size = sizeof info;

	(void)snprintf(program->name, sizeof program->name, "%s", NAMES[p]);
	program->load_us = load_us;
	if (bpf_obj_get_info_by_fd(kernel->program_fd[p], &info, &size) < 0)
		return; /* for the display only; attach finds out by itself */
	program->id = info.id;
	program->instructions = info.xlated_prog_len / 8;
	program->jited_bytes = info.jited_prog_len;
	program->verified = info.verified_insns;
}

static int reuse(struct bpf_object *object, const char *name, int fd)
{
	struct bpf_map *map = bpf_object__find_map_by_name(object, name);

	if (!map)
		return -ENOENT;
	return fd < 0 ? 0 : bpf_map__reuse_fd(map, fd);
}

/* Load the program for units alone, or all others: to check the former takes the kernel a sixth of
 * the time of all, which each start of an agent would wait for. */
static void choose(struct bpf_object *object, bool unit)
{
	struct bpf_program *program = NULL;

	while ((program = bpf_object__next_program(object, program)))
		(void)bpf_program__set_autoload(
			program, (strcmp(bpf_program__name(program), UNIT_NAME) == 0) == unit);
}

int kernel_load_unit(struct hb_kernel *kernel, char error[HB_ERROR_SIZE])
{
	struct bpf_object *object = bpf_object__open_mem(hb_bpf_object, hb_bpf_object_bytes, NULL);
	int r;

	if (!object)
		return kernel_error(error, -errno, "cannot read our BPF object");
	choose(object, true);
	r = reuse(object, KERNEL_STATE_NAME, kernel->state_fd);
	if (r >= 0)
		r = reuse(object, KERNEL_ADDRESS_NAME, kernel->addresses_fd);
	if (r >= 0)
		r = bpf_object__load(object);
	if (r >= 0) {
		kernel->unit_fd =
			fcntl(bpf_program__fd(bpf_object__find_program_by_name(object, UNIT_NAME)),
			      F_DUPFD_CLOEXEC, 0);
		r = kernel->unit_fd < 0 ? -errno : 0;
	}
	bpf_object__close(object);
	return r < 0 ? kernel_error(error, r, "the kernel refused our BPF program for units") : 0;
}

static int find_parts(struct hb_kernel *kernel, uint64_t load_us)
{
	kernel->state_fd = bpf_object__find_map_fd_by_name(kernel->object, KERNEL_STATE_NAME);
	kernel->addresses_fd = bpf_object__find_map_fd_by_name(kernel->object, KERNEL_ADDRESS_NAME);
	if (kernel->state_fd < 0 || kernel->addresses_fd < 0)
		return -ENOENT;
	for (unsigned int p = 0; p < PROGRAM_COUNT_; p++) {
		const struct bpf_program *program =
			bpf_object__find_program_by_name(kernel->object, NAMES[p]);

		if (!program)
			return -ENOENT;
		kernel->program_fd[p] = bpf_program__fd(program);
		note_program(kernel, p, load_us);
	}
	return 0;
}

static int allow_timers(struct bpf_object *object)
{
	struct bpf_map *map = bpf_object__find_map_by_name(object, ".rodata.timers");

	return map ? bpf_map__set_initial_value(map, &(__u32){1}, sizeof(__u32)) : -ENOENT;
}

static int load(struct hb_kernel *kernel, int state_fd, int addresses_fd, bool timers,
		char error[HB_ERROR_SIZE])
{
	ha_time start = clock_boot();
	int r;

	kernel->object = bpf_object__open_mem(hb_bpf_object, hb_bpf_object_bytes, NULL);
	if (!kernel->object)
		return kernel_error(error, -errno, "cannot read our BPF object");
	r = reuse(kernel->object, KERNEL_STATE_NAME, state_fd);
	if (r >= 0)
		r = reuse(kernel->object, KERNEL_ADDRESS_NAME, addresses_fd);
	if (r < 0)
		return kernel_error(error, r,
				    "cannot take over the BPF maps of the former holdfastd");
	choose(kernel->object, false);
	r = timers ? allow_timers(kernel->object) : 0;
	if (r >= 0)
		r = bpf_object__load(kernel->object);
	if (r < 0)
		return kernel_error(error, r, "the kernel refused our BPF programs");
	r = find_parts(kernel, ha_time_since(clock_boot(), start));
	if (r >= 0 && timers)
		r = kernel_alarm_open(kernel);
	return r < 0 ? kernel_error(error, r, "our BPF object is not complete") : 0;
}

/* The one place that decides whether this node can sleep: without timers no probe is ever noted as
 * paced, and the core stays awake (rule K21). */
int kernel_load(struct hb_kernel *kernel, int state_fd, int addresses_fd, char error[HB_ERROR_SIZE])
{
	if (!getenv(KERNEL_NO_TIMERS) && load(kernel, state_fd, addresses_fd, true, error) >= 0)
		return 0;
	bpf_object__close(kernel->object);
	kernel_error_begin();
	return load(kernel, state_fd, addresses_fd, false, error);
}

int hb_kernel_program(const struct hb_kernel *kernel, unsigned int index,
		      struct hb_kernel_program *ret)
{
	if (index >= PROGRAM_COUNT_)
		return -ENOENT;
	*ret = kernel->program[index];
	return 0;
}
