/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/*
 * Tests the BPF datapath between network namespaces: on all kinds of devices, the programs reply
 * with the state that the daemon has set. The handling of individual frames is tested in
 * tests/unit/test_bpf_prog.c.
 */
#include "tests/unit/bpf_net_fixture.h"
#include "tests/unit/bpf_frame.h"

#include <linux/if_tun.h>
#include <sys/ioctl.h>

KERNEL_TEST(probes_are_answered_on_all_links)
{
	struct bpf_probe_reply answer;

	hb_bpf_record_heartbeat(k->kernel, 42, clock_boottime());
	for (unsigned int i = 0; i < 3; i++) {
		for (unsigned int node = 1; node < KW_NODES; node++) {
			for (unsigned int link = 0; link < KW_LINKS; link++) {
				answer = probe_and_wait(k, node, link, PROBE(k));
				assert_int_equal(answer.from_incarnation, KW_INC);
				assert_int_equal(answer.progress, 42);
				assert_true(answer.age_us < WAIT_LIMIT_MS * USEC_PER_MSEC);
				assert_false(answer.daemon_gone || answer.lease_valid ||
					     answer.grant);
			}
		}
	}
	assert_int_equal(datapath_counter(k, KERNEL_COUNT_ANSWERED), 12);
	for (unsigned int i = KERNEL_COUNT_SIZE; i < KERNEL_COUNT_COUNT_; i++)
		assert_int_equal(datapath_counter(k, i), 0);
}

/*
 * A probe reply carries the time since the daemon's last heartbeat, measured on the clock of the
 * replying kernel.
 */
KERNEL_TEST(reply_carries_heartbeat_age)
{
	struct bpf_probe_reply answer;
	ha_time at = {clock_boottime().us - 3 * USEC_PER_SEC}, before, after;

	hb_bpf_record_heartbeat(k->kernel, 5, at);
	before = clock_boottime();
	answer = PROBE_REPLY(k);
	after = clock_boottime();
	assert_in_range(answer.age_us, ha_time_since(before, at), ha_time_since(after, at));
	hb_bpf_set_incarnation(k->kernel, KW_INC + 1);
	answer = PROBE_REPLY(k);
	assert_int_equal(answer.from_incarnation, KW_INC + 1);
	assert_int_equal(answer.progress, 0);
	assert_in_range(answer.age_us, 0, us_since(after));
	assert_int_equal(datapath_counter(k, KERNEL_COUNT_UNVERIFIED), 1);
}

/*
 * The wakeup timer is armed only by a probe that is answered with a grant. The timer must not wake
 * the daemon until the next probe is overdue (K21).
 */
KERNEL_TEST(granted_probe_arms_wakeup_timer)
{
	int wakeup_fd = hb_bpf_wakeup_fd(k->kernel);
	ha_time before, probed_at;

	assert_true(wakeup_fd >= 0);
	assert_false(PROBE_REPLY(k, .wakeup_us = 20000, .lease_epoch = 1).grant);
	assert_int_equal(hb_bpf_timer_armed_at(k->kernel, 1).us, 0);
	delegate_grants(k, USEC_PER_SEC, 0);
	before = clock_boottime();
	assert_true(PROBE_REPLY(k, .wakeup_us = 20000, .lease_epoch = 1).grant);
	probed_at = hb_bpf_timer_armed_at(k->kernel, 1);
	assert_in_range(probed_at.us, before.us, clock_boottime().us);
	assert_int_equal(hb_bpf_timer_armed_at(k->kernel, 2).us, 0);
	assert_true(readable(wakeup_fd, WAIT_LIMIT_MS));
	assert_true(us_since(probed_at) >= 20000);
	hb_bpf_ack_wakeup(k->kernel);
	assert_false(readable(wakeup_fd, 0));
}

KERNEL_TEST(key_rotation)
{
	struct hb_keys keys = k->hb_keys;

	keys.n = 2; /* the new key first, the old key second */
	keys.key[1][0] ^= keys.key[0][0];
	memcpy(keys.key[1], keys.key[0], HB_KEY_BYTES);
	keys.id[1] = keys.id[0];
	keys.key[0][0] ^= 0xff;
	keys.id[0] ^= 1;
	hb_bpf_set_keys(k->kernel, &keys);
	PROBE_REPLY(k);
	hb_probe_keys_derive(&keys, &k->keys);
	PROBE_REPLY(k);
	k->keys.sign = 1;
	PROBE_REPLY(k);
	keys.n = 1;
	hb_bpf_set_keys(k->kernel, &keys);
	send_probe_from_peer(k, 1, 0, PROBE(k));
	k->keys.sign = 0;
	assert_no_probe_reply(k);
	assert_int_equal(datapath_counter(k, KERNEL_COUNT_KEY), 1);
}

/* ---- invalid probes ---- */

/*
 * Sends `data` from node 1 over link 0. Checks that counter `count` increases and that no reply is
 * sent.
 */
static void check_not_answered(struct bpf_net_fixture *k, const uint8_t *data, size_t n,
			       enum kernel_count count)
{
	uint64_t before = datapath_counter(k, count);

	send_raw_from_peer(k, 1, 0, data, n);
	assert_no_probe_reply(k);
	assert_int_equal(datapath_counter(k, count), before + 1);
}

/* Each malformed probe has one wrong byte, but a valid signature. */
KERNEL_TEST(malformed_probes_are_counted)
{
	static const struct {
		enum probe_at at;
		uint8_t value;
		enum kernel_count count;
	} bytes[] = {
		{PROBE_AT_VERSION, 2, KERNEL_COUNT_VERSION},
		{PROBE_AT_CLUSTER, 1, KERNEL_COUNT_CLUSTER},
		{PROBE_AT_KEY, 0xee, KERNEL_COUNT_KEY},
		{PROBE_AT_FROM, 2, KERNEL_COUNT_SENDER},
		{PROBE_AT_FROM, 0, KERNEL_COUNT_SENDER},
		{PROBE_AT_FROM, KW_NODES, KERNEL_COUNT_SENDER},
		{PROBE_AT_FROM, 33, KERNEL_COUNT_SENDER},
		{PROBE_AT_TO, 1, KERNEL_COUNT_SENDER},
		{PROBE_AT_LINK, 8, KERNEL_COUNT_SENDER},
		{PROBE_AT_TYPE, 0, KERNEL_COUNT_FORMAT},
		{PROBE_AT_TYPE, 3, KERNEL_COUNT_FORMAT},
		{PROBE_AT_FLAGS, 0x04, KERNEL_COUNT_FORMAT},
		{PROBE_AT_PAD, 1, KERNEL_COUNT_FORMAT},
	};
	uint8_t data[HB_PROBE_BYTES + 1] = {};

	EACH (byte, bytes) {
		encode_next_probe(k, 0, data);
		data[byte->at] = byte->value;
		probe_sign(data, &k->keys);
		check_not_answered(k, data, HB_PROBE_BYTES, byte->count);
	}
	encode_next_probe(k, 0, data);
	check_not_answered(k, data, HB_PROBE_BYTES + 1, KERNEL_COUNT_SIZE);
	check_not_answered(k, data, HB_PROBE_BYTES - 1, KERNEL_COUNT_SIZE);
	check_not_answered(k, data, 8, KERNEL_COUNT_SIZE);
	data[PROBE_AT_MAC] ^= 1;
	check_not_answered(k, data, HB_PROBE_BYTES, KERNEL_COUNT_MAC);
}

/*
 * A probe reply is delivered to the daemon and is not answered. A reflected probe is not answered
 * either.
 */
KERNEL_TEST(reflected_packets_are_not_answered)
{
	struct hb_probe_route route = {.cluster_id = KW_CLUSTER, .from = 0, .to = 1};
	uint8_t data[HB_PROBE_BYTES], got[HB_PROBE_BYTES + 1];

	hb_probe_encode(&route, PROBE(k), &k->keys, data);
	check_not_answered(k, data, sizeof data, KERNEL_COUNT_SENDER);
	assert_false(readable(k->ours[0], 0));
	probe_make_answer(data, &(struct bpf_probe_reply){.from_incarnation = KW_PEER}, &k->keys);
	send_raw_from_peer(k, 1, 0, data, sizeof data);
	assert_no_probe_reply(k);
	assert_true(readable(k->ours[0], WAIT_LIMIT_MS));
	assert_int_equal(recv(k->ours[0], got, sizeof got, 0), HB_PROBE_BYTES);
	assert_memory_equal(got, data, sizeof data);
}

/* During a flood of forged probes, none of them is answered, but genuine probes still are. */
KERNEL_TEST(forged_probe_flood)
{
	uint8_t data[HB_PROBE_BYTES];
	ha_time start = clock_boottime();
	uint64_t us;

	for (unsigned int i = 0; i < 100000; i++) {
		encode_next_probe(k, 0, data);
		memcpy(data + PROBE_AT_MAC, &i, sizeof i);
		send_raw_from_peer(k, 1, 0, data, sizeof data);
		if (i % 10000 == 0)
			(void)probe_and_wait(k, 2, 0, PROBE(k));
	}
	us = us_since(start);
	assert_no_probe_reply(k);
	assert_int_equal(datapath_counter(k, KERNEL_COUNT_ANSWERED), 11);
	/* The veth device may drop some of the probes. */
	assert_in_range(datapath_counter(k, KERNEL_COUNT_MAC), 90000, 100000);
	print_message("figure: %lu forged probes in %lu ms, none answered\n",
		      datapath_counter(k, KERNEL_COUNT_MAC), (us / 1000));
}

/* ---- devices ---- */

/*
 * Creates the device "over" with `ip link add` and `kind`, runs `setup_command`, and probes through
 * it. Skips the test if the kernel lacks that device type.
 */
static void check_stacked_device(struct bpf_net_fixture *k, const char *kind,
				 const char *setup_command)
{
	bool vlan = strstr(kind, "vlan id");

	if (!succeeds("ip link add name over %s >/dev/null 2>&1", kind)) {
		print_message("this kernel cannot create a device of %s\n", kind);
		skip();
	}
	shell("%s && ip link set over up", setup_command);
	if (vlan)
		shell_there(k->w, "ip link add name right.5 link right up type vlan id 5");
	bring_up_nodes(k, "over", vlan ? "right.5" : "right");
	probe_on_both_links(k);
	probe_on_both_links(k);
	assert_int_equal(datapath_counter(k, KERNEL_COUNT_ANSWERED), 4);
	assert_int_equal(datapath_counter(k, KERNEL_COUNT_SENDER), 0);
	assert_false(PROBE_REPLY(k).daemon_gone);
}

#define STACKED_DEVICE_TEST(name, kind, more)        \
	BARE_TEST(name)                              \
	{                                            \
		check_stacked_device(k, kind, more); \
	}

STACKED_DEVICE_TEST(bridge, "type bridge", "ip link set left master over")
/*
 * The bridge and its port have different MAC addresses. On the port, the probe therefore appears to
 * be addressed to another host.
 */
STACKED_DEVICE_TEST(bridge_with_address, "address 02:00:00:00:00:99 type bridge",
		    "ip link set left master over")
STACKED_DEVICE_TEST(macvlan, "link left type macvlan mode bridge", "true")
/*
 * The VLAN and bond tests need kernel modules, so `make lab T=kernel` runs them on Debian's kernel.
 */
/* pytest: vm */
STACKED_DEVICE_TEST(vlan, "link left type vlan id 5", "true")
/* pytest: vm */
STACKED_DEVICE_TEST(bond, "type bond mode active-backup",
		    "ip link set left down && ip link set left master over")

/*
 * A device without a link-layer header gets the layer 3 programs. The test acts as the remote end.
 */
BARE_TEST(tun)
{
	struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI, .ifr_name = "tun"};
	int fd = open("/dev/net/tun", O_RDWR | O_CLOEXEC);

	if (fd < 0)
		skip();
	assert_int_equal(ioctl(fd, TUNSETIFF, &request), 0);
	shell("ip link set tun up && ip addr add 10.0.0.1/24 dev tun &&"
	      "ip addr add fd00::1/64 dev tun nodad");
	start_datapath(k, KW_INC);
	for (unsigned int i = 0; i < 3; i++) { /* IPv4 without and with checksum; IPv6 */
		struct frame f = {.v6 = i == 2};
		struct hb_probe_route route = probe_route_from(1, f.v6);
		struct net_ip from = parse_test_ip(f.v6 ? "fd00::2" : "::10.0.0.2");
		struct net_ip to = parse_test_ip(f.v6 ? "fd00::1" : "::10.0.0.1");
		struct bpf_probe_reply answer;

		frame_udp(&f, from.bytes, to.bytes, KW_PORT);
		encode_next_probe(k, f.v6, frame_payload(&f));
		frame_update_checksums(&f, i == 0);
		assert_int_equal(write(fd, f.bytes, f.n), f.n);
		do /* skip the kernel's own packets on a new device */
			assert_true(readable(fd, WAIT_LIMIT_MS));
		while (read(fd, f.bytes, sizeof f.bytes) != (ssize_t)f.n);
		assert_int_equal(hb_probe_decode_reply(
					 &(struct hb_datagram){frame_payload(&f), HB_PROBE_BYTES},
					 &route, &k->keys, &answer),
				 HB_OK);
		assert_int_equal(get_be(f.bytes + f.transport + 6, 2) == 0, i == 0);
		assert_true(i == 0 || frame_transport_checksum(&f, IPPROTO_UDP) == 0);
	}
	assert_int_equal(datapath_counter(k, KERNEL_COUNT_ANSWERED), 3);
	close(fd);
}

int main(void)
{
	return bpf_tests_allowed() ? tests_run(NULL, NULL) : 77;
}
