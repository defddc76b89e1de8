/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: compute */
/*
 * Runs the real store on a simulated failing disk, with the code of the store process running in
 * the test process. For every k, the k-th I/O call fails in every possible way, and then the power
 * is cut.
 *
 * The next start must find the last confirmed state or a state that was submitted later, but never
 * an older state or a mixture of two. It must also find all confirmed events, and must never reject
 * the files as damaged.
 */
#include "lib/store/parent.h"
#include "tests/unit/store_sim.h"
#include "lib/util/log.h"

#define VARIANTS	      16 /* see run_with_fault() */
#define VARIANT_LOSE_UNSYNCED 1	 /* a power cut loses all unsynced data */
/* the daemon restarts after the fault, and the power is cut at a random later point */
#define VARIANT_RESTART 14
#define INCARNATIONS	4
#define ROUNDS		3
#define RING		STORE_RING_MIN
#define SUBMITTED_MAX	64
#define EVENTS_MAX	1024

static struct sim *sim;
static char error[STORE_ERROR_SIZE];

/* Replaces lib/store/spawn.c, so that this process acts as the store process. */
static struct store_child store_process = {.socket = -1};

pid_t store_spawn_child(const struct store_child *child, int *ret_fd)
{
	int fds[2];

	if (store_process.socket >= 0)
		(void)close(store_process.socket);
	store_process = *child;
	store_process.socket = -1;
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) < 0)
		return -errno;
	store_process.socket = fds[1];
	*ret_fd = fds[0];
	return 0;
}

/* Records the writes and confirmations that the outside world has seen. */
struct oracle {
	struct store *store;
	struct durable_state state; /* scratch space */
	/* Every submitted state, in order. */
	struct {
		uint64_t generation, seed, incarnation;
	} submitted[SUBMITTED_MAX];
	unsigned int n_submitted;
	unsigned int confirmed; /* submitted[confirmed - 1] is confirmed; 0 if none */
	/* Every event, in order. */
	struct {
		uint64_t number, seed;
	} events[EVENTS_MAX];
	unsigned int n_events;
	uint64_t newest_published;     /* the newest event that peers may have seen */
	bool may_send;		       /* this incarnation's state is on disk (P1) */
	unsigned int events_confirmed; /* this many events are known to be on disk */
	uint64_t seed;
	uint64_t incarnation;	    /* the current incarnation */
	unsigned int failed_starts; /* starts that failed for reasons other than damage */
	const char *scenario;
};

#define check(witness, condition)                                                       \
	do {                                                                            \
		if (!(condition))                                                       \
			fail_msg("%s: fault %d at call %u, seed %llu: not " #condition, \
				 (witness)->scenario, (int)sim->fault, sim->fail_at,    \
				 (unsigned long long)(witness)->seed);                  \
	} while (0)

static void make_state(const struct oracle *w, unsigned int which, struct durable_state *state)
{
	sample_state(w->submitted[which].seed, state);
	state->generation = w->submitted[which].generation;
	state->incarnation = w->submitted[which].incarnation;
}

static void check_state(struct oracle *w, const struct durable_state *found)
{
	if (found->generation == 0) {
		check(w, w->confirmed == 0);
		return;
	}
	for (unsigned int i = w->n_submitted; i-- > 0;) {
		make_state(w, i, &w->state);
		if (!sample_same_state(&w->state, found))
			continue;
		check(w, i + 1 >= w->confirmed);
		w->confirmed = i + 1; /* the daemon continues from this state and publishes it */
		return;
	}
	check(w, !"the state was ever handed out");
}

static bool same_event(uint64_t seed, uint64_t number, const struct event_record *record)
{
	struct event_record want = {.event = sample_event(seed),
				    .number = number,
				    .origin_number = number,
				    .origin_incarnation = seed,
				    .wall_us = ~seed};

	event_record_sanitize(&want);
	return sample_same_record(&want, record);
}

/*
 * Checks the events in memory after a start. They must be consecutive events in their original
 * order, and the newest of them must be no older than the last confirmed event.
 */
static void check_events(struct oracle *w)
{
	uint64_t first = w->store->memory->first;
	uint64_t next = w->store->memory->next;
	unsigned int at = w->n_events, kept = (unsigned int)(next - first);

	if (kept) {
		const struct event_record *last =
			event_memory_get_record(w->store->memory, next - 1);

		while (at > 0 && w->events[at - 1].number != last->number)
			at--;
		check(w, at > 0);
	} else {
		at = 0;
	}
	check(w, at >= w->events_confirmed);
	/*
	 * A torn write of a batch may destroy the oldest records, which the batch would have
	 * overwritten anyway.
	 */
	check(w, kept + STORE_BATCH >= RING || kept == at);
	for (unsigned int i = 0; i < kept; i++) {
		unsigned int k = at - kept + i;

		check(w, same_event(w->events[k].seed, w->events[k].number,
				    event_memory_get_record(w->store->memory, first + i)));
	}
	w->n_events = at;
	check(w, store_next_event_number(w->store) > w->newest_published);
}

static bool events_waiting(const struct oracle *w)
{
	return w->store->unconfirmed < w->store->memory->next;
}

/* Waits for the replies to all writes in flight. */
static void collect_replies(struct oracle *w)
{
	for (int i = 0; (w->store->sent_generation || w->store->in_flight) && i < 1000; i++) {
		struct store_result reply;
		uint64_t sent = w->store->sent_generation;

		check(w, store_child_process_requests(&store_process));
		if (store_dispatch(w->store, &reply) <= 0 || sim->crashed)
			continue;
		if (reply.generation && reply.result >= 0) {
			check(w, reply.generation == sent);
			w->confirmed = w->n_submitted;
			w->may_send = true;
		}
		if (!reply.generation && reply.result >= 0 && !events_waiting(w))
			w->events_confirmed = w->n_events;
	}
	check(w, !w->store->sent_generation && !w->store->in_flight);
	if (w->may_send && w->n_events)
		w->newest_published = w->events[w->n_events - 1].number;
}

static void write_state(struct oracle *w)
{
	assert_true(w->n_submitted < SUBMITTED_MAX);
	w->submitted[w->n_submitted].generation = w->store->newest_generation + 1;
	w->submitted[w->n_submitted].incarnation = w->incarnation;
	w->submitted[w->n_submitted].seed = ++w->seed;
	make_state(w, w->n_submitted++, &w->state);
	check(w, store_write_state(w->store, &w->state) == 0);
}

static void append_events(struct oracle *w, unsigned int n)
{
	for (unsigned int i = 0; i < n; i++) {
		uint64_t seed = ++w->seed;
		const struct event_record record = {
			.event = sample_event(seed), .origin_incarnation = seed, .wall_us = ~seed};

		assert_true(w->n_events < EVENTS_MAX);
		w->events[w->n_events].seed = seed;
		w->events[w->n_events++].number = store_append_event(w->store, &record);
	}
}

/* Runs the daemon once, from its start until a power cut or its exit. */
static void run_incarnation(struct oracle *w, unsigned int rounds, bool states, unsigned int burst)
{
	const struct store_config config = {
		.directory = scratch, .ring_records = RING, .io = &sim->io};
	struct durable_state found;
	int r;

	r = store_new(&config, &w->store, &found, error);
	if (r < 0) {
		if (r == -EBADMSG)
			print_error("%s\n", error);
		check(w, r != -EBADMSG);
		check(w, strlen(error) > 10);
		w->failed_starts++;
		w->store = NULL;
		return;
	}
	check_state(w, &found);
	check_events(w);
	w->may_send = false;
	w->incarnation = found.incarnation + 1;
	for (unsigned int i = 0; i < rounds && !sim->crashed; i++) {
		if (states || i == 0)
			write_state(w);
		append_events(w, burst);
		collect_replies(w);
	}
	check(w, store_count_lost_events(w->store) == 0);
	w->store = store_free(w->store, 0);
}

/*
 * Runs several incarnations with one fault at call `fail_at` (0 for none). The first incarnation
 * ends with a power cut or, if `cuts` is false, with a process exit. The second incarnation loses
 * power. In half of the variants, that happens right after its start, when it may already have sent
 * the loaded state to its peers. Returns the number of I/O calls.
 */
static unsigned int run_with_fault(struct oracle *w, unsigned int fail_at, enum sim_fault fault,
				   uint64_t variant, bool states)
{
	bool cuts = variant % 2;

	memset(w, 0, sizeof *w);
	w->scenario = states ? "states" : "events";
	w->seed = variant * 1000;
	sim_reset(sim, variant * 1000 + fail_at);
	sim->fail_at = fail_at;
	sim->fault = fault;
	if (fail_at && sample_next(&sim->random) % 2) /* cut the power soon after the fault */
		sim->cut_syncs = 1 + (unsigned int)(sample_next(&sim->random) % 3);
	for (unsigned int incarnation = 0; incarnation < INCARNATIONS; incarnation++) {
		unsigned int burst = states ? 3 : (unsigned int)(5 + variant % 40);

		run_incarnation(w, incarnation == 1 && variant < VARIANTS / 2 ? 0 : ROUNDS, states,
				burst);
		if (sim->crashed || cuts || incarnation > 0)
			sim_power_cut(
				sim, (enum sim_cut)(variant / 2 % SIM_CUTS),
				(unsigned int)(sample_next(&sim->random) % (2 * STATE_SECTORS)));
	}
	check(w, fail_at || w->failed_starts == 0);
	return sim->calls;
}

/*
 * Chooses a variant for a call and a fault. The choice is pseudo-random, so that periodic calls or
 * faults do not always get the same variant.
 */
static unsigned int pick_variant(unsigned int call, unsigned int fault)
{
	struct sample_random random = sample_seed(call * SIM_FAULTS + fault + 1);

	return (unsigned int)(sample_next(&random) >> 32) % VARIANTS;
}

/* Injects every fault at every call, in one variant for each; I/O errors get three variants. */
static bool is_in_usual_set(unsigned int variant, unsigned int call, unsigned int fault)
{
	if (fault == SIM_EIO && (variant == VARIANT_LOSE_UNSYNCED || variant == VARIANT_RESTART))
		return true;
	return pick_variant(call, fault) == variant;
}

/*
 * Runs every `stride`-th combination of the usual set. With HOLDFAST_LONG, the set has all
 * variants.
 */
static void inject_faults(bool states, unsigned int stride)
{
	static struct oracle witness, *w = &witness;
	bool all = getenv("HOLDFAST_LONG") != NULL;
	unsigned int combinations = 0;

	for (unsigned int variant = 0; variant < VARIANTS; variant++) {
		unsigned int n = run_with_fault(w, 0, SIM_EIO, variant, states);

		assert_true(n > 30);
		for (unsigned int at = 1; at <= n; at++)
			for (unsigned int fault = 0; fault < SIM_FAULTS; fault++) {
				if (!all && !is_in_usual_set(variant, at, fault))
					continue;
				if (combinations++ % stride == 0)
					(void)run_with_fault(w, at, (enum sim_fault)fault, variant,
							     states);
			}
	}
	print_message("%u runs of %d incarnations\n", combinations / stride, INCARNATIONS);
}

TEST(states_when_some_calls_fail)
{
	inject_faults(true, 7);
}

TEST(events_when_some_calls_fail)
{
	inject_faults(false, 7);
}

/* pytest: slow */
TEST(states_when_every_call_fails)
{
	inject_faults(true, 1);
}

/* pytest: slow */
TEST(events_when_every_call_fails)
{
	inject_faults(false, 1);
}

/* ---- the file layer on its own ---- */

#define SYNC 4 /* the sync is the fourth call of a state write, after open, size and write */

static struct state_position position;

static struct sim_inode *sim_file(const char *name)
{
	return &sim->inode[sim_find(sim->cache, name)->inode];
}

/* Writes the sample of this generation as the store does, and returns the result. */
static int write_sample(uint64_t generation)
{
	struct state_target target;
	struct durable_state s;
	int r;

	sample_state(generation, &s);
	state_choose_write_target(&position, &target);
	r = state_file_write(&sim->io, &target, &s);
	state_record_write_result(&position, &target, generation, r);
	return r;
}

/* Resets the disk and writes generations 1 to `last` successfully. */
static void write_samples(uint64_t seed, uint64_t last)
{
	sim_reset(sim, seed);
	position = (struct state_position){0};
	for (uint64_t generation = 1; generation <= last; generation++)
		assert_int_equal(write_sample(generation), 0);
}

/*
 * Loads the state as a start would, asserts that it is an intact sample, and returns its
 * generation.
 */
static uint64_t load_sample(void)
{
	struct durable_state got, sample;

	sim->fail_at = 0;
	if (state_file_load(&sim->io, &got, &position, error) != 1)
		fail_msg("fault %d: %s", (int)sim->fault, error);
	sample_state(got.generation, &sample);
	assert_true(sample_same_state(&sample, &got));
	return got.generation;
}

/*
 * Writes this generation, and cuts the power during the sync, after `sectors` sectors have reached
 * the disk.
 */
static void tear_state_write(uint64_t generation, unsigned int sectors)
{
	sim_inject_fault(sim, SYNC, SIM_CRASH_BEFORE);
	assert_int_equal(write_sample(generation), -EIO);
	assert_true(sim->crashed);
	sim_power_cut(sim, SIM_CUT_PREFIX, sectors);
}

/* The sync of a state write is interrupted after each sector in turn. */
TEST(state_torn_at_each_sector)
{
	for (unsigned int prefix = 0; prefix <= STATE_SECTORS; prefix++) {
		write_samples(prefix, 4);
		tear_state_write(5, prefix);
		assert_int_equal(load_sample(), prefix == STATE_SECTORS ? 5 : 4);
	}
}

/*
 * The write of generation 4 fails at `call`, and then the power is cut while generation 5 is
 * synced.
 */
static void fail_then_cut(enum sim_fault fault, unsigned int call, unsigned int prefix)
{
	write_samples(prefix, 3);
	sim_inject_fault(sim, call, fault);
	sim->cut_syncs = 1;
	assert_true(write_sample(4) < 0);
	assert_true(write_sample(5) < 0 && sim->crashed);
	sim_power_cut(sim, prefix < 2 * STATE_SECTORS ? SIM_CUT_PREFIX : SIM_CUT_RANDOM, prefix);
	assert_in_range(load_sample(), 3, 5);
}

TEST(write_after_a_failed_one_is_cut)
{
	for (unsigned int prefix = 0; prefix < 2 * STATE_SECTORS + 24; prefix += 3)
		for (unsigned int call = 1; call <= SYNC; call++) {
			fail_then_cut(SIM_EIO, call, prefix);
			fail_then_cut(SIM_ENOSPC, call, prefix);
		}
}

/*
 * A state that exists only in the page cache must be made durable before it is relied on; see
 * state_file_resync_slot().
 */
TEST(unsynced_state_is_synced_at_start)
{
	struct state_target target;
	uint8_t *platter;

	write_samples(1, 1);
	/* Generation 2 reaches the page cache. Its sync fails but leaves the pages marked clean. */
	state_choose_write_target(&position, &target);
	sim_inject_fault(sim, SYNC, SIM_ENOSPC);
	assert_int_equal(write_sample(2), -ENOSPC);
	platter = sim_file(STATE_FILE)->platter;
	memcpy(platter + (size_t)target.slot * STATE_SLOT_BYTES,
	       platter + (size_t)(target.slot ^ 1U) * STATE_SLOT_BYTES, STATE_SLOT_BYTES);
	/*
	 * The next daemon reads generation 2, makes it durable, and loses power during its first
	 * write.
	 */
	assert_int_equal(load_sample(), 2);
	assert_int_equal(state_file_resync_slot(&sim->io, &position), 0);
	tear_state_write(3, 7);
	assert_int_equal(load_sample(), 2);
}

/* Corruption is distinguished from a power cut: a flipped bit in either slot prevents the start. */
TEST(damage_of_state_is_noticed)
{
	struct durable_state s;
	uint8_t *file;

	write_samples(1, 3);
	file = sim_file(STATE_FILE)->cache;
	for (unsigned int slot = 0; slot < STATE_SLOTS; slot++) {
		struct slot_info info;

		state_slot_inspect(file + (size_t)slot * STATE_SLOT_BYTES, &info);
		assert_int_equal(info.generation, slot == position.slot ? 3 : 2);
		assert_int_equal(info.base, info.generation - 1);
	}
	for (unsigned int at = 0; at < STATE_FILE_BYTES; at += 131) {
		file[at] ^= 0x01;
		error[0] = '\0';
		assert_int_equal(state_file_load(&sim->io, &s, NULL, error), -EBADMSG);
		assert_has(error, format_text("slot %u, sector %u ", at / STATE_SLOT_BYTES,
					      at % STATE_SLOT_BYTES / STATE_SECTOR_BYTES));
		assert_has(error, "Do not delete it");
		/* The message is complete, and leaves space for the directory prefix. */
		assert_has(error, "('holdfastd --reset-state')");
		assert_true(strlen("/var/lib/holdfast: ") + strlen(error) < STORE_ERROR_SIZE);
		file[at] ^= 0x01;
	}
	/*
	 * Simulate a disk that has lost a confirmed write. One slot then holds an old generation,
	 * and the other a torn write of a much newer generation.
	 */
	sample_state(9, &s);
	state_encode_slot(&s, 8, file);
	memcpy(file + STATE_SECTOR_BYTES, file + STATE_SLOT_BYTES + STATE_SECTOR_BYTES,
	       STATE_SECTOR_BYTES);
	sample_state(3, &s);
	state_encode_slot(&s, 2, file + STATE_SLOT_BYTES);
	assert_int_equal(state_file_load(&sim->io, &s, NULL, error), -EBADMSG);
	assert_has(error, "generation 8 is lost");
	/* The loss of a single generation is noticed too. */
	sample_state(7, &s);
	state_encode_slot(&s, 6, file + STATE_SLOT_BYTES);
	assert_int_equal(state_file_load(&sim->io, &s, NULL, error), -EBADMSG);
	assert_has(error, "generation 8 is lost");
	/* Two different states have the same generation. */
	sample_state(4, &s);
	state_encode_slot(&s, 3, file);
	s.incarnation++;
	state_encode_slot(&s, 3, file + STATE_SLOT_BYTES);
	assert_int_equal(state_file_load(&sim->io, &s, NULL, error), -EBADMSG);
}

/* Writes `total` records to a new ring in batches of `size`, all successfully. */
static void fill_ring(uint64_t total, uint32_t size)
{
	struct ring_batch batch = {.records = RING};

	sim_reset(sim, 1);
	assert_int_equal(ring_file_create(&sim->io, RING, NULL, 0), 0);
	for (batch.first = 1; batch.first <= total; batch.first += size) {
		batch.n = size;
		for (uint32_t i = 0; i < size; i++)
			sample_record(batch.first + i, &batch.items[i]);
		assert_int_equal(ring_file_write_batch(&sim->io, &batch), 0);
	}
}

/* Damage anywhere except in the slots of the last batch is reported with its position. */
TEST(damage_of_events_is_noticed)
{
	static const uint64_t totals[] = {50, 130, 300};

	for (size_t i = 0; i < 3; i++) {
		/* The last batch of five records marks all earlier records as confirmed. */
		uint64_t confirmed = totals[i] - 5;
		unsigned int refused = 0;

		fill_ring(totals[i], 5);
		for (uint32_t slot = 0; slot < RING; slot++) {
			uint8_t *byte = sim_file(EVENTS_FILE)->cache + RING_HEADER_BYTES +
					(size_t)slot * EVENT_RECORD_BYTES + slot;
			uint64_t behind = (slot + RING - confirmed % RING) % RING;
			struct ring_image image;
			int r;

			*byte ^= 0x40;
			r = ring_file_load(&sim->io, &image, error);
			*byte ^= 0x40;
			/*
			 * Damage in the slots of the last batch looks like a torn write and is
			 * tolerated.
			 */
			if (behind < STORE_BATCH) {
				assert_int_equal(r, 1);
				assert_true(image.last >= confirmed);
				ring_image_free_items(&image);
				continue;
			}
			assert_int_equal(r, -EBADMSG);
			assert_has(error, format_text("record %u ", slot));
			assert_has(error, "Rename it");
			refused++;
		}
		assert_int_equal(refused, RING - STORE_BATCH);
	}
}

/* The last batch is torn at each sector in turn. All confirmed records must survive. */
TEST(batch_torn_at_each_sector)
{
	for (uint64_t total = 96; total <= 256; total += 32) {
		for (unsigned int prefix = 0; prefix <= STORE_BATCH + 1; prefix++) {
			struct ring_batch batch = {.records = RING, .first = total + 1};
			struct ring_image image;

			fill_ring(total, 32);
			for (batch.n = 0; batch.n < STORE_BATCH; batch.n++)
				sample_record(batch.first + batch.n, &batch.items[batch.n]);
			/*
			 * The calls are open, size, one write (two if the batch wraps around), and
			 * sync.
			 */
			sim_inject_fault(sim, total % RING + STORE_BATCH <= RING ? 4 : 5,
					 SIM_CRASH_BEFORE);
			assert_int_equal(ring_file_write_batch(&sim->io, &batch), -EIO);
			sim_power_cut(sim, SIM_CUT_PREFIX, prefix);
			sim->fail_at = 0;
			assert_int_equal(ring_file_load(&sim->io, &image, error), 1);
			assert_int_equal(image.last,
					 total + (prefix > STORE_BATCH ? STORE_BATCH : prefix));
			assert_int_equal(image.items[image.n - 1].number, image.last);
			assert_true(image.n >= (total < RING ? total : RING - STORE_BATCH));
			ring_image_free_items(&image);
		}
	}
}

TEST(damaged_ring_header)
{
	struct ring_image image;

	fill_ring(10, 5);
	sim_file(EVENTS_FILE)->cache[20] ^= 1;
	assert_int_equal(ring_file_load(&sim->io, &image, error), -EBADMSG);
	assert_has(error, "header");
	sim_file(EVENTS_FILE)->cache[20] ^= 1;
	sim_file(EVENTS_FILE)->cache_size -= 1;
	assert_int_equal(ring_file_load(&sim->io, &image, error), -EBADMSG);
	sim_file(EVENTS_FILE)->cache_size = 100;
	assert_int_equal(ring_file_load(&sim->io, &image, error), -EBADMSG);
	sim_file(EVENTS_FILE)->cache_size = 0;
	assert_int_equal(ring_file_load(&sim->io, &image, error), -EBADMSG);
}

int main(void)
{
	log_set_level(LOG_LEVEL_ERR); /* dropping torn records logs warnings */
	sim = sim_new();
	return tests_run(scratch_new, scratch_remove);
}
