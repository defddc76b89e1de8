/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/* The kernel path between namespaces: the programs answer by what the agent has told them, on all
 * kinds of devices. What they make of each frame is in test_kernel_prog.c. */
#include "tests/unit/kernel_world.h"
#include "tests/unit/kernel_frame.h"

#include <linux/if_tun.h>
#include <sys/ioctl.h>

KERNEL_TEST(answer)
{
	struct probe_answer answer;

	hb_kernel_progress(k->kernel, 42, clock_boot());
	for (unsigned int i = 0; i < 3; i++) {
		for (unsigned int node = 1; node < KW_NODES; node++) {
			for (unsigned int link = 0; link < KW_LINKS; link++) {
				answer = kw_ask(k, node, link, PROBE(k));
				assert_int_equal(answer.from_incarnation, KW_INC);
				assert_int_equal(answer.progress, 42);
				assert_true(answer.age_us < PATIENCE_MS * USEC_PER_MSEC);
				assert_false(answer.gone || answer.leased || answer.grant);
			}
		}
	}
	assert_int_equal(kw_count(k, KERNEL_COUNT_ANSWERED), 12);
	for (unsigned int i = KERNEL_COUNT_SIZE; i < KERNEL_COUNT_COUNT_; i++)
		assert_int_equal(kw_count(k, i), 0);
}

/* The age is that of the last vector, on the clock of the kernel that tells it. */
KERNEL_TEST(age)
{
	struct probe_answer answer;
	ha_time at = {clock_boot().us - 3 * USEC_PER_SEC}, before, after;

	hb_kernel_progress(k->kernel, 5, at);
	before = clock_boot();
	answer = ASK(k);
	after = clock_boot();
	assert_in_range(answer.age_us, ha_time_since(before, at), ha_time_since(after, at));
	hb_kernel_begin(k->kernel, KW_INC + 1);
	answer = ASK(k);
	assert_int_equal(answer.from_incarnation, KW_INC + 1);
	assert_int_equal(answer.progress, 0);
	assert_in_range(answer.age_us, 0, us_since(after));
	assert_int_equal(kw_count(k, KERNEL_COUNT_UNVERIFIED), 1);
}

/* Rule K21. Only a probe that is granted to sets it, and who is woken finds it late. */
KERNEL_TEST(alarm)
{
	int bell = hb_kernel_bell_fd(k->kernel);
	ha_time before, paced;

	assert_true(bell >= 0);
	assert_false(ASK(k, .alarm_us = 20000, .lease_epoch = 1).grant);
	assert_int_equal(hb_kernel_paced(k->kernel, 1).us, 0);
	kw_delegate(k, USEC_PER_SEC, 0);
	before = clock_boot();
	assert_true(ASK(k, .alarm_us = 20000, .lease_epoch = 1).grant);
	paced = hb_kernel_paced(k->kernel, 1);
	assert_in_range(paced.us, before.us, clock_boot().us);
	assert_int_equal(hb_kernel_paced(k->kernel, 2).us, 0);
	assert_true(readable(bell, PATIENCE_MS));
	assert_true(us_since(paced) >= 20000);
	hb_kernel_bell_heard(k->kernel);
	assert_false(readable(bell, 0));
}

KERNEL_TEST(rotation)
{
	struct hb_keys keys = k->hb_keys;

	keys.n = 2; /* a new one first, the former one second */
	keys.key[1][0] ^= keys.key[0][0];
	memcpy(keys.key[1], keys.key[0], HB_KEY_BYTES);
	keys.id[1] = keys.id[0];
	keys.key[0][0] ^= 0xff;
	keys.id[0] ^= 1;
	hb_kernel_set_keys(k->kernel, &keys);
	ASK(k);
	hb_probe_keys_derive(&keys, &k->keys);
	ASK(k);
	k->keys.sign = 1;
	ASK(k);
	keys.n = 1;
	hb_kernel_set_keys(k->kernel, &keys);
	kw_send(k, 1, 0, PROBE(k));
	k->keys.sign = 0;
	kw_no_answer(k);
	assert_int_equal(kw_count(k, KERNEL_COUNT_KEY), 1);
}

/* ---- strangers ---- */

/* Node 1 sends it by link 0: it is counted as `count`, and not answered. */
static void check_refused(struct kernel_world *k, const uint8_t *data, size_t n,
			  enum kernel_count count)
{
	uint64_t before = kw_count(k, count);

	kw_put(k, 1, 0, data, n);
	kw_no_answer(k);
	assert_int_equal(kw_count(k, count), before + 1);
}

/* One byte is another, and the key's owner has signed that. */
KERNEL_TEST(refused)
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
		{PROBE_AT_LINK, 1, KERNEL_COUNT_SENDER},
		{PROBE_AT_LINK, 8, KERNEL_COUNT_SENDER},
		{PROBE_AT_TYPE, 0, KERNEL_COUNT_FORMAT},
		{PROBE_AT_TYPE, 3, KERNEL_COUNT_FORMAT},
		{PROBE_AT_FLAGS, 0x04, KERNEL_COUNT_FORMAT},
		{PROBE_AT_PAD, 1, KERNEL_COUNT_FORMAT},
	};
	uint8_t data[HB_PROBE_BYTES + 1] = {};

	EACH (byte, bytes) {
		kw_encode(k, 0, data);
		data[byte->at] = byte->value;
		probe_sign(data, &k->keys);
		check_refused(k, data, HB_PROBE_BYTES, byte->count);
	}
	kw_encode(k, 0, data);
	check_refused(k, data, HB_PROBE_BYTES + 1, KERNEL_COUNT_SIZE);
	check_refused(k, data, HB_PROBE_BYTES - 1, KERNEL_COUNT_SIZE);
	check_refused(k, data, 8, KERNEL_COUNT_SIZE);
	data[PROBE_AT_MAC] ^= 1;
	check_refused(k, data, HB_PROBE_BYTES, KERNEL_COUNT_MAC);
}

/* An answer goes to the agent, and is not answered; our own probe is not either. */
KERNEL_TEST(reflected)
{
	struct hb_probe_route route = {.cluster_id = KW_CLUSTER, .from = 0, .to = 1};
	uint8_t data[HB_PROBE_BYTES], got[HB_PROBE_BYTES + 1];

	hb_probe_encode(&route, PROBE(k), &k->keys, data);
	check_refused(k, data, sizeof data, KERNEL_COUNT_SENDER);
	assert_false(readable(k->ours[0], 0));
	probe_make_answer(data, &(struct probe_answer){.from_incarnation = KW_PEER}, &k->keys);
	kw_put(k, 1, 0, data, sizeof data);
	kw_no_answer(k);
	assert_true(readable(k->ours[0], PATIENCE_MS));
	assert_int_equal(recv(k->ours[0], got, sizeof got, 0), HB_PROBE_BYTES);
	assert_memory_equal(got, data, sizeof data);
}

/* Forgeries as fast as they go: none is answered, and the genuine ones still are. */
KERNEL_TEST(flood)
{
	uint8_t data[HB_PROBE_BYTES];
	ha_time start = clock_boot();
	uint64_t us;

	for (unsigned int i = 0; i < 100000; i++) {
		kw_encode(k, 0, data);
		memcpy(data + PROBE_AT_MAC, &i, sizeof i);
		kw_put(k, 1, 0, data, sizeof data);
		if (i % 10000 == 0)
			(void)kw_ask(k, 2, 0, PROBE(k));
	}
	us = us_since(start);
	kw_no_answer(k);
	assert_int_equal(kw_count(k, KERNEL_COUNT_ANSWERED), 11);
	assert_in_range(kw_count(k, KERNEL_COUNT_MAC), 90000, 100000); /* a veth may drop */
	print_message("figure: %lu forged probes in %lu ms, none answered\n",
		      kw_count(k, KERNEL_COUNT_MAC), (us / 1000));
}

/* ---- devices ---- */

/* `ip link add` makes the device "over" with `kind`, if this kernel has such; `more` follows. */
static void check_over(struct kernel_world *k, const char *kind, const char *more)
{
	bool vlan = strstr(kind, "vlan id");

	if (!succeeds("ip link add name over %s >/dev/null 2>&1", kind)) {
		print_message("this kernel cannot create a device of %s\n", kind);
		skip();
	}
	shell("%s && ip link set over up", more);
	if (vlan)
		shell_there(k->w, "ip link add name right.5 link right up type vlan id 5");
	kw_begin(k, "over", vlan ? "right.5" : "right");
	kw_ask_both(k);
	kw_ask_both(k);
	assert_int_equal(kw_count(k, KERNEL_COUNT_ANSWERED), 4);
	assert_int_equal(kw_count(k, KERNEL_COUNT_SENDER), 0);
	assert_false(ASK(k).gone);
}

#define OVER_TEST(name, kind, more)        \
	BARE_TEST(name)                    \
	{                                  \
		check_over(k, kind, more); \
	}

OVER_TEST(bridge, "type bridge", "ip link set left master over")
/* Its port has another hardware address: there it seems to be for somebody else. */
OVER_TEST(bridge_with_address, "address 02:00:00:00:00:99 type bridge",
	  "ip link set left master over")
OVER_TEST(macvlan, "link left type macvlan mode bridge", "true")
/* These two need kernel modules, so `make check-kernel` runs them on Debian's kernel. */
/* pytest: vm */
OVER_TEST(vlan, "link left type vlan id 5", "true")
/* pytest: vm */
OVER_TEST(bond, "type bond mode active-backup",
	  "ip link set left down && ip link set left master over")

/* A device without a link-layer header gets the programs for such; the test is its other end. */
BARE_TEST(tun)
{
	struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI, .ifr_name = "tun"};
	int fd = open("/dev/net/tun", O_RDWR | O_CLOEXEC);

	if (fd < 0)
		skip();
	assert_int_equal(ioctl(fd, TUNSETIFF, &request), 0);
	shell("ip link set tun up && ip addr add 10.0.0.1/24 dev tun &&"
	      "ip addr add fd00::1/64 dev tun nodad");
	kw_start(k, KW_INC);
	for (unsigned int i = 0; i < 3; i++) { /* IPv4 without a sum and with one; IPv6 */
		struct frame f = {.v6 = i == 2};
		struct hb_probe_route route = kw_route(1, f.v6);
		struct net_ip from = ip_of(f.v6 ? "fd00::2" : "::10.0.0.2");
		struct net_ip to = ip_of(f.v6 ? "fd00::1" : "::10.0.0.1");
		struct probe_answer answer;

		frame_udp(&f, from.bytes, to.bytes, KW_PORT);
		kw_encode(k, f.v6, frame_payload(&f));
		frame_sums(&f, i == 0);
		assert_int_equal(write(fd, f.bytes, f.n), f.n);
		do /* the kernel has something to say on a new device too */
			assert_true(readable(fd, PATIENCE_MS));
		while (read(fd, f.bytes, sizeof f.bytes) != (ssize_t)f.n);
		assert_int_equal(
			hb_probe_decode(&(struct hb_datagram){frame_payload(&f), HB_PROBE_BYTES},
					&route, &k->keys, &answer),
			HB_OK);
		assert_int_equal(get_be(f.bytes + f.transport + 6, 2) == 0, i == 0);
		assert_true(i == 0 || frame_transport_sum(&f, IPPROTO_UDP) == 0);
	}
	assert_int_equal(kw_count(k, KERNEL_COUNT_ANSWERED), 3);
	close(fd);
}

int main(void)
{
	return kw_allowed() ? tests_run(NULL, NULL) : 77;
}
