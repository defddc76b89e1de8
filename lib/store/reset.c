/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Replaces a damaged or lost state file on an administrator's request. */
#include "lib/store/internal.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/*
 * After the state file has been damaged or lost, it is not known which epochs the node had
 * promised. The new state therefore uses an epoch and an incarnation higher than any that another
 * node can have seen (docs/design/disk-formats.md, Recovery).
 */

#define KEPT_FILES_MAX 100

static int check_reset_options(const struct state_reset_options *options,
			       char error[STORE_ERROR_SIZE])
{
	const char *bad = NULL;

	if (options->epoch == 0 || options->epoch > EPOCH_MAX - 2 * STATE_RESET_EPOCHS)
		bad = "the highest epoch reported by the other nodes";
	else if (options->incarnation == 0 ||
		 options->incarnation > EPOCH_MAX - 2 * STATE_RESET_INCARNATIONS)
		bad = "the highest incarnation number of this node reported by the other nodes";
	else if (options->lease_max_us == 0)
		bad = "the maximum lease duration";
	if (!bad)
		return 0;
	return store_error(error, -EINVAL,
			   "%s is missing or out of range: the state cannot be reset safely "
			   "without it (see RECOVERY in holdfastd(8))",
			   bad);
}

static uint64_t max_u64(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

/*
 * Reads all intact sectors of the damaged state file, and stores the highest of each recoverable
 * value in *ret. Returns 1 on success, 0 if there is no file, or -errno.
 */
static int salvage_damaged_file(const struct store_io *io, struct salvaged_values *ret)
{
	_cleanup_(store_file_close) struct store_file file = {.io = io, .fd = -1};
	uint8_t sector[STATE_SECTOR_BYTES];
	struct salvaged_values salvaged;

	memset(ret, 0, sizeof *ret);
	file.fd = io->open(io->userdata, STATE_FILE, O_RDONLY);
	if (file.fd == -ENOENT)
		return 0;
	if (file.fd < 0)
		return file.fd;
	for (uint64_t at = 0; at < STATE_FILE_BYTES; at += sizeof sector) {
		if (store_io_read(io, file.fd, sector, sizeof sector, at) < 0 ||
		    !state_salvage_sector(sector, &salvaged))
			continue; /* Treat an unreadable sector like a corrupt one. */
		ret->generation = max_u64(ret->generation, salvaged.generation);
		ret->incarnation = max_u64(ret->incarnation, salvaged.incarnation);
		ret->epoch_reserve = max_u64(ret->epoch_reserve, salvaged.epoch_reserve);
		ret->lease_max_us = max_u64(ret->lease_max_us, salvaged.lease_max_us);
	}
	return 1;
}

static void advance_counters(const struct state_reset_options *options,
			     const struct salvaged_values *salvaged, struct durable_state *state)
{
	state->generation = salvaged->generation + 1;
	state->incarnation =
		max_u64(options->incarnation, salvaged->incarnation) + STATE_RESET_INCARNATIONS;
	state->epoch_reserve =
		max_u64(options->epoch, salvaged->epoch_reserve) + STATE_RESET_EPOCHS;
	state->lease_max_us = max_u64(options->lease_max_us, salvaged->lease_max_us);
}

/* Creates a hard link to the old file, so that it survives when the new file is renamed over it. */
static int back_up_damaged_state_file(const struct store_io *io)
{
	for (int i = 1; i <= KEPT_FILES_MAX; i++) {
		char name[32];
		int r;

		(void)snprintf(name, sizeof name, STATE_FILE ".damaged-%d", i);
		r = io->link(io->userdata, STATE_FILE, name);
		if (r != -EEXIST)
			return r;
	}
	return -EEXIST;
}

/*
 * Replaces the state file with `state`, after raising its generation, incarnation and epoch above
 * the values in `options` and in the old file. The old file is kept as a backup.
 */
static int replace_state_file(const struct store_io *io, const struct state_reset_options *options,
			      struct durable_state *state, char error[STORE_ERROR_SIZE])
{
	struct salvaged_values salvaged;
	int r, found;

	found = salvage_damaged_file(io, &salvaged);
	if (found < 0)
		return store_fail(error, found, "cannot open the state file '" STATE_FILE "'");
	advance_counters(options, &salvaged, state);
	if (!state_is_valid(state))
		return store_fail(error, -ERANGE, "the epoch in the damaged file is too large");
	r = found ? back_up_damaged_state_file(io) : 0;
	if (r < 0)
		return store_fail(error, r,
				  "cannot back up the damaged state file as '" STATE_FILE
				  ".damaged-N'");
	r = state_file_create(io, state, 0);
	if (r < 0)
		return store_fail(error, r, "cannot write the state file '" STATE_FILE "'");
	return 0;
}

static int reset_state_file(const struct store_io *io, const struct state_reset_options *options,
			    struct durable_state *ret, char error[STORE_ERROR_SIZE])
{
	char damage[STORE_ERROR_SIZE];
	struct durable_state state;
	int r;

	r = state_file_load(io, &state, NULL, damage);
	if (r > 0 && !state.lost_state)
		return store_error(error, -EEXIST,
				   "the state file '" STATE_FILE "' is intact (generation "
				   "%" PRIu64 "): there is nothing to reset",
				   state.generation);
	memset(&state, 0, sizeof state);
	r = replace_state_file(io, options, &state, error);
	if (r >= 0)
		*ret = state;
	return r;
}

int state_reset(const char *directory, const char *lock_name,
		const struct state_reset_options *options, struct durable_state *ret,
		char error[STORE_ERROR_SIZE])
{
	_cleanup_close_ int fd = -1, lock_fd = -1;
	struct store_io io;
	int r;

	r = check_reset_options(options, error);
	if (r < 0)
		return r;
	r = store_open_directory(directory, &fd, error);
	if (r >= 0)
		r = store_lock_directory(fd, lock_name ? lock_name : STORE_LOCK_FILE, &lock_fd,
					 error);
	if (r >= 0) {
		store_write_lock_holder(lock_fd, getpid(), 0);
		store_io_init(&io, &fd);
		r = reset_state_file(&io, options, ret, error);
	}
	return r < 0 ? store_prefix_error_with_dir(directory, r, error) : 0;
}

int state_replace(const char *directory, const struct state_reset_options *options,
		  struct durable_state *state, char error[STORE_ERROR_SIZE])
{
	_cleanup_close_ int fd = -1, lock_fd = -1;
	struct store_io io;
	int r = store_open_directory(directory, &fd, error);

	if (r >= 0)
		r = store_lock_directory(fd, STORE_LOCK_FILE, &lock_fd, error);
	if (r >= 0) {
		store_write_lock_holder(lock_fd, getpid(), 0);
		store_io_init(&io, &fd);
		r = replace_state_file(&io, options, state, error);
	}
	return r < 0 ? store_prefix_error_with_dir(directory, r, error) : TAKE_FD(lock_fd);
}
