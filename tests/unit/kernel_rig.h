/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_KERNEL_RIG_H
#define HF_TESTS_KERNEL_RIG_H

/* The embedded BPF object in the kernel, its state map in memory, and BPF_PROG_TEST_RUN on it.
 * In a network namespace of its own, with our addresses on loopback. */

#include "hb/bpf/object.h"
#include "tests/unit/kernel_frame.h"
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
#define NONE   KERNEL_COUNT_COUNT_ /* nothing is counted */
#define SECOND 1000000ULL

enum rig_program { RIG_INGRESS, RIG_EGRESS, RIG_INGRESS_L3, RIG_EGRESS_L3, RIG_PROGRAMS };

static struct {
	struct bpf_object *object;
	struct bpf_program *program[RIG_PROGRAMS];
	struct kernel_state *state;
	int addresses; /* the map */
} rig;

static const char *const rig_names[] = {"hf_ingress", "hf_egress", "hf_ingress_l3", "hf_egress_l3"};

/* 0, or -errno with a line on stderr. */
static inline int rig_load(void)
{
	LIBBPF_OPTS(bpf_object_open_opts, opts, .object_name = "holdfast");
	struct bpf_map *map;
	void *memory;
	int r;

	rig.object = bpf_object__open_mem(hb_bpf_object, hb_bpf_object_bytes, &opts);
	if (!rig.object)
		return -errno;
	r = bpf_object__load(rig.object);
	if (r < 0)
		return r;
	for (int i = 0; i < RIG_PROGRAMS; i++) {
		rig.program[i] = bpf_object__find_program_by_name(rig.object, rig_names[i]);
		if (!rig.program[i])
			return -ENOENT;
	}
	map = bpf_object__find_map_by_name(rig.object, "hf_state");
	if (!map || bpf_map__value_size(map) != sizeof(struct kernel_state))
		return -EINVAL;
	memory = mmap(NULL, sizeof(struct kernel_state), PROT_READ | PROT_WRITE, MAP_SHARED,
		      bpf_map__fd(map), 0);
	if (memory == MAP_FAILED)
		return -errno;
	rig.state = memory;
	rig.addresses = bpf_object__find_map_fd_by_name(rig.object, "hf_addresses");
	return rig.addresses < 0 ? -ENOENT : 0;
}

/* What the verifier said. */
static inline void rig_print(void)
{
	for (int i = 0; i < RIG_PROGRAMS; i++) {
		struct bpf_prog_info info = {};
		__u32 n = sizeof(info);

		if (bpf_obj_get_info_by_fd(bpf_program__fd(rig.program[i]), &info, &n) < 0)
			continue;
		printf("%s: %u instructions, %u bytes of machine code, %u verified, "
		       "loaded within %.1f ms\n",
		       rig_names[i], info.xlated_prog_len / 8, info.jited_prog_len,
		       info.verified_insns,
		       (double)(clock_boot().us - info.load_time / 1000) / 1e3);
	}
}

/* Runs a program on the frame, which becomes what it has made of it. Returns its verdict, or
 * -errno. */
static inline int rig_run(enum rig_program program, struct frame *f)
{
	static uint8_t out[4096];
	LIBBPF_OPTS(bpf_test_run_opts, opts, .data_in = f->bytes, .data_size_in = (__u32)f->n,
		    .data_out = out, .data_size_out = sizeof(out), .repeat = 1);
	int r = bpf_prog_test_run_opts(bpf_program__fd(rig.program[program]), &opts);

	if (r < 0)
		return r;
	f->n = opts.data_size_out < sizeof(f->bytes) ? opts.data_size_out : sizeof(f->bytes);
	memcpy(f->bytes, out, f->n);
	return (int)opts.retval;
}

/* `how`: 1, or KERNEL_ADDRESS_MUTED. */
static inline void rig_protect(const uint8_t fip[16], __u32 how)
{
	lease_hint_set(rig.state, fip);
	assert_int_equal(bpf_map_update_elem(rig.addresses, fip, &how, BPF_ANY), 0);
}

static inline void rig_swap(uint8_t *a, uint8_t *b, size_t n)
{
	while (n-- > 0) {
		uint8_t v = *a;

		*a++ = *b;
		*b++ = v;
	}
}

/* What is to come of the probe, but for the time in `token`. */
static inline struct frame rig_expected(const struct frame *probe, uint64_t token, uint8_t flags)
{
	struct frame f = *probe;
	uint8_t *ip = f.bytes + f.network, *p = frame_payload(&f);
	uint64_t now = token & KERNEL_TIME_MASK;

	if (f.network)
		rig_swap(f.bytes, f.bytes + 6, 6);
	if (f.v6)
		rig_swap(ip + 8, ip + 24, 16);
	else
		rig_swap(ip + 12, ip + 16, 4);
	ip[f.v6 ? 7 : 8] = 64;
	p[AT_TYPE] = 2;
	rig_swap(p + AT_FROM, p + AT_TO, 1);
	p[AT_FLAGS] = flags;
	put64(p + AT_TO_INCARNATION, FRAME_INCARNATION);
	put64(p + AT_TOKEN, token);
	put64(p + AT_LEASE, flags & KERNEL_FLAG_GRANT ? rig.state->grant_lease_us : 0);
	put64(p + AT_TO_LEASE_EPOCH, rig.state->lease_epoch);
	put64(p + AT_PROGRESS, rig.state->progress);
	put64(p + AT_AGE, now > rig.state->progress_at ? now - rig.state->progress_at : 0);
	frame_sign(&f);
	frame_sums(&f, true);
	return f;
}

/* ---- what the programs make of a frame, and of the state ---- */

static inline int begin(void **)
{
	frame_state(rig.state);
	rig.state->progress = 4711;
	rig.state->progress_at = clock_boot().us - 5000;
	return 0;
}

/* All counters, and all the rest of the state, but for `count` are as in `was`. */
static inline void check_state(const char *name, const struct kernel_state *was, unsigned int count)
{
	struct kernel_state is = *rig.state;

	for (unsigned int i = 0; i < KERNEL_COUNT_COUNT_; i++)
		if (is.count[i] != was->count[i] + (i == count))
			fail_msg("%s: counter %u is %llu, was %llu, only %u was to change", name, i,
				 is.count[i], was->count[i], count);
	memcpy(is.count, was->count, sizeof(is.count));
	if (memcmp(&is, was, sizeof(is)) != 0)
		fail_msg("%s: the state has changed", name);
}

/* `got` is, byte by byte, the answer to `probe`, made after `before`. Returns its flags. */
static inline uint8_t check_bytes(const char *name, const struct frame *probe,
				  const struct frame *got, uint64_t before)
{
	const uint8_t *payload = got->bytes + probe->transport + 8;
	uint64_t token = get_be(payload + AT_TOKEN, 8);
	struct frame want = rig_expected(probe, token, payload[AT_FLAGS]);

	assert_int_equal(token >> KERNEL_TIME_BITS, rig.state->word >> KERNEL_TIME_BITS);
	assert_in_range(token & KERNEL_TIME_MASK, before, clock_boot().us);
	assert_int_equal(got->n, want.n);
	for (size_t i = 0; i < got->n; i++)
		if (got->bytes[i] != want.bytes[i])
			fail_msg("%s: byte %zu of the answer is %02x, not %02x", name, i,
				 got->bytes[i], want.bytes[i]);
	return payload[AT_FLAGS];
}

/* Runs an authentic probe, and returns the flags of its answer. */
static inline uint8_t check_answer(const char *name, struct frame probe)
{
	uint64_t before = clock_boot().us, answered = rig.state->count[KERNEL_COUNT_ANSWERED];
	struct frame got = probe;
	int r = rig_run(RIG_INGRESS, &got);

	if (r != ANSWER)
		fail_msg("%s: verdict %d, no answer", name, r);
	assert_int_equal(rig.state->count[KERNEL_COUNT_ANSWERED], answered + 1);
	return check_bytes(name, &probe, &got, before);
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
	r = rig_load();
	if (r < 0) {
		fprintf(stderr, "%s: %s\n", r == -EPERM ? "SKIPPED: BPF is refused" : "load",
			strerror(-r));
		return r == -EPERM ? 77 : 1;
	}
	rig_print();
	(void)libbpf_set_print(NULL);
	return tests_run(NULL, NULL);
}

#endif
