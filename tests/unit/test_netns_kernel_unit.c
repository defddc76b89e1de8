/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/* Units under lease (rule K18): a cgroup with the program, put there as systemd does it. */

#include "include/proc.h"
#include "tests/unit/kernel_world.h"

#include <bpf/bpf.h>
#include <sys/mount.h>

struct unit {
	const char *program; /* in the scratch folder, which is a BPF file system */
	int home, cgroup;    /* of this process at first, and that of the unit */
	const char *name;
};

static struct unit unit;

static bool join(int cgroup)
{
	int fd = openat(cgroup, "cgroup.procs", O_WRONLY | O_CLOEXEC);
	bool joined = fd >= 0 && write(fd, "0", 1) == 1;

	if (fd >= 0)
		(void)close(fd);
	return joined;
}

/* Containers may have no cgroups of their own. */
static bool allowed(void)
{
	scratch_new(NULL);
	unit.home = proc_open_cgroup(getpid());
	unit.name = text_of("hf-unit-%d", (int)getpid());
	unit.program = in_scratch("unit");
	if (unit.home < 0 || mkdirat(unit.home, unit.name, 0755) < 0)
		return false;
	unit.cgroup = openat(unit.home, unit.name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	return unit.cgroup >= 0 && mount("bpf", scratch, "bpf", 0, NULL) == 0 &&
	       join(unit.cgroup) && join(unit.home);
}

static void put(enum bpf_attach_type way)
{
	int fd = bpf_obj_get(unit.program);

	assert_true(fd >= 0);
	assert_int_equal(bpf_prog_attach(fd, unit.cgroup, way, BPF_F_ALLOW_MULTI), 0);
	(void)close(fd);
}

/* A socket of the unit's, in another port than the agent's. */
static int unit_socket(void)
{
	int fd;

	assert_true(join(unit.cgroup));
	fd = socket_at(SOCK_DGRAM, "0.0.0.0", 7777);
	assert_true(join(unit.home));
	return fd;
}

static bool passes(int from, int to, const char *ip, uint16_t port, int ms)
{
	char byte = 'x';

	return sent_to(from, ip, port, &byte, 1) && readable(to, ms) && recv(to, &byte, 1, 0) == 1;
}

/* To others, from them, and within the machine; by its own address, which no lease is about. */
static void check_traffic(struct kernel_world *k, int ours, bool flows)
{
	int other = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0), ms = flows ? PATIENCE_MS : 50;

	assert_int_equal(passes(ours, k->peer[1][0], "10.0.0.2", KW_PORT, ms), flows);
	assert_int_equal(passes(k->peer[1][0], ours, "10.0.0.1", 7777, ms), flows);
	assert_int_equal(passes(other, ours, "127.0.0.1", 7777, ms), flows);
	/* nobody else's */
	assert_true(passes(k->ours[0], k->peer[1][0], "10.0.0.2", KW_PORT, PATIENCE_MS));
	(void)close(other);
}

KERNEL_TEST(ends_with_the_lease)
{
	int ours;

	assert_int_equal(hb_kernel_holds(k->kernel, unit.cgroup), 0);
	for (int i = 0; i < 2; i++) /* the next agent does it again */
		if (hb_kernel_offer(k->kernel, unit.program, k->error) < 0)
			fail_msg("%s", k->error);
	put(BPF_CGROUP_INET_INGRESS);
	assert_int_equal(hb_kernel_holds(k->kernel, unit.cgroup), 0);
	put(BPF_CGROUP_INET_EGRESS);
	assert_int_equal(hb_kernel_holds(k->kernel, unit.cgroup), 1);
	assert_int_equal(hb_kernel_holds(k->kernel, unit.home), 0);
	ours = unit_socket();
	check_traffic(k, ours, false);
	lease_for(k, 2, LONG_US);
	check_traffic(k, ours, true);
	hb_kernel_lease(k->kernel, 3, HA_TIME_ZERO, 0, 0);
	check_traffic(k, ours, false);
	/* nobody renews it: the agent hangs */
	hb_kernel_lease(k->kernel, 4, in_ms(50), 3, 3);
	while (passes(ours, k->peer[1][0], "10.0.0.2", KW_PORT, PATIENCE_MS))
		(void)usleep(5000);
	check_traffic(k, ours, false);
	hb_kernel_release(k->kernel); /* it has ended, and a person does what has to be done */
	check_traffic(k, ours, true);
	k->kernel = hb_kernel_free(k->kernel);
	kw_start(k, KW_INC + 1);
	check_traffic(k, ours, false);
	(void)close(ours);
}

/* The next agent goes on with the maps, and has other programs. */
KERNEL_TEST(another_agent)
{
	assert_int_equal(hb_kernel_offer(k->kernel, unit.program, k->error), 0);
	put(BPF_CGROUP_INET_INGRESS);
	put(BPF_CGROUP_INET_EGRESS);
	k->kernel = hb_kernel_free(k->kernel);
	kw_start(k, KW_INC + 1);
	assert_int_equal(hb_kernel_holds(k->kernel, unit.cgroup), 1);
	/* one that had to begin with other maps */
	k->kernel = hb_kernel_free(k->kernel);
	assert_true(hb_kernel_detach(k->error) >= 0);
	kw_start(k, KW_INC + 2);
	assert_int_equal(hb_kernel_holds(k->kernel, unit.cgroup), 0);
}

int main(void)
{
	int r = 0;

	if (!kw_allowed())
		return 0;
	if (allowed())
		r = tests_run(NULL, NULL);
	else
		fprintf(stderr, "SKIPPED: no cgroups here\n");
	(void)umount(scratch);
	(void)rmdir(scratch);
	(void)unlinkat(unit.home, unit.name, AT_REMOVEDIR);
	return r;
}
