/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/* The kernel path between namespaces: agents that stop, die and follow each other. */
#include "tests/unit/kernel_world.h"

#include <linux/capability.h>
#include <sys/resource.h>
#include <sys/syscall.h>

#define STREAM_PACKETS 10000
#define STREAM_PORT    17499

/* ---- an agent that is a process of its own ---- */

/* Returns its pid once it runs. Its sockets and its struct hb_kernel are its own alone. */
static pid_t agent_start(struct kernel_world *k)
{
	int ready[2];
	pid_t pid;
	char c;

	assert_int_equal(pipe(ready), 0);
	pid = forked();
	if (pid == 0) {
		kw_open_ours(k);
		kw_start(k, KW_INC);
		hb_kernel_progress(k->kernel, 9, clock_boot());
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

/* Answers go on whatever becomes of the agent, and tell it. */
BARE_TEST(stopped_and_killed)
{
	uint64_t age;
	siginfo_t info;
	pid_t pid;

	kw_addresses(k, "left", "right");
	kw_open_peers(k);
	pid = agent_start(k);
	for (unsigned int link = 0; link < KW_LINKS; link++)
		assert_false(kw_ask(k, 1, link, PROBE(k)).gone);
	age = ASK(k).age_us;
	for (int killed = 0; killed < 2; killed++) {
		assert_int_equal(kill(pid, killed ? SIGKILL : SIGSTOP), 0);
		assert_int_equal(waitid(P_PID, (id_t)pid, &info, WEXITED | WSTOPPED), 0);
		for (unsigned int i = 0; i < 20; i++) {
			struct probe_answer answer = kw_ask(k, 1, i % KW_LINKS, PROBE(k));

			assert_int_equal(answer.gone, killed);
			assert_int_equal(answer.progress, 9);
			assert_int_equal(answer.from_incarnation, KW_INC);
			assert_true(answer.age_us > age);
			age = answer.age_us;
		}
	}
}

/* ---- one agent after the other ---- */

/* The agent has a lease, protects an address, and lets its kernel grant. */
static void be_busy(struct kernel_world *k)
{
	hb_kernel_lease(k->kernel, 4, HA_TIME_NEVER, 3, 3);
	assert_int_equal(kw_protect(k->kernel, V4), 0);
	kw_delegate(k, 1, 0);
	assert_true(kw_lease(k).valid && ASK(k).grant && ASK(k).leased);
}

KERNEL_TEST(take_over)
{
	struct hb_kernel *former = k->kernel;
	struct hb_kernel_lease lease;
	uint8_t recorded[HB_PROBE_BYTES];

	kw_encode(k, 0, recorded);
	kw_put(k, 1, 0, recorded, sizeof recorded);
	assert_true(kw_receive(k, 1, 0, PATIENCE_MS, &(struct probe_answer){}));
	be_busy(k);

	assert_int_equal(kw_new(k), 0);
	/* Loading alone has ended what the former agent said. */
	assert_int_equal(former->state->incarnation, 0);
	assert_int_equal(former->state->peer[1].grant_incarnation, 0);
	hb_kernel_read(former, clock_boot(), &lease);
	assert_false(lease.valid);
	kw_send(k, 1, 0, PROBE(k)); /* not answered: no agent has begun; it goes to the socket */
	hb_kernel_free(former);
	assert_int_equal(kw_attach(k), 1);
	hb_kernel_begin(k->kernel, KW_INC + 1);
	kw_no_answer(k);
	assert_false(ASK(k).grant || ASK(k).leased);
	/* but counters, replays and protected addresses go on */
	assert_true(kw_count(k, KERNEL_COUNT_ANSWERED) >= 5);
	kw_put(k, 1, 0, recorded, sizeof recorded);
	kw_no_answer(k);
	assert_int_equal(kw_count(k, KERNEL_COUNT_REPLAY), 1);
	assert_int_equal(k->kernel->n_addresses, 1);
	assert_int_equal(kw_protect(k->kernel, V4), 0);
	assert_int_equal(hb_kernel_prune(k->kernel), 0);
	kw_start(k, KW_INC + 2); /* an agent that does not have it any more */
	assert_int_equal(hb_kernel_prune(k->kernel), 1);
	assert_int_equal(k->kernel->n_addresses, 0);
	EACH (word, k->kernel->state->hint)
		assert_int_equal(*word, 0);
}

/* Rule K16: the lease of a killed agent goes on, and what it delegated; not that of another. */
KERNEL_TEST(resume)
{
	be_busy(k);
	k->kernel = hb_kernel_free(k->kernel);
	k->config.resume_incarnation = KW_INC;
	k->config.resume_number = 4;
	assert_int_equal(kw_new(k), 0);
	assert_true(kw_lease(k).valid && kw_lease(k).number == 4);
	assert_true(ASK(k).grant);
	assert_int_equal(kw_attach(k), 1);
	assert_true(ASK(k).leased);
	assert_int_equal(k->kernel->n_addresses, 1);
	assert_true(hb_kernel_form() ==
		    ((uint64_t)k->kernel->state->abi << 32 | k->kernel->state->bytes));
	k->kernel = hb_kernel_free(k->kernel);
	k->config.resume_incarnation++; /* of another life */
	assert_int_equal(kw_new(k), -ESTALE);
	k->config.resume_incarnation = 0;
	assert_int_equal(kw_new(k), 0);
	assert_false(kw_lease(k).valid);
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

static bool is_ipv6(int family, const void *, void *)
{
	return family == AF_INET6;
}

/* Rule K12: a removed address stays in the filter for as long as its group may serve. */
KERNEL_TEST(retire)
{
	be_busy(k);
	assert_int_equal(kw_protect(k->kernel, V6), 0);
	hb_kernel_retire(k->kernel, AF_INET6, ip_of(V6).bytes);
	assert_int_equal(hb_kernel_prune_except(k->kernel, is_ipv6, NULL), 1);
	assert_int_equal(protected(k), 2);
	hb_kernel_retire(k->kernel, AF_INET, ip_of(V4).bytes);
	assert_int_equal(hb_kernel_prune_except(k->kernel, is_ipv6, NULL), 1);
	assert_int_equal(protected(k), 1);
	assert_int_equal(kw_protect(k->kernel, V6), 0); /* it has started again */
	assert_int_equal(hb_kernel_prune(k->kernel), 0);
	kw_close_ours(k);
	assert_int_equal(hb_kernel_end_lease(k->error), 0);
	assert_int_equal(protected(k), 1);
	assert_false(ASK(k).leased);
}

/* Whoever clears away after an agent ends its lease, so that peers need not wait, and lets go of
 * its addresses. Answers go on. */
KERNEL_TEST(forget)
{
	be_busy(k);
	assert_int_equal(kw_protect(k->kernel, V6), 0);
	assert_int_equal(protected(k), 2);
	kw_close_ours(k);
	assert_true(ASK(k).gone && ASK(k).leased);
	assert_int_equal(hb_kernel_forget(k->error), 0);
	assert_int_equal(protected(k), 0);
	assert_true(ASK(k).gone && !ASK(k).leased);
	assert_int_equal(hb_kernel_forget(k->error), 0);
	assert_true(hb_kernel_detach(k->error) >= 0);
	assert_int_equal(hb_kernel_forget(k->error), 0); /* nothing is attached */
}

/* Of another cluster: nothing of the former one's counts. */
KERNEL_TEST(take_over_other_cluster)
{
	ASK(k);
	hb_kernel_free(k->kernel);
	k->config.cluster_id++;
	assert_int_equal(kw_new(k), 0);
	assert_int_equal(kw_count(k, KERNEL_COUNT_ANSWERED), 0);
	assert_int_equal(k->kernel->state->peer[1].seen_incarnation, 0);
}

/* ---- other traffic while programs are replaced ---- */

/* Sends numbers from one namespace to an address of the other, some 250 us apart. */
static pid_t stream_start(int namespace, const char *to)
{
	pid_t pid = forked();
	int fd;

	if (pid > 0)
		return pid;
	if (setns(namespace, CLONE_NEWNET) < 0)
		_exit(1);
	fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	for (uint32_t i = 0; i < STREAM_PACKETS; i++) {
		if (!sent_to(fd, to, STREAM_PORT, &i, sizeof i))
			_exit(1);
		usleep(200);
	}
	_exit(0);
}

static int stream_open(int namespace)
{
	int size = 1 << 26, fd;

	enter(namespace);
	fd = socket_at(SOCK_DGRAM, "0.0.0.0", STREAM_PORT);
	assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof size), 0);
	return fd;
}

/* All numbers are there, in order, and each once. */
static void stream_check(int fd, pid_t pid)
{
	assert_int_equal(exit_of(pid), 0);
	for (uint32_t i = 0, got; i < STREAM_PACKETS; i++) {
		if (!readable(fd, 1000))
			fail_msg("packet %u is missing", i);
		assert_int_equal(recv(fd, &got, sizeof got, 0), sizeof got);
		assert_int_equal(got, i);
	}
	close(fd);
}

KERNEL_TEST(no_packet_lost)
{
	int out = stream_open(k->w->there);
	int in = stream_open(k->w->here);
	pid_t from_there = stream_start(k->w->there, "10.0.0.1");
	pid_t from_here = stream_start(k->w->here, "10.0.0.2");
	unsigned int n = 0;

	for (siginfo_t info = {}; info.si_pid == 0;) {
		struct hb_kernel *former = k->kernel;

		kw_start(k, KW_INC + ++n);
		hb_kernel_free(former);
		assert_false(waitid(P_PID, (id_t)from_there, &info, WEXITED | WNOHANG | WNOWAIT));
	}
	stream_check(in, from_there);
	stream_check(out, from_here);
	assert_true(n > 1); /* while it went on */
	print_message("figure: %u take-overs under traffic, no packet of %u lost\n", n,
		      2 * STREAM_PACKETS);
}

/* ---- maps of another form, more than one set ---- */

/* As after an upgrade: the programs are replaced at once, and what is protected stays so. */
KERNEL_TEST(other_layout)
{
	struct hb_kernel *former = k->kernel;

	former->state->abi = KERNEL_ABI + 1;
	be_busy(k);
	assert_int_equal(kw_new(k), 0);
	assert_int_equal(kw_program_at("left", false), k->kernel->program[PROGRAM_INGRESS].id);
	assert_int_equal(kw_program_at("left", true), k->kernel->program[PROGRAM_EGRESS].id);
	kw_send(k, 1, 0, PROBE(k)); /* nobody grants in a dead agent's name */
	assert_false(readable(k->peer[1][0], 100));
	assert_int_equal(k->kernel->n_addresses, 1);
	assert_memory_equal(k->kernel->state->hint, former->state->hint,
			    sizeof former->state->hint);
	hb_kernel_free(former);
}

/* Two sets, as of an agent that was killed while it replaced another's. */
KERNEL_TEST(two_sets)
{
	struct hb_kernel *first = k->kernel, *second;
	struct kernel_hook hook = {.name = "more"};

	assert_int_equal(kw_protect(first, "10.0.0.98"), 0);
	assert_true(hb_kernel_detach(k->error) >= 1);
	assert_int_equal(kw_new(k), 0); /* finds nothing */
	second = k->kernel;
	assert_ptr_not_equal(second->state, first->state);
	assert_int_equal(kw_attach(k), 1);
	hb_kernel_begin(second, KW_INC + 5);
	assert_int_equal(kw_protect(second, V4), 0);
	shell("ip link add more type veth");
	hook.index = (int)if_nametoindex("more");
	assert_int_equal(kernel_attach_hook(first, &hook, true, k->error), KERNEL_HOOK_PUT);
	hb_kernel_begin(first, KW_INC);
	assert_int_equal(kw_new(k), 0);
	assert_int_equal(first->state->incarnation, 0);
	assert_int_equal(second->state->incarnation, 0);
	assert_int_equal(k->kernel->n_addresses, 2);
	assert_int_equal(kw_program_at("more", false), k->kernel->program[PROGRAM_INGRESS].id);
	assert_int_equal(kw_program_at("more", true), 0); /* attach is not its business */
	assert_int_equal(kw_attach(k), 3);
	assert_true(kw_program_at("more", true) > 0);
	hb_kernel_free(first);
	hb_kernel_free(second);
}

/* ---- what the status shows ---- */

KERNEL_TEST(programs)
{
	static const char *const names[] = {"hf_ingress", "hf_egress", "hf_ingress_l3",
					    "hf_egress_l3"};
	struct hb_kernel_program p;

	for (unsigned int i = 0; i < 4; i++) {
		assert_int_equal(hb_kernel_program(k->kernel, i, &p), 0);
		assert_string_equal(p.name, names[i]);
		assert_true(p.id > 0 && p.instructions > 50 && p.load_us > 0);
		print_message("figure: %s: %u instructions, %u verified, %u bytes of machine "
			      "code; loaded in %lu us\n",
			      p.name, p.instructions, p.verified, p.jited_bytes, p.load_us);
	}
	assert_int_equal(hb_kernel_program(k->kernel, 4, &p), -ENOENT);
	for (unsigned int i = 0; i < KERNEL_COUNT_COUNT_; i++)
		assert_non_null(hb_kernel_count_name(i));
	assert_null(hb_kernel_count_name(KERNEL_COUNT_COUNT_));
	assert_int_equal(hb_kernel_count(k->kernel, KERNEL_COUNT_COUNT_), 0);
}

/* ---- an agent that may not ---- */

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

/* In a child without `capability` and CAP_SYS_ADMIN, hb_kernel_new() says this; NULL: it works. */
static void check_without(struct kernel_world *k, unsigned int capability, const char *says)
{
	pid_t pid = forked();
	int r;

	if (pid > 0) {
		assert_int_equal(exit_of(pid), 0);
		return;
	}
	drop_capability(capability);
	drop_capability(CAP_SYS_ADMIN);
	k->error[0] = '\0';
	r = kw_new(k);
	fprintf(stderr, "  %s\n", r == 0 ? "(accepted)" : k->error);
	_exit(says ? r != -EPERM || !strstr(k->error, says) : r != 0 || k->error[0]);
}

BARE_TEST(not_permitted)
{
	check_without(k, CAP_NET_ADMIN, "CAP_NET_ADMIN is missing");
	check_without(k, CAP_BPF, "CAP_BPF is missing");
	check_without(k, CAP_PERFMON, "CAP_PERFMON is missing");
	check_without(k, CAP_SYS_ADMIN, NULL); /* there is nothing to take over */
	kw_begin(k, "left", "right");
	check_without(k, CAP_SYS_ADMIN, "CAP_SYS_ADMIN is missing");
}

/* What cannot be begun leaves nothing attached that no agent renews. */
KERNEL_TEST(failure_detaches)
{
	struct hb_kernel *kernel;
	struct rlimit few, many;
	int spare[6];

	k->config.self = KW_NODES;
	assert_int_equal(hb_kernel_new(&k->config, &kernel, k->error), -EINVAL);
	ASK(k);
	k->config.self = 0;
	/* enough descriptors to look at what is attached, too few to load the programs */
	assert_int_equal(getrlimit(RLIMIT_NOFILE, &many), 0);
	few = many;
	EACH (fd, spare)
		*fd = dup(0);
	few.rlim_cur = (rlim_t)spare[COUNT(spare) - 1] + 1;
	EACH (fd, spare)
		close(*fd);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &few), 0);
	assert_true(hb_kernel_new(&k->config, &kernel, k->error) < 0);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &many), 0);
	print_message("  %s\n", k->error);
	assert_int_equal(k->kernel->state->incarnation, 0);
	assert_int_equal(kw_program_at("left", false), 0);
	shell("! tc qdisc show | grep -q clsact");
}

int main(void)
{
	return kw_allowed() ? kw_run_both() : 77;
}
