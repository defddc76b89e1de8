/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests power commands and readings on a virtual clock, against devices that report false success,
 * hang, switch back on, or fail.
 */
#include "fence/agents/power_sequence.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#define SEC	USEC_PER_SEC
#define FOREVER (3600 * SEC)

/* A simulated machine and its power controller. */
struct machine {
	ha_time now;
	bool on;
	bool obeys;		 /* The controller executes the commands that it accepts. */
	bool rejects;		 /* The controller rejects commands with a transient error. */
	bool no_password;	 /* The controller rejects everything with a permanent error. */
	uint64_t off_after;	 /* Delay of a power-off, in microseconds. */
	uint64_t on_again_after; /* Power returns after this delay; 0 means never. */
	ha_time off_at, on_at;
	uint64_t session_us;   /* Duration of each session. */
	uint64_t silent_until; /* The device does not respond before this time. */
	unsigned int unknown;  /* Number of readings that return neither on nor off. */
	unsigned int commands, readings, fail_readings;
	unsigned int fail_at; /* Number of the reading that is lost. */
	bool no_privilege;    /* Readings are permitted, but commands are not. */
	enum fence_power_command last;
	bool reads_off_once; /* The first reading wrongly reports off. */
};

static void apply_due_power_changes(struct machine *m)
{
	if (ha_time_reached(m->off_at, m->now)) {
		m->on = false;
		m->on_at = m->on_again_after ? ha_time_add(m->off_at, m->on_again_after)
					     : HA_TIME_NEVER;
		m->off_at = HA_TIME_NEVER;
	}
	if (ha_time_reached(m->on_at, m->now)) {
		m->on = true;
		m->on_at = HA_TIME_NEVER;
	}
}

static int simulate_session(struct machine *m, ha_time until, struct fence_error *error)
{
	if (m->now.us < m->silent_until) {
		m->now = ha_time_min(ha_time_add(m->now, 5 * SEC), ha_time_max(until, m->now));
		return fence_set_error(error, false, "timed out");
	}
	m->now = ha_time_add(m->now, m->session_us);
	apply_due_power_changes(m);
	return m->no_password ? fence_set_error(error, true, "wrong password") : 0;
}

static int fake_send_command(void *device, enum fence_power_command order, ha_time until,
			     struct fence_error *error)
{
	struct machine *m = device;
	int r = simulate_session(m, until, error);

	if (r < 0)
		return r;
	m->commands++;
	if (m->no_privilege)
		return fence_set_error(error, true, "no privilege");
	m->last = order;
	if (m->rejects)
		return fence_set_error(error, false, "refused");
	if (!m->obeys)
		return 0;
	if (order == FENCE_CMD_ON)
		m->on_at = m->now;
	else if (order != FENCE_CMD_RESET && order != FENCE_CMD_DIAG)
		m->off_at = ha_time_add(m->now, m->off_after);
	apply_due_power_changes(m);
	return 0;
}

static int fake_read_power(void *device, ha_time until, enum fence_power *ret,
			   struct fence_error *error)
{
	struct machine *m = device;
	int r = simulate_session(m, until, error);

	if (r < 0)
		return r;
	m->readings++;
	if (m->readings == m->fail_at)
		return fence_set_error(error, false, "lost");
	if (m->fail_readings > 0 && m->fail_readings-- > 0)
		return fence_set_error(error, false, "lost");
	if (m->unknown > 0 && m->unknown-- > 0)
		return 0;
	*ret = m->on && !(m->reads_off_once && m->readings == 1) ? FENCE_POWER_ON : FENCE_POWER_OFF;
	return 0;
}

static const struct fence_driver driver = {
	.name = "machine", .read = fake_read_power, .send_command = fake_send_command};

static ha_time machine_now(void *userdata)
{
	return ((struct machine *)userdata)->now;
}

static void machine_sleep(void *userdata, uint64_t us)
{
	struct machine *m = userdata;

	assert_true(us > 0);
	m->now = ha_time_add(m->now, us);
	apply_due_power_changes(m);
}

static struct machine healthy_machine(void)
{
	return (struct machine){
		.now = {1000 * SEC},
		.on = true,
		.obeys = true,
		.off_at = HA_TIME_NEVER,
		.on_at = HA_TIME_NEVER,
		.session_us = SEC / 100,
	};
}

static struct fence_sequence make_power_sequence(struct machine *m)
{
	return (struct fence_sequence){
		.driver = &driver,
		.device = m,
		.timing = {.power_timeout_us = 20 * SEC,
			   .poll_us = SEC / 4,
			   .fail_us = SEC,
			   .confirm_us = SEC / 2,
			   .repeat_on_us = 5 * SEC,
			   .retry_on = 1},
		.now = machine_now,
		.sleep = machine_sleep,
		.userdata = m,
	};
}

TEST(healthy_device_confirms_off_and_on)
{
	struct machine m = healthy_machine();
	struct fence_sequence act = make_power_sequence(&m);
	struct fence_error error;

	assert_int_equal(fence_sequence_power_off(&act, FENCE_CMD_OFF, &error),
			 FENCE_CONFIRMED_OFF);
	assert_int_equal(m.commands, 1);
	assert_int_equal(m.readings, 2);
	assert_true(m.now.us < 1001 * SEC);
	assert_true(fence_sequence_power_on(&act, &error) == 0 && m.on);
	assert_int_equal(m.commands, 2);
}

TEST(delayed_off_is_confirmed)
{
	struct machine m = healthy_machine();
	struct fence_sequence act = make_power_sequence(&m);
	struct fence_error error;

	m.off_after = 4 * SEC;
	assert_int_equal(fence_sequence_power_off(&act, FENCE_CMD_OFF, &error),
			 FENCE_CONFIRMED_OFF);
	assert_true(m.now.us >= 1004 * SEC && m.now.us < 1006 * SEC && m.commands == 1);
}

/*
 * A slow device receives only one "off" command. If the device queued a second "off", it could
 * execute that command while the node is booting.
 */
TEST(slow_device_gets_one_off)
{
	struct machine m = healthy_machine();
	struct fence_sequence act = make_power_sequence(&m);
	struct fence_error error;

	act.timing.power_timeout_us = 40 * SEC;
	m.off_after = 25 * SEC;
	assert_int_equal(fence_sequence_power_off(&act, FENCE_CMD_OFF, &error),
			 FENCE_CONFIRMED_OFF);
	assert_int_equal(m.commands, 1);
}

static void sleep_until_obedient(void *userdata, uint64_t us)
{
	struct machine *m = userdata;

	machine_sleep(m, us);
	m->obeys = m->now.us >= 1010 * SEC;
}

/*
 * An "on" command that has no effect is repeated before the first attempt times out, because the
 * daemon kills the fence agent at that timeout.
 */
TEST(ignored_on_is_repeated)
{
	struct machine m = healthy_machine();
	struct fence_sequence act = make_power_sequence(&m);
	struct fence_error error;

	act.sleep = sleep_until_obedient;
	m.on = m.obeys = false;
	assert_int_equal(fence_sequence_power_on(&act, &error), 0);
	assert_true(m.on && m.now.us < 1016 * SEC);
}

/*
 * The device reports success but stays on. It gets one command, and the attempt ends unconfirmed at
 * the timeout.
 */
TEST(ignored_off_is_not_confirmed)
{
	struct machine m = healthy_machine();
	struct fence_sequence act = make_power_sequence(&m);
	struct fence_error error;

	m.obeys = false;
	assert_int_equal(fence_sequence_power_off(&act, FENCE_CMD_OFF, &error),
			 FENCE_NOT_CONFIRMED);
	assert_non_null(strstr(error.text, "accepted, but power is on"));
	assert_int_equal(m.commands, 1);
	assert_true(m.now.us >= 1020 * SEC && m.now.us < 1021 * SEC);
}

/*
 * After every "off" command, the power returns before the second status reading. The power-off must
 * not be confirmed.
 */
TEST(brief_off_is_not_confirmed)
{
	struct machine m = healthy_machine();
	struct fence_sequence act = make_power_sequence(&m);
	struct fence_error error;

	m.on_again_after = SEC / 4;
	assert_int_equal(fence_sequence_power_off(&act, FENCE_CMD_OFF, &error),
			 FENCE_NOT_CONFIRMED);
	assert_non_null(strstr(error.text, "then on again"));
	assert_true(m.commands > 10);
}

/* A single "off" reading is not enough, because it may be wrong. */
TEST(one_off_reading_is_not_enough)
{
	struct machine m = healthy_machine();
	struct fence_sequence act = make_power_sequence(&m);
	struct fence_error error;

	m.obeys = false;
	m.reads_off_once = true;
	assert_int_equal(fence_sequence_power_off(&act, FENCE_CMD_OFF, &error),
			 FENCE_NOT_CONFIRMED);
}

/* Two "off" readings with a lost reading between them do not count as consecutive. */
TEST(off_readings_must_be_consecutive)
{
	struct machine m = healthy_machine();
	struct fence_sequence act = make_power_sequence(&m);
	struct fence_error error;
	enum fence_power power = FENCE_POWER_UNKNOWN;

	assert_int_equal(fence_sequence_power_off(&act, FENCE_CMD_OFF, &error),
			 FENCE_CONFIRMED_OFF);
	m.readings = 0;
	m.fail_at = 2;
	assert_int_equal(fence_sequence_power_off(&act, FENCE_CMD_OFF, &error),
			 FENCE_CONFIRMED_OFF);
	assert_int_equal(m.readings, 4);
	m.fail_readings = 1;
	assert_true(fence_sequence_read_power(&act, &power, &error) < 0 &&
		    power == FENCE_POWER_UNKNOWN);
}

TEST(unresponsive_device_is_retried)
{
	struct machine m = healthy_machine();
	struct fence_sequence act = make_power_sequence(&m);
	struct fence_error error;

	m.silent_until = FOREVER;
	m.on = false; /* The machine is off, but that cannot be confirmed. */
	assert_int_equal(fence_sequence_power_off(&act, FENCE_CMD_OFF, &error),
			 FENCE_NOT_CONFIRMED);
	assert_non_null(strstr(error.text, "timed out"));
	assert_true(m.now.us >= 1020 * SEC && m.now.us <= 1022 * SEC);
	m = healthy_machine();
	m.silent_until = 1008 * SEC; /* The device was only booting. */
	assert_int_equal(fence_sequence_power_off(&act, FENCE_CMD_OFF, &error),
			 FENCE_CONFIRMED_OFF);
}

TEST(permanent_errors_are_not_retried)
{
	struct machine m = healthy_machine();
	struct fence_sequence act = make_power_sequence(&m);
	struct fence_error error;

	m.no_password = true;
	assert_int_equal(fence_sequence_power_off(&act, FENCE_CMD_OFF, &error),
			 FENCE_NOT_CONFIRMED);
	assert_string_equal(error.text, "wrong password");
	assert_true(m.now.us < 1001 * SEC);
	assert_true(fence_sequence_power_on(&act, &error) < 0);
	assert_true(m.now.us < 1001 * SEC);
	m = healthy_machine();
	m.no_privilege = true;
	assert_int_equal(fence_sequence_power_off(&act, FENCE_CMD_OFF, &error),
			 FENCE_NOT_CONFIRMED);
	assert_string_equal(error.text, "no privilege");
	assert_true(m.now.us < 1001 * SEC);
}

/*
 * A BMC rejects "off" if the machine is already off, so the result depends on the status readings
 * and not on the command's error.
 */
TEST(readings_decide_if_off_is_rejected)
{
	struct machine m = healthy_machine();
	struct fence_sequence act = make_power_sequence(&m);
	struct fence_error error;

	m.rejects = true;
	m.on = false;
	assert_int_equal(fence_sequence_power_off(&act, FENCE_CMD_OFF, &error),
			 FENCE_CONFIRMED_OFF);
	m.on = true;
	assert_int_equal(fence_sequence_power_off(&act, FENCE_CMD_OFF, &error),
			 FENCE_NOT_CONFIRMED);
	assert_non_null(strstr(error.text, "not confirmed off after 20 s: refused"));
}

/* A status reply that contains no power state does not confirm the power-off. */
TEST(unknown_state_is_not_confirmed)
{
	struct machine m = healthy_machine();
	struct fence_sequence act = make_power_sequence(&m);
	struct fence_error error;

	m.unknown = 1000;
	assert_int_equal(fence_sequence_power_off(&act, FENCE_CMD_OFF, &error),
			 FENCE_NOT_CONFIRMED);
	assert_non_null(strstr(error.text, "neither on nor off"));
}

TEST(soft_off_and_power_cycle)
{
	struct machine m = healthy_machine();
	struct fence_sequence act = make_power_sequence(&m);
	struct fence_error error;

	m.off_after = 12 * SEC;
	assert_int_equal(fence_sequence_power_off(&act, FENCE_CMD_SOFT, &error),
			 FENCE_CONFIRMED_OFF);
	/* The power button is pressed only once. */
	assert_true(m.commands == 1 && m.last == FENCE_CMD_SOFT);
	m = healthy_machine();
	m.on_again_after = SEC;
	assert_int_equal(fence_sequence_power_off(&act, FENCE_CMD_CYCLE, &error),
			 FENCE_CONFIRMED_OFF);
	assert_int_equal(m.commands, 1);
	m = healthy_machine();
	/* An "off" reading followed by an "on" reading shows that the machine lost power. */
	m.on_again_after = SEC / 3;
	assert_int_equal(fence_sequence_power_off(&act, FENCE_CMD_CYCLE, &error),
			 FENCE_CONFIRMED_OFF);
	m = healthy_machine();
	m.obeys = false;
	assert_int_equal(fence_sequence_power_off(&act, FENCE_CMD_CYCLE, &error),
			 FENCE_NOT_CONFIRMED);
	assert_non_null(strstr(error.text, "did not report power off"));
}

TEST(reset_and_on)
{
	struct machine m = healthy_machine();
	struct fence_sequence act = make_power_sequence(&m);
	struct fence_error error;

	assert_int_equal(fence_sequence_send_unconfirmed(&act, FENCE_CMD_RESET, &error), 0);
	assert_true(m.commands == 1 && m.last == FENCE_CMD_RESET && m.readings == 1);
	m.rejects = true;
	assert_true(fence_sequence_send_unconfirmed(&act, FENCE_CMD_DIAG, &error) < 0);
	m = healthy_machine();
	/* The device ignores "on", so there are two attempts of power_timeout each. */
	m.on = m.obeys = false;
	assert_true(fence_sequence_power_on(&act, &error) < 0);
	assert_true(m.now.us >= 1040 * SEC && m.now.us < 1042 * SEC && m.commands >= 8);
	assert_non_null(strstr(error.text, "power is still off"));
}
