/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The lease in the kernel beside others who use tc, and who forward through this node. Everything
 * is run twice: with tcx, if this kernel has it, and as on kernels without.
 */
#include "tests/unit/kernel_fip.h"

#include <bpf/bpf.h>

static void look(struct kernel_world *k)
{
	char error[HB_ERROR_SIZE];

	if (hb_kernel_look(k->kernel, error) < 0)
		fail_msg("%s", error);
}

static void check_silent(struct kernel_world *k)
{
	assert_false(pinged(k, FIP4, false, "0.3"));
	assert_false(pinged(k, FIP4, true, "0.3"));
	assert_false(pinged(k, FIP6, false, "0.3"));
	assert_false(pinged(k, FIP6, true, "0.3"));
}

static unsigned int announced(struct kernel_world *k)
{
	unsigned int before = count_announcements(k->w, "10.0.0.1");

	send_announcement(FIP4);
	send_announcement(FIP6);
	send_announcement("10.0.0.1"); /* all before this have come when it has */
	(void)await_announcement(k->w, "10.0.0.1", false, before);
	return count_announcements(k->w, FIP4) + count_announcements(k->w, FIP6);
}

/* ---- an ingress qdisc ---- */

/* It was there first: clsact cannot be made beside it, and it has no hook for what goes out. */
TEST(ingress_qdisc, kw_setup_bare, kw_teardown)
{
	struct kernel_world *k = *state;
	struct hb_kernel_config config = kw_config(k);
	struct hb_kernel_problem problem;
	char error[HB_ERROR_SIZE] = "";
	int r;

	kw_addresses(k, "left", "right");
	shell("tc qdisc add dev left ingress");
	assert_int_equal(hb_kernel_new(&config, &k->kernel, error), 0);
	r = hb_kernel_attach(k->kernel, error);
	add_fips(k);
	check_silent(k);
	if (kw_tcx()) {
		assert_int_equal(r, 1);
		assert_int_equal(announced(k), 0);
		assert_int_equal(hb_kernel_problem(k->kernel, 0, &problem), 0);
	} else {
		assert_true(r < 0);
		print_message("  %s\n", error);
		assert_int_equal(hb_kernel_interfaces(k->kernel), 0);
		assert_int_equal(hb_kernel_problem(k->kernel, 0, &problem), 1);
		assert_string_equal(problem.interface, "left");
		assert_string_equal(problem.text, error);
		assert_non_null(strstr(error, "left: only incoming packets are filtered"));
		shell("tc qdisc del dev left ingress"); /* and it is gone */
		look(k);
		assert_int_equal(hb_kernel_problem(k->kernel, 0, &problem), 0);
		assert_int_equal(announced(k), 0);
		shell("tc qdisc del dev left clsact; tc qdisc add dev left ingress");
		look(k);
	}
	check_silent(k);
	assert_true(hb_kernel_detach(error) >= 0);
	shell("tc qdisc show dev left | grep -q ingress");
}

/* ---- filters of others before ours ---- */

/* A classifier that lets everything pass, and no other program see it. */
static int accepting_program(void)
{
	const struct bpf_insn code[] = {
		{.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = 0, .imm = 0 /* TC_ACT_OK */},
		{.code = BPF_JMP | BPF_EXIT},
	};
	int fd = bpf_prog_load(BPF_PROG_TYPE_SCHED_CLS, "foreign", "GPL", code, 2, NULL);

	assert_true(fd >= 0);
	return fd;
}

/* First of all, both ways. */
static void put_before(void)
{
	for (int way = 0; way < 2; way++) {
		struct kernel_hook hook = {.index = (int)if_nametoindex("left"), .egress = way > 0};
		struct bpf_tc_hook at = {.sz = sizeof at,
					 .ifindex = hook.index,
					 .attach_point = way ? BPF_TC_EGRESS : BPF_TC_INGRESS};
		struct bpf_tc_opts filter = {.sz = sizeof filter, .priority = 1};
		int fd = accepting_program(), r;

		if (kw_tcx()) {
			r = kernel_tcx_attach(&hook, &(struct kernel_seat){}, fd);
		} else {
			filter.prog_fd = fd;
			r = bpf_tc_attach(&at, &filter);
		}
		assert_int_equal(r, 0);
		close(fd);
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

TEST(put_before, kw_setup, kw_teardown)
{
	struct kernel_world *k = *state;
	int error = 0;

	add_fips(k);
	check_silent(k);
	put_before();
	assert_true(pinged(k, FIP4, false, "20")); /* so it is not merely for show */
	look(k);
	check_silent(k);
	assert_int_equal(announced(k), 0);
	assert_int_equal(raised(k, &error), 1);
	look(k);
	assert_int_equal(raised(k, &error), 0);
	(void)kw_ask_plain(k, 1, 0);
	lease_for(k, 1, LONG_US);
	assert_true(pinged(k, FIP4, false, "20"));
}

/* Who comes back again and again is let alone, and that is said. */
TEST(no_endless_fight, kw_setup, kw_teardown)
{
	struct kernel_world *k = *state;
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

/* ---- what others take away ---- */

TEST(told_by_netlink, kw_setup, kw_teardown)
{
	struct kernel_world *k = *state;

	look(k);
	while (hb_kernel_changed(k->kernel)) /* what we did ourselves */
		look(k);
	add_fips(k);
	for (int i = 0; i < 8; i++) /* so that turns alone would take long */
		shell("ip link add a%d type veth peer name b%d", i, i);
	while (hb_kernel_changed(k->kernel))
		look(k);
	for (int i = 0; i < 5; i++) {
		struct pollfd p = {.fd = hb_kernel_fd(k->kernel), .events = POLLIN};

		shell("tc qdisc add dev left clsact 2>/dev/null; tc qdisc del dev left clsact");
		assert_int_equal(poll(&p, 1, PATIENCE_MS), 1);
		assert_true(hb_kernel_changed(k->kernel));
		look(k);
		assert_int_equal(hb_kernel_interfaces(k->kernel), 17);
		check_silent(k);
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

static bool guest_pings(struct kernel_world *k, int guest, const char *ip, const char *wait)
{
	char command[128];
	bool ok;

	snprintf(command, sizeof command, "ping -c 1 -W %s %s >/dev/null 2>&1", wait, ip);
	enter(guest);
	ok = system(command) == 0;
	enter(k->w->here);
	return ok;
}

static void protect_on_bridge(struct kernel_world *k, const char *ip)
{
	struct net_ip address = ip_of(ip);

	assert_int_equal(hb_kernel_protect(k->kernel, address.family, address.bytes), 0);
	shell("ip addr add %s/%d dev br0 %s", ip, address.family == AF_INET ? 24 : 64,
	      address.family == AF_INET ? "" : "nodad");
}

/* The other host is the new owner; here the addresses are still there, without a lease. */
TEST(guests, kw_setup, kw_teardown)
{
	struct kernel_world *k = *state;
	int guest = build_bridge(k);

	look(k);
	protect_on_bridge(k, FIP4);
	protect_on_bridge(k, FIP6);
	assert_false(guest_pings(k, guest, FIP4, "0.3"));
	assert_false(guest_pings(k, guest, FIP6, "0.3"));
	check_silent(k);
	shell_there(k->w,
		    "ip addr add " FIP4 "/24 dev right && ip addr add " FIP6 "/64 dev right nodad");
	enter(guest);
	shell("ip neigh flush all nud all");
	enter(k->w->here);
	assert_true(guest_pings(k, guest, FIP4, "20"));
	assert_true(guest_pings(k, guest, FIP6, "20"));
	(void)kw_ask_plain(k, 1, 0); /* the bridge answers for us */
	(void)kw_ask_plain(k, 1, 1);
	close(guest);
}

/* A guest that knows the old owner learns of the new one by what that announces. */
TEST(guest_hears_announcement, kw_setup, kw_teardown)
{
	struct kernel_world *k = *state;
	int guest = build_bridge(k);
	char command[] = "ip neigh show " FIP4 " | grep -q " RIGHT_MAC;
	uint8_t arp[PACKET_ARP_SIZE];
	static const uint8_t mac[6] = {2, 0, 0, 0, 0, 2};
	struct sockaddr_ll to = {.sll_family = AF_PACKET,
				 .sll_protocol = htons(ETH_P_ARP),
				 .sll_halen = 6,
				 .sll_addr = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff}};
	struct net_ip ip = ip_of(FIP4);
	int fd, r;

	look(k);
	lease_for(k, 1, LONG_US);
	protect_on_bridge(k, FIP4);
	assert_true(guest_pings(k, guest, FIP4, "20"));
	lease_for(k, 2, 0);
	packet_build_arp(arp, PACKET_ARP_ANNOUNCE_REQUEST, &ip, mac);
	enter(k->w->there);
	to.sll_ifindex = (int)if_nametoindex("right");
	fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	assert_int_equal(sendto(fd, arp, sizeof arp, 0, (struct sockaddr *)&to, sizeof to),
			 sizeof arp);
	close(fd);
	enter(guest);
	r = system(command);
	enter(k->w->here);
	assert_int_equal(r, 0);
	close(guest);
}

/* A port that leaves its bridge is an interface like any other. */
TEST(port_leaves, kw_setup, kw_teardown)
{
	struct kernel_world *k = *state;
	struct kernel_hook hook = {.index = (int)if_nametoindex("left"), .link_layer = true};

	close(build_bridge(k));
	look(k);
	assert_int_equal(kernel_hook_query(&hook), 0);
	shell("ip link del br0 && ip addr add 10.0.0.1/24 dev left");
	assert_true(hb_kernel_changed(k->kernel));
	look(k);
	assert_true(kernel_hook_query(&hook) > 0);
	add_fips(k);
	check_silent(k);
}

int main(void)
{
	return kw_allowed() ? kw_run_both() : 77;
}
