/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Gives other processes read access to this node's lease. */
#include "include/hb_lease.h"

#include "hb/loader/bpf_load.h"

#include <errno.h>
#include <sys/mman.h>

struct hb_lease {
	struct kernel_state state;
};

int hb_lease_get_map_fd(const struct hb_bpf *kernel)
{
	return kernel->state_fd;
}

int hb_lease_create(struct hb_lease **ret)
{
	_cleanup_close_ int fd = memfd_create("holdfast-lease", MFD_CLOEXEC);
	struct hb_lease *lease;

	if (fd < 0 || ftruncate(fd, sizeof *lease) < 0)
		return -errno;
	lease = mmap(NULL, sizeof *lease, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (lease == MAP_FAILED)
		return -errno;
	lease->state.abi = KERNEL_ABI;
	lease->state.bytes = sizeof lease->state;
	*ret = lease;
	return TAKE_FD(fd);
}

void hb_lease_publish(struct hb_lease *lease, ha_time until)
{
	lease_publish(&lease->state, 0, until.us, 0, 0);
}

int hb_lease_open(int fd, struct hb_lease **ret)
{
	struct hb_lease *lease = mmap(NULL, sizeof *lease, PROT_READ, MAP_SHARED, fd, 0);

	if (lease == MAP_FAILED)
		return -errno;
	if (lease->state.abi != KERNEL_ABI || lease->state.bytes != sizeof lease->state) {
		(void)hb_lease_close(lease);
		return -EPROTO;
	}
	*ret = lease;
	return 0;
}

bool hb_lease_is_valid(const struct hb_lease *lease, ha_time now)
{
	return lease_is_valid_at(&lease->state, now.us);
}

ha_time hb_lease_get_daemon_expiry(const struct hb_lease *lease)
{
	return (ha_time){lease_unpack_time(LEASE_READ(lease->state.lease))};
}

struct hb_lease *hb_lease_close(struct hb_lease *lease)
{
	if (lease)
		(void)munmap(lease, sizeof *lease);
	return NULL;
}
