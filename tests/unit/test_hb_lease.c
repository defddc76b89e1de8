/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the shared memory from which the guard of routed floating IPs reads the lease. */
#include "include/hb_lease.h"

#include "hb/loader/bpf_load.h"
#include "tests/unit/test.h"

#include <errno.h>

TEST(reader_follows_published_lease)
{
	const ha_time before = {4000000}, until = {5000000};
	struct hb_lease *writer = NULL, *reader = NULL;
	_cleanup_close_ int fd = hb_lease_create(&writer);
	const struct hb_bpf kernel = {.state_fd = fd};

	assert_int_equal(hb_lease_open(hb_lease_get_map_fd(&kernel), &reader), 0);
	assert_false(hb_lease_is_valid(reader, before));
	hb_lease_publish(writer, until);
	assert_true(hb_lease_is_valid(reader, before));
	assert_false(hb_lease_is_valid(reader, until));
	assert_int_equal(hb_lease_get_daemon_expiry(reader).us, until.us);
	hb_lease_publish(writer, HA_TIME_ZERO);
	assert_false(hb_lease_is_valid(reader, before));
	assert_null(hb_lease_close(reader));
	assert_null(hb_lease_close(writer));
}

TEST(other_layout_is_refused)
{
	struct hb_lease *writer = NULL, *reader = NULL;
	_cleanup_close_ int fd = hb_lease_create(&writer);
	const struct kernel_state other = {.abi = KERNEL_ABI + 1, .bytes = sizeof other};

	assert_int_equal(pwrite(fd, &other, sizeof other, 0), sizeof other);
	assert_int_equal(hb_lease_open(fd, &reader), -EPROTO);
	assert_null(hb_lease_close(writer));
}
