/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The kernel path looks after interfaces, and lets go of what a dead agent protected. */
#include "tests/unit/kernel_world.h"

#include <bpf/bpf.h>

static unsigned int look(struct kernel_world *k)
{
	char error[HB_ERROR_SIZE];
	int r = hb_kernel_look(k->kernel, error);

	assert_true(r >= 0);
	return (unsigned int)r;
}

/* How many of them carry our program at ingress. */
static unsigned int carrying(const struct kernel_world *k)
{
	struct if_nameindex *list = if_nameindex();
	unsigned int n = 0;

	assert_non_null(list);
	for (struct if_nameindex *i = list; i->if_index; i++) {
		struct kernel_hook hook = {.index = (int)i->if_index, .link_layer = true};

		n += kernel_hook_query(&hook) == (int)k->kernel->program[PROGRAM_INGRESS].id;
	}
	if_freenameindex(list);
	return n;
}

TEST(new_ones_at_once, kw_setup, kw_teardown)
{
	struct kernel_world *k = *state;

	assert_int_equal(look(k), 0);
	for (int i = 0; i < 6; i++) {
		shell("ip link add a%d type veth peer name b%d", i, i);
	}
	assert_int_equal(look(k), 12);
	assert_int_equal(hb_kernel_interfaces(k->kernel), 13);
	assert_int_equal(carrying(k), 13);
	assert_int_equal(look(k), 0);
	shell("ip link del a3");
	assert_int_equal(look(k), 0);
	assert_int_equal(hb_kernel_interfaces(k->kernel), 11);
	shell("ip link add a3 type veth peer name b3");
	assert_int_equal(look(k), 2);
	(void)kw_ask_plain(k, 1, 0);
}

/* What somebody takes away comes back within one round. */
TEST(others_in_turn, kw_setup, kw_teardown)
{
	struct kernel_world *k = *state;
	unsigned int healed = 0;

	for (int i = 0; i < 6; i++) {
		shell("ip link add a%d type veth peer name b%d", i, i);
	}
	assert_int_equal(look(k), 12);
	kw_take_away("left", "clsact");
	kw_take_away("b5", "clsact");
	kw_take_away("a2", "egress");
	for (unsigned int i = 0; i < 13; i++)
		healed += look(k);
	assert_int_equal(healed, 3);
	assert_int_equal(carrying(k), 13);
	(void)kw_ask_plain(k, 1, 0);
}

/* One that matters is looked at whatever the turn. */
TEST(touched, kw_setup, kw_teardown)
{
	struct kernel_world *k = *state;

	for (int i = 0; i < 6; i++) {
		shell("ip link add a%d type veth peer name b%d", i, i);
	}
	assert_int_equal(look(k), 12);
	while (hb_kernel_changed(k->kernel))
		assert_int_equal(look(k), 0);
	for (unsigned int i = 0; i < 5; i++) {
		kw_take_away("b5", "egress");
		hb_kernel_touch(k->kernel, (int)if_nametoindex("b5"));
		assert_int_equal(look(k), 1);
	}
}

/* Also one that was made again with the number of another: its turn comes. */
TEST(index_again, kw_setup, kw_teardown)
{
	struct kernel_world *k = *state;
	unsigned int healed = 0;

	shell("ip link add x index 7000 type veth peer name y index 7001");
	assert_int_equal(look(k), 2);
	shell("ip link del x && ip link add x index 7000 type veth peer name y index 7001");
	for (unsigned int i = 0; i < 4; i++)
		healed += look(k);
	assert_int_equal(healed, 2);
	assert_int_equal(carrying(k), 3);
}

static unsigned int protected(struct kernel_world *k)
{
	uint8_t key[16], *last = NULL;
	unsigned int n = 0;

	while (bpf_map_get_next_key(k->kernel->addresses_fd, last, key) == 0) {
		last = key;
		n++;
	}
	return n;
}

/* The rest goes on: answers, and what the agent wrote. */
TEST(forget, kw_setup, kw_teardown)
{
	struct kernel_world *k = *state;
	const uint8_t ip[4] = {10, 0, 0, 99}, ip6[16] = {0xfd, [15] = 9};
	char error[HB_ERROR_SIZE];

	assert_int_equal(hb_kernel_protect(k->kernel, AF_INET, ip), 0);
	assert_int_equal(hb_kernel_protect(k->kernel, AF_INET6, ip6), 0);
	assert_int_equal(protected(k), 2);
	assert_int_equal(hb_kernel_forget(error), 0);
	assert_int_equal(protected(k), 0);
	(void)kw_ask_plain(k, 1, 0);
	assert_int_equal(hb_kernel_forget(error), 0);
	assert_true(hb_kernel_detach(error) >= 0);
	assert_int_equal(hb_kernel_forget(error), 0); /* nothing is attached */
}

int main(void)
{
	return kw_allowed() ? kw_run_both() : 77;
}
