/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The kernel path (docs/kernel.md): its programs are loaded, and it begins and ends. */
#include "hb/kernel.h"

#include "hb/bpf/alarm_layout.h"
#include "hb/bpf/object.h"
#include "util/clock.h"
#include "util/why.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/membarrier.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

/* ---- the agent's end of hb/bpf/alarm.h (rule K21) ---- */

static int ignore(void *, void *, size_t)
{
	return 0;
}

/* Opens the alarms and the bell, of an object that was loaded with timers. */
static int kernel_alarm_open(struct hb_kernel *kernel)
{
	kernel->alarms_fd = bpf_object__find_map_fd_by_name(kernel->object, "hf_alarms");
	kernel->bell_fd = bpf_object__find_map_fd_by_name(kernel->object, "hf_bell");
	if (kernel->alarms_fd < 0 || kernel->bell_fd < 0)
		return -ENOENT;
	kernel->bell = ring_buffer__new(kernel->bell_fd, ignore, NULL, NULL);
	return kernel->bell ? 0 : -errno;
}

int hb_kernel_bell_fd(const struct hb_kernel *kernel)
{
	return kernel->bell ? kernel->bell_fd : -1;
}

void hb_kernel_bell_heard(struct hb_kernel *kernel)
{
	(void)ring_buffer__consume(kernel->bell); /* fails only if ignore() does */
}

ha_time hb_kernel_paced(const struct hb_kernel *kernel, uint8_t node)
{
	struct kernel_alarm alarm;

	if (!kernel->bell || bpf_map_lookup_elem(kernel->alarms_fd, &(__u32){node}, &alarm) < 0)
		return HA_TIME_ZERO;
	return (ha_time){alarm.set_at};
}

/* ---- the programs that the agent carries (hb/bpf/object.h) ---- */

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

/* Loads the program for units, on the same maps. */
static int kernel_load_unit(struct hb_kernel *kernel, char error[HB_ERROR_SIZE])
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

/*
 * Opens and loads the programs, on the maps of these descriptors (-1: on new ones). The one place
 * that decides whether this node can sleep: without timers no probe is ever noted as paced, and the
 * core stays awake (rule K21).
 */
static int kernel_load(struct hb_kernel *kernel, int state_fd, int addresses_fd,
		       char error[HB_ERROR_SIZE])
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

/* ---- units whose packets pass only while this node has a lease (rule K18) ---- */

#define ATTACHED_MAX 64 /* programs at one cgroup and above it; the kernel's limit for one */

int hb_kernel_offer(struct hb_kernel *kernel, const char *path, char error[HB_ERROR_SIZE])
{
	kernel_error_begin();
	if (kernel->unit_fd < 0) {
		int r = kernel_load_unit(kernel, error);

		if (r < 0)
			return r;
	}
	/* a unit that starts in between has none, which is seen when it has started */
	if (unlink(path) < 0 && errno != ENOENT)
		return kernel_error(error, -errno, "cannot replace its BPF program");
	if (bpf_obj_pin(kernel->unit_fd, path) < 0)
		return kernel_error(error, -errno, "cannot write its BPF program");
	return 0;
}

/* A unit that outlives an agent has the program of that one, on the maps that are still in use. */
static int holds_way(int cgroup_fd, enum bpf_attach_type way, __u32 state)
{
	__u32 ids[ATTACHED_MAX], n = ATTACHED_MAX;

	/* also what is in force from above: a part of the unit may have a cgroup of its own */
	if (bpf_prog_query(cgroup_fd, way, BPF_F_QUERY_EFFECTIVE, NULL, ids, &n) < 0)
		return -errno;
	for (__u32 i = 0; i < n; i++)
		if (kernel_state_of(ids[i]) == state)
			return 1;
	return 0;
}

int hb_kernel_holds(const struct hb_kernel *kernel, int cgroup_fd)
{
	struct bpf_map_info info = {};
	__u32 size = sizeof info;
	int r;

	if (bpf_obj_get_info_by_fd(kernel->state_fd, &info, &size) < 0)
		return -errno;
	r = holds_way(cgroup_fd, BPF_CGROUP_INET_INGRESS, info.id);
	return r <= 0 ? r : holds_way(cgroup_fd, BPF_CGROUP_INET_EGRESS, info.id);
}

void hb_kernel_release(struct hb_kernel *kernel)
{
	LEASE_WRITE(kernel->state->released, 1);
}

/* ---- life ---- */

/* Programs in flight have ended when this returns. */
static void wait_for_programs(void)
{
	(void)syscall(SYS_membarrier, MEMBARRIER_CMD_GLOBAL, 0, 0);
}

int hb_kernel_detach(char error[HB_ERROR_SIZE])
{
	int r;

	kernel_error_begin();
	r = kernel_hooks_each(kernel_hook_detach, NULL, error);
	wait_for_programs();
	return r;
}

/* Replaces what uses other maps than ours; what cannot be replaced has to go (K10). */
static int replace_hook(const struct kernel_hook *hook, void *arg, char error[HB_ERROR_SIZE])
{
	int id = kernel_hook_query(hook);

	if (id == 0 || id == -EEXIST)
		return 0;
	if (kernel_attach_hook(arg, hook, true, error) >= 0)
		return 0;
	return kernel_hook_detach(hook, NULL, error);
}

static int replace_others(struct hb_kernel *kernel, char error[HB_ERROR_SIZE])
{
	int r = kernel_hooks_each(replace_hook, kernel, error);

	wait_for_programs();
	return r < 0 ? r : 0;
}

static int open_kernel(struct hb_kernel *kernel, const struct hb_kernel_config *config,
		       char error[HB_ERROR_SIZE])
{
	struct kernel_left left;
	int r = kernel_take(config->resume_incarnation, &left, error);

	if (r >= 0 && config->resume_incarnation && !left.kept)
		r = -ESTALE;
	if (r >= 0)
		r = kernel_load(kernel, left.state_fd, left.addresses_fd, error);
	if (r >= 0)
		r = kernel_map_open(kernel, error);
	if (r >= 0 && left.kept) /* the map says who we are already, and is in use */
		kernel_map_resume(kernel, config);
	else if (r >= 0)
		kernel_map_configure(kernel, config);
	if (r >= 0 && left.others)
		r = replace_others(kernel, error);
	kernel_left_close(&left);
	return r;
}

int hb_kernel_new(const struct hb_kernel_config *config, struct hb_kernel **ret,
		  char error[HB_ERROR_SIZE])
{
	struct hb_kernel *kernel;
	char ignored[HB_ERROR_SIZE];
	int r;

	kernel_error_begin();
	if (config->n_nodes < 1 || config->n_nodes > NODES_MAX || config->self >= config->n_nodes ||
	    (config->n_links < 1 && config->n_nodes > 1) || config->n_links > LINKS_MAX)
		return say_why(error, HB_ERROR_SIZE, -EINVAL,
			       "a number of nodes or links is out of range");
	kernel = calloc(1, sizeof *kernel);
	if (!kernel)
		return kernel_error(error, -ENOMEM, "kernel path");
	kernel->unit_fd = -1;
	r = kernel->news_fd = kernel_news_open();
	r = r < 0 ? kernel_error(error, r, "cannot listen to changes of interfaces")
		  : open_kernel(kernel, config, error);
	if (r >= 0) {
		*ret = kernel;
		return 0;
	}
	hb_kernel_free(kernel);
	if (config->resume_incarnation)
		return r; /* the programs hide the addresses until the next try */
	/* Without an agent that renews a lease the programs would only stop what they protect. */
	if (hb_kernel_detach(ignored) < 0)
		kernel_error_begin();
	return r;
}

struct hb_kernel *hb_kernel_free(struct hb_kernel *kernel)
{
	if (!kernel)
		return NULL;
	if (kernel->state)
		(void)munmap(kernel->state, sizeof *kernel->state);
	cleanup_closep(&kernel->news_fd);
	cleanup_closep(&kernel->unit_fd);
	free(kernel->interfaces.at);
	ring_buffer__free(kernel->bell); /* both take NULL */
	bpf_object__close(kernel->object);
	free(kernel);
	return NULL;
}

const char *hb_kernel_count_name(unsigned int count)
{
	static const char *const names[KERNEL_COUNT_COUNT_] = {
		[KERNEL_COUNT_ANSWERED] = "answered",
		[KERNEL_COUNT_SIZE] = "size",
		[KERNEL_COUNT_VERSION] = "version",
		[KERNEL_COUNT_CLUSTER] = "cluster",
		[KERNEL_COUNT_KEY] = "key",
		[KERNEL_COUNT_MAC] = "mac",
		[KERNEL_COUNT_SENDER] = "sender",
		[KERNEL_COUNT_FORMAT] = "format",
		[KERNEL_COUNT_REPLAY] = "replay",
		[KERNEL_COUNT_UNVERIFIED] = "unverified",
		[KERNEL_COUNT_GRANT] = "grant",
		[KERNEL_COUNT_LAPSED] = "lapsed",
		[KERNEL_COUNT_GRANTED] = "granted",
		[KERNEL_COUNT_REFUSAL] = "refusal",
		[KERNEL_COUNT_DROPPED_IN] = "dropped_in",
		[KERNEL_COUNT_DROPPED_OUT] = "dropped_out",
	};

	return count < KERNEL_COUNT_COUNT_ ? names[count] : NULL;
}

uint64_t hb_kernel_count(const struct hb_kernel *kernel, unsigned int count)
{
	return count < KERNEL_COUNT_COUNT_ ? LEASE_READ(kernel->state->count[count]) : 0;
}
