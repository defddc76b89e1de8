/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Drops root's capabilities (capabilities(7)) in processes that untrusted peers can reach. */
#include "lib/util/capability.h"

#include <errno.h>
#include <linux/capability.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

int capability_limit_bounding_set(uint64_t kept)
{
	for (int i = 0; i <= CAP_LAST_CAP; i++)
		if (!(kept & CAPABILITY(i)) && prctl(PR_CAPBSET_DROP, i) < 0 && errno != EINVAL &&
		    errno != EPERM)
			return -errno;
	return 0;
}

int capability_drop_except(uint64_t kept)
{
	struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3] = {0};

	if (syscall(SYS_capget, &header, data) < 0)
		return -errno;
	for (int i = 0; i < _LINUX_CAPABILITY_U32S_3; i++) {
		__u32 mask = (__u32)(kept >> (32 * i));

		data[i].effective &= mask;
		data[i].permitted &= mask;
		data[i].inheritable = 0;
	}
	return syscall(SYS_capset, &header, data) < 0 ? -errno : 0;
}
