/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Loads the BPF programs that answer probes and enforce the lease (docs/design/kernel.md), and
 * unloads them again.
 */
#include "hb/loader/bpf_load.h"

#include "hb/bpf/wakeup_timer_layout.h"
#include "hb/bpf/object.h"
#include "lib/util/clock.h"
#include "lib/util/errmsg.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/membarrier.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

/* ---- the daemon's side of the wake-up timer in hb/bpf/wakeup_timer.h (rule K21) ---- */

static int discard_wakeup_record(void *, void *, size_t)
{
	return 0;
}

/*
 * Opens the ring buffer through which the BPF timers wake the daemon. The BPF object must have been
 * loaded with timers enabled.
 */
static int open_wakeup_ring(struct hb_bpf *kernel)
{
	kernel->timers_fd = bpf_object__find_map_fd_by_name(kernel->object, "hf_alarms");
	kernel->wakeup_fd = bpf_object__find_map_fd_by_name(kernel->object, "hf_bell");
	if (kernel->timers_fd < 0 || kernel->wakeup_fd < 0)
		return -ENOENT;
	kernel->wakeup_ring =
		ring_buffer__new(kernel->wakeup_fd, discard_wakeup_record, NULL, NULL);
	return kernel->wakeup_ring ? 0 : -errno;
}

int hb_bpf_wakeup_fd(const struct hb_bpf *kernel)
{
	return kernel->wakeup_ring ? kernel->wakeup_fd : -1;
}

void hb_bpf_ack_wakeup(struct hb_bpf *kernel)
{
	/* The result is ignored, because the callback discard_wakeup_record() never fails. */
	(void)ring_buffer__consume(kernel->wakeup_ring);
}

ha_time hb_bpf_timer_armed_at(const struct hb_bpf *kernel, uint8_t node)
{
	struct kernel_wakeup_timer alarm;

	if (!kernel->wakeup_ring ||
	    bpf_map_lookup_elem(kernel->timers_fd, &(__u32){node}, &alarm) < 0)
		return HA_TIME_ZERO;
	return (ha_time){alarm.set_at};
}

/* ---- the BPF programs embedded in the daemon (hb/bpf/object.h) ---- */

static const char *const PROGRAM_NAMES[PROGRAM_COUNT_] = {
	[PROGRAM_INGRESS] = "hf_ingress",
	[PROGRAM_EGRESS] = "hf_egress",
	[PROGRAM_INGRESS_L3] = "hf_ingress_l3",
	[PROGRAM_EGRESS_L3] = "hf_egress_l3",
};

#define UNIT_NAME     "hf_unit"
#define UNIT_MAP_NAME "hf_blocked"

static void record_program_info(struct hb_bpf *kernel, enum kernel_program p, uint64_t load_us)
{
	struct hb_bpf_program_info *program = &kernel->program[p];
	struct bpf_prog_info info = {};
	__u32 size = sizeof info;

	(void)snprintf(program->name, sizeof program->name, "%s", PROGRAM_NAMES[p]);
	program->load_us = load_us;
	if (bpf_obj_get_info_by_fd(kernel->program_fd[p], &info, &size) < 0)
		return; /* Not fatal: with an unknown ID, the program is merely attached again. */
	program->id = info.id;
	program->instructions = info.xlated_prog_len / 8;
	program->jited_bytes = info.jited_prog_len;
	program->verified = info.verified_insns;
}

static int reuse_map_fd(struct bpf_object *object, const char *name, int fd)
{
	struct bpf_map *map = bpf_object__find_map_by_name(object, name);

	if (!map)
		return -ENOENT;
	return fd < 0 ? 0 : bpf_map__reuse_fd(map, fd);
}

/*
 * Selects the programs that libbpf loads. If `unit` is set, only the filter for systemd units is
 * loaded. If not, all other programs are loaded. The unit filter is loaded on demand, because it
 * accounts for a sixth of the verification time and would slow down every start of the daemon.
 */
static void select_programs_to_load(struct bpf_object *object, bool unit)
{
	static const char *const unit_maps[] = {UNIT_MAP_NAME, KERNEL_RESUMED_NAME};
	struct bpf_program *program = NULL;

	for (size_t i = 0; i < sizeof unit_maps / sizeof *unit_maps; i++) {
		struct bpf_map *map = bpf_object__find_map_by_name(object, unit_maps[i]);

		if (map)
			(void)bpf_map__set_autocreate(map, unit);
	}
	while ((program = bpf_object__next_program(object, program)))
		(void)bpf_program__set_autoload(
			program, (strcmp(bpf_program__name(program), UNIT_NAME) == 0) == unit);
}

/*
 * Loads the BPF program that filters the traffic of systemd units. It shares the maps of the
 * programs that are already loaded.
 */
static int load_unit_program(struct hb_bpf *kernel, char error[HB_ERROR_SIZE])
{
	struct bpf_object *object = bpf_object__open_mem(hb_bpf_object, hb_bpf_object_bytes, NULL);
	int r;

	if (!object)
		return loader_format_error(error, -errno, "cannot read the BPF object");
	select_programs_to_load(object, true);
	r = reuse_map_fd(object, KERNEL_STATE_NAME, kernel->state_fd);
	if (r >= 0)
		r = reuse_map_fd(object, KERNEL_ADDRESS_NAME, kernel->addresses_fd);
	if (r >= 0)
		r = bpf_object__load(object);
	if (r >= 0) {
		kernel->unit_fd =
			fcntl(bpf_program__fd(bpf_object__find_program_by_name(object, UNIT_NAME)),
			      F_DUPFD_CLOEXEC, 0);
		r = kernel->unit_fd < 0 ? -errno : 0;
	}
	bpf_object__close(object);
	return r < 0 ? loader_format_error(error, r,
					   "the kernel refused the BPF program for systemd units")
		     : 0;
}

static int find_maps_and_programs(struct hb_bpf *kernel, uint64_t load_us)
{
	kernel->state_fd = bpf_object__find_map_fd_by_name(kernel->object, KERNEL_STATE_NAME);
	kernel->addresses_fd = bpf_object__find_map_fd_by_name(kernel->object, KERNEL_ADDRESS_NAME);
	kernel->virtual_macs_fd =
		bpf_object__find_map_fd_by_name(kernel->object, KERNEL_VIRTUAL_MAC_NAME);
	if (kernel->state_fd < 0 || kernel->addresses_fd < 0 || kernel->virtual_macs_fd < 0)
		return -ENOENT;
	for (unsigned int p = 0; p < PROGRAM_COUNT_; p++) {
		const struct bpf_program *program =
			bpf_object__find_program_by_name(kernel->object, PROGRAM_NAMES[p]);

		if (!program)
			return -ENOENT;
		kernel->program_fd[p] = bpf_program__fd(program);
		record_program_info(kernel, p, load_us);
	}
	return 0;
}

static int enable_bpf_timers(struct bpf_object *object)
{
	struct bpf_map *map = bpf_object__find_map_by_name(object, ".rodata.timers");

	return map ? bpf_map__set_initial_value(map, &(__u32){1}, sizeof(__u32)) : -ENOENT;
}

static int load_bpf_object(struct hb_bpf *kernel, const struct inherited_maps *maps, bool timers,
			   char error[HB_ERROR_SIZE])
{
	ha_time start = clock_boottime();
	int r;

	kernel->object = bpf_object__open_mem(hb_bpf_object, hb_bpf_object_bytes, NULL);
	if (!kernel->object)
		return loader_format_error(error, -errno, "cannot read the BPF object");
	r = reuse_map_fd(kernel->object, KERNEL_STATE_NAME, maps->state_fd);
	if (r >= 0)
		r = reuse_map_fd(kernel->object, KERNEL_ADDRESS_NAME, maps->addresses_fd);
	if (r >= 0)
		r = reuse_map_fd(kernel->object, KERNEL_VIRTUAL_MAC_NAME, maps->virtual_macs_fd);
	if (r < 0)
		return loader_format_error(error, r,
					   "cannot take over the BPF maps of the previous "
					   "holdfastd");
	select_programs_to_load(kernel->object, false);
	r = timers ? enable_bpf_timers(kernel->object) : 0;
	if (r >= 0)
		r = bpf_object__load(kernel->object);
	if (r < 0)
		return loader_format_error(error, r, "the kernel refused the BPF programs");
	r = find_maps_and_programs(kernel, ha_time_since(clock_boottime(), start));
	if (r >= 0 && timers)
		r = open_wakeup_ring(kernel);
	return r < 0 ? loader_format_error(error, r, "the BPF object is incomplete") : 0;
}

/*
 * Loads the BPF programs with timer support, and retries without timers if loading fails. The given
 * maps are reused; a descriptor of -1 requests a new map. Without timers, the kernel cannot wake
 * the daemon when a peer's probes stop, so the daemon must keep waking up to check (rule K21).
 */
static int load_with_timer_fallback(struct hb_bpf *kernel, const struct inherited_maps *maps,
				    char error[HB_ERROR_SIZE])
{
	if (!getenv(KERNEL_NO_TIMERS) && load_bpf_object(kernel, maps, true, error) >= 0)
		return 0;
	bpf_object__close(kernel->object);
	loader_reset_libbpf_log();
	return load_bpf_object(kernel, maps, false, error);
}

int hb_bpf_get_program_info(const struct hb_bpf *kernel, unsigned int index,
			    struct hb_bpf_program_info *ret)
{
	if (index >= PROGRAM_COUNT_)
		return -ENOENT;
	*ret = kernel->program[index];
	return 0;
}

/* ---- systemd units whose packets pass only while this node has a lease (rule K18) ---- */

/*
 * The maximum number of BPF programs to list for a cgroup, including those inherited from its
 * ancestors. It equals the kernel's limit for one cgroup.
 */
#define ATTACHED_MAX 64

int hb_bpf_pin_unit_filter(struct hb_bpf *kernel, const char *path, char error[HB_ERROR_SIZE])
{
	char temporary[PATH_MAX];
	int r;

	if (kernel->unit_pinned && access(path, F_OK) == 0)
		return 0;
	loader_reset_libbpf_log();
	r = kernel->unit_fd < 0 ? load_unit_program(kernel, error) : 0;
	if (r < 0)
		return r;
	/* Replace the pin atomically, because a unit may be starting. */
	(void)snprintf(temporary, sizeof temporary, "%s-new", path);
	(void)unlink(temporary);
	kernel->unit_pinned =
		bpf_obj_pin(kernel->unit_fd, temporary) >= 0 && rename(temporary, path) >= 0;
	return kernel->unit_pinned
		       ? 0
		       : loader_format_error(error, -errno, "cannot write to /sys/fs/bpf");
}

int hb_bpf_attach_unit_filter(const char *path, int cgroup_fd)
{
	_cleanup_close_ int program = bpf_obj_get(path);

	/* Without flags, this replaces an earlier filter, and no child cgroup can override it. */
	if (program < 0 || bpf_prog_attach(program, cgroup_fd, BPF_CGROUP_INET_INGRESS, 0) < 0 ||
	    bpf_prog_attach(program, cgroup_fd, BPF_CGROUP_INET_EGRESS, 0) < 0)
		return -errno;
	return 0;
}

int hb_bpf_detach_unit_filter(int cgroup_fd)
{
	if (bpf_prog_detach(cgroup_fd, BPF_CGROUP_INET_INGRESS) < 0 && errno != ENOENT)
		return -errno;
	if (bpf_prog_detach(cgroup_fd, BPF_CGROUP_INET_EGRESS) < 0 && errno != ENOENT)
		return -errno;
	return 0;
}

int hb_bpf_link_unit_filter(const char *path, int cgroup_fd, const char *name)
{
	_cleanup_close_ int program = bpf_obj_get(path), link = -1;
	char temporary[PATH_MAX + 1];

	(void)snprintf(temporary, sizeof temporary, "%s~", name);
	if (program < 0 ||
	    (link = bpf_link_create(program, cgroup_fd, BPF_CGROUP_INET_EGRESS, NULL)) < 0)
		return -errno;
	(void)unlink(temporary);
	return bpf_obj_pin(link, temporary) < 0 || rename(temporary, name) < 0 ? -errno : 0;
}

/*
 * Returns 1 if the lease filter is in effect on the cgroup in this direction, 0 if not, or -errno.
 * The filter is recognized by its state map, not by its program ID. A systemd unit that was started
 * by a previous daemon still runs that daemon's program, which has a different ID but the same
 * maps.
 */
static int has_unit_filter_at(int cgroup_fd, enum bpf_attach_type direction, __u32 state)
{
	__u32 ids[ATTACHED_MAX], n = ATTACHED_MAX;

	/*
	 * Include programs inherited from ancestors, because part of the systemd unit may be in a
	 * child cgroup.
	 */
	if (bpf_prog_query(cgroup_fd, direction, BPF_F_QUERY_EFFECTIVE, NULL, ids, &n) < 0)
		return -errno;
	for (__u32 i = 0; i < n; i++)
		if (loader_get_state_map_id(ids[i]) == state)
			return 1;
	return 0;
}

static int get_pinned_state_map_id(const char *path, __u32 *ret)
{
	_cleanup_close_ int program = bpf_obj_get(path);
	struct bpf_prog_info info = {};
	__u32 size = sizeof info;

	if (program < 0 || bpf_obj_get_info_by_fd(program, &info, &size) < 0)
		return -errno;
	*ret = loader_get_state_map_id(info.id);
	return *ret ? 0 : -EIO;
}

int hb_bpf_is_cgroup_filtered(const char *path, int cgroup_fd)
{
	__u32 state = 0;
	int r = get_pinned_state_map_id(path, &state);

	if (r < 0)
		return r;
	r = has_unit_filter_at(cgroup_fd, BPF_CGROUP_INET_INGRESS, state);
	return r <= 0 ? r : has_unit_filter_at(cgroup_fd, BPF_CGROUP_INET_EGRESS, state);
}

/*
 * A cgroup can have the filters of several daemons, each with its own map. Each of them is attached
 * to outgoing traffic, and has the same entry for both directions.
 */
int hb_bpf_resume_cgroup(const char *path, int cgroup_fd, uint64_t cgroup_id, uint64_t generation,
			 ha_time running_since)
{
	const struct kernel_resumption resumption = {generation, running_since.us};
	__u32 ids[ATTACHED_MAX], n = ATTACHED_MAX, state = 0;
	int r = get_pinned_state_map_id(path, &state);

	if (r < 0)
		return r;
	if (bpf_prog_query(cgroup_fd, BPF_CGROUP_INET_EGRESS, 0, NULL, ids, &n) < 0)
		return -errno;
	for (__u32 i = 0; i < n; i++) {
		_cleanup_close_ int map = loader_open_resumed_map(ids[i], state);

		if (map == -ENOENT)
			continue;
		if (map < 0)
			return map;
		if (bpf_map_update_elem(map, &cgroup_id, &resumption, BPF_EXIST) < 0)
			return -errno;
	}
	return 0;
}

uint64_t hb_bpf_get_lease_generation(const struct hb_bpf *kernel)
{
	return lease_unpack_generation(LEASE_READ(kernel->state->lease));
}

void hb_bpf_release_units(struct hb_bpf *kernel)
{
	LEASE_WRITE(kernel->state->released, 1);
}

/* ---- setup and teardown ---- */

/* Waits until all BPF programs that are currently executing have finished. */
static void wait_for_running_programs(void)
{
	(void)syscall(SYS_membarrier, MEMBARRIER_CMD_GLOBAL, 0, 0);
}

int hb_bpf_detach_all(char error[HB_ERROR_SIZE])
{
	int r;

	loader_reset_libbpf_log();
	r = loader_for_each_hook(loader_detach_hook, NULL, error);
	wait_for_running_programs();
	return r;
}

/*
 * Replaces the program that a previous daemon has left at a hook, because that program may use
 * other maps than ours. If the replacement fails, detaches the old program (rule K10).
 */
static int replace_or_detach_program(const struct iface_hook *hook, void *arg,
				     char error[HB_ERROR_SIZE])
{
	int id = loader_get_hook_program_id(hook);

	if (id == 0 || id == -EEXIST)
		return 0;
	if (loader_attach_program(arg, hook, true, error) >= 0)
		return 0;
	return loader_detach_hook(hook, NULL, error);
}

static int replace_stale_programs(struct hb_bpf *kernel, char error[HB_ERROR_SIZE])
{
	int r = loader_for_each_hook(replace_or_detach_program, kernel, error);

	wait_for_running_programs();
	return r < 0 ? r : 0;
}

static int adopt_maps_and_load(struct hb_bpf *kernel, const struct hb_bpf_config *config,
			       char error[HB_ERROR_SIZE])
{
	struct inherited_maps inherited;
	int r = loader_adopt_maps(config->resume_incarnation, &inherited, error);

	if (r >= 0 && config->resume_incarnation && !inherited.kept)
		r = -ESTALE;
	if (r >= 0)
		r = load_with_timer_fallback(kernel, &inherited, error);
	if (r >= 0)
		r = loader_mmap_state(kernel, error);
	if (r >= 0 && inherited.kept) /* The map is already configured and in use. */
		loader_resume_state(kernel, config);
	else if (r >= 0)
		loader_configure_state(kernel, config);
	if (r >= 0 && inherited.others)
		r = replace_stale_programs(kernel, error);
	loader_close_inherited_maps(&inherited);
	return r;
}

int hb_bpf_new(const struct hb_bpf_config *config, struct hb_bpf **ret, char error[HB_ERROR_SIZE])
{
	struct hb_bpf *kernel;
	char ignored[HB_ERROR_SIZE];
	int r;

	loader_reset_libbpf_log();
	if (config->n_nodes < 1 || config->n_nodes > NODES_MAX || config->self >= config->n_nodes ||
	    (config->n_links < 1 && config->n_nodes > 1) || config->n_links > LINKS_MAX)
		return set_errmsg(error, HB_ERROR_SIZE, -EINVAL,
				  "the number of nodes or links is out of range");
	kernel = calloc(1, sizeof *kernel);
	if (!kernel)
		return loader_format_error(error, -ENOMEM, "eBPF programs");
	kernel->unit_fd = -1;
	r = kernel->notify_fd = loader_open_notifications();
	r = r < 0 ? loader_format_error(error, r, "cannot subscribe to interface changes")
		  : adopt_maps_and_load(kernel, config, error);
	if (r >= 0) {
		*ret = kernel;
		return 0;
	}
	hb_bpf_free(kernel);
	if (config->resume_incarnation)
		/*
		 * On a hot restart, leave the old programs attached, so that they keep filtering
		 * the floating IPs until the next attempt.
		 */
		return r;
	/*
	 * Detach any old programs. Without a daemon to renew the lease, they would do nothing but
	 * block the floating IPs.
	 */
	if (hb_bpf_detach_all(ignored) < 0)
		loader_reset_libbpf_log();
	return r;
}

struct hb_bpf *hb_bpf_free(struct hb_bpf *kernel)
{
	if (!kernel)
		return NULL;
	if (kernel->state)
		(void)munmap(kernel->state, sizeof *kernel->state);
	cleanup_closep(&kernel->notify_fd);
	cleanup_closep(&kernel->unit_fd);
	free(kernel->interfaces.at);
	ring_buffer__free(kernel->wakeup_ring);
	bpf_object__close(kernel->object);
	free(kernel);
	return NULL;
}

const char *hb_bpf_counter_name(unsigned int count)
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

uint64_t hb_bpf_read_counter(const struct hb_bpf *kernel, unsigned int count)
{
	return count < KERNEL_COUNT_COUNT_ ? LEASE_READ(kernel->state->count[count]) : 0;
}
