/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/*
 * Tests the BPF programs on TAP and TUN devices in a namespace, for cases that BPF_PROG_TEST_RUN
 * cannot cover: VLAN tags in metadata, checksum offload, nonlinear packets, and no link-layer
 * header. The device receives the packets that the test writes, and the test reads the packets that
 * the device sends.
 */
#include "tests/unit/bpf_prog_fixture.h"

#include <linux/if_tun.h>
#include <linux/virtio_net.h>
#include <net/if.h>
#include <sys/ioctl.h>
#include <sys/uio.h>

static uint64_t stamp;

static const uint8_t mac[6] = {2, 0, 0, 0, 0, 10};

struct device {
	int fd;
	unsigned int index;
	/* whether it is a TUN device, and whether a virtio_net_hdr precedes each packet */
	bool l3, header;
};

static void attach_program(const struct device *d, enum bpf_tc_attach_point where,
			   enum test_program program)
{
	LIBBPF_OPTS(bpf_tc_hook, hook, .ifindex = (int)d->index, .attach_point = where);
	LIBBPF_OPTS(bpf_tc_opts, opts, .handle = 0x4846, .priority = 1,
		    .prog_fd = bpf_program__fd(bpf_fixture.program[program]));
	int r = bpf_tc_hook_create(&hook);

	assert_true(r == 0 || r == -EEXIST);
	assert_int_equal(bpf_tc_attach(&hook, &opts), 0);
}

/*
 * Creates a device, brings it up and attaches the programs. IPv6 is disabled, because it would send
 * packets of its own.
 */
static struct device device_new(const char *name, short flags)
{
	struct device d = {.l3 = flags & IFF_TUN, .header = flags & IFF_VNET_HDR};
	struct ifreq request = {.ifr_flags = (short)(flags | IFF_NO_PI)};

	init_test_state_map(bpf_fixture.state);
	d.fd = open("/dev/net/tun", O_RDWR | O_CLOEXEC | O_NONBLOCK);
	if (d.fd < 0)
		skip();
	(void)snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", name);
	assert_int_equal(ioctl(d.fd, TUNSETIFF, &request), 0);
	if (d.header) /* enable checksum offload */
		assert_int_equal(ioctl(d.fd, TUNSETOFFLOAD, TUN_F_CSUM), 0);
	d.index = if_nametoindex(name);
	shell("echo 1 >/proc/sys/net/ipv6/conf/%s/disable_ipv6", name);
	shell("ip link set %s %s up", name, d.l3 ? "" : "address 02:00:00:00:00:0a");
	attach_program(&d, BPF_TC_INGRESS, d.l3 ? PROG_INGRESS_L3 : PROG_INGRESS);
	attach_program(&d, BPF_TC_EGRESS, d.l3 ? PROG_EGRESS_L3 : PROG_EGRESS);
	return d;
}

static void device_write(const struct device *d, const struct frame *f,
			 const struct virtio_net_hdr *header)
{
	struct virtio_net_hdr none = {};
	struct iovec parts[2] = {{(void *)(header ? header : &none), sizeof(none)},
				 {(void *)f->bytes, f->n}};
	ssize_t n = writev(d->fd, d->header ? parts : parts + 1, d->header ? 2 : 1);

	assert_int_equal(n, (d->header ? sizeof(none) : 0) + f->n);
}

/* Reads the next packet that the device sends. Fails the test if there is none. */
static void device_read(const struct device *d, struct frame *ret, struct virtio_net_hdr *header)
{
	struct virtio_net_hdr ignored;
	struct iovec parts[2] = {{header ? header : &ignored, sizeof(ignored)},
				 {ret->bytes, sizeof(ret->bytes)}};
	ssize_t n;

	if (!readable(d->fd, WAIT_LIMIT_MS))
		fail_msg("nothing was sent");
	n = readv(d->fd, d->header ? parts : parts + 1, d->header ? 2 : 1);
	assert_true(n > 0);
	ret->n = (size_t)n - (d->header ? sizeof(ignored) : 0);
}

static struct frame make_device_probe(const struct device *d, uint8_t link, unsigned int tags)
{
	struct frame f = frame_probe(1, link, tags, ++stamp);

	memcpy(f.bytes, mac, sizeof(mac));
	if (d->l3) {
		memmove(f.bytes, f.bytes + f.network, f.n - f.network);
		f.n -= f.network;
		f.transport -= f.network;
		f.network = 0;
	}
	return f;
}

static void check_probe(const struct device *d, uint8_t link, unsigned int tags)
{
	struct frame probe = make_device_probe(d, link, tags), got;

	device_write(d, &probe, NULL);
	device_read(d, &got, NULL);
	assert_int_equal(check_reply_bytes("device", &probe, &got, 1), KERNEL_FLAG_GONE);
}

/* ---- tests ---- */

/*
 * The kernel moves the outer VLAN tag into metadata on ingress. The tag must reappear in the reply.
 */
TEST(vlan_tags_are_preserved)
{
	struct device d = device_new("hftap", IFF_TAP);

	for (uint8_t link = 0; link < 2; link++)
		for (unsigned int tags = 0; tags <= 3; tags++)
			check_probe(&d, link, tags);
	close(d.fd);
}

/* Frames for another MAC address, as seen on a bridge or a promiscuous device, are not answered. */
TEST(frames_for_other_macs_are_not_answered)
{
	struct device d = device_new("hftap", IFF_TAP);
	struct frame f = make_device_probe(&d, 0, 0);

	f.bytes[5] = 11;
	device_write(&d, &f, NULL);
	f.bytes[0] = 3;
	device_write(&d, &f, NULL); /* multicast */
	check_probe(&d, 0, 0);	    /* the first probe to be answered */
	assert_int_equal(bpf_fixture.state->count[KERNEL_COUNT_ANSWERED], 1);
	assert_int_equal(bpf_fixture.state->count[KERNEL_COUNT_SENDER], 1);
	close(d.fd);
}

TEST(probes_without_link_layer)
{
	struct device d = device_new("hftun", IFF_TUN);
	struct frame f;

	check_probe(&d, 0, 0);
	check_probe(&d, 1, 0);
	f = make_device_probe(&d, 0, 0);
	f.bytes[f.transport + 8 + AT_MAC] ^= 1;
	device_write(&d, &f, NULL);
	f.n = 10; /* shorter than an IP header */
	(void)!write(d.fd, f.bytes, f.n);
	check_probe(&d, 1, 0);
	assert_int_equal(bpf_fixture.state->count[KERNEL_COUNT_MAC], 1);
	close(d.fd);
}

/*
 * Checks a probe with an offloaded checksum (CHECKSUM_PARTIAL), whose checksum field holds only the
 * sum of the pseudo header. The reply must have a partial checksum too, because the device
 * completes it.
 */
static void check_partial_checksum(const struct device *d, uint8_t link)
{
	struct frame probe = make_device_probe(d, link, 0), is = probe, got = probe;
	struct virtio_net_hdr header = {.flags = VIRTIO_NET_HDR_F_NEEDS_CSUM,
					.csum_start = (uint16_t)probe.transport,
					.csum_offset = 6},
			      reply_header = {};
	uint8_t *sum = probe.bytes + probe.transport + 6;
	uint16_t pseudo;

	put16(sum, 0);
	is.n = is.transport; /* only the pseudo header */
	pseudo = (uint16_t)~frame_transport_checksum(&is, 17);
	pseudo = (uint16_t)~sum_fold((uint32_t)pseudo + 8 + KERNEL_PROBE_BYTES);
	put16(sum, pseudo);
	device_write(d, &probe, &header);
	device_read(d, &got, &reply_header);
	assert_int_equal(reply_header.flags & VIRTIO_NET_HDR_F_NEEDS_CSUM,
			 VIRTIO_NET_HDR_F_NEEDS_CSUM);
	assert_int_equal(reply_header.csum_start, probe.transport);
	assert_int_equal(get_be(got.bytes + probe.transport + 6, 2), pseudo);
	frame_update_checksums(&got, false); /* complete the checksum as a device would */
	assert_int_equal(check_reply_bytes("device", &probe, &got, 1), KERNEL_FLAG_GONE);
}

TEST(checksum_offload)
{
	struct device d = device_new("hftap", IFF_TAP | IFF_VNET_HDR);

	check_partial_checksum(&d, 0);
	check_partial_checksum(&d, 1);
	check_probe(&d, 0, 0);
	check_probe(&d, 1, 1);
	close(d.fd);
	d = device_new("hftun", IFF_TUN | IFF_VNET_HDR);
	check_partial_checksum(&d, 0);
	check_partial_checksum(&d, 1);
	close(d.fd);
}

/* Packets are split into memory fragments at varying offsets. */
TEST(nonlinear_packets)
{
	struct device d = device_new("hftap", IFF_TAP | IFF_NAPI | IFF_NAPI_FRAGS);

	for (uint8_t link = 0; link < 2; link++) {
		for (size_t cut = 14; cut < 100; cut += 3) {
			struct frame f = make_device_probe(&d, link, (unsigned int)cut % 3), got;
			struct iovec parts[3] = {{f.bytes, cut},
						 {f.bytes + cut, 20},
						 {f.bytes + cut + 20, f.n - cut - 20}};

			assert_int_equal(writev(d.fd, parts, 3), f.n);
			device_read(&d, &got, NULL);
			assert_int_equal(check_reply_bytes("device", &f, &got, 1),
					 KERNEL_FLAG_GONE);
		}
	}
	close(d.fd);
}

static void send_text(int fd, const char *text)
{
	/* The send may or may not fail if the filter drops the packet. */
	(void)send_datagram_to(fd, "10.9.9.1", 9, text, strlen(text));
}

/*
 * Without a lease, the local stack cannot send from a protected address. Other addresses are
 * unaffected.
 */
TEST(egress_is_blocked_without_lease)
{
	static const uint8_t fip[16] = {[10] = 0xff, [11] = 0xff, [12] = 10, 9, 9, 9};
	struct device d = device_new("hftun", IFF_TUN);
	struct frame got;
	int from_fip, from_other;

	shell("ip addr add 10.9.9.9/24 dev hftun && ip addr add 10.9.9.8/24 dev hftun");
	from_fip = socket_at(SOCK_DGRAM, "10.9.9.9", 0);
	from_other = socket_at(SOCK_DGRAM, "10.9.9.8", 0);
	protect_address(fip, 1);
	send_text(from_fip, "without");
	send_text(from_other, "other");
	device_read(&d, &got, NULL);
	assert_memory_equal(got.bytes + 28, "other", 5);
	assert_int_equal(bpf_fixture.state->count[KERNEL_COUNT_DROPPED_OUT], 1);
	lease_publish(bpf_fixture.state, 1, clock_boottime().us + 600000000, 1, 1);
	send_text(from_fip, "leased");
	device_read(&d, &got, NULL);
	assert_memory_equal(got.bytes + 28, "leased", 6);
	assert_int_equal(bpf_fixture.state->count[KERNEL_COUNT_DROPPED_OUT], 1);
	assert_int_equal(bpf_map_delete_elem(bpf_fixture.addresses, fip), 0);
	close(from_fip);
	close(from_other);
	close(d.fd);
}
