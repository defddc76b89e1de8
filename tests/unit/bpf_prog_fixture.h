/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_UNIT_BPF_PROG_FIXTURE_H
#define HF_TESTS_UNIT_BPF_PROG_FIXTURE_H

/*
 * Loads the embedded BPF object into the kernel, maps its state map into memory, and runs its
 * programs with BPF_PROG_TEST_RUN. The tests run in a private network namespace that has the local
 * node's addresses on the loopback device.
 */

#include "hb/bpf/object.h"
#include "tests/unit/bpf_frame.h"
#include "tests/unit/support.h"

#include "hb/bpf/writer.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <linux/pkt_cls.h>
#include <sched.h>
#include <sys/mman.h>

#define PASS   TC_ACT_UNSPEC
#define DROP   TC_ACT_SHOT
#define ANSWER TC_ACT_REDIRECT
#define NONE   KERNEL_COUNT_COUNT_ /* No counter is expected to change. */
#define SECOND 1000000ULL

enum test_program { PROG_INGRESS, PROG_EGRESS, PROG_INGRESS_L3, PROG_EGRESS_L3, PROG_COUNT };

static struct {
	struct bpf_object *object;
	struct bpf_program *program[PROG_COUNT];
	struct kernel_state *state;
	int addresses; /* Descriptor of the address map. */
} bpf_fixture;

static const char *const program_names[] = {"hf_ingress", "hf_egress", "hf_ingress_l3",
					    "hf_egress_l3"};

/*
 * Loads the BPF object into the kernel. Returns 0, or -errno after libbpf has printed a message to
 * stderr.
 */
static inline int load_bpf_object(void)
{
	LIBBPF_OPTS(bpf_object_open_opts, opts, .object_name = "holdfast");
	struct bpf_map *map;
	void *memory;
	int r;

	bpf_fixture.object = bpf_object__open_mem(hb_bpf_object, hb_bpf_object_bytes, &opts);
	if (!bpf_fixture.object)
		return -errno;
	r = bpf_object__load(bpf_fixture.object);
	if (r < 0)
		return r;
	for (int i = 0; i < PROG_COUNT; i++) {
		bpf_fixture.program[i] =
			bpf_object__find_program_by_name(bpf_fixture.object, program_names[i]);
		if (!bpf_fixture.program[i])
			return -ENOENT;
	}
	map = bpf_object__find_map_by_name(bpf_fixture.object, "hf_state");
	if (!map || bpf_map__value_size(map) != sizeof(struct kernel_state))
		return -EINVAL;
	memory = mmap(NULL, sizeof(struct kernel_state), PROT_READ | PROT_WRITE, MAP_SHARED,
		      bpf_map__fd(map), 0);
	if (memory == MAP_FAILED)
		return -errno;
	bpf_fixture.state = memory;
	bpf_fixture.addresses = bpf_object__find_map_fd_by_name(bpf_fixture.object, "hf_addresses");
	return bpf_fixture.addresses < 0 ? -ENOENT : 0;
}

/* Prints the size, verifier statistics and load time of each program. */
static inline void print_verifier_stats(void)
{
	for (int i = 0; i < PROG_COUNT; i++) {
		struct bpf_prog_info info = {};
		__u32 n = sizeof(info);

		if (bpf_obj_get_info_by_fd(bpf_program__fd(bpf_fixture.program[i]), &info, &n) < 0)
			continue;
		printf("%s: %u instructions, %u bytes of machine code, %u verified, "
		       "loaded within %.1f ms\n",
		       program_names[i], info.xlated_prog_len / 8, info.jited_prog_len,
		       info.verified_insns,
		       (double)(clock_boottime().us - info.load_time / 1000) / 1e3);
	}
}

/*
 * Runs a program on the frame and replaces the frame with the program's output. Returns the
 * program's verdict, or -errno.
 */
static inline int run_bpf_program(enum test_program program, struct frame *f)
{
	static uint8_t out[4096];
	LIBBPF_OPTS(bpf_test_run_opts, opts, .data_in = f->bytes, .data_size_in = (__u32)f->n,
		    .data_out = out, .data_size_out = sizeof(out), .repeat = 1);
	int r = bpf_prog_test_run_opts(bpf_program__fd(bpf_fixture.program[program]), &opts);

	if (r < 0)
		return r;
	f->n = opts.data_size_out < sizeof(f->bytes) ? opts.data_size_out : sizeof(f->bytes);
	memcpy(f->bytes, out, f->n);
	return (int)opts.retval;
}

/* Enters a floating IP in the lease filter's address map. `how` is 1 or KERNEL_ADDRESS_MUTED. */
static inline void protect_address(const uint8_t fip[16], __u32 how)
{
	lease_set_hint_bit(bpf_fixture.state, fip);
	assert_int_equal(bpf_map_update_elem(bpf_fixture.addresses, fip, &how, BPF_ANY), 0);
}

static inline void swap_bytes(uint8_t *a, uint8_t *b, size_t n)
{
	while (n-- > 0) {
		uint8_t v = *a;

		*a++ = *b;
		*b++ = v;
	}
}

/*
 * Builds the expected reply to a probe. The time in the reply cannot be predicted, so the caller
 * passes the actual `token`.
 */
static inline struct frame build_expected_reply(const struct frame *probe, uint64_t token,
						uint8_t flags)
{
	struct frame f = *probe;
	uint8_t *ip = f.bytes + f.network, *p = frame_payload(&f);
	uint64_t now = token & KERNEL_TIME_MASK;

	if (f.network)
		swap_bytes(f.bytes, f.bytes + 6, 6);
	if (f.v6)
		swap_bytes(ip + 8, ip + 24, 16);
	else
		swap_bytes(ip + 12, ip + 16, 4);
	ip[f.v6 ? 7 : 8] = 64;
	p[AT_TYPE] = 2;
	swap_bytes(p + AT_FROM, p + AT_TO, 1);
	p[AT_FLAGS] = flags;
	put64(p + AT_TO_INCARNATION, FRAME_INCARNATION);
	put64(p + AT_TOKEN, token);
	put64(p + AT_LEASE, flags & KERNEL_FLAG_GRANT ? bpf_fixture.state->grant_lease_us : 0);
	put64(p + AT_TO_LEASE_EPOCH, bpf_fixture.state->lease_epoch);
	put64(p + AT_PROGRESS, bpf_fixture.state->progress);
	put64(p + AT_AGE,
	      now > bpf_fixture.state->progress_at ? now - bpf_fixture.state->progress_at : 0);
	frame_sign(&f);
	frame_update_checksums(&f, true);
	return f;
}

/* ---- checks of the output frame and the state map ---- */

static inline int reset_state_map(void **)
{
	init_test_state_map(bpf_fixture.state);
	bpf_fixture.state->progress = 4711;
	bpf_fixture.state->progress_at = clock_boottime().us - 5000;
	return 0;
}

/*
 * Checks that counter `count` has risen by one and that the rest of the state map still equals
 * `was`.
 */
static inline void check_state_unchanged(const char *name, const struct kernel_state *was,
					 unsigned int count)
{
	struct kernel_state is = *bpf_fixture.state;

	for (unsigned int i = 0; i < KERNEL_COUNT_COUNT_; i++)
		if (is.count[i] != was->count[i] + (i == count))
			fail_msg("%s: counter %u is %llu, was %llu, only %u was to change", name, i,
				 is.count[i], was->count[i], count);
	memcpy(is.count, was->count, sizeof(is.count));
	if (memcmp(&is, was, sizeof(is)) != 0)
		fail_msg("%s: the state has changed", name);
}

/*
 * Checks byte by byte that `got` is the reply to `probe` and was made after `before`. Returns the
 * flags of the reply.
 */
static inline uint8_t check_reply_bytes(const char *name, const struct frame *probe,
					const struct frame *got, uint64_t before)
{
	const uint8_t *payload = got->bytes + probe->transport + 8;
	uint64_t token = get_be(payload + AT_TOKEN, 8);
	struct frame want = build_expected_reply(probe, token, payload[AT_FLAGS]);

	assert_int_equal(token >> KERNEL_TIME_BITS, bpf_fixture.state->lease >> KERNEL_TIME_BITS);
	assert_in_range(token & KERNEL_TIME_MASK, before, clock_boottime().us);
	assert_int_equal(got->n, want.n);
	for (size_t i = 0; i < got->n; i++)
		if (got->bytes[i] != want.bytes[i])
			fail_msg("%s: byte %zu of the answer is %02x, not %02x", name, i,
				 got->bytes[i], want.bytes[i]);
	return payload[AT_FLAGS];
}

/* Runs a correctly signed probe and returns the flags of the reply. */
static inline uint8_t check_probe_answered(const char *name, struct frame probe)
{
	uint64_t before = clock_boottime().us,
		 answered = bpf_fixture.state->count[KERNEL_COUNT_ANSWERED];
	struct frame got = probe;
	int r = run_bpf_program(PROG_INGRESS, &got);

	if (r != ANSWER)
		fail_msg("%s: verdict %d, no answer", name, r);
	assert_int_equal(bpf_fixture.state->count[KERNEL_COUNT_ANSWERED], answered + 1);
	return check_reply_bytes(name, &probe, &got, before);
}

int main(void)
{
	int r;

	if (geteuid() != 0 || unshare(CLONE_NEWNET) < 0 ||
	    !succeeds("ip link set lo up && ip addr add 10.1.0.1/32 dev lo && "
		      "ip addr add fd00::1/128 dev lo nodad")) {
		fprintf(stderr, "SKIPPED: needs root, network namespaces and iproute2\n");
		return 77;
	}
	r = load_bpf_object();
	if (r < 0) {
		fprintf(stderr, "%s: %s\n", r == -EPERM ? "SKIPPED: BPF is refused" : "load",
			strerror(-r));
		return r == -EPERM ? 77 : 1;
	}
	print_verifier_stats();
	(void)libbpf_set_print(NULL);
	return tests_run(NULL, NULL);
}

#endif
