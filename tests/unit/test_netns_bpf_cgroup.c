/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/*
 * Tests the lease filter for systemd units. The program is attached to a cgroup as systemd would
 * attach it (K18).
 */

#include "include/proc.h"
#include "tests/unit/bpf_net_fixture.h"

#include <bpf/bpf.h>
#include <sys/mount.h>

struct unit {
	const char *program; /* pin path in the scratch directory, which is a bpffs */
	int home, cgroup;    /* the original cgroup of this process; the unit's cgroup */
	const char *name;
};

static struct unit unit;

static bool join_cgroup(int cgroup)
{
	int fd = openat(cgroup, "cgroup.procs", O_WRONLY | O_CLOEXEC);
	bool joined = fd >= 0 && write(fd, "0", 1) == 1;

	if (fd >= 0)
		(void)close(fd);
	return joined;
}

/* Creates the unit's cgroup. Returns false if that is impossible, as in some containers. */
static bool set_up_cgroup(void)
{
	scratch_new(NULL);
	unit.home = proc_open_cgroup(getpid());
	unit.name = format_text("hf-unit-%d", (int)getpid());
	unit.program = in_scratch("unit");
	if (unit.home < 0 || mkdirat(unit.home, unit.name, 0755) < 0)
		return false;
	unit.cgroup = openat(unit.home, unit.name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	return unit.cgroup >= 0 && mount("bpf", scratch, "bpf", 0, NULL) == 0 &&
	       join_cgroup(unit.cgroup) && join_cgroup(unit.home);
}

/* Replaces the cgroup, to which an earlier test has attached its filter. */
static void renew_cgroup(void)
{
	(void)close(unit.cgroup);
	assert_int_equal(unlinkat(unit.home, unit.name, AT_REMOVEDIR), 0);
	assert_int_equal(mkdirat(unit.home, unit.name, 0755), 0);
	unit.cgroup = openat(unit.home, unit.name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static void attach_to_unit(enum bpf_attach_type direction)
{
	int fd = bpf_obj_get(unit.program);

	assert_true(fd >= 0);
	assert_int_equal(bpf_prog_attach(fd, unit.cgroup, direction, BPF_F_ALLOW_MULTI), 0);
	(void)close(fd);
}

static bool child_cgroup_may_override(enum bpf_attach_type direction)
{
	__u32 flags = 0, n = 0;

	assert_int_equal(bpf_prog_query(unit.cgroup, direction, 0, &flags, NULL, &n), 0);
	return flags & BPF_F_ALLOW_OVERRIDE;
}

static int is_filtered(struct bpf_net_fixture *k, int cgroup)
{
	assert_int_equal(hb_bpf_pin_unit_filter(k->kernel, unit.program, k->error), 0);
	return hb_bpf_is_cgroup_filtered(unit.program, cgroup);
}

/* Opens a socket inside the unit's cgroup, on a port other than the daemon's. */
static int open_unit_socket(void)
{
	int fd;

	assert_true(join_cgroup(unit.cgroup));
	fd = socket_at(SOCK_DGRAM, "0.0.0.0", 7777);
	assert_true(join_cgroup(unit.home));
	return fd;
}

static bool packet_arrives(int from, int to, const char *ip, uint16_t port, int ms)
{
	char byte = 'x';

	return send_datagram_to(from, ip, port, &byte, 1) && readable(to, ms) &&
	       recv(to, &byte, 1, 0) == 1;
}

/*
 * Checks the unit's outgoing, incoming and loopback traffic. The traffic uses the node's own
 * address, which the floating IP filter does not cover.
 */
static void check_traffic(struct bpf_net_fixture *k, int unit_fd, bool flows)
{
	int other = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0), ms = flows ? WAIT_LIMIT_MS : 50;

	assert_int_equal(packet_arrives(unit_fd, k->peer[1][0], "10.0.0.2", KW_PORT, ms), flows);
	assert_int_equal(packet_arrives(k->peer[1][0], unit_fd, "10.0.0.1", 7777, ms), flows);
	assert_int_equal(packet_arrives(other, unit_fd, "127.0.0.1", 7777, ms), flows);
	/* Sockets outside the unit are unaffected. */
	assert_true(packet_arrives(k->ours[0], k->peer[1][0], "10.0.0.2", KW_PORT, WAIT_LIMIT_MS));
	(void)close(other);
}

KERNEL_TEST(unit_traffic_ends_with_the_lease)
{
	int unit_fd;

	for (int i = 0; i < 2; i++) /* pin twice, as a restarted daemon would */
		if (hb_bpf_pin_unit_filter(k->kernel, unit.program, k->error) < 0)
			fail_msg("%s", k->error);
	attach_to_unit(BPF_CGROUP_INET_INGRESS);
	assert_int_equal(is_filtered(k, unit.cgroup), 0);
	attach_to_unit(BPF_CGROUP_INET_EGRESS);
	assert_int_equal(is_filtered(k, unit.cgroup), 1);
	assert_int_equal(is_filtered(k, unit.home), 0);
	unit_fd = open_unit_socket();
	check_traffic(k, unit_fd, false);
	set_lease_duration(k, 2, LONG_US);
	check_traffic(k, unit_fd, true);
	hb_bpf_set_lease(k->kernel, 3, HA_TIME_ZERO, 0, 0);
	check_traffic(k, unit_fd, false);
	/* The daemon hangs, so the lease is not renewed. */
	hb_bpf_set_lease(k->kernel, 4, in_ms(50), 3, 3);
	while (packet_arrives(unit_fd, k->peer[1][0], "10.0.0.2", KW_PORT, WAIT_LIMIT_MS))
		(void)usleep(5000);
	check_traffic(k, unit_fd, false);
	hb_bpf_release_units(k->kernel); /* the daemon has exited; an administrator takes over */
	check_traffic(k, unit_fd, true);
	k->kernel = hb_bpf_free(k->kernel);
	start_datapath(k, KW_INC + 1);
	check_traffic(k, unit_fd, false);
	(void)close(unit_fd);
}

/* Returns the unit's end of a loopback connection, and the other end in *ret_server. */
static int connect_from_unit(int listener, int *ret_server)
{
	struct sockaddr_storage to = endpoint("127.0.0.1", 7778);
	int fd;

	assert_true(join_cgroup(unit.cgroup));
	fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	assert_true(join_cgroup(unit.home));
	assert_int_equal(connect(fd, (struct sockaddr *)&to, sizeof to), 0);
	*ret_server = accept(listener, NULL, NULL);
	return fd;
}

/*
 * A service writes without a lease and is stopped. TCP must not deliver the write with the next
 * lease. A connection that is still open continues, and shows when TCP has retransmitted.
 */
KERNEL_TEST(write_without_lease_is_never_delivered)
{
	int listener = listener_at("127.0.0.1", 7778), closed, open, server[2];

	renew_cgroup();
	assert_int_equal(hb_bpf_pin_unit_filter(k->kernel, unit.program, k->error), 0);
	assert_int_equal(hb_bpf_attach_unit_filter(unit.program, unit.cgroup), 0);
	assert_false(child_cgroup_may_override(BPF_CGROUP_INET_INGRESS));
	assert_false(child_cgroup_may_override(BPF_CGROUP_INET_EGRESS));
	set_lease_duration(k, 2, LONG_US);
	closed = connect_from_unit(listener, &server[0]);
	open = connect_from_unit(listener, &server[1]);
	hb_bpf_set_lease(k->kernel, 3, HA_TIME_ZERO, 0, 0);
	assert_int_equal(write(closed, "x", 1), 1);
	(void)close(closed);
	assert_int_equal(write(open, "x", 1), 1);
	set_lease_duration(k, 4, LONG_US);
	assert_true(readable(server[1], WAIT_LIMIT_MS));
	assert_false(readable(server[0], 500));
	(void)close(open);
	(void)close(server[0]);
	(void)close(server[1]);
	(void)close(listener);
}

KERNEL_TEST(link_outlasts_the_attachment_of_systemd)
{
	int unit_fd, program;

	renew_cgroup();
	assert_int_equal(hb_bpf_pin_unit_filter(k->kernel, unit.program, k->error), 0);
	attach_to_unit(BPF_CGROUP_INET_INGRESS);
	attach_to_unit(BPF_CGROUP_INET_EGRESS);
	for (int i = 0; i < 2; i++)
		assert_int_equal(
			hb_bpf_link_unit_filter(unit.program, unit.cgroup, in_scratch("link")), 0);
	program = bpf_obj_get(unit.program);
	assert_int_equal(bpf_prog_detach2(program, unit.cgroup, BPF_CGROUP_INET_INGRESS), 0);
	assert_int_equal(bpf_prog_detach2(program, unit.cgroup, BPF_CGROUP_INET_EGRESS), 0);
	unit_fd = open_unit_socket();
	assert_false(packet_arrives(unit_fd, k->peer[1][0], "10.0.0.2", KW_PORT, 50));
	set_lease_duration(k, 2, LONG_US);
	check_traffic(k, unit_fd, true);
	(void)close(unit_fd);
	(void)close(program);
}

/* The next daemon loads new programs but keeps the maps, so the unit's filter stays valid. */
KERNEL_TEST(filter_survives_agent_restart)
{
	renew_cgroup();
	assert_int_equal(hb_bpf_pin_unit_filter(k->kernel, unit.program, k->error), 0);
	attach_to_unit(BPF_CGROUP_INET_EGRESS);
	assert_int_equal(is_filtered(k, unit.cgroup), 0);
	attach_to_unit(BPF_CGROUP_INET_INGRESS);
	k->kernel = hb_bpf_free(k->kernel);
	start_datapath(k, KW_INC + 1);
	assert_int_equal(is_filtered(k, unit.cgroup), 1);
	/* The filter is no longer valid for a daemon that had to create new maps. */
	k->kernel = hb_bpf_free(k->kernel);
	assert_true(hb_bpf_detach_all(k->error) >= 0);
	start_datapath(k, KW_INC + 2);
	assert_int_equal(is_filtered(k, unit.cgroup), 0);
}

int main(void)
{
	int r = 0;

	if (!bpf_tests_allowed())
		return 0;
	if (set_up_cgroup())
		r = tests_run(NULL, NULL);
	else
		fprintf(stderr, "SKIPPED: no cgroups here\n");
	(void)umount(scratch);
	(void)rmdir(scratch);
	(void)unlinkat(unit.home, unit.name, AT_REMOVEDIR);
	return r;
}
