/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: compute */
/*
 * Tests rules K1 to K9 (docs/design/kernel.md) in ordinary memory, using hb/bpf/lease.h and
 * hb/bpf/writer.h as the BPF programs and the daemon do. Also tests that revoking a delegation
 * misses no grant that another thread issues concurrently.
 */
#include "tests/unit/bpf_frame.h"

#include "hb/bpf/writer.h"
#include "tests/unit/support.h"

#include <pthread.h>
#include <sched.h>
#include <time.h>

#define GENERATION 5ULL
#define NOW	   1000000ULL
#define LEASE	   40000ULL
#define TOKEN	   (GENERATION << KERNEL_TIME_BITS | (NOW - 100)) /* a token issued 100 us ago */

static struct kernel_state s;
static uint64_t stamp;

/* Writes a lease into the state map, as the daemon does. No peer has sent a grant yet. */
static int setup(void **)
{
	init_test_state_map(&s);
	lease_publish(&s, GENERATION, NOW + LEASE, 7, 7);
	return 0;
}

/* A probe from `node` with a new timestamp. Further arguments override individual fields. */
#pragma GCC diagnostic ignored "-Woverride-init"
#define PROBE(node, ...)                                            \
	((struct kernel_probe){.type = KERNEL_PROBE,                \
			       .from = node,                        \
			       .incarnation = FRAME_PEER,           \
			       .stamp = ++stamp,                    \
			       .to_incarnation = FRAME_INCARNATION, \
			       __VA_ARGS__})
#define GRANT(node, made, us, ...) \
	PROBE(node, .flags = KERNEL_FLAG_GRANT, .token = made, .lease_us = us, __VA_ARGS__)
#define REFUSAL(node, epoch) PROBE(node, .flags = KERNEL_FLAG_OUTSIDE, .installed = epoch)

static struct kernel_probe process_probe_at(uint64_t now, struct kernel_probe probe)
{
	assert_true(lease_process_probe(&s, &probe, 0, now));
	return probe;
}

/* ---- tokens (K1) ---- */

TEST(token_holds_generation_and_time, setup)
{
	assert_int_equal(lease_make_token(&s, NOW), GENERATION << 52 | NOW);
	lease_publish(&s, 4096 + 6, NOW, 7, 7); /* generations have 12 bits */
	assert_int_equal(lease_make_token(&s, NOW), 6ULL << 52 | NOW);
	assert_int_equal(lease_make_token(&s, KERNEL_TIME_MASK + 5), 6ULL << 52 | 4);
}

/* ---- lease validity (K2, K3) ---- */

TEST(lease_word_sets_expiry, setup)
{
	assert_true(lease_is_valid_at(&s, NOW));
	assert_true(lease_is_valid_at(&s, NOW + LEASE - 1));
	assert_false(lease_is_valid_at(&s, NOW + LEASE));
	lease_publish(&s, GENERATION, UINT64_MAX, 7, 7); /* clamped to the largest time */
	assert_true(lease_is_valid_at(&s, KERNEL_TIME_MASK - 1));
	assert_int_equal(lease_unpack_generation(s.lease), GENERATION);
	lease_publish(&s, GENERATION, 0, 7, 7);
	assert_false(lease_is_valid_at(&s, 0));
}

static void set_grant(uint8_t node, uint64_t generation, uint64_t until)
{
	s.peer[node].grant = generation << KERNEL_TIME_BITS | until;
}

TEST(grants_need_quorum, setup)
{
	uint64_t late = NOW + 2 * LEASE;

	assert_false(lease_is_valid_at(&s, late));
	set_grant(1, GENERATION, late + 1);
	assert_false(lease_is_valid_at(&s, late)); /* 2 of 4 votes are not a quorum */
	set_grant(2, GENERATION, late + 2);
	assert_true(lease_is_valid_at(&s, late));
	assert_false(lease_is_valid_at(&s, late + 1)); /* the earlier grant has expired */
	set_grant(1, GENERATION, late + 2);
	assert_true(lease_is_valid_at(&s, late + 1));
	set_grant(1, GENERATION - 1, late + 2);
	assert_false(lease_is_valid_at(&s, late));
	s.peer[2].votes = 2;
	assert_true(lease_is_valid_at(&s, late));
	s.votes_self = 0;
	assert_false(lease_is_valid_at(&s, late));
	s.votes_self = 1;
	lease_publish(&s, GENERATION, 0, 7, 7);
	assert_false(lease_is_valid_at(&s, late)); /* an expiry of 0 overrides all grants */
	lease_publish(&s, GENERATION, 1, 7, 7);
	assert_true(lease_is_valid_at(&s, late));
	lease_publish(&s, GENERATION + 1, 1, 7, 7);
	/* grants of an old generation do not count (L7) */
	assert_false(lease_is_valid_at(&s, late));
}

TEST(single_node_needs_no_grant, setup)
{
	s.votes_total = 1;
	assert_true(lease_is_valid_at(&s, NOW + 100 * LEASE));
	lease_publish(&s, GENERATION, 0, 7, 7);
	assert_false(lease_is_valid_at(&s, NOW));
	memset(&s, 0, sizeof(s));
	assert_false(lease_is_valid_at(&s, 0)); /* a map that was never written */
}

/* The vote of every node is counted exactly once. */
TEST(each_node_counts_once, setup)
{
	s.votes_total = 32;
	for (unsigned int n = 1; n < KERNEL_NODES_MAX; n++)
		s.peer[n].votes = 1;
	lease_publish(&s, GENERATION, 1, 7, 7);
	for (unsigned int n = 31; n > 16; n--) {
		set_grant((uint8_t)n, GENERATION, NOW + 1);
		assert_false(lease_is_valid_at(&s, NOW));
	}
	set_grant(16, GENERATION, NOW + 1);
	assert_true(lease_is_valid_at(&s, NOW));
}

/* ---- receiving grants (K4) ---- */

TEST(grant_validation, setup)
{
	static const struct {
		const char *name;
		uint64_t token, lease_us, to_incarnation;
		uint64_t word; /* the lease word in the map; 0: keep the value from setup() */
		uint64_t now;
		bool expect_applied;
	} cases[] = {
		{"good", TOKEN, LEASE, FRAME_INCARNATION, 0, NOW, true},
		{"at the last moment", TOKEN, LEASE, FRAME_INCARNATION, 0, NOW + LEASE - 1, true},
		{"lapsed", TOKEN, LEASE, FRAME_INCARNATION, 0, NOW + LEASE, false},
		{"of before", TOKEN - (1ULL << 52), LEASE, FRAME_INCARNATION, 0, NOW, false},
		{"of after", TOKEN + (1ULL << 52), LEASE, FRAME_INCARNATION, 0, NOW, false},
		{"from the future", TOKEN + 101, LEASE, FRAME_INCARNATION, 0, NOW, false},
		{"of this moment", TOKEN + 100, LEASE, FRAME_INCARNATION, 0, NOW, true},
		{"to another life", TOKEN, LEASE, FRAME_INCARNATION + 1, 0, NOW, false},
		{"to nobody", TOKEN, LEASE, 0, 0, NOW, false},
		{"no lease", TOKEN, LEASE, FRAME_INCARNATION, GENERATION << 52, NOW, false},
		{"longest", TOKEN, LEASE_US_MAX, FRAME_INCARNATION, 0, NOW, true},
		{"too long", TOKEN, LEASE_US_MAX + 1, FRAME_INCARNATION, 0, NOW, false},
		{"absurd", TOKEN, UINT64_MAX, FRAME_INCARNATION, 0, NOW, false},
	};

	EACH (c, cases) {
		(void)setup(state);
		if (c->word)
			s.lease = c->word;
		process_probe_at(c->now, GRANT(1, c->token, c->lease_us,
					       .to_incarnation = c->to_incarnation));
		if (s.peer[1].grant != (c->expect_applied ? c->token + c->lease_us : 0))
			fail_msg("%s: grant %llx", c->name, s.peer[1].grant);
		assert_int_equal(s.count[KERNEL_COUNT_GRANT], c->expect_applied);
		assert_int_equal(s.count[KERNEL_COUNT_LAPSED] + s.count[KERNEL_COUNT_UNVERIFIED],
				 !c->expect_applied);
	}
}

TEST(grant_expiry_is_monotonic, setup)
{
	process_probe_at(NOW, GRANT(1, TOKEN, LEASE));
	/* An older grant arrives over a slower link. */
	process_probe_at(NOW, GRANT(1, TOKEN - 50, LEASE, .link = 1));
	assert_int_equal(s.peer[1].grant, TOKEN + LEASE);
	/* A stale grant from another generation must not block the update. */
	set_grant(1, GENERATION + 1, 1);
	process_probe_at(NOW, GRANT(1, TOKEN, LEASE));
	assert_int_equal(s.peer[1].grant, TOKEN + LEASE);
}

static void receive_grants_from_two_peers(uint64_t now, uint8_t flags)
{
	for (uint8_t n = 1; n <= 2; n++)
		assert_int_equal(
			process_probe_at(now, GRANT(n, lease_make_token(&s, now), LEASE)).flags,
			flags);
}

/* Grants keep renewing the lease without the daemon, but cannot revive an expired lease. */
TEST(grants_renew_but_never_revive_lease, setup)
{
	uint64_t now = NOW;

	for (int i = 0; i < 1000; i++, now += LEASE / 2)
		receive_grants_from_two_peers(now, KERNEL_FLAG_LEASED);
	receive_grants_from_two_peers(now + LEASE, 0);
	assert_int_equal(s.count[KERNEL_COUNT_LAPSED], 2);
	assert_false(lease_is_valid_at(&s, now + LEASE));
}

/* ---- refusals (K5) ---- */

TEST(refusal_needs_newer_epoch, setup)
{
	static const struct {
		const char *name;
		uint8_t flags;
		uint64_t accepted, installed, to_incarnation;
		bool expect_applied;
	} cases[] = {
		{"newer", KERNEL_FLAG_OUTSIDE, 8, 7, FRAME_INCARNATION, true},
		{"nothing is installed", KERNEL_FLAG_OUTSIDE, 8, 0, FRAME_INCARNATION, true},
		{"the same", KERNEL_FLAG_OUTSIDE, 7, 7, FRAME_INCARNATION, false},
		{"older", KERNEL_FLAG_OUTSIDE, 6, 7, FRAME_INCARNATION, false},
		{"in its view", 0, 8, 7, FRAME_INCARNATION, false},
		{"to another life", KERNEL_FLAG_OUTSIDE, 8, 7, FRAME_INCARNATION - 1, false},
	};

	EACH (c, cases) {
		struct kernel_probe p;

		(void)setup(state);
		s.installed = c->installed;
		p = process_probe_at(NOW, PROBE(2, .flags = c->flags, .installed = c->accepted,
						.to_incarnation = c->to_incarnation));
		if (lease_is_valid_at(&s, NOW) == c->expect_applied)
			fail_msg("%s", c->name);
		assert_int_equal(p.flags,
				 c->expect_applied ? KERNEL_FLAG_FIPS_BLOCKED : KERNEL_FLAG_LEASED);
		assert_int_equal(s.count[KERNEL_COUNT_REFUSAL], c->expect_applied);
	}
}

TEST(refusal_ends_only_one_generation, setup)
{
	set_grant(1, GENERATION, NOW + LEASE);
	process_probe_at(NOW,
			 GRANT(2, TOKEN, LEASE, .flags = KERNEL_FLAG_GRANT | KERNEL_FLAG_OUTSIDE,
			       .installed = 8));
	assert_int_equal(s.refused_epoch, 8);
	assert_int_equal(s.refused_by, 2);
	assert_int_equal(s.peer[2].grant, 0); /* a grant that comes with a refusal is ignored */
	lease_publish(&s, GENERATION, NOW + 9 * LEASE, 7, 7);
	assert_false(lease_is_valid_at(&s, NOW)); /* the daemon cannot renew a refused lease */
	lease_publish(&s, GENERATION + 1, NOW + LEASE, 9, 9);
	assert_true(lease_is_valid_at(&s, NOW));
	/* The refusal has been cleared by the time the generation counter wraps around. */
	lease_publish(&s, GENERATION + 4096, NOW + LEASE, 9, 9);
	assert_true(lease_is_valid_at(&s, NOW));
	/* If the node has no lease, a refusal has no effect and is not counted. */
	lease_publish(&s, GENERATION + 2, 0, 9, 9);
	process_probe_at(NOW, REFUSAL(2, 99));
	assert_int_equal(s.count[KERNEL_COUNT_REFUSAL], 1);
}

/*
 * A refusal also applies to a lease that the daemon has not written yet, unless that lease comes
 * from a newer view.
 */
TEST(refusal_applies_to_next_lease, setup)
{
	lease_publish(&s, GENERATION, 0, 0, 0);
	assert_int_equal(process_probe_at(NOW, REFUSAL(2, 8)).flags, KERNEL_FLAG_FIPS_BLOCKED);
	lease_publish(&s, GENERATION + 1, NOW + LEASE, 7, 7);
	assert_false(lease_is_valid_at(&s, NOW));
	/* A refusal with an older epoch does not cancel the newer one. */
	assert_int_equal(process_probe_at(NOW, REFUSAL(2, 6)).flags, 0);
	assert_false(lease_is_valid_at(&s, NOW));
	lease_publish(&s, GENERATION + 2, NOW + LEASE, 9, 9);
	assert_true(lease_is_valid_at(&s, NOW));
	/* A new incarnation has lost its state and is in no view, so the refusal is void (K10). */
	lease_reset_state(&s);
	lease_publish(&s, GENERATION + 4, NOW + LEASE, 3, 3);
	assert_true(lease_is_valid_at(&s, NOW));
}

/* ---- reading grants back (K7) ---- */

TEST(grants_can_be_read_back, setup)
{
	set_grant(1, GENERATION, NOW + 1);
	set_grant(2, GENERATION - 1, NOW + 2);
	assert_int_equal(lease_get_grant_expiry(&s, 1), NOW + 1);
	assert_int_equal(lease_get_grant_expiry(&s, 2), 0);
}

/* ---- delegated grants (K8, K9) ---- */

TEST(delegated_grant_conditions, setup)
{
	static const struct {
		const char *name;
		uint64_t incarnation, excluded, lease_epoch, prober;
		bool granted;
	} cases[] = {
		{"good", FRAME_PEER, 7, 8, FRAME_PEER, true},
		{"of the same epoch", FRAME_PEER, 7, 7, FRAME_PEER, true},
		{"never excluded", FRAME_PEER, 0, 1, FRAME_PEER, true},
		{"of before it was excluded", FRAME_PEER, 7, 6, FRAME_PEER, false},
		{"who holds nothing", FRAME_PEER, 0, 0, FRAME_PEER, false},
		{"another life", FRAME_PEER, 7, 8, FRAME_PEER + 1, false},
		{"nobody", 0, 7, 8, FRAME_PEER, false},
	};

	EACH (c, cases) {
		struct kernel_probe p;

		(void)setup(state);
		s.grant_lease_us = LEASE;
		s.peer[1].grant_incarnation = c->incarnation;
		s.peer[1].grant_excluded = c->excluded;
		p = process_probe_at(
			NOW, PROBE(1, .incarnation = c->prober, .lease_epoch = c->lease_epoch));
		if (!(p.flags & KERNEL_FLAG_GRANT) == c->granted)
			fail_msg("%s", c->name);
		assert_int_equal(p.lease_us, c->granted ? LEASE : 0);
		assert_int_equal(s.peer[1].granted_at, c->granted ? NOW : 0);
		assert_int_equal(s.count[KERNEL_COUNT_GRANTED], c->granted);
	}
}

TEST(granted_at_is_monotonic, setup)
{
	assert_true(lease_atomic_max(&s.peer[1].granted_at, NOW));
	/* a slower CPU stores an older time */
	assert_true(lease_atomic_max(&s.peer[1].granted_at, NOW - 1));
	assert_int_equal(s.peer[1].granted_at, NOW);
}

TEST(no_grant_for_other_local_incarnation, setup)
{
	struct kernel_probe p = PROBE(1, .lease_epoch = 9, .to_incarnation = FRAME_INCARNATION - 1);

	s.peer[1].grant_incarnation = FRAME_PEER;
	assert_false(process_probe_at(NOW, p).flags & KERNEL_FLAG_GRANT);
	assert_int_equal(s.peer[1].granted_at, 0);
}

TEST(revoke_delegation, setup)
{
	__u64 incarnation[KERNEL_NODES_MAX] = {0, FRAME_PEER, FRAME_PEER};
	__u64 excluded[KERNEL_NODES_MAX] = {0, 3, 4}, at[KERNEL_NODES_MAX];

	lease_set_delegations(&s, incarnation, excluded, LEASE, at);
	assert_true(lease_atomic_max(&s.peer[1].granted_at, NOW));
	assert_true(lease_atomic_max(&s.peer[2].granted_at, NOW + 1));
	incarnation[1] = 0;
	lease_set_delegations(&s, incarnation, excluded, LEASE, at);
	assert_int_equal(at[1], NOW);
	assert_int_equal(at[2], 0); /* this delegation is still active */
	assert_int_equal(s.peer[1].grant_incarnation, 0);
	assert_int_equal(s.peer[2].grant_incarnation, FRAME_PEER);
	lease_reset_state(&s); /* a new daemon revokes all delegations (K10) */
	assert_int_equal(s.peer[2].grant_incarnation, 0);
	assert_false(lease_is_valid_at(&s, 0));
	assert_int_equal(lease_unpack_generation(s.lease), GENERATION + 1);
	assert_int_equal(s.incarnation, 0);
}

/* ---- probe replies ---- */

TEST(probe_reply_fields, setup)
{
	struct kernel_probe before = PROBE(2, .link = 1), p = before;

	s.progress = 77;
	s.progress_at = NOW - 300;
	assert_true(lease_process_probe(&s, &p, 1, NOW));
	assert_int_equal(p.type, KERNEL_REPLY);
	assert_int_equal(p.from, 0);
	assert_int_equal(p.to, 2);
	assert_int_equal(p.link, 1);
	assert_int_equal(p.flags, KERNEL_FLAG_GONE | KERNEL_FLAG_LEASED);
	assert_int_equal(p.incarnation, before.incarnation);
	assert_int_equal(p.stamp, before.stamp);
	assert_int_equal(p.to_incarnation, FRAME_INCARNATION);
	assert_int_equal(p.token, lease_make_token(&s, NOW));
	assert_int_equal(p.to_lease_epoch, 7);
	assert_int_equal(p.progress, 77);
	assert_int_equal(p.age_us, 300);
	p = before;
	assert_false(lease_process_probe(&s, &p, 1, NOW)); /* a replay */
	assert_int_equal(s.count[KERNEL_COUNT_REPLAY], 1);
	p.stamp++;
	s.progress_at = NOW + 1; /* updated concurrently by another CPU */
	assert_true(lease_process_probe(&s, &p, 0, NOW));
	assert_int_equal(p.age_us, 0);
	p = before;
	p.stamp += 2;
	s.incarnation = 0;
	assert_false(lease_process_probe(&s, &p, 0, NOW));
}

/* ---- revocation racing with grants (K9) ---- */

#define ROUNDS	    1000000U
#define RACE_S	    2	  /* duration of the race in seconds, if each thread has its own CPU */
#define RACE_MAX_S  60	  /* seconds; the time limit for a busy machine */
#define RACE_GRANTS 3000U /* target number of rounds with a grant */
/*
 * The minimum number of rounds with a grant, for machines on which the threads rarely run in
 * parallel.
 */
#define RACE_MIN_GRANTS 100U

struct race {
	struct kernel_peer peer __attribute__((aligned(64)));
	/*
	 * The time of the newest grant, and the number of grant decisions. They are written in this
	 * order.
	 */
	volatile uint64_t newest __attribute__((aligned(64)));
	volatile uint64_t decided;
	volatile int stop;
	uint64_t grants;
	struct kernel_state counts;
};

/* Simulates the kernel. Its clock counts decisions, so that every grant has a unique time. */
static void *run_kernel_thread(void *data)
{
	struct race *r = data;
	struct kernel_probe p = {.incarnation = FRAME_PEER, .lease_epoch = 1};

	for (uint64_t now = 1; !r->stop; now++) {
		if (lease_try_delegated_grant(&r->counts, &r->peer, &p, now)) {
			r->grants++;
			r->newest = now;
		}
		__atomic_store_n(&r->decided, now, __ATOMIC_RELEASE);
	}
	return NULL;
}

/* Waits until the kernel thread has completed any grant decision that is currently in progress. */
static void wait_for_pending_decisions(const struct race *r)
{
	uint64_t until = __atomic_load_n(&r->decided, __ATOMIC_ACQUIRE) + 2;

	while (__atomic_load_n(&r->decided, __ATOMIC_ACQUIRE) < until)
		(void)sched_yield();
}

/* Spins for a varying time, so that the kernel thread is usually in the middle of a decision. */
static void spin_into_decision(const struct race *r, unsigned int round)
{
	uint64_t before = r->decided;

	for (unsigned int k = 0; k < 5000 && r->decided < before + round % 3; k++)
		;
	for (volatile unsigned int k = 0; k < round % 64; k++)
		;
}

/*
 * The daemon delegates lease grants to the kernel, revokes the delegation and reads the time of the
 * newest grant. Until the next delegation, the kernel must not issue a grant later than that time
 * (K9).
 */
TEST(revocation_races_with_grants, setup)
{
	static struct race r;
	uint64_t with_grants = 0, last = 0;
	time_t started_at = time(NULL);
	unsigned int i;
	pthread_t thread;

	assert_int_equal(pthread_create(&thread, NULL, run_kernel_thread, &r), 0);
	for (i = 0; i < ROUNDS; i++) {
		time_t elapsed = time(NULL) - started_at;
		uint64_t at;

		if (elapsed >= RACE_MAX_S || (elapsed >= RACE_S && with_grants >= RACE_GRANTS))
			break;
		LEASE_WRITE(r.peer.grant_incarnation, FRAME_PEER);
		spin_into_decision(&r, i);
		LEASE_WRITE(r.peer.grant_incarnation, 0);
		LEASE_BARRIER();
		at = LEASE_READ(r.peer.granted_at);
		wait_for_pending_decisions(&r);
		if (r.newest > at)
			fail_msg("round %u: taken back at %lu, granted at %lu", i, at, r.newest);
		with_grants += at != last;
		last = at;
	}
	r.stop = 1;
	assert_int_equal(pthread_join(thread, NULL), 0);
	print_message("%u delegations taken back, %lu grants in %lu of them\n", i, r.grants,
		      with_grants);
	assert_true(with_grants >= RACE_MIN_GRANTS);
}

/* ---- SipHash ---- */

/*
 * Checks SipHash against known vectors. The key and the message are the bytes 0, 1, 2 and so on.
 * The first two vectors are also in the SipHash reference table. All were generated with OpenSSL
 * 3.0.19:
 * openssl mac -macopt hexkey:000102030405060708090a0b0c0d0e0f -macopt size:16 \
 *     -in FILE SIPHASH
 */
TEST(siphash_test_vectors, setup)
{
	static const struct {
		size_t n;
		uint64_t first, second; /* big-endian, as OpenSSL prints them */
	} cases[] = {
		{0, 0xA3817F04BA25A8E6, 0x6DF67214C7550293},
		{8, 0x3B62A9BA6258F561, 0x0F83E264F31497B4},
		{16, 0x6EE2A4CA67B054BB, 0xFD3315BF85230577},
		{104, 0x09214230D5748DB1, 0xF1A3F029CC6BC44E},
	};
	const __u64 key[2] = {0x0706050403020100ULL, 0x0f0e0d0c0b0a0908ULL};
	uint8_t message[104], got[16];
	__u64 words[13], mac[2];

	for (uint8_t i = 0; i < sizeof(message); i++)
		message[i] = i;
	memcpy(words, message, sizeof(words));
	EACH (c, cases) {
		siphash_128(words, (__u32)c->n / 8, key, mac);
		memcpy(got, mac, sizeof(got));
		assert_int_equal(get_be(got, 8), c->first);
		assert_int_equal(get_be(got + 8, 8), c->second);
	}
}

/* ---- address hints ---- */

static int count_hint_bits(void)
{
	int bits = 0;

	EACH (word, s.hint)
		bits += __builtin_popcountll(*word);
	return bits;
}

TEST(address_hint_bits, setup)
{
	uint8_t two[2][16] = {{[12] = 10, [15] = 1}, {[12] = 10, [15] = 2}};

	lease_set_hint_bit(&s, two[0]);
	lease_set_hint_bit(&s, two[1]);
	lease_set_hint_bit(&s, two[1]);
	assert_int_equal(count_hint_bits(), 2);
	lease_rebuild_hints(&s, two[1], 1);
	assert_int_equal(count_hint_bits(), 1);
	/* The addresses of a /16 subnet set every hint bit, and none outside the array. */
	memset(s.hint, 0, sizeof(s.hint));
	for (unsigned int i = 0; i < 65536; i++) {
		put16(two[0] + 14, i);
		lease_set_hint_bit(&s, two[0]);
	}
	assert_int_equal(count_hint_bits(), 64 * KERNEL_HINT_WORDS);
}
