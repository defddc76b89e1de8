/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Creates, writes and loads the state file. */
#include "lib/store/internal.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/*
 * The state file has two slots, which are written in turn. A state is confirmed once it is known to
 * be on disk. These invariants hold even after a power cut:
 *
 * - The slot with the confirmed state is not overwritten until a newer state is
 *   confirmed.
 * - Hence at most one slot is torn (partly written). The other is no older than the
 *   state that was confirmed when the torn write began, which that write records as
 *   its `base`.
 */

#define HOW_TO_RECOVER                                                                      \
	" Do not delete it or restore an old copy: groups could run on two nodes at once. " \
	"To replace it, follow RECOVERY in holdfastd(8) ('holdfastd --reset-state')"

static int open_state_file(const struct store_io *io, const char *name, int flags,
			   struct store_file *file)
{
	*file = (struct store_file){.io = io, .fd = io->open(io->userdata, name, flags)};
	return file->fd < 0 ? file->fd : 0;
}

static uint64_t slot_offset(unsigned int slot)
{
	return (uint64_t)slot * STATE_SLOT_BYTES;
}

void state_choose_write_target(const struct state_position *position, struct state_target *ret)
{
	*ret = (struct state_target){
		.base = position->confirmed,
		.slot = position->slot ^ 1U,
		.sync_directory = !position->dir_synced,
	};
}

void state_record_write_result(struct state_position *position, const struct state_target *target,
			       uint64_t generation, int result)
{
	position->dir_synced = result >= 0;
	if (result < 0)
		return;
	position->confirmed = generation;
	position->slot = target->slot;
}

int state_file_create(const struct store_io *io, const struct durable_state *state, uint64_t base)
{
	_cleanup_(store_file_close) struct store_file file = {.io = io, .fd = -1};
	uint8_t slot[STATE_SLOT_BYTES];
	int r;

	r = open_state_file(io, STATE_FILE_NEW, O_RDWR | O_CREAT | O_TRUNC, &file);
	if (r < 0)
		return r;
	state_encode_slot(state, base, slot);
	for (unsigned int i = 0; r >= 0 && i < STATE_SLOTS; i++)
		r = store_io_write(io, file.fd, slot, sizeof slot, slot_offset(i));
	return r < 0 ? r : store_io_commit_rename(io, file.fd, STATE_FILE_NEW, STATE_FILE);
}

int state_file_write(const struct store_io *io, const struct state_target *target,
		     const struct durable_state *state)
{
	_cleanup_(store_file_close) struct store_file file = {.io = io, .fd = -1};
	uint8_t slot[STATE_SLOT_BYTES];
	uint64_t size;
	int r;

	r = open_state_file(io, STATE_FILE, O_RDWR, &file);
	if (r == -ENOENT)
		return state_file_create(io, state, target->base);
	if (r < 0)
		return r;
	r = io->size(io->userdata, file.fd, &size);
	if (r < 0)
		return r;
	if (size != STATE_FILE_BYTES)
		/*
		 * Another program has changed the file's size, so it is not safe to write the
		 * node's state to it.
		 */
		return -EBADMSG;
	state_encode_slot(state, target->base, slot);
	r = store_io_write(io, file.fd, slot, sizeof slot, slot_offset(target->slot));
	if (r < 0)
		return r;
	r = io->sync(io->userdata, file.fd);
	if (r < 0 || !target->sync_directory)
		return r;
	return io->sync_directory(io->userdata);
}

int state_file_resync_slot(const struct store_io *io, struct state_position *position)
{
	_cleanup_(store_file_close) struct store_file file = {.io = io, .fd = -1};
	uint8_t slot[STATE_SLOT_BYTES];
	int r;

	r = open_state_file(io, STATE_FILE, O_RDWR, &file);
	if (r < 0)
		return r;
	r = store_io_read(io, file.fd, slot, sizeof slot, slot_offset(position->slot));
	if (r < 0)
		return r;
	r = store_io_write(io, file.fd, slot, sizeof slot, slot_offset(position->slot));
	if (r < 0)
		return r;
	r = io->sync(io->userdata, file.fd);
	if (r < 0)
		return r;
	r = io->sync_directory(io->userdata);
	position->dir_synced = r >= 0;
	return r;
}

static const uint8_t *slot_in_image(const uint8_t *file, unsigned int slot)
{
	return file + slot_offset(slot);
}

static int check_slot_usable(unsigned int slot, const struct slot_info *info,
			     char error[STORE_ERROR_SIZE])
{
	bool old = info->version < STATE_VERSION_NO_SITES;

	if (info->condition == SLOT_DAMAGED)
		return store_error(error, -EBADMSG,
				   "the state file '" STATE_FILE "' is damaged: slot %u, sector %u "
				   "(byte %zu), wrong checksum." HOW_TO_RECOVER,
				   slot, info->sector,
				   (size_t)slot_offset(slot) +
					   (size_t)info->sector * STATE_SECTOR_BYTES);
	if (info->condition == SLOT_UNSUPPORTED)
		return store_error(error, -EBADMSG,
				   "the state file '" STATE_FILE "' was written by %s version of "
				   "Holdfast (format %" PRIu32 "), which " HOLDFAST_VERSION
				   " cannot read. Install %s",
				   old ? "an older" : "a newer", info->version,
				   old ? "the version that wrote it, then upgrade through an "
					 "intermediate version"
				       : "the version that wrote it, or a newer one");
	return 0;
}

/*
 * Chooses the slot of the state file that holds the newest completely written state, and stores its
 * index in *ret. Returns 0, or -EBADMSG with a message if the file is damaged.
 */
static int choose_newest_slot(const uint8_t *image, unsigned int *ret, char error[STORE_ERROR_SIZE])
{
	struct slot_info info[STATE_SLOTS];
	unsigned int valid_slot;

	for (unsigned int i = 0; i < STATE_SLOTS; i++) {
		int r;

		state_slot_inspect(slot_in_image(image, i), &info[i]);
		r = check_slot_usable(i, &info[i], error);
		if (r < 0)
			return r;
	}
	if (info[0].condition == SLOT_TORN && info[1].condition == SLOT_TORN)
		return store_error(
			error, -EBADMSG,
			"the state file '" STATE_FILE
			"' is damaged: both slots contain incomplete writes." HOW_TO_RECOVER);
	if (info[0].condition == SLOT_VALID && info[1].condition == SLOT_VALID) {
		if (info[0].generation == info[1].generation &&
		    memcmp(slot_in_image(image, 0), slot_in_image(image, 1), STATE_SLOT_BYTES) != 0)
			return store_error(
				error, -EBADMSG,
				"the state file '" STATE_FILE
				"' is damaged: the two slots differ but both have generation "
				"%" PRIu64 "." HOW_TO_RECOVER,
				info[0].generation);
		*ret = info[1].generation > info[0].generation;
		return 0;
	}
	valid_slot = info[1].condition == SLOT_VALID;
	if (info[valid_slot ^ 1U].base > info[valid_slot].generation)
		return store_error(error, -EBADMSG,
				   "the state file '" STATE_FILE "' is damaged: generation "
				   "%" PRIu64 " is lost, and slot %u contains generation %" PRIu64
				   "." HOW_TO_RECOVER,
				   info[valid_slot ^ 1U].base, valid_slot,
				   info[valid_slot].generation);
	*ret = valid_slot;
	return 0;
}

static int read_state_image(const struct store_io *io, uint8_t *ret, char error[STORE_ERROR_SIZE])
{
	_cleanup_(store_file_close) struct store_file file = {.io = io, .fd = -1};
	uint64_t size;
	int r;

	r = open_state_file(io, STATE_FILE, O_RDONLY, &file);
	if (r == -ENOENT)
		return 0;
	if (r == -EINVAL || r == -ELOOP)
		return store_error(error, r,
				   "the state file '" STATE_FILE "' is not a regular file");
	if (r >= 0)
		r = io->size(io->userdata, file.fd, &size);
	if (r < 0)
		return store_error(error, r, "cannot open the state file '" STATE_FILE "': %s",
				   strerror(-r));
	if (size != STATE_FILE_BYTES)
		return store_error(error, -EBADMSG,
				   "the state file '" STATE_FILE "' is damaged: it has %" PRIu64
				   " bytes, not %d." HOW_TO_RECOVER,
				   size, STATE_FILE_BYTES);
	r = store_io_read(io, file.fd, ret, size, 0);
	if (r < 0)
		return store_error(
			error, r, "cannot read the state file '" STATE_FILE "': %s." HOW_TO_RECOVER,
			strerror(-r));
	return 1;
}

int state_file_load(const struct store_io *io, struct durable_state *ret,
		    struct state_position *ret_position, char error[STORE_ERROR_SIZE])
{
	_cleanup_free_ uint8_t *image = malloc(STATE_FILE_BYTES);
	unsigned int slot = 0;
	int r;

	if (!image)
		return store_error(error, -ENOMEM,
				   "the state file '" STATE_FILE "': out of memory");
	r = read_state_image(io, image, error);
	if (r == 0) {
		memset(ret, 0, sizeof *ret);
		if (ret_position)
			memset(ret_position, 0, sizeof *ret_position);
	}
	if (r <= 0)
		return r;
	r = choose_newest_slot(image, &slot, error);
	if (r < 0)
		return r;
	r = state_decode_slot(slot_in_image(image, slot), ret);
	/* This should not happen, because choose_newest_slot() has validated the slot. */
	if (r < 0)
		return store_error(error, r, "the state file '" STATE_FILE "' is damaged");
	if (ret_position)
		*ret_position = (struct state_position){.confirmed = ret->generation, .slot = slot};
	return 1;
}
