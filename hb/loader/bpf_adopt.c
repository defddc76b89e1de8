/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Takes over the BPF maps of a previous daemon (rule K10). Nothing is pinned in the BPF file
 * system. Instead, the loader finds the programs that are still attached to the interfaces, and
 * reaches the maps through them.
 */
#include "hb/loader/bpf_load.h"
#include "lib/util/clock.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <string.h>
#include <sys/mman.h>

#define PROGRAM_MAPS_MAX 16

/* The maps of one attached program. */
struct maps {
	int state_fd, addresses_fd, virtual_macs_fd, resumed_fd;
	__u32 state_id;
	bool usable; /* The state map has the type and size that this daemon expects. */
};

struct search {
	struct inherited_maps *inherited;
	__u32 adopted_id; /* ID of the state map that we reuse; 0 if there is none yet. */
	uint64_t keep;
};

uint64_t hb_bpf_map_abi(void)
{
	return (uint64_t)KERNEL_ABI << 32 | sizeof(struct kernel_state);
}

static void close_maps(struct maps *maps)
{
	cleanup_closep(&maps->state_fd);
	cleanup_closep(&maps->addresses_fd);
	cleanup_closep(&maps->virtual_macs_fd);
	cleanup_closep(&maps->resumed_fd);
}

void loader_close_inherited_maps(struct inherited_maps *inherited)
{
	cleanup_closep(&inherited->state_fd);
	cleanup_closep(&inherited->addresses_fd);
	cleanup_closep(&inherited->virtual_macs_fd);
	inherited->state_fd = inherited->addresses_fd = inherited->virtual_macs_fd = -1;
}

static int classify_program_map(__u32 id, struct maps *maps)
{
	_cleanup_close_ int fd = bpf_map_get_fd_by_id(id);
	struct bpf_map_info info = {};
	__u32 size = sizeof info;

	if (fd < 0 || bpf_obj_get_info_by_fd(fd, &info, &size) < 0)
		return -errno;
	if (strcmp(info.name, KERNEL_STATE_NAME) == 0 && maps->state_fd < 0) {
		maps->usable = info.type == BPF_MAP_TYPE_ARRAY && info.max_entries == 1 &&
			       info.map_flags & BPF_F_MMAPABLE &&
			       info.value_size == sizeof(struct kernel_state);
		maps->state_id = info.id;
		maps->state_fd = TAKE_FD(fd);
	} else if (strcmp(info.name, KERNEL_ADDRESS_NAME) == 0 && maps->addresses_fd < 0 &&
		   info.type == BPF_MAP_TYPE_HASH && info.key_size == 16 && info.value_size == 4) {
		maps->addresses_fd = TAKE_FD(fd);
	} else if (strcmp(info.name, KERNEL_VIRTUAL_MAC_NAME) == 0 && maps->virtual_macs_fd < 0 &&
		   info.type == BPF_MAP_TYPE_HASH && info.key_size == 16 &&
		   info.value_size == sizeof(struct kernel_virtual_mac)) {
		maps->virtual_macs_fd = TAKE_FD(fd);
	} else if (strcmp(info.name, KERNEL_RESUMED_NAME) == 0 && maps->resumed_fd < 0 &&
		   info.type == BPF_MAP_TYPE_CGROUP_STORAGE && info.key_size == sizeof(__u64) &&
		   info.value_size == sizeof(struct kernel_resumption)) {
		maps->resumed_fd = TAKE_FD(fd);
	}
	return 0;
}

static int open_program_maps(__u32 program, struct maps *ret)
{
	_cleanup_close_ int fd = bpf_prog_get_fd_by_id(program);
	__u32 ids[PROGRAM_MAPS_MAX] = {};
	struct bpf_prog_info info = {.nr_map_ids = PROGRAM_MAPS_MAX, .map_ids = (uintptr_t)ids};
	__u32 size = sizeof info;

	*ret = (struct maps){
		.state_fd = -1, .addresses_fd = -1, .virtual_macs_fd = -1, .resumed_fd = -1};
	if (fd < 0 || bpf_obj_get_info_by_fd(fd, &info, &size) < 0)
		return -errno;
	for (__u32 i = 0; i < info.nr_map_ids && i < PROGRAM_MAPS_MAX; i++) {
		int r = classify_program_map(ids[i], ret);

		if (r < 0)
			return r;
	}
	return 0;
}

__u32 loader_get_state_map_id(__u32 program)
{
	struct maps maps;
	int r = open_program_maps(program, &maps);

	close_maps(&maps);
	return r < 0 || !maps.usable ? 0 : maps.state_id;
}

int loader_open_resumed_map(__u32 program, __u32 state)
{
	struct maps maps;
	int r = open_program_maps(program, &maps);

	if (r >= 0)
		r = maps.state_id == state && maps.resumed_fd >= 0 ? TAKE_FD(maps.resumed_fd)
								   : -ENOENT;
	close_maps(&maps);
	return r;
}

/*
 * Returns whether the lease in the previous daemon's state map can stay in force across a hot
 * restart, during which resources keep running (rule K16). The lease must be unexpired and belong
 * to the incarnation that this daemon resumes. Only the first usable state map is reused, so a
 * lease in any other map cannot be kept.
 */
static bool can_keep_lease(const struct search *search, const struct kernel_state *s)
{
	return search->keep && search->adopted_id == 0 && s->incarnation == search->keep &&
	       lease_is_valid_at(s, clock_boottime().us);
}

/*
 * Maps a previous daemon's state map into memory. Returns NULL if it has a different layout or
 * cannot be mapped.
 */
static struct kernel_state *mmap_inherited_state(int fd)
{
	struct kernel_state *s = mmap(NULL, sizeof *s, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

	if (s == MAP_FAILED)
		return NULL;
	if (s->abi == KERNEL_ABI && s->bytes == sizeof *s)
		return s;
	(void)munmap(s, sizeof *s);
	return NULL;
}

/*
 * Resets a previous daemon's state map, unless its lease can be kept. Returns false if the map has
 * a different layout.
 */
static bool reset_state_unless_lease_kept(const struct search *search, int fd)
{
	struct kernel_state *s = mmap_inherited_state(fd);

	if (!s)
		return false;
	if (can_keep_lease(search, s))
		search->inherited->kept = true;
	else
		lease_reset_state(s);
	(void)munmap(s, sizeof *s);
	return true;
}

static void copy_address_map_entries(int from_fd, int to_fd)
{
	uint8_t key[16], *last = NULL;
	const __u32 one = 1;

	/* The loop is bounded, because a concurrent deletion restarts the iteration. */
	for (unsigned int i = 0; i < 2 * KERNEL_ADDRESSES_MAX; i++) {
		if (bpf_map_get_next_key(from_fd, last, key) < 0)
			return;
		last = key;
		(void)bpf_map_update_elem(to_fd, key, &one, BPF_ANY);
	}
}

static void adopt_or_merge_maps(struct search *search, struct maps *maps)
{
	struct inherited_maps *inherited = search->inherited;
	bool reset = maps->usable && maps->addresses_fd >= 0 &&
		     reset_state_unless_lease_kept(search, maps->state_fd);

	if (reset && search->adopted_id == 0) {
		search->adopted_id = maps->state_id;
		/*
		 * Programs found earlier had an incompatible state map. Merge their floating IPs
		 * into the address map that is being adopted, so that those addresses stay
		 * filtered.
		 */
		if (inherited->addresses_fd >= 0)
			copy_address_map_entries(inherited->addresses_fd, maps->addresses_fd);
		cleanup_closep(&inherited->addresses_fd);
		inherited->state_fd = TAKE_FD(maps->state_fd);
		inherited->addresses_fd = TAKE_FD(maps->addresses_fd);
		inherited->virtual_macs_fd = TAKE_FD(maps->virtual_macs_fd);
		/* The next lease must not revive the virtual MAC addresses of this one. */
		if (!inherited->kept && inherited->virtual_macs_fd >= 0)
			loader_empty_virtual_mac_map(inherited->virtual_macs_fd);
		return;
	}
	inherited->others = true;
	if (inherited->addresses_fd >= 0 && maps->addresses_fd >= 0)
		copy_address_map_entries(maps->addresses_fd, inherited->addresses_fd);
	else if (maps->addresses_fd >= 0)
		inherited->addresses_fd = TAKE_FD(maps->addresses_fd);
}

static int adopt_maps_at_hook(const struct iface_hook *hook, void *arg, char error[HB_ERROR_SIZE])
{
	struct search *search = arg;
	int id = loader_get_hook_program_id(hook), r;
	struct maps maps;

	if (id == 0 || id == -EEXIST)
		return 0;
	r = id < 0 ? id : open_program_maps((__u32)id, &maps);
	if (r >= 0 && (search->adopted_id == 0 || maps.state_id != search->adopted_id))
		adopt_or_merge_maps(search, &maps);
	if (id > 0)
		close_maps(&maps);
	return r < 0 ? loader_format_error(error, r,
					   "cannot read the BPF maps of the previous holdfastd")
		     : 0;
}

int loader_adopt_maps(uint64_t keep, struct inherited_maps *ret, char error[HB_ERROR_SIZE])
{
	struct search search = {.inherited = ret, .keep = keep};
	int r;

	*ret = (struct inherited_maps){.state_fd = -1, .addresses_fd = -1, .virtual_macs_fd = -1};
	r = loader_for_each_hook(adopt_maps_at_hook, &search, error);
	return r < 0 ? r : 0;
}

/*
 * Ends the lease in a previous daemon's state map. The BPF programs keep answering probes, but
 * report that this node has no lease (rule K16).
 */
static void end_lease_in_map(int fd)
{
	struct kernel_state *s = mmap_inherited_state(fd);

	if (!s)
		return;
	if (lease_unpack_time(LEASE_READ(s->lease)))
		lease_publish(s, lease_unpack_generation(LEASE_READ(s->lease)) + 1, 0, 0, 0);
	(void)munmap(s, sizeof *s);
}

static int clear_maps_at_hook(const struct iface_hook *hook, void *addresses_too,
			      char error[HB_ERROR_SIZE])
{
	int id = loader_get_hook_program_id(hook), r;
	unsigned int max_deletes = *(const bool *)addresses_too ? KERNEL_ADDRESSES_MAX : 0;
	struct maps maps;
	uint8_t key[16];

	if (id == 0 || id == -EEXIST)
		return 0;
	r = id < 0 ? id : open_program_maps((__u32)id, &maps);
	if (r >= 0 && maps.usable)
		end_lease_in_map(maps.state_fd);
	/*
	 * Delete the addresses. Their bits in the hint bitmap may stay set, which only costs a
	 * needless lookup.
	 */
	for (unsigned int i = 0; r >= 0 && i < max_deletes && maps.addresses_fd >= 0; i++) {
		if (bpf_map_get_next_key(maps.addresses_fd, NULL, key) < 0)
			break;
		if (bpf_map_delete_elem(maps.addresses_fd, key) < 0)
			r = -errno;
	}
	if (id > 0)
		close_maps(&maps);
	return r < 0 ? loader_format_error(error, r,
					   "cannot update the BPF maps of the previous holdfastd")
		     : 0;
}

static int clear_attached_maps(bool addresses_too, char error[HB_ERROR_SIZE])
{
	int r;

	loader_reset_libbpf_log();
	r = loader_for_each_hook(clear_maps_at_hook, &addresses_too, error);
	return r < 0 ? r : 0;
}

int hb_bpf_clear_lease_and_fips(char error[HB_ERROR_SIZE])
{
	return clear_attached_maps(true, error);
}

int hb_bpf_end_lease(char error[HB_ERROR_SIZE])
{
	return clear_attached_maps(false, error);
}
