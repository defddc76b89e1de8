/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests power actions. A node that has left the cluster to reboot or power off must complete the
 * action without help from other nodes.
 */

#include "agent/daemon/fence/power.h"
#include "tests/unit/context_fixture.h"
#include "tests/unit/test.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/reboot.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <systemd/sd-bus.h>
#include <unistd.h>

#define TEST_TIMEOUT_US (30 * USEC_PER_SEC)

struct fixture {
	struct context_fixture w;
	struct config config;
	struct power power;
	struct core_actions actions;
	char directory[64], command[96];
};

static void step_core(struct fixture *f, enum core_event_type type)
{
	core_step(f->w.host.core, &(struct core_event){.type = type}, clock_boottime(),
		  &f->actions);
}

/* Writes the power command, a script that logs each call and fails until the file `good` exists. */
static void write_power_script(struct fixture *f)
{
	FILE *file;

	(void)snprintf(f->command, sizeof f->command, "%s/power", f->directory);
	file = fopen(f->command, "we");
	assert_non_null(file);
	(void)fprintf(file, "#!/bin/sh\necho $1 >>%s/calls\n[ -e %s/good ]\n", f->directory,
		      f->directory);
	assert_int_equal(fchmod(fileno(file), 0700), 0);
	assert_int_equal(fclose(file), 0);
}

static int setup(void **state)
{
	struct core_config *c = calloc(1, sizeof *c);
	struct fixture *f = calloc(1, sizeof *f);

	assert_true(c && f);
	(void)strcpy(f->directory, "/tmp/hf-power-XXXXXX");
	assert_non_null(mkdtemp(f->directory));
	write_power_script(f);
	f->config.power_command = f->command;
	context_fixture_init(&f->w, &f->config);
	f->power.ctx = &f->w.host;
	c->n_nodes = c->n_links = 1;
	(void)strcpy(c->nodes[0].name, "a");
	c->nodes[0].votes = 1;
	c->interval_us = 100 * USEC_PER_MSEC;
	c->timeout_us = c->lease_us = USEC_PER_SEC;
	assert_int_equal(core_new(c, NULL, NULL, clock_boottime(), &f->w.host.core), 0);
	free(c);
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;
	char command[128];

	context_fixture_done(&f->w);
	(void)snprintf(command, sizeof command, "rm -rf %s", f->directory);
	assert_int_equal(system(command), 0);
	free(f);
	return 0;
}

static void reboot_node(struct fixture *f)
{
	const struct core_action action = {
		.type = CORE_ACTION_POWER,
		.power = {.action = FINAL_REBOOT, .resource = UINT16_MAX, .monitor = UINT16_MAX}};

	power_execute_action(&f->power, &action);
}

static void wait_for_jobs(struct fixture *f)
{
	ha_time until = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);

	while (proc_jobs_count_running(f->w.host.jobs) > 0) {
		assert_true(ha_time_before(clock_boottime(), until));
		assert_true(sd_event_run(f->w.host.event, 10000) >= 0);
	}
}

static const struct event *last_logged_event(const struct fixture *f)
{
	return &f->w.events[f->w.n_events - 1];
}

static bool is_retry_scheduled(const struct fixture *f)
{
	return power_deadline(&f->power).us != HA_TIME_NEVER.us;
}

TEST(failed_reboot_is_retried_with_backoff, setup, teardown)
{
	struct fixture *f = *state;
	char good[96];
	ha_time at;

	step_core(f, CORE_EVENT_LEAVE);
	reboot_node(f);
	wait_for_jobs(f);
	assert_int_equal(last_logged_event(f)->id, EVENT_POWER_FAILED);
	assert_string_equal(last_logged_event(f)->text, "exit status 1");
	assert_int_equal(last_logged_event(f)->arg[2], 10 * USEC_PER_SEC);
	at = power_deadline(&f->power);
	power_retry_if_due(&f->power, at);
	wait_for_jobs(f);
	assert_int_equal(last_logged_event(f)->arg[2], 20 * USEC_PER_SEC);
	(void)snprintf(good, sizeof good, "%s/good", f->directory);
	assert_int_equal(mkdir(good, 0700), 0);
	power_retry_if_due(&f->power, power_deadline(&f->power));
	wait_for_jobs(f);
	assert_false(is_retry_scheduled(f));
	assert_int_equal(f->w.n_events, 3); /* the request and two failures */
}

/*
 * A failed reboot or power-off is not retried once the node has rejoined the cluster, because the
 * action is then obsolete.
 */
TEST(no_retry_while_node_is_member, setup, teardown)
{
	struct fixture *f = *state;

	reboot_node(f);
	wait_for_jobs(f);
	assert_int_equal(last_logged_event(f)->id, EVENT_FINAL_IMPOSSIBLE);
	assert_false(is_retry_scheduled(f));
}

TEST(scheduled_retry_is_dropped_in_a_later_incarnation, setup, teardown)
{
	struct fixture *f = *state;

	step_core(f, CORE_EVENT_LEAVE);
	reboot_node(f);
	wait_for_jobs(f);
	assert_true(is_retry_scheduled(f));
	f->power.incarnation--; /* The node has been started again since the reboot was ordered. */
	power_retry_if_due(&f->power, power_deadline(&f->power));
	assert_int_equal(proc_jobs_count_running(f->w.host.jobs), 0);
	assert_false(is_retry_scheduled(f));
}

/* ---- holdfastd --power, without logind and with writes to a volume blocked ---- */

#define REBOOTED 42
#define NOBODY	 65534

int sd_bus_open_system(sd_bus **)
{
	return -ENOENT;
}

void sync(void)
{
	(void)sleep(2 * TEST_TIMEOUT_US / USEC_PER_SEC);
}

int reboot(int)
{
	_exit(REBOOTED);
}

TEST(reboot_proceeds_if_sync_hangs)
{
	char *argv[] = {(char[]){"--power"}, (char[]){"reboot"}, NULL};
	pid_t pid = fork();
	int status;

	if (pid == 0) {
		(void)alarm(TEST_TIMEOUT_US / USEC_PER_SEC);
		/* Drop privileges, so that no bug can reboot the test machine. */
		/*
		 * EINVAL means that this is root in a user namespace, which cannot reboot the
		 * machine either.
		 */
		if (getuid() == 0 && setuid(NOBODY) < 0 && errno != EINVAL)
			_exit(EXIT_FAILURE);
		_exit(power_main(2, argv));
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(WIFEXITED(status));
	assert_int_equal(WEXITSTATUS(status), REBOOTED);
}
