/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the store with its real helper process on real files, and on a simulated disk that hangs or
 * is full.
 */
#include "lib/store/parent.h"
#include "tests/unit/store_sim.h"
#include "lib/util/log.h"

#include <pthread.h>
#include <sched.h>

#define RING 256
/* The number of the i-th event of an incarnation. */
#define EVENT_NUMBER(run, i) ((uint64_t)(run)*STORE_NUMBERS_PER_RUN + (i))

struct fixture {
	struct sim *sim;
	struct store *store;
	struct durable_state state; /* as loaded by the last start */
	char error[STORE_ERROR_SIZE];
};

static uint64_t store_first_number(const struct store *store)
{
	const struct event_record *record = store_event_after(store, 0);

	return record ? record->number : store_next_event_number(store);
}

/* Returns the event with this number, or NULL if it is not in memory. */
static const struct event_record *store_event(const struct store *store, uint64_t number)
{
	const struct event_record *record = store_event_after(store, number - 1);

	return record && record->number == number ? record : NULL;
}

/* Loads the state that the next start would find. */
static int state_load(const char *directory, struct durable_state *ret,
		      char error[STORE_ERROR_SIZE])
{
	_cleanup_close_ int fd = -1;
	struct store_io io;
	int r = store_open_directory(directory, &fd, error);

	if (r < 0)
		return store_prefix_error_with_dir(directory, r, error);
	store_io_init(&io, &fd);
	return state_file_load(&io, ret, NULL, error);
}

static void close_store(struct fixture *f)
{
	f->store = store_free(f->store, WAIT_LIMIT_MS * USEC_PER_MSEC);
}

/* Simulates a start of the daemon, after closing the previous store. */
static int open_store_with(struct fixture *f, const struct store_io *io, uint32_t records)
{
	const struct store_config config = {
		.directory = scratch, .ring_records = records, .io = io};

	close_store(f);
	f->error[0] = '\0';
	return store_new(&config, &f->store, &f->state, f->error);
}

static void open_simulated(struct fixture *f)
{
	assert_int_equal(open_store_with(f, &f->sim->io, RING / 2), 0);
}

static void check_open_fails(struct fixture *f, int error, const char *expected_error)
{
	assert_int_equal(open_store_with(f, NULL, RING), error);
	assert_has(f->error, expected_error);
}

static void open_store(struct fixture *f)
{
	if (open_store_with(f, NULL, RING) < 0)
		fail_msg("%s", f->error);
}

static int next_reply(struct fixture *f, struct store_result *reply)
{
	int r;

	UNTIL (r = store_dispatch(f->store, reply))
		(void)readable(store_fd(f->store), 1000);
	return r;
}

/* Skips replies until one for a state write arrives, and returns its result. */
static int wait_for_state_reply(struct fixture *f, uint64_t generation)
{
	struct store_result reply = {0};

	do {
		assert_int_equal(next_reply(f, &reply), 1);
	} while (reply.generation == 0);
	assert_int_equal(reply.generation, generation);
	return reply.result;
}

static int submit_state(struct fixture *f, uint64_t generation)
{
	struct durable_state state;

	sample_state(generation, &state);
	state.incarnation = f->state.incarnation + 1;
	return store_write_state(f->store, &state);
}

static void write_state(struct fixture *f, uint64_t generation)
{
	assert_int_equal(submit_state(f, generation), 0);
	assert_int_equal(wait_for_state_reply(f, generation), 0);
}

static void open_with_state(struct fixture *f)
{
	open_store(f);
	write_state(f, 1);
}

static void append_events(struct fixture *f, unsigned int n)
{
	struct event_record record = {.origin_incarnation = 1, .wall_us = 2};

	while (n-- > 0) {
		record.event = sample_event(store_next_event_number(f->store));
		(void)store_append_event(f->store, &record);
	}
}

static void wait_for_events(struct fixture *f)
{
	struct store_result reply;

	while (f->store->in_flight)
		assert_int_equal(next_reply(f, &reply), 1);
	assert_int_equal(f->store->unconfirmed, f->store->memory->next);
}

static void store_events(struct fixture *f, unsigned int n)
{
	append_events(f, n);
	wait_for_events(f);
}

static struct stat stat_store_file(const char *name)
{
	struct stat st;

	assert_int_equal(stat(in_scratch(name), &st), 0);
	return st;
}

/* Closes the store, and then flips a byte in one of its files. */
static void flip_byte(struct fixture *f, const char *name, off_t at)
{
	int fd = open(in_scratch(name), O_RDWR | O_CLOEXEC);
	uint8_t byte;

	close_store(f);
	assert_int_equal(pread(fd, &byte, 1, at), 1);
	byte ^= 0x80;
	assert_int_equal(pwrite(fd, &byte, 1, at), 1);
	(void)close(fd);
}

/* Returns whether the process has exited. A zombie counts as exited. */
static bool has_exited(pid_t pid)
{
	const char *stat = read_text_file(format_text("/proc/%d/stat", pid));

	return !*stat || strstr(stat, ") Z ") || strstr(stat, ") X ");
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	f->sim->hang = false;
	close_store(f);
	(void)munmap(f->sim, sizeof *f->sim);
	return scratch_remove(state);
}

static int setup(void **state)
{
	static struct fixture f;

	f = (struct fixture){.sim = sim_new()};
	sim_reset(f.sim, 1);
	*state = &f;
	return scratch_new(state);
}

#define STORE_TEST(what) TEST_WITH(what, struct fixture *f, setup, teardown)

/* ---- states ---- */

STORE_TEST(state_survives_restart)
{
	struct durable_state want;

	open_store(f);
	assert_int_equal(f->state.generation, 0);
	for (uint64_t generation = 1; generation <= 5; generation++) {
		write_state(f, generation * 3);
		open_store(f);
		sample_state(generation * 3, &want);
		want.incarnation = generation;
		assert_true(sample_same_state(&want, &f->state));
	}
	close_store(f);
	memset(&f->state, 0, sizeof f->state);
	assert_int_equal(state_load(scratch, &f->state, f->error), 1);
	assert_int_equal(f->state.generation, 15);
}

STORE_TEST(default_config_creates_files)
{
	const struct store_config config = {.directory = scratch, .lock_name = "own-lock"};
	struct durable_state s;

	assert_int_equal(store_new(&config, &f->store, &s, f->error), 0);
	assert_int_equal(s.generation, 0);
	stat_store_file("own-lock");
	assert_int_equal(stat_store_file(EVENTS_FILE).st_size,
			 RING_HEADER_BYTES + EVENT_RING_DEFAULT * EVENT_RECORD_BYTES);
	assert_int_equal(stat_store_file(EVENTS_FILE).st_mode & 0777, 0600);
	write_state(f, 1);
	assert_int_equal(stat_store_file(STATE_FILE).st_size, STATE_FILE_BYTES);
	assert_int_equal(stat_store_file(STATE_FILE).st_mode & 0777, 0600);
}

STORE_TEST(bad_states_are_not_written)
{
	struct durable_state s;

	open_store(f);
	write_state(f, 7);
	assert_int_equal(submit_state(f, 7), -EINVAL); /* not a newer generation */
	sample_state(8, &s);
	s.epoch_reserve = UINT64_MAX;
	assert_int_equal(store_write_state(f->store, &s), -EINVAL);
	assert_int_equal(submit_state(f, 8), 0);
	assert_int_equal(submit_state(f, 9), -EBUSY); /* only one write at a time */
	assert_int_equal(wait_for_state_reply(f, 8), 0);
	write_state(f, 9);
}

STORE_TEST(invalid_directories_are_rejected)
{
	struct durable_state s;
	char error[STORE_ERROR_SIZE];

	assert_int_equal(state_load("/nonexistent/holdfast", &s, error), -ENOENT);
	assert_has(error, "/nonexistent/holdfast: cannot open the state directory");
	assert_int_equal(state_load(scratch, &s, error), 0);
	assert_int_equal(open_store_with(f, NULL, STORE_RING_MIN - 1), -EINVAL);
	assert_has(f->error, "must be 128 to");
	assert_int_equal(mkdir(in_scratch(STATE_FILE), 0700), 0);
	assert_true(open_store_with(f, NULL, RING) < 0);
	assert_has(f->error, "state");
	assert_int_equal(rmdir(in_scratch(STATE_FILE)), 0);
	assert_int_equal(symlink("/dev/null", in_scratch(STATE_FILE)), 0);
	check_open_fails(f, -ELOOP, "not a regular file");
}

STORE_TEST(damaged_state_stops_the_start)
{
	open_with_state(f);
	write_state(f, 2);
	flip_byte(f, STATE_FILE, 3 * 512 + 17);
	for (int i = 0; i < 2; i++) { /* a failed start modifies nothing */
		check_open_fails(f, -EBADMSG, scratch);
		assert_has(f->error, "slot 0, sector 3 (byte 1536)");
		assert_has(f->error, "--reset-state");
	}
	flip_byte(f, STATE_FILE, 3 * 512 + 17);
	assert_int_equal(truncate(in_scratch(STATE_FILE), STATE_FILE_BYTES - 512), 0);
	check_open_fails(f, -EBADMSG, "163328 bytes, not 163840");
	assert_int_equal(truncate(in_scratch(STATE_FILE), 0), 0);
	check_open_fails(f, -EBADMSG, "has 0 bytes");
}

STORE_TEST(missing_state_with_events_is_rejected)
{
	open_store(f);
	append_events(f, 3); /* the events are not stored until the first state is written */
	assert_int_equal(f->store->in_flight, 0);
	open_store(f); /* nothing was written, so this is still a first start */
	assert_int_equal(f->state.generation, 0);
	assert_int_equal(store_next_event_number(f->store), EVENT_NUMBER(1, 1));
	append_events(f, 3);
	write_state(f, 1);
	wait_for_events(f);
	close_store(f);
	assert_int_equal(unlink(in_scratch(STATE_FILE)), 0);
	check_open_fails(f, -EBADMSG, "missing, but the event file has records");
}

/* ---- reset ---- */

STORE_TEST(reset_of_damaged_state)
{
	const struct state_reset_options options = {
		.epoch = 1000, .incarnation = 3, .lease_max_us = 1000000};
	struct durable_state s, out;

	open_store(f);
	sample_state(4, &s);
	/* higher than the epoch that the administrator passes to the reset */
	s.epoch_reserve = 5000;
	s.incarnation = 2;
	s.lease_max_us = 9000000;
	s.lost_state = false;
	assert_int_equal(store_write_state(f->store, &s), 0);
	assert_int_equal(wait_for_state_reply(f, 4), 0);
	assert_int_equal(state_reset(scratch, NULL, &options, &out, f->error), -EBUSY);
	assert_int_equal(state_check_directory(scratch, f->error), 0);
	close_store(f);
	assert_int_equal(state_reset(scratch, NULL, &options, &out, f->error), -EEXIST);
	assert_has(f->error, "intact");

	flip_byte(f, STATE_FILE, 5 * 512);
	flip_byte(f, STATE_FILE, STATE_SLOT_BYTES + 100); /* the second slot's first sector */
	assert_int_equal(state_check_directory(scratch, f->error), -EBADMSG);
	assert_int_equal(state_reset(scratch, NULL, &options, &out, f->error), 0);
	assert_int_equal(out.epoch_reserve, 5000 + STATE_RESET_EPOCHS);
	assert_int_equal(out.incarnation, 3 + STATE_RESET_INCARNATIONS);
	assert_int_equal(out.lease_max_us, 9000000);
	assert_int_equal(out.generation, 5);
	assert_int_equal(stat_store_file(STATE_FILE ".damaged-1").st_size, STATE_FILE_BYTES);
	open_store(f);
	assert_true(sample_same_state(&out, &f->state));
	write_state(f, 6);
	close_store(f);

	/* Reset again, this time with an empty file. */
	assert_int_equal(truncate(in_scratch(STATE_FILE), 0), 0);
	assert_int_equal(state_reset(scratch, NULL, &options, &out, f->error), 0);
	assert_int_equal(out.epoch_reserve, 1000 + STATE_RESET_EPOCHS);
	stat_store_file(STATE_FILE ".damaged-2");

	/* Reset without any file, as after replacing the disk. */
	assert_int_equal(unlink(in_scratch(STATE_FILE)), 0);
	assert_int_equal(state_reset(scratch, NULL, &options, &out, f->error), 0);
	open_store(f);
	assert_int_not_equal(f->state.generation, 0);
}

STORE_TEST(restore_stays_above_an_intact_state_and_keeps_the_lock)
{
	struct state_reset_options options = {.epoch = 5000, .incarnation = 3, .lease_max_us = 1};
	struct durable_state first = {0}, second = {0};
	int lock = state_replace(scratch, &options, &first, f->error);

	assert_true(lock >= 0);
	options.epoch = 1;
	assert_int_equal(state_replace(scratch, &options, &second, f->error), -EBUSY);
	close(lock);
	assert_int_equal(close(state_replace(scratch, &options, &second, f->error)), 0);
	assert_true(second.epoch_reserve > first.epoch_reserve);
	assert_true(second.incarnation > first.incarnation);
}

STORE_TEST(reset_needs_all_options)
{
	static const struct state_reset_options bad[] = {
		{.epoch = 0, .incarnation = 1, .lease_max_us = 1},
		{.epoch = 1, .incarnation = 0, .lease_max_us = 1},
		{.epoch = 1, .incarnation = 1, .lease_max_us = 0},
		{.epoch = EPOCH_MAX, .incarnation = 1, .lease_max_us = 1},
		{.epoch = 1, .incarnation = UINT64_MAX, .lease_max_us = 1},
	};
	struct durable_state out;

	EACH (options, bad) {
		assert_int_equal(state_reset(scratch, NULL, options, &out, f->error), -EINVAL);
		assert_has(f->error, "missing or out of range");
	}
	assert_int_equal(access(in_scratch(STATE_FILE), F_OK), -1);
}

/* ---- events ---- */

static void check_numbers(const struct fixture *f, uint64_t first, uint64_t next)
{
	assert_int_equal(store_first_number(f->store), first);
	assert_int_equal(store_next_event_number(f->store), next);
	assert_null(store_event(f->store, first - 1));
	assert_null(store_event(f->store, next));
}

STORE_TEST(events_survive_restart)
{
	open_with_state(f);
	check_numbers(f, EVENT_NUMBER(1, 1), EVENT_NUMBER(1, 1));
	append_events(f, 100);
	check_numbers(f, EVENT_NUMBER(1, 1), EVENT_NUMBER(1, 101));
	wait_for_events(f);
	open_store(f);
	check_numbers(f, EVENT_NUMBER(1, 1), EVENT_NUMBER(2, 1));
	store_events(f, RING - 20); /* the ring wraps around once */
	open_store(f);
	/* The second incarnation wrote no state, so numbering continues after a safety gap. */
	check_numbers(f, EVENT_NUMBER(1, 81), EVENT_NUMBER(2, RING - 20 + STORE_NUMBER_GAP + 1));
	for (uint64_t number = EVENT_NUMBER(1, 81); number <= EVENT_NUMBER(2, RING - 20);
	     number++) {
		const struct event_record *record = store_event(f->store, number);
		struct event_record want = {.event = sample_event(number),
					    .number = number,
					    .origin_number = number,
					    .origin_incarnation = 1,
					    .wall_us = 2};

		if (number > EVENT_NUMBER(1, 100) && number < EVENT_NUMBER(2, 1)) {
			assert_null(record);
			continue;
		}
		assert_non_null(record);
		event_record_sanitize(&want);
		assert_true(sample_same_record(&want, record));
	}
	assert_int_equal(store_count_lost_events(f->store), 0);
}

STORE_TEST(events_by_origin)
{
	open_with_state(f);
	for (uint64_t i = 1; i <= 2 * RING; i++) {
		const struct event_record record = {
			.event = {.id = EVENT_NODE_REACHABLE, .origin = (uint8_t)(i % 3)},
			.origin_number = 10 * i,
			.origin_incarnation = 1,
			.wall_us = 2,
		};

		(void)store_append_event(f->store, &record);
	}
	wait_for_events(f);
	for (int again = 0; again < 2; again++) {
		for (uint64_t i = 1; i <= 2 * RING; i++) {
			const struct event_record *record =
				store_next_from_origin(f->store, (uint8_t)(i % 3), 10 * i - 1);

			/*
			 * A request for an event that has been overwritten returns the oldest event
			 * still in the ring.
			 */
			uint64_t want = i > RING ? i : RING + 1;

			while (want % 3 != i % 3)
				want++;
			assert_non_null(record);
			assert_int_equal(record->number, EVENT_NUMBER(1, want));
			assert_int_equal(record->event.origin, i % 3);
		}
		assert_int_equal(store_newest_from_origin(f->store, 2), 10 * (2 * RING));
		assert_int_equal(store_newest_from_origin(f->store, 1), 10 * (2 * RING - 1));
		assert_int_equal(store_newest_from_origin(f->store, 0), 10 * (2 * RING - 2));
		assert_int_equal(store_newest_from_origin(f->store, 3), 0);
		open_store(f);
	}
}

struct reader {
	const struct event_ring *ring;
	uint64_t last, read; /* the number to stop at; records read so far */
};

/* Follows the ring. Despite concurrent writes, every record read must be intact and in order. */
static void *read_events(void *userdata)
{
	struct reader *reader = userdata;
	uint64_t slot = 0, number = 0;

	while (number < reader->last) {
		struct event_record record;

		event_ring_wait(reader->ring, slot);
		if (event_ring_read(reader->ring, slot, &record)) {
			assert_true(record.number > number);
			assert_int_equal(record.event.arg[0], record.wall_us);
			assert_int_equal(record.event.arg[3], record.wall_us);
			number = record.number;
			reader->read++;
		}
		slot++;
	}
	return NULL;
}

STORE_TEST(concurrent_reader_sees_intact_events)
{
	struct event_record record = {.event = {.id = EVENT_NODE_UNREACHABLE}};
	struct reader reader = {0};
	uint64_t first, end, next;
	pthread_t thread;

	open_store(f);
	assert_int_equal(event_ring_open(store_events_fd(f->store), &reader.ring), 0);
	assert_int_equal(event_ring_end_position(reader.ring), 0);
	assert_int_equal(event_ring_find_above(reader.ring, 0), 0);
	reader.last = store_next_event_number(f->store) + 200 * RING - 1;
	assert_int_equal(pthread_create(&thread, NULL, read_events, &reader), 0);
	for (uint64_t i = 1; i <= 200 * RING; i++) {
		record.wall_us = record.event.arg[0] = record.event.arg[3] = i;
		(void)store_append_event(f->store, &record);
		store_wake_event_readers(f->store);
	}
	assert_int_equal(pthread_join(thread, NULL), 0);
	assert_in_range(reader.read, 1, 200 * RING);
	first = event_ring_first_position(reader.ring);
	end = event_ring_end_position(reader.ring);
	next = store_next_event_number(f->store);
	assert_int_equal(end - first, RING - 1); /* the oldest slot is the next to be overwritten */
	assert_true(event_ring_read(reader.ring, end - 1, &record));
	assert_int_equal(record.number, next - 1);
	assert_false(event_ring_read(reader.ring, first - 1, &record));
	assert_int_equal(event_ring_find_above(reader.ring, 0), first);
	assert_int_equal(event_ring_find_above(reader.ring, next - 2), end - 1);
	assert_int_equal(event_ring_find_above(reader.ring, next - 1), end);
	event_ring_close(reader.ring);
	close_store(f);
	assert_true(event_ring_open(STDIN_FILENO, &reader.ring) < 0);
}

STORE_TEST(ring_can_be_resized)
{
	open_with_state(f);
	store_events(f, 200);
	assert_int_equal(open_store_with(f, NULL, 128), 0);
	assert_int_equal(store_first_number(f->store), EVENT_NUMBER(1, 73));
	assert_non_null(store_event(f->store, EVENT_NUMBER(1, 200)));
	store_events(f, 50);
	assert_int_equal(open_store_with(f, NULL, 1024), 0);
	assert_int_equal(store_first_number(f->store), EVENT_NUMBER(1, 123));
	assert_non_null(store_event(f->store, EVENT_NUMBER(2, 1)));
	assert_int_equal(open_store_with(f, NULL, 1024), 0);
	assert_int_equal(store_first_number(f->store), EVENT_NUMBER(1, 123));
}

STORE_TEST(damaged_events_stop_the_start)
{
	struct store_result reply;

	open_with_state(f);
	store_events(f, 100);
	append_events(f, 1);
	assert_int_equal(next_reply(f, &reply), 1);
	flip_byte(f, EVENTS_FILE, RING_HEADER_BYTES + 40 * EVENT_RECORD_BYTES + 20);
	check_open_fails(f, -EBADMSG, scratch);
	assert_has(f->error, "record 40 (byte 24576)");
	assert_has(f->error, "Rename it");
	/* Delete the events file, as the error message advises. */
	assert_int_equal(unlink(in_scratch(EVENTS_FILE)), 0);
	open_store(f);
	assert_int_equal(f->state.generation, 1);
	assert_int_equal(f->store->memory->next, 0);
	/* Event numbers are never reused. */
	assert_int_equal(store_next_event_number(f->store), EVENT_NUMBER(2, 1));
}

/* ---- lock ---- */

STORE_TEST(second_agent_is_locked_out)
{
	struct fixture other = *f;

	open_store(f);
	check_open_fails(&other, -EBUSY, "another holdfastd");
	assert_has(other.error, format_text("(process %d)", getpid()));
	assert_has(other.error, scratch);
	open_store(f);
}

/* ---- a disk that hangs, fails or is full ---- */

STORE_TEST(hanging_disk_does_not_block_agent)
{
	ha_time start;

	open_simulated(f);
	write_state(f, 1);
	f->sim->hang = true;
	start = clock_boottime();
	assert_int_equal(submit_state(f, 2), 0);
	append_events(f, 10000); /* memory use is bounded by the ring */
	assert_int_equal(submit_state(f, 3), -EBUSY);
	assert_true(us_since(start) < 10 * USEC_PER_SEC);
	assert_int_equal(store_next_event_number(f->store), EVENT_NUMBER(1, 10001));
	assert_int_equal(store_first_number(f->store), EVENT_NUMBER(1, 10001 - RING / 2));
	assert_int_equal(store_count_lost_events(f->store), 10000 - RING / 2 - f->store->in_flight);
	f->sim->hang = false;
	assert_int_equal(wait_for_state_reply(f, 2), 0);
	wait_for_events(f);
	assert_int_equal(store_count_lost_events(f->store), 10000 - RING / 2 - 1);
	open_simulated(f);
	assert_int_equal(f->state.generation, 2);
	assert_non_null(store_event(f->store, EVENT_NUMBER(1, 10000)));
	/* Closing the store waits no longer than the given timeout. */
	f->sim->hang = true;
	append_events(f, 1);
	start = clock_boottime();
	f->store = store_free(f->store, 50 * USEC_PER_MSEC);
	assert_true(us_since(start) < 10 * USEC_PER_SEC);
	f->sim->hang = false;
}

STORE_TEST(recovery_after_full_disk)
{
	struct store_result reply;

	open_simulated(f);
	write_state(f, 1);
	/* fails the write, which follows the open and size calls */
	sim_inject_fault(f->sim, 3, SIM_ENOSPC);
	assert_int_equal(submit_state(f, 2), 0);
	assert_int_equal(wait_for_state_reply(f, 2), -ENOSPC);
	write_state(f, 3);
	sim_inject_fault(f->sim, 4, SIM_EIO); /* fails the sync */
	append_events(f, 1);
	assert_int_equal(next_reply(f, &reply), 1);
	assert_int_equal(reply.generation, 0);
	assert_int_equal(reply.result, -EIO);
	assert_int_equal(f->store->in_flight, 0); /* no retry loop */
	store_events(f, 1);
	assert_int_equal(store_count_lost_events(f->store), 0);
	open_simulated(f);
	assert_int_equal(f->state.generation, 3);
	assert_non_null(store_event(f->store, EVENT_NUMBER(1, 1)));
	assert_non_null(store_event(f->store, EVENT_NUMBER(1, 2)));
}

/* ---- the store process ---- */

STORE_TEST(store_process_is_restarted)
{
	struct store_result reply;
	int fd;

	open_simulated(f);
	write_state(f, 1);
	fd = store_fd(f->store);
	f->sim->hang = true;
	assert_int_equal(submit_state(f, 2), 0);
	append_events(f, 5);
	assert_int_equal(kill(f->store->child, SIGKILL), 0);
	assert_int_equal(next_reply(f, &reply), 1);
	assert_int_equal(reply.generation, 2);
	assert_int_equal(reply.result, -EPIPE);
	assert_int_equal(next_reply(f, &reply), -EPIPE);
	assert_int_equal(store_dispatch(f->store, &reply), 0);
	f->sim->hang = false;
	f->sim->open = -1;
	write_state(f, 3); /* starts a new process */
	store_events(f, 1);
	assert_int_equal(store_fd(f->store), fd);
	assert_int_equal(store_count_lost_events(f->store), 0);
	open_simulated(f);
	assert_int_equal(f->state.generation, 3);
	assert_non_null(store_event(f->store, EVENT_NUMBER(1, 6)));
}

/*
 * Submitting a write detects that the store process has exited, even before any reply is read. The
 * process is restarted only a limited number of times.
 */
STORE_TEST(store_process_restarts_are_limited)
{
	uint64_t generation = 1;
	struct store_result reply;
	int r = 0;

	open_store(f);
	write_state(f, generation);
	for (int i = 0; i < 20 && r != -EAGAIN; i++) {
		pid_t child = f->store->child;
		siginfo_t ended;

		assert_true(child > 0);
		assert_int_equal(kill(child, SIGKILL), 0);
		/* Unlike has_exited(), this also waits for the threads of an emulator. */
		assert_int_equal(waitid(P_PID, (id_t)child, &ended, WEXITED | WNOWAIT), 0);
		r = submit_state(f, ++generation);
		while (r == 0 && next_reply(f, &reply) != 1)
			;
	}
	assert_int_equal(r, -EAGAIN);
	assert_true(f->store->starts <= 5);
	f->store->starts_since = HA_TIME_ZERO; /* as if time had passed */
	append_events(f, 1);
	assert_int_equal(next_reply(f, &reply), -EPIPE);
	write_state(f, generation + 1);
	store_events(f, 1);
}

STORE_TEST(store_process_inherits_nothing)
{
	const struct sched_param realtime = {.sched_priority = 1};
	int pipe_fds[2];
	pid_t child;

	assert_int_equal(pipe(pipe_fds), 0); /* descriptors that must not be inherited */
	if (sched_setscheduler(0, SCHED_FIFO, &realtime) < 0)
		print_message("not allowed to be real-time: that part is not tested\n");
	open_with_state(f); /* ensures that the process has initialized */
	child = f->store->child;
	assert_int_equal(sched_setscheduler(0, SCHED_OTHER, &(struct sched_param){0}), 0);
	assert_int_equal(sched_getscheduler(child), SCHED_OTHER);
	assert_string_equal(read_text_file(format_text("/proc/%d/comm", child)),
			    "holdfast-store\n");
	shell("test $(ls /proc/%d/fd | grep -cvx '[012]') = 3",
	      child); /* only the socket, the directory and the lock are open */
	(void)close(pipe_fds[0]);
	(void)close(pipe_fds[1]);
	/*
	 * The store process ignores the signals that systemd or a terminal sends to all processes;
	 * the daemon handles them.
	 */
	shell("for signal in TERM INT HUP USR2; do kill -s $signal %d || exit; done", child);
	write_state(f, 2);
}

/* Acts as the daemon in a child process: submits a state and some events, and then waits. */
static void __attribute__((noreturn)) run_fake_agent(struct fixture *f, int ready)
{
	if (open_store_with(f, &f->sim->io, RING / 2) < 0)
		_exit(1);
	f->sim->hang = true;
	if (submit_state(f, 2) < 0)
		_exit(1);
	append_events(f, 3);
	if (write(ready, &f->store->child, sizeof(pid_t)) != sizeof(pid_t))
		_exit(1);
	for (;;)
		(void)pause();
}

/* If the daemon is killed, the write in progress completes before the next daemon can start. */
STORE_TEST(pending_write_survives_agent_death)
{
	pid_t agent, child = 0, releaser;
	int ready[2];

	open_simulated(f);
	write_state(f, 1);
	close_store(f);
	assert_int_equal(pipe(ready), 0);
	agent = fork();
	if (agent == 0)
		run_fake_agent(f, ready[1]);
	assert_int_equal(read(ready[0], &child, sizeof child), sizeof child);
	kill_child(agent);
	assert_false(has_exited(child)); /* still blocked in its write */
	releaser = fork();
	if (releaser == 0) {
		(void)usleep(200000);
		f->sim->hang = false;
		_exit(0);
	}
	open_simulated(f); /* waits for the lock */
	assert_false(f->sim->hang);
	assert_int_equal(f->state.generation, 2);
	WAIT_FOR(has_exited(child));
	/* Only the event that was already in flight has been written. */
	assert_int_equal(f->store->memory->next, 1);
	wait_exit_code(releaser);
	(void)close(ready[0]);
	(void)close(ready[1]);
}

int main(void)
{
	log_set_level(LOG_LEVEL_ERR);
	return tests_run(NULL, NULL);
}
