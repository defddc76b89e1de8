/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Opens the state directory and loads the store at start-up. */
#include "lib/store/internal.h"
#include "lib/store/parent.h"
#include "lib/util/log.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/*
 * At start-up, the store takes the lock, starts the child process, and loads the state file and the
 * event file. Writing is implemented in lib/store/parent.c.
 */

int store_prefix_error_with_dir(const char *directory, int r, char error[STORE_ERROR_SIZE])
{
	char prefix[104];
	size_t n = (size_t)snprintf(prefix, sizeof prefix, "%.100s: ", directory);
	size_t length = strnlen(error, STORE_ERROR_SIZE - 1 - n);

	memmove(error + n, error, length);
	error[n + length] = '\0';
	memcpy(error, prefix, n);
	return r;
}

int store_open_directory(const char *directory, int *ret_fd, char error[STORE_ERROR_SIZE])
{
	int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int r = fd < 0 ? -errno : 0;

	if (r < 0)
		return store_fail(error, r, "cannot open the state directory");
	*ret_fd = fd;
	return 0;
}

static int load_and_resync_state(struct store *store, struct durable_state *ret,
				 char error[STORE_ERROR_SIZE])
{
	int r, found;

	found = state_file_load(&store->io, ret, &store->position, error);
	if (found <= 0)
		return found;
	store->newest_generation = ret->generation;
	r = state_file_resync_slot(&store->io, &store->position);
	if (r < 0)
		return store_fail(error, r, "cannot write the state file '" STATE_FILE "'");
	return 1;
}

/*
 * Returns the number of the first event of this daemon run. It is above all numbers that earlier
 * runs can have used; see STORE_NUMBER_GAP. `limit` only prevents an overflow if the incarnation is
 * absurdly large.
 */
static uint64_t first_event_number(const struct ring_image *image, uint64_t last_incarnation)
{
	const uint64_t limit = UINT64_MAX / 2 / STORE_NUMBERS_PER_RUN;
	uint64_t incarnation = last_incarnation < limit ? last_incarnation + 1 : limit;
	uint64_t by_run = incarnation * STORE_NUMBERS_PER_RUN + 1;
	uint64_t last = image->n ? image->items[image->n - 1].number : 0;

	return last + STORE_NUMBER_GAP >= by_run ? last + STORE_NUMBER_GAP + 1 : by_run;
}

/*
 * Copies the events loaded from the ring file into the in-memory log. Records after
 * image->confirmed may have reached only the page cache, so they are queued to be written again.
 */
static void load_saved_events_into_memory(struct store *store, const struct ring_image *image)
{
	for (uint32_t i = 0; i < image->n; i++)
		event_memory_append(store->memory, &image->items[i]);
	store->next_sequence = image->confirmed + 1;
	store->unconfirmed = store->memory->next - (image->last - store->next_sequence + 1);
	if (image->dropped)
		log_warning("%" PRIu32 " event(s) from just before the last stop were not written "
			    "completely and are lost",
			    image->dropped);
}

/*
 * Replaces the event ring file with a new file of the configured size, which holds the newest
 * existing records. All copied records are then known to be on disk.
 */
static int recreate_ring_file(struct store *store, struct ring_image *image,
			      char error[STORE_ERROR_SIZE])
{
	uint32_t n = image->n < store->ring_records ? image->n : store->ring_records;
	int r = ring_file_create(&store->io, store->ring_records,
				 image->items ? image->items + (image->n - n) : NULL, n);

	if (r < 0)
		return store_fail(error, r, "cannot create the event file '" EVENTS_FILE "'");
	image->confirmed = image->last = n;
	return 0;
}

static int load_event_ring(struct store *store, const struct durable_state *state,
			   char error[STORE_ERROR_SIZE])
{
	_cleanup_(ring_image_free_items) struct ring_image image = {0};
	int r, found;

	found = ring_file_load(&store->io, &image, error);
	if (found < 0)
		return found;
	if (found && image.n && state->generation == 0)
		return store_error(error, -EBADMSG,
				   "the state file '" STATE_FILE "' is missing, but the event file "
				   "has records. To recover, follow RECOVERY in holdfastd(8) "
				   "('holdfastd --reset-state')");
	r = event_memory_new(store->ring_records, &store->memory);
	if (r < 0)
		return store_fail(error, r, "event ring");
	if (!found || image.records != store->ring_records) {
		r = recreate_ring_file(store, &image, error);
		if (r < 0)
			return r;
	}
	load_saved_events_into_memory(store, &image);
	store->next_number = first_event_number(&image, state->incarnation);
	return 0;
}

static int check_ring_size(const struct store_config *config, char error[STORE_ERROR_SIZE])
{
	if (config->ring_records == 0 ||
	    (config->ring_records >= STORE_RING_MIN && config->ring_records <= STORE_RING_MAX))
		return 0;
	return store_error(error, -EINVAL,
			   "invalid event log size of %" PRIu32 " records: must be %d to %u",
			   config->ring_records, STORE_RING_MIN, STORE_RING_MAX);
}

static int lock_and_start_child(struct store *store, const struct store_config *config,
				char error[STORE_ERROR_SIZE])
{
	const char *lock_name = config->lock_name ? config->lock_name : STORE_LOCK_FILE;
	int r;

	r = check_ring_size(config, error);
	if (r < 0)
		return r;
	store->ring_records = config->ring_records ? config->ring_records : EVENT_RING_DEFAULT;
	r = store_open_directory(config->directory, &store->directory_fd, error);
	if (r < 0)
		return r;
	if (config->io)
		store->io = *config->io;
	else
		store_io_init(&store->io, &store->directory_fd);
	r = store_lock_directory(store->directory_fd, lock_name, &store->lock_fd, error);
	if (r < 0)
		return r;
	store_write_lock_holder(store->lock_fd, getpid(), 0);
	r = store_create_poll_fds(store);
	if (r < 0)
		return store_fail(error, r, "cannot create file descriptors");
	r = store_start_child(store);
	return r < 0 ? store_fail(error, r, "cannot start the store process") : 0;
}

int store_new(const struct store_config *config, struct store **ret,
	      struct durable_state *ret_state, char error[STORE_ERROR_SIZE])
{
	struct store *store = calloc(1, sizeof *store);
	int r;

	error[0] = '\0';
	if (!store)
		return store_fail(error, -ENOMEM, "store");
	store->directory_fd = store->lock_fd = store->epoll_fd = -1;
	store->report_fd = store->socket = -1;
	r = lock_and_start_child(store, config, error);
	if (r >= 0)
		r = load_and_resync_state(store, ret_state, error);
	if (r >= 0) {
		/*
		 * On the first start, write no events until a state file exists. After a crash,
		 * events without a state file would look as if the state file had been deleted.
		 */
		store->defer_events = r == 0;
		r = load_event_ring(store, ret_state, error);
	}
	if (r < 0) {
		(void)store_prefix_error_with_dir(config->directory, r, error);
		store_free(store, 0);
		return r;
	}
	store_send_events(store);
	*ret = store;
	return 0;
}

int store_fd(const struct store *store)
{
	return store->epoll_fd;
}

/*
 * A file system that has stopped writing after an error may not be marked as read-only, so a file
 * is created. A full disk is no obstacle, because the store overwrites its files in place.
 */
static int test_writable(int directory)
{
	_cleanup_close_ int fd = openat(directory, ".", O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);

	if (fd < 0 && (errno == EROFS || errno == EIO))
		return -errno;
	return faccessat(directory, ".", W_OK, 0) < 0 ||
			       (faccessat(directory, STATE_FILE, W_OK, 0) < 0 && errno != ENOENT)
		       ? -errno
		       : 0;
}

int state_check_directory(const char *directory, char error[STORE_ERROR_SIZE])
{
	_cleanup_free_ struct durable_state *state = malloc(sizeof *state);
	_cleanup_close_ int fd = -1;
	struct store_io io;
	int r;

	if (!state)
		return store_fail(error, -ENOMEM, "store");
	r = store_open_directory(directory, &fd, error);
	if (r < 0)
		return store_prefix_error_with_dir(directory, r, error);
	r = test_writable(fd);
	if (r < 0)
		return store_fail(error, r, "cannot write the state directory");
	store_io_init(&io, &fd);
	r = state_file_load(&io, state, NULL, error);
	if (r == 0)
		return store_error(error, -ENOENT, "the state file '" STATE_FILE "' is missing");
	return r < 0 ? r : 0;
}
