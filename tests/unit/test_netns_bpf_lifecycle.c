/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/*
 * Tests the BPF datapath between network namespaces while daemons stop, die and replace each other.
 */
#include "tests/unit/bpf_net_fixture.h"

#include <linux/capability.h>
#include <sys/resource.h>
#include <sys/syscall.h>

#define STREAM_PACKETS 10000
#define STREAM_PORT    17499

/* ---- a daemon in a separate process ---- */

/*
 * Starts a simulated daemon and returns its PID once it is ready. Only that process holds its
 * sockets and its struct hb_bpf.
 */
static pid_t spawn_agent(struct bpf_net_fixture *k)
{
	int ready[2];
	pid_t pid;
	char c;

	assert_int_equal(pipe(ready), 0);
	pid = must_fork();
	if (pid == 0) {
		open_local_sockets(k);
		start_datapath(k, KW_INC);
		hb_bpf_record_heartbeat(k->kernel, 9, clock_boottime());
		if (write(ready[1], "r", 1) != 1)
			_exit(1);
		for (;;)
			pause();
	}
	close(ready[1]);
	assert_int_equal(read(ready[0], &c, 1), 1);
	close(ready[0]);
	return pid;
}

/*
 * The kernel keeps replying when the daemon is stopped or killed, and the replies show which of the
 * two has happened.
 */
BARE_TEST(replies_continue_without_agent)
{
	uint64_t age;
	siginfo_t info;
	pid_t pid;

	add_node_addresses(k, "left", "right");
	open_peer_sockets(k);
	pid = spawn_agent(k);
	for (unsigned int link = 0; link < KW_LINKS; link++)
		assert_false(probe_and_wait(k, 1, link, PROBE(k)).daemon_gone);
	age = PROBE_REPLY(k).age_us;
	for (int killed = 0; killed < 2; killed++) {
		assert_int_equal(kill(pid, killed ? SIGKILL : SIGSTOP), 0);
		assert_int_equal(waitid(P_PID, (id_t)pid, &info, WEXITED | WSTOPPED), 0);
		for (unsigned int i = 0; i < 20; i++) {
			struct bpf_probe_reply answer =
				probe_and_wait(k, 1, i % KW_LINKS, PROBE(k));

			assert_int_equal(answer.daemon_gone, killed);
			assert_int_equal(answer.progress, 9);
			assert_int_equal(answer.from_incarnation, KW_INC);
			assert_true(answer.age_us > age);
			age = answer.age_us;
		}
	}
}

/* ---- successive daemons ---- */

/* Gives the daemon a lease and a protected address, and delegates grants to the kernel. */
static void set_up_lease_and_delegation(struct bpf_net_fixture *k)
{
	hb_bpf_set_lease(k->kernel, 4, HA_TIME_NEVER, 3, 3);
	assert_int_equal(protect_fip(k->kernel, V4), 0);
	delegate_grants(k, 1, 0);
	assert_true(read_datapath_lease(k).valid && PROBE_REPLY(k).grant &&
		    PROBE_REPLY(k).lease_valid);
}

KERNEL_TEST(takeover_ends_lease_and_delegation)
{
	struct hb_bpf *old = k->kernel;
	struct hb_bpf_lease lease;
	uint8_t recorded[HB_PROBE_BYTES];

	encode_next_probe(k, 0, recorded);
	send_raw_from_peer(k, 1, 0, recorded, sizeof recorded);
	assert_true(receive_probe_reply(k, 1, 0, WAIT_LIMIT_MS, &(struct bpf_probe_reply){}));
	set_up_lease_and_delegation(k);

	assert_int_equal(try_load_datapath(k), 0);
	/* Loading the new programs already ends the lease and the delegations of the old daemon. */
	assert_int_equal(old->state->incarnation, 0);
	assert_int_equal(old->state->peer[1].grant_incarnation, 0);
	hb_bpf_read_lease(old, clock_boottime(), &lease);
	assert_false(lease.valid);
	/* No daemon is active, so this probe goes to the socket unanswered. */
	send_probe_from_peer(k, 1, 0, PROBE(k));
	hb_bpf_free(old);
	assert_int_equal(try_attach_datapath(k), 1);
	hb_bpf_set_incarnation(k->kernel, KW_INC + 1);
	assert_no_probe_reply(k);
	assert_false(PROBE_REPLY(k).grant || PROBE_REPLY(k).lease_valid);
	/* Counters, replay protection and protected addresses are preserved. */
	assert_true(datapath_counter(k, KERNEL_COUNT_ANSWERED) >= 5);
	send_raw_from_peer(k, 1, 0, recorded, sizeof recorded);
	assert_no_probe_reply(k);
	assert_int_equal(datapath_counter(k, KERNEL_COUNT_REPLAY), 1);
	assert_int_equal(k->kernel->n_addresses, 1);
	assert_int_equal(protect_fip(k->kernel, V4), 0);
	assert_int_equal(hb_bpf_prune_addresses(k->kernel), 0);
	start_datapath(k, KW_INC + 2); /* this daemon no longer has the address */
	assert_int_equal(hb_bpf_prune_addresses(k->kernel), 1);
	assert_int_equal(k->kernel->n_addresses, 0);
	EACH (word, k->kernel->state->hint)
		assert_int_equal(*word, 0);
}

/*
 * The lease and the delegations of a killed daemon survive a hot restart, but only for the same
 * incarnation (K16).
 */
KERNEL_TEST(hot_restart_keeps_lease)
{
	set_up_lease_and_delegation(k);
	k->kernel = hb_bpf_free(k->kernel);
	k->config.resume_incarnation = KW_INC;
	k->config.resume_number = 4;
	assert_int_equal(try_load_datapath(k), 0);
	assert_true(read_datapath_lease(k).valid && read_datapath_lease(k).number == 4);
	assert_true(PROBE_REPLY(k).grant);
	assert_int_equal(try_attach_datapath(k), 1);
	assert_true(PROBE_REPLY(k).lease_valid);
	assert_int_equal(k->kernel->n_addresses, 1);
	assert_true(hb_bpf_map_abi() ==
		    ((uint64_t)k->kernel->state->abi << 32 | k->kernel->state->bytes));
	k->kernel = hb_bpf_free(k->kernel);
	k->config.resume_incarnation++; /* another incarnation */
	assert_int_equal(try_load_datapath(k), -ESTALE);
	/* The floating IPs are still configured, so the lease filter must stay. */
	assert_true(attached_program_id("left", true) > 0);
	k->config.resume_incarnation = 0;
	assert_int_equal(try_load_datapath(k), 0);
	assert_false(read_datapath_lease(k).valid);
	/* The right incarnation cannot resume either after its lease has expired. */
	hb_bpf_set_incarnation(k->kernel, KW_INC);
	hb_bpf_set_lease(k->kernel, 5, (ha_time){1}, 3, 3);
	k->kernel = hb_bpf_free(k->kernel);
	k->config.resume_incarnation = KW_INC;
	assert_int_equal(try_load_datapath(k), -ESTALE);
}

static unsigned int count_protected_addresses(struct bpf_net_fixture *k)
{
	uint8_t key[16], *last = NULL;
	unsigned int n = 0;

	while (bpf_map_get_next_key(k->kernel->addresses_fd, last, key) == 0) {
		last = key;
		n++;
	}
	return n;
}

static bool is_ipv6(int family, const void *, void *)
{
	return family == AF_INET6;
}

static bool has_virtual_macs(struct bpf_net_fixture *k)
{
	uint8_t key[16];

	return bpf_map_get_next_key(k->kernel->virtual_macs_fd, NULL, key) == 0;
}

/* A virtual MAC address never outlasts the protection of its address, or its daemon's lease. */
KERNEL_TEST(virtual_mac_needs_protected_address)
{
	static const uint8_t mac[] = {0, 0, 0x5e, 0, 2, 51};

#define SET_VIRTUAL_MAC() \
	hb_bpf_set_virtual_mac(k->kernel, AF_INET6, parse_test_ip(V6).bytes, 1, mac)
	assert_int_equal(SET_VIRTUAL_MAC(), -EINVAL);
	for (int end = 0; end < 3; end++) {
		assert_int_equal(protect_fip(k->kernel, V6), 0);
		assert_int_equal(SET_VIRTUAL_MAC(), 0);
		assert_true(has_virtual_macs(k));
		if (end == 0) {
			hb_bpf_unprotect_address(k->kernel, AF_INET6, parse_test_ip(V6).bytes);
		} else if (end == 1) {
			hb_bpf_retire_address(k->kernel, AF_INET6, parse_test_ip(V6).bytes);
		} else {
			k->kernel = hb_bpf_free(k->kernel);
			assert_int_equal(try_load_datapath(k), 0);
		}
		assert_false(has_virtual_macs(k));
	}
}

/* A removed address stays in the filter as long as its group may still be running (K12). */
KERNEL_TEST(retired_address_stays_filtered)
{
	set_up_lease_and_delegation(k);
	assert_int_equal(protect_fip(k->kernel, V6), 0);
	hb_bpf_retire_address(k->kernel, AF_INET6, parse_test_ip(V6).bytes);
	assert_int_equal(hb_bpf_prune_addresses_except(k->kernel, is_ipv6, NULL), 1);
	assert_int_equal(count_protected_addresses(k), 2);
	hb_bpf_retire_address(k->kernel, AF_INET, parse_test_ip(V4).bytes);
	assert_int_equal(hb_bpf_prune_addresses_except(k->kernel, is_ipv6, NULL), 1);
	assert_int_equal(count_protected_addresses(k), 1);
	assert_int_equal(protect_fip(k->kernel, V6), 0); /* the address is started again */
	assert_int_equal(hb_bpf_prune_addresses(k->kernel), 0);
	close_local_sockets(k);
	assert_int_equal(hb_bpf_end_lease(k->error), 0);
	assert_int_equal(count_protected_addresses(k), 1);
	assert_false(PROBE_REPLY(k).lease_valid);
}

/*
 * The cleanup after a daemon has exited ends the lease, so that the peers need not wait for it to
 * expire. The cleanup also removes the addresses from the lease filter. The kernel keeps replying
 * to probes.
 */
KERNEL_TEST(cleanup_ends_lease_and_protection)
{
	set_up_lease_and_delegation(k);
	assert_int_equal(protect_fip(k->kernel, V6), 0);
	assert_int_equal(count_protected_addresses(k), 2);
	close_local_sockets(k);
	assert_true(PROBE_REPLY(k).daemon_gone && PROBE_REPLY(k).lease_valid);
	assert_int_equal(hb_bpf_clear_lease_and_fips(k->error), 0);
	assert_int_equal(count_protected_addresses(k), 0);
	assert_true(PROBE_REPLY(k).daemon_gone && !PROBE_REPLY(k).lease_valid);
	assert_int_equal(hb_bpf_clear_lease_and_fips(k->error), 0);
	assert_true(hb_bpf_detach_all(k->error) >= 0);
	assert_int_equal(hb_bpf_clear_lease_and_fips(k->error), 0); /* nothing is attached */
}

/* A daemon of another cluster inherits no state from the old daemon. */
KERNEL_TEST(takeover_from_other_cluster_resets_state)
{
	PROBE_REPLY(k);
	hb_bpf_free(k->kernel);
	k->config.cluster_id++;
	assert_int_equal(try_load_datapath(k), 0);
	assert_int_equal(datapath_counter(k, KERNEL_COUNT_ANSWERED), 0);
	assert_int_equal(k->kernel->state->peer[1].seen_incarnation, 0);
}

/* Nodes can be reordered in a stopped cluster, and the next one may have a lower incarnation. */
KERNEL_TEST(other_machine_with_the_same_number_is_no_replay)
{
	PROBE_REPLY(k);
	hb_bpf_free(k->kernel);
	assert_int_equal(try_load_datapath(k), 0);
	assert_int_not_equal(k->kernel->state->peer[1].seen_incarnation, 0);
	hb_bpf_free(k->kernel);
	k->config.address[1][0] = k->config.address[0][0];
	assert_int_equal(try_load_datapath(k), 0);
	assert_int_equal(k->kernel->state->peer[1].seen_incarnation, 0);
}

/* ---- other traffic while programs are replaced ---- */

/* Sends sequence numbers from `namespace` to the address `to`, about 250 us apart. */
static pid_t stream_start(int namespace, const char *to)
{
	pid_t pid = must_fork();
	int fd;

	if (pid > 0)
		return pid;
	if (setns(namespace, CLONE_NEWNET) < 0)
		_exit(1);
	fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	for (uint32_t i = 0; i < STREAM_PACKETS; i++) {
		if (!send_datagram_to(fd, to, STREAM_PORT, &i, sizeof i))
			_exit(1);
		usleep(200);
	}
	_exit(0);
}

static int stream_open(int namespace)
{
	int size = 1 << 26, fd;

	enter_netns(namespace);
	fd = socket_at(SOCK_DGRAM, "0.0.0.0", STREAM_PORT);
	assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof size), 0);
	return fd;
}

/* Asserts that every sequence number arrived exactly once and in order. */
static void stream_check(int fd, pid_t pid)
{
	assert_int_equal(wait_exit_code(pid), 0);
	for (uint32_t i = 0, got; i < STREAM_PACKETS; i++) {
		if (!readable(fd, 1000))
			fail_msg("packet %u is missing", i);
		assert_int_equal(recv(fd, &got, sizeof got, 0), sizeof got);
		assert_int_equal(got, i);
	}
	close(fd);
}

/* pytest: slow */
KERNEL_TEST(takeover_loses_no_packets)
{
	int out = stream_open(k->w->there);
	int in = stream_open(k->w->here);
	pid_t from_there = stream_start(k->w->there, "10.0.0.1");
	pid_t from_here = stream_start(k->w->here, "10.0.0.2");
	unsigned int n = 0;

	for (siginfo_t info = {}; info.si_pid == 0;) {
		struct hb_bpf *old = k->kernel;

		start_datapath(k, KW_INC + ++n);
		hb_bpf_free(old);
		assert_false(waitid(P_PID, (id_t)from_there, &info, WEXITED | WNOHANG | WNOWAIT));
	}
	stream_check(in, from_there);
	stream_check(out, from_here);
	assert_true(n > 1); /* the programs were replaced during the traffic */
	print_message("figure: %u take-overs under traffic, no packet of %u lost\n", n,
		      2 * STREAM_PACKETS);
}

/* ---- other map layouts and multiple program sets ---- */

/*
 * If an upgrade has changed the layout of the BPF maps, the programs are replaced immediately, and
 * the addresses stay protected.
 */
KERNEL_TEST(takeover_with_other_map_layout)
{
	struct hb_bpf *old = k->kernel;

	old->state->abi = KERNEL_ABI + 1;
	set_up_lease_and_delegation(k);
	assert_int_equal(try_load_datapath(k), 0);
	assert_int_equal(attached_program_id("left", false),
			 k->kernel->program[PROGRAM_INGRESS].id);
	assert_int_equal(attached_program_id("left", true), k->kernel->program[PROGRAM_EGRESS].id);
	send_probe_from_peer(k, 1, 0, PROBE(k)); /* no grants on behalf of a dead daemon */
	assert_false(readable(k->peer[1][0], 100));
	assert_int_equal(k->kernel->n_addresses, 1);
	assert_memory_equal(k->kernel->state->hint, old->state->hint, sizeof old->state->hint);
	hb_bpf_free(old);
}

/*
 * If a daemon is killed while it replaces its predecessor's BPF programs, both sets of programs
 * stay attached. The next daemon must merge them.
 */
KERNEL_TEST(takeover_merges_two_program_sets)
{
	struct hb_bpf *first = k->kernel, *second;
	struct iface_hook hook = {.name = "more"};

	assert_int_equal(protect_fip(first, "10.0.0.98"), 0);
	assert_true(hb_bpf_detach_all(k->error) >= 1);
	assert_int_equal(try_load_datapath(k), 0); /* finds no programs to take over */
	second = k->kernel;
	assert_ptr_not_equal(second->state, first->state);
	assert_int_equal(try_attach_datapath(k), 1);
	hb_bpf_set_incarnation(second, KW_INC + 5);
	assert_int_equal(protect_fip(second, V4), 0);
	shell("ip link add more type veth");
	hook.index = (int)if_nametoindex("more");
	assert_int_equal(loader_attach_program(first, &hook, true, k->error), KERNEL_HOOK_ATTACHED);
	hb_bpf_set_incarnation(first, KW_INC);
	assert_int_equal(try_load_datapath(k), 0);
	assert_int_equal(first->state->incarnation, 0);
	assert_int_equal(second->state->incarnation, 0);
	assert_int_equal(k->kernel->n_addresses, 2);
	assert_int_equal(attached_program_id("more", false),
			 k->kernel->program[PROGRAM_INGRESS].id);
	/* loading replaces programs, but attaches none */
	assert_int_equal(attached_program_id("more", true), 0);
	assert_int_equal(try_attach_datapath(k), 3);
	assert_true(attached_program_id("more", true) > 0);
	hb_bpf_free(first);
	hb_bpf_free(second);
}

/* ---- status information ---- */

/* pytest: slow */
KERNEL_TEST(program_info_for_status)
{
	static const char *const names[] = {"hf_ingress", "hf_egress", "hf_ingress_l3",
					    "hf_egress_l3"};
	struct hb_bpf_program_info p;

	for (unsigned int i = 0; i < 4; i++) {
		assert_int_equal(hb_bpf_get_program_info(k->kernel, i, &p), 0);
		assert_string_equal(p.name, names[i]);
		assert_true(p.id > 0 && p.instructions > 50 && p.load_us > 0);
		print_message("figure: %s: %u instructions, %u verified, %u bytes of machine "
			      "code; loaded in %lu us\n",
			      p.name, p.instructions, p.verified, p.jited_bytes, p.load_us);
	}
	assert_int_equal(hb_bpf_get_program_info(k->kernel, 4, &p), -ENOENT);
	for (unsigned int i = 0; i < KERNEL_COUNT_COUNT_; i++)
		assert_non_null(hb_bpf_counter_name(i));
	assert_null(hb_bpf_counter_name(KERNEL_COUNT_COUNT_));
	assert_int_equal(hb_bpf_read_counter(k->kernel, KERNEL_COUNT_COUNT_), 0);
}

/* ---- missing privileges ---- */

static void drop_capability(unsigned int c)
{
	struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3];

	if (syscall(SYS_capget, &header, data) < 0)
		_exit(2);
	data[c / 32].effective &= ~(1U << c % 32);
	if (syscall(SYS_capset, &header, data) < 0)
		_exit(2);
}

/*
 * Calls hb_bpf_new() in a child process that has neither `capability` nor CAP_SYS_ADMIN. The call
 * must fail with `expected_error`, or succeed if `expected_error` is NULL.
 */
static void check_without_capability(struct bpf_net_fixture *k, unsigned int capability,
				     const char *expected_error)
{
	pid_t pid = must_fork();
	int r;

	if (pid > 0) {
		assert_int_equal(wait_exit_code(pid), 0);
		return;
	}
	drop_capability(capability);
	drop_capability(CAP_SYS_ADMIN);
	k->error[0] = '\0';
	r = try_load_datapath(k);
	fprintf(stderr, "  %s\n", r == 0 ? "(accepted)" : k->error);
	_exit(expected_error ? r != -EPERM || !strstr(k->error, expected_error)
			     : r != 0 || k->error[0]);
}

BARE_TEST(missing_capabilities_are_named)
{
	check_without_capability(k, CAP_NET_ADMIN, "CAP_NET_ADMIN is missing");
	check_without_capability(k, CAP_BPF, "CAP_BPF is missing");
	check_without_capability(k, CAP_PERFMON, "CAP_PERFMON is missing");
	check_without_capability(k, CAP_SYS_ADMIN, NULL); /* there is nothing to take over */
	bring_up_nodes(k, "left", "right");
	check_without_capability(k, CAP_SYS_ADMIN, "requires CAP_SYS_ADMIN");
}

/* A failed load leaves no programs attached, because no daemon would maintain them. */
KERNEL_TEST(failed_load_detaches_programs)
{
	struct hb_bpf *kernel;
	struct rlimit few, many;
	int spare[6];

	k->config.self = KW_NODES;
	assert_int_equal(hb_bpf_new(&k->config, &kernel, k->error), -EINVAL);
	PROBE_REPLY(k);
	k->config.self = 0;
	/*
	 * Allow enough descriptors to inspect the attached programs, but too few to load new ones.
	 */
	assert_int_equal(getrlimit(RLIMIT_NOFILE, &many), 0);
	few = many;
	EACH (fd, spare)
		*fd = dup(0);
	few.rlim_cur = (rlim_t)spare[COUNT(spare) - 1] + 1;
	EACH (fd, spare)
		close(*fd);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &few), 0);
	assert_true(hb_bpf_new(&k->config, &kernel, k->error) < 0);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &many), 0);
	print_message("  %s\n", k->error);
	assert_int_equal(k->kernel->state->incarnation, 0);
	assert_int_equal(attached_program_id("left", false), 0);
	shell("! tc qdisc show | grep -q clsact");
}

int main(void)
{
	return bpf_tests_allowed() ? run_with_and_without_tcx() : 77;
}
