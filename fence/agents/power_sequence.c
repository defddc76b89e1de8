/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Sends power commands, and confirms their effect by readings.
 *
 *           command             read off           read off again
 *   begin -----------> reading ----------> seen ------------------> CONFIRMED_OFF
 *                         ^                  |
 *                         +------------------+ on, or no reply: start counting again
 *
 * The result is NOT_CONFIRMED at the end of power_timeout, or after a permanent error.
 * The reply to a command never confirms anything, and a missing reply is not a reading.
 */
#include "fence/agents/power_sequence.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

/* consecutive readings of off, each in its own session, that confirm a power-off */
#define READINGS_OFF 2
/* minimum time allowed for a session, even shortly before the deadline */
#define SESSION_MIN_US USEC_PER_SEC

struct off_attempt {
	struct fence_sequence *act;
	enum fence_power_command how;
	ha_time began, until;
	ha_time command_due;
	unsigned int off_readings; /* number of consecutive readings that reported off */
	/* how often the power was read as on again after it was read as off */
	unsigned int flipped;
	bool accepted; /* at least one command was accepted */
};

static ha_time get_current_time(const struct fence_sequence *seq)
{
	return seq->now(seq->userdata);
}

static void print_trace_line(const struct fence_sequence *seq, const char *what, const char *more)
{
	char line[FENCE_ERROR_SIZE + 64];

	if (!seq->trace)
		return;
	(void)snprintf(line, sizeof line, "%s%s%s", what, more[0] ? ": " : "", more);
	seq->trace(seq->userdata, line);
}

static ha_time session_deadline(const struct fence_sequence *seq, ha_time until)
{
	until = ha_time_max(until, ha_time_add(get_current_time(seq), SESSION_MIN_US));
	return seq->end.us ? ha_time_min(until, seq->end) : until;
}

/*
 * Returns the end of a wait that started at `began`, given that the device has answered just now.
 * A slow device thus gets up to `limit_us`, and a silent one only power_timeout (X40).
 */
static ha_time wait_deadline(const struct fence_sequence *seq, ha_time began, uint64_t limit_us)
{
	const uint64_t timeout_us = seq->timing.power_timeout_us;
	uint64_t total_us = MAX(limit_us, timeout_us);

	if (seq->end.us) {
		uint64_t left_us = ha_time_since(seq->end, began);

		/* The last reading needs time too. */
		total_us = MIN(total_us, left_us - MIN(SESSION_MIN_US, left_us / 10));
	}
	return ha_time_min(ha_time_add(get_current_time(seq), timeout_us),
			   ha_time_add(began, total_us));
}

/* Returns the length of a wait for messages, in seconds with one decimal. */
static double seconds_between(ha_time began, ha_time until)
{
	uint64_t tenths = (ha_time_since(until, began) + USEC_PER_SEC / 20) / (USEC_PER_SEC / 10);

	return (double)tenths / 10;
}

static void sleep_within_deadline(const struct fence_sequence *seq, uint64_t us, ha_time until)
{
	uint64_t left = ha_time_since(until, get_current_time(seq));

	if (us > left)
		us = left;
	if (us > 0)
		seq->sleep(seq->userdata, us);
}

static int send_power_command(const struct fence_sequence *seq, enum fence_power_command command,
			      ha_time until, struct fence_error *error)
{
	static const char *const names[] = {
		[FENCE_CMD_OFF] = "command off",     [FENCE_CMD_ON] = "command on",
		[FENCE_CMD_RESET] = "command reset", [FENCE_CMD_CYCLE] = "command cycle",
		[FENCE_CMD_DIAG] = "command diag",   [FENCE_CMD_SOFT] = "command soft",
	};
	int r;

	error->final = false;
	r = seq->driver->send_command(seq->device, command, session_deadline(seq, until), error);
	print_trace_line(seq, names[command], r < 0 ? error->text : "accepted");
	return r;
}

static int read_power_state(const struct fence_sequence *seq, ha_time until,
			    enum fence_power *ret_power, struct fence_error *error)
{
	enum fence_power power = FENCE_POWER_UNKNOWN;
	int r;

	error->final = false;
	r = seq->driver->read(seq->device, session_deadline(seq, until), &power, error);
	if (r >= 0 && power != FENCE_POWER_ON && power != FENCE_POWER_OFF)
		r = fence_set_error(error, false, "the device reported neither on nor off");
	print_trace_line(seq, "state",
			 r < 0			    ? error->text
			 : power == FENCE_POWER_OFF ? "off"
						    : "on");
	if (r < 0)
		return r;
	*ret_power = power;
	return 0;
}

int fence_sequence_read_power(struct fence_sequence *seq, enum fence_power *ret_power,
			      struct fence_error *error)
{
	return read_power_state(seq,
				ha_time_add(get_current_time(seq), seq->timing.power_timeout_us),
				ret_power, error);
}

/*
 * Sends the power-off command if it is due. A rejected command is not fatal by itself, because the
 * node may already be off.
 */
static int send_off_if_due(struct off_attempt *off, struct fence_error *error)
{
	struct fence_sequence *seq = off->act;
	int r;

	if (!ha_time_reached(off->command_due, get_current_time(seq)))
		return 0;
	r = send_power_command(seq, off->how, off->until, error);
	if (r < 0 && error->final)
		return r;
	if (r < 0) {
		off->command_due = get_current_time(seq);
		return 0;
	}
	/*
	 * Do not repeat an accepted command. A slow device queues each command, and the duplicates
	 * would cut the node's power while it boots. A second soft-off or power cycle would undo
	 * the first.
	 */
	off->command_due = HA_TIME_NEVER;
	if (!off->accepted)
		sleep_within_deadline(seq, seq->timing.power_wait_us, off->until);
	off->accepted = true;
	return 0;
}

/*
 * Sends the power-off command if it is due, and reads the power state once. Returns 1 if the node
 * is confirmed to be off, 0 if not yet, or a negative value after a permanent error.
 */
static int poll_for_off_once(struct off_attempt *off, struct fence_error *error)
{
	struct fence_sequence *seq = off->act;
	enum fence_power power;
	int r = send_off_if_due(off, error);

	if (r < 0)
		return r;
	r = read_power_state(seq, off->until, &power, error);
	if (r < 0) {
		off->off_readings = 0;
		return error->final ? r : 0;
	}
	off->until = wait_deadline(seq, off->began, seq->timing.off_limit_us);
	if (power == FENCE_POWER_OFF)
		return ++off->off_readings >= READINGS_OFF || seq->driver->reads_exactly;
	if (off->off_readings > 0 && off->how == FENCE_CMD_CYCLE)
		return 1;
	if (off->off_readings > 0) {
		off->flipped++;
		off->command_due =
			off->how == FENCE_CMD_OFF ? get_current_time(seq) : off->command_due;
	}
	off->off_readings = 0;
	return 0;
}

/* Builds the error message after a timeout, including any error of the last poll. */
static void describe_unconfirmed_off(const struct off_attempt *off, struct fence_error *error)
{
	double seconds = seconds_between(off->began, off->until);
	char last[FENCE_ERROR_SIZE];

	memcpy(last, error->text, sizeof last);
	if (off->flipped > 0)
		(void)fence_set_error(
			error, false,
			"not confirmed off: the device reported off, then on again, %u time%s in "
			"%g s",
			off->flipped, off->flipped == 1 ? "" : "s", seconds);
	else if (off->accepted && last[0] == '\0' && off->how == FENCE_CMD_CYCLE)
		(void)fence_set_error(
			error, false,
			"power-off not confirmed: the power-cycle command was accepted, but the "
			"device did not report power off within %g s",
			seconds);
	else if (off->accepted && last[0] == '\0')
		(void)fence_set_error(
			error, false,
			"not confirmed off: the command was accepted, but power %s after %g s",
			off->off_readings > 0 ? "was reported off only once" : "is on", seconds);
	else
		(void)fence_set_error(error, false, "not confirmed off after %g s: %.250s", seconds,
				      last[0] ? last : "no command was accepted");
}

static uint64_t next_poll_delay_us(const struct off_attempt *off, const struct fence_error *error)
{
	const struct fence_timing *t = &off->act->timing;
	const struct fence_driver *driver = off->act->driver;

	if (off->off_readings > 0 && !t->always_confirm_wait && driver->saw_transition &&
	    driver->saw_transition(off->act->device))
		return 0;
	if (off->off_readings > 0)
		return t->confirm_us;
	return error->text[0] && t->fail_us > t->poll_us ? t->fail_us : t->poll_us;
}

enum fence_confirmation fence_sequence_power_off(struct fence_sequence *seq,
						 enum fence_power_command how,
						 struct fence_error *error)
{
	struct off_attempt off = {
		.act = seq,
		.how = how,
		.began = get_current_time(seq),
		.until = wait_deadline(seq, get_current_time(seq), 0),
		.command_due = get_current_time(seq),
	};

	for (;;) {
		int r;

		error->text[0] = '\0';
		r = poll_for_off_once(&off, error);
		if (r > 0)
			return FENCE_CONFIRMED_OFF;
		if (r < 0)
			return FENCE_NOT_CONFIRMED;
		if (ha_time_reached(off.until, get_current_time(seq)))
			break;
		sleep_within_deadline(seq, next_poll_delay_us(&off, error), off.until);
	}
	describe_unconfirmed_off(&off, error);
	return FENCE_NOT_CONFIRMED;
}

static int attempt_power_on(struct fence_sequence *seq, struct fence_error *error)
{
	const ha_time began = get_current_time(seq);
	ha_time until = wait_deadline(seq, began, 0), again = HA_TIME_NEVER;
	bool accepted = false;

	for (;;) {
		enum fence_power power;
		int r = 0;

		/*
		 * Repeat the command if it has had no effect. Shortly after a power-off, some BMCs
		 * accept a power-on command but ignore it.
		 */
		if (!accepted || ha_time_reached(again, get_current_time(seq))) {
			again = ha_time_add(get_current_time(seq), seq->timing.repeat_on_us);
			r = send_power_command(seq, FENCE_CMD_ON, until, error);
			if (r > 0)
				return 0;
			accepted = r >= 0;
			if (accepted)
				sleep_within_deadline(seq, seq->timing.power_wait_us, until);
			else if (error->final)
				return r;
		}
		r = read_power_state(seq, until, &power, error);
		if (r >= 0 && power == FENCE_POWER_ON)
			return 0;
		if (r < 0 && error->final)
			return r;
		if (r >= 0)
			until = wait_deadline(seq, began, seq->timing.on_limit_us);
		/* Unless the command was accepted, `error` has the reason for that. */
		if (ha_time_reached(until, get_current_time(seq)))
			return r < 0 || !accepted ? -EIO
						  : fence_set_error(error, false,
								    "power is still off after %g s",
								    seconds_between(began, until));
		sleep_within_deadline(seq,
				      (r < 0 || !accepted) &&
						      seq->timing.fail_us > seq->timing.poll_us
					      ? seq->timing.fail_us
					      : seq->timing.poll_us,
				      until);
	}
}

int fence_sequence_power_on(struct fence_sequence *seq, struct fence_error *error)
{
	int r = -1;

	for (unsigned int i = 0; r < 0 && i <= seq->timing.retry_on; i++) {
		r = attempt_power_on(seq, error);
		if (r < 0 && error->final)
			break;
		if (seq->end.us && ha_time_since(seq->end, get_current_time(seq)) <= SESSION_MIN_US)
			break;
	}
	return r;
}

int fence_sequence_send_unconfirmed(struct fence_sequence *seq, enum fence_power_command command,
				    struct fence_error *error)
{
	ha_time until = ha_time_add(get_current_time(seq), seq->timing.power_timeout_us);
	enum fence_power power;
	int r = send_power_command(seq, command, until, error);

	if (r < 0)
		return r;
	sleep_within_deadline(seq, seq->timing.power_wait_us, until);
	return read_power_state(seq, until, &power, error);
}
