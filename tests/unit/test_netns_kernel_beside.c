/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The lease in the kernel beside others who use tc, who make interfaces, and who forward through
 * this node. All is run twice: with tcx, if this kernel has it, and as on kernels without.
 */
#include "tests/unit/kernel_world.h"

/* Returns on how many interfaces it has put programs. */
static int look(struct kernel_world *k)
{
	int r = hb_kernel_look(k->kernel, k->error);

	if (r < 0)
		fail_msg("%s", k->error);
	return r;
}

/* ---- an ingress qdisc ---- */

/* It was there first: clsact cannot be made beside it, and it has no hook for what goes out. */
BARE_TEST(ingress_qdisc)
{
	struct hb_kernel_problem problem;
	int r;

	kw_addresses(k, "left", "right");
	shell("tc qdisc add dev left ingress");
	assert_int_equal(kw_new(k), 0);
	r = kw_attach(k);
	add_fips(k);
	check_dark(k);
	if (kw_tcx()) {
		assert_int_equal(r, 1);
		assert_int_equal(announce(k), 0);
		assert_int_equal(hb_kernel_problem(k->kernel, 0, &problem), 0);
	} else {
		assert_true(r < 0);
		assert_int_equal(hb_kernel_interfaces(k->kernel), 0);
		assert_int_equal(hb_kernel_problem(k->kernel, 0, &problem), 1);
		assert_string_equal(problem.interface, "left");
		assert_string_equal(problem.text, k->error);
		assert_has(k->error, "left: only incoming packets are filtered");
		shell("tc qdisc del dev left ingress"); /* and it is gone */
		look(k);
		assert_int_equal(hb_kernel_problem(k->kernel, 0, &problem), 0);
		assert_int_equal(announce(k), 0);
		shell("tc qdisc del dev left clsact; tc qdisc add dev left ingress");
		look(k);
	}
	check_dark(k);
	assert_true(hb_kernel_detach(k->error) >= 0);
	shell("tc qdisc show dev left | grep -q ingress");
}

/* ---- filters of others before ours ---- */

/* First of all, both ways, a classifier that lets everything pass, and no other program see it. */
static void put_before(void)
{
	for (int egress = 0; egress < 2; egress++) {
		struct kernel_hook hook = {.index = (int)if_nametoindex("left"), .egress = egress};

		if (kw_tcx())
			assert_int_equal(kernel_tcx_attach(&hook, &(struct kernel_seat){},
							   foreign_program(TC_ACT_OK)),
					 0);
		else
			foreign_filter(egress, 0, 1, TC_ACT_OK);
	}
}

static unsigned int raised(struct kernel_world *k, int *ret_error)
{
	struct hb_kernel_problem news;
	unsigned int n = 0;

	while (hb_kernel_news(k->kernel, &news) > 0) {
		n += news.raised;
		if (!news.raised)
			*ret_error = news.error;
		assert_string_equal(news.interface, "left");
	}
	return n;
}

KERNEL_TEST(put_before)
{
	int error = 0;

	add_fips(k);
	check_dark(k);
	put_before();
	check_ping(k, V4, false, true); /* so it is not merely for show */
	look(k);
	check_dark(k);
	assert_int_equal(announce(k), 0);
	assert_int_equal(raised(k, &error), 1);
	look(k);
	assert_int_equal(raised(k, &error), 0);
	ASK(k);
	lease_for(k, 1, LONG_US);
	check_ping(k, V4, false, true);
}

/* Who comes back again and again is let alone, and that is said. */
KERNEL_TEST(no_endless_fight)
{
	struct hb_kernel_problem problem;
	unsigned int n = 0;
	int error = 0;

	for (int i = 0; i < 20; i++) {
		put_before();
		look(k);
		n += raised(k, &error);
	}
	assert_int_equal(n, 5);
	assert_int_equal(error, -EBUSY);
	assert_int_equal(hb_kernel_problem(k->kernel, 0, &problem), 1);
	print_message("  %s\n", problem.text);
	assert_int_equal(hb_kernel_interfaces(k->kernel), 0);
	if (kw_tcx())
		return;
	shell("tc filter del dev left ingress; tc filter del dev left egress");
	look(k);
	assert_int_equal(hb_kernel_problem(k->kernel, 0, &problem), 0);
	assert_int_equal(raised(k, &error), 0);
	assert_int_equal(error, 0);
}

/* ---- interfaces that come, and what others take away ---- */

/* Called a0 and b0, and so on. */
static void add_pairs(int n)
{
	for (int i = 0; i < n; i++)
		shell("ip link add a%d type veth peer name b%d", i, i);
}

/* In so many turns. */
static int healed(struct kernel_world *k, int turns)
{
	int n = 0;

	while (turns-- > 0)
		n += look(k);
	return n;
}

/* How many of them carry our program at ingress. */
static unsigned int carrying(const struct kernel_world *k)
{
	struct if_nameindex *list = if_nameindex();
	unsigned int n = 0;

	assert_non_null(list);
	for (struct if_nameindex *i = list; i->if_index; i++)
		n += kw_program_at(i->if_name, false) ==
		     (int)k->kernel->program[PROGRAM_INGRESS].id;
	if_freenameindex(list);
	return n;
}

KERNEL_TEST(new_ones_at_once)
{
	assert_int_equal(look(k), 0);
	add_pairs(6);
	assert_int_equal(look(k), 12);
	assert_int_equal(hb_kernel_interfaces(k->kernel), 13);
	assert_int_equal(carrying(k), 13);
	assert_int_equal(look(k), 0);
	shell("ip link del a3");
	assert_int_equal(look(k), 0);
	assert_int_equal(hb_kernel_interfaces(k->kernel), 11);
	shell("ip link add a3 type veth peer name b3");
	assert_int_equal(look(k), 2);
	ASK(k);
}

/* What somebody takes away comes back within one round. */
KERNEL_TEST(others_in_turn)
{
	add_pairs(6);
	assert_int_equal(look(k), 12);
	kw_take_away("left", "clsact");
	kw_take_away("b5", "clsact");
	kw_take_away("a2", "egress");
	assert_int_equal(healed(k, 13), 3);
	assert_int_equal(carrying(k), 13);
	ASK(k);
}

/* One that matters is looked at whatever the turn. */
KERNEL_TEST(touched)
{
	add_pairs(6);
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
KERNEL_TEST(index_again)
{
	shell("ip link add x index 7000 type veth peer name y index 7001");
	assert_int_equal(look(k), 2);
	shell("ip link del x && ip link add x index 7000 type veth peer name y index 7001");
	assert_int_equal(healed(k, 4), 2);
	assert_int_equal(carrying(k), 3);
}

KERNEL_TEST(told_by_netlink)
{
	look(k);
	while (hb_kernel_changed(k->kernel)) /* what we did ourselves */
		look(k);
	add_fips(k);
	add_pairs(8); /* so that turns alone would take long */
	while (hb_kernel_changed(k->kernel))
		look(k);
	for (int i = 0; i < 5; i++) {
		shell("tc qdisc add dev left clsact 2>/dev/null; tc qdisc del dev left clsact");
		assert_true(readable(hb_kernel_fd(k->kernel), PATIENCE_MS));
		assert_true(hb_kernel_changed(k->kernel));
		look(k);
		assert_int_equal(hb_kernel_interfaces(k->kernel), 17);
		check_dark(k);
	}
}

/* ---- packets that are only forwarded ---- */

/* `left` becomes a port of a bridge that has this node's addresses, and a guest is behind it. */
static int build_bridge(struct kernel_world *k)
{
	int guest = namespace_new();

	enter(k->w->here);
	shell("ip link add br0 address 02:00:00:00:00:0b type bridge && ip link set br0 up");
	shell("ip addr flush dev left && ip link set left master br0");
	shell("ip addr add 10.0.0.1/24 dev br0 && ip addr add fd00::1/64 dev br0 nodad");
	shell("ip link add port type veth peer name guest && ip link set port master br0 up");
	shell("ip link set guest netns /proc/self/fd/%d", guest);
	enter(guest);
	shell("ip link set guest up && ip addr add 10.0.0.50/24 dev guest && "
	      "ip addr add fd00::50/64 dev guest nodad");
	enter(k->w->here);
	return guest;
}

/* The other host is the new owner; here the addresses are still there, without a lease. */
KERNEL_TEST(guests)
{
	int guest = build_bridge(k);

	look(k);
	add_fip(k, "br0", V4);
	add_fip(k, "br0", V6);
	assert_false(pings(k, guest, V4, false));
	assert_false(pings(k, guest, V6, false));
	check_dark(k);
	shell_there(k->w,
		    "ip addr add " V4 "/24 dev right && ip addr add " V6 "/64 dev right nodad");
	enter(guest);
	shell("ip neigh flush all nud all");
	enter(k->w->here);
	assert_true(pings(k, guest, V4, true));
	assert_true(pings(k, guest, V6, true));
	kw_ask_both(k); /* the bridge answers for us */
	close(guest);
}

/* A guest that knows the old owner learns of the new one by what that announces. */
KERNEL_TEST(guest_hears_announcement)
{
	int guest = build_bridge(k);

	look(k);
	lease_for(k, 1, LONG_US);
	add_fip(k, "br0", V4);
	assert_true(pings(k, guest, V4, true));
	lease_for(k, 2, 0);
	claim_from_there(k->w, V4);
	enter(guest);
	shell("ip neigh show " V4 " | grep -q " RIGHT_MAC);
	enter(k->w->here);
	close(guest);
}

/* A port that leaves its bridge is an interface like any other. */
KERNEL_TEST(port_leaves)
{
	close(build_bridge(k));
	look(k);
	assert_int_equal(kw_program_at("left", false), 0);
	shell("ip link del br0 && ip addr add 10.0.0.1/24 dev left");
	assert_true(hb_kernel_changed(k->kernel));
	look(k);
	assert_true(kw_program_at("left", false) > 0);
	add_fips(k);
	check_dark(k);
}

int main(void)
{
	return kw_allowed() ? kw_run_both() : 77;
}
