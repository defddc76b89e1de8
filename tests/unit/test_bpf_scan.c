/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests which interfaces get the lease filter at a scan, and which are reported as having it (K13).
 * The kernel is faked.
 */
#include "hb/loader/bpf_load.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

#define N_LINKS 12
/* The first two scans do not recheck this interface in their rotation. */
#define LAST (N_LINKS - 1)

static struct hb_bpf kernel;
static struct kernel_link links[N_LINKS];
static bool filtered[N_LINKS];
static int attach_error;
static char error[HB_ERROR_SIZE];

FAKE(int, loader_list_links)(struct kernel_links *ret)
{
	*ret = (struct kernel_links){.link = links, .n = N_LINKS};
	return 0;
}

FAKE(void, loader_free_links)(struct kernel_links *)
{
}

FAKE(int, loader_for_both_hooks)
(const struct kernel_link *link, kernel_hook_f *f, void *, char[HB_ERROR_SIZE])
{
	int r = link == &links[LAST] ? attach_error : 0;

	filtered[link - links] = f != loader_detach_hook && r >= 0;
	return r;
}

static void scan(void)
{
	assert_true(hb_bpf_recheck_interfaces(&kernel, error) >= 0);
}

static int setup(void **)
{
	kernel = (struct hb_bpf){.notify_fd = -1};
	attach_error = 0;
	for (int i = 0; i < N_LINKS; i++) {
		links[i] = (struct kernel_link){.index = i + 1};
		filtered[i] = false;
	}
	return 0;
}

static int teardown(void **)
{
	free(kernel.interfaces.at);
	return 0;
}

TEST(failed_interface_is_not_reported_as_filtered, setup, teardown)
{
	attach_error = -ENOTUNIQ;
	assert_int_equal(hb_bpf_attach_all(&kernel, error), -ENOTUNIQ);
	assert_int_equal(hb_bpf_count_attached(&kernel), N_LINKS - 1);
}

TEST(port_that_leaves_its_bridge_is_filtered_at_the_next_scan, setup, teardown)
{
	links[LAST].is_port = true;
	scan();
	assert_false(filtered[LAST]);
	links[LAST].is_port = false;
	scan();
	assert_true(filtered[LAST]);
}

TEST(new_container_port_is_filtered_as_soon_as_a_floating_ip_needs_it, setup, teardown)
{
	links[LAST].container_port = true;
	hb_bpf_defer_container_ports(&kernel, &(struct hb_bpf_deferral){.us = UINT64_MAX});
	scan();
	assert_false(filtered[LAST]);
	assert_int_equal(hb_bpf_count_attached(&kernel), N_LINKS - 1);
	hb_bpf_defer_container_ports(&kernel,
				     &(struct hb_bpf_deferral){UINT64_MAX, &links[LAST].index, 1});
	scan();
	assert_true(filtered[LAST]);
}
