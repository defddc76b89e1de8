/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/peers/steps.h"

#include "include/ctl.h"
#include "include/status.h"
#include "util/time.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define STEP_TIMEOUT_US (30 * USEC_PER_SEC)
#define FIELDS		5
#define COPIES		2 /* of a volume */

struct line {
	char *field[FIELDS]; /* NODE STEP ID NAME FORCE */
};

struct step {
	struct line line;
	int what;
	struct ctl_client *client; /* it is under way there */
};

static int fail(const struct step *step, int r, const char *text, char why[STEPS_WHY])
{
	const json_t *error = step->client ? ctl_client_error_parameters(step->client) : NULL;
	const char *message = json_string_value(json_object_get(error, "message"));

	if (r == -EREMOTEIO && message)
		text = message;
	(void)snprintf(why, STEPS_WHY, "%s: %s", step->line.field[0],
		       text && *text ? text : strerror(-r));
	return r;
}

static int begin(const char *socket, struct step *step, char why[STEPS_WHY])
{
	char *const *field = step->line.field;
	char error[CTL_HOST_ERROR_SIZE] = "";
	json_t *parameters;
	int r = ctl_client_connect_host(socket, field[0], error, &step->client);

	if (r < 0)
		return fail(step, r, error, why);
	parameters = json_pack("{s:I, s:s, s:b}", "volume", (json_int_t)strtoul(field[2], NULL, 10),
			       "step", steps_word((enum volume_order_kind)step->what), "force",
			       field[4][0] == '1');
	if (strcmp(field[3], "-") != 0)
		(void)json_object_set_new(parameters, "name", json_string(field[3]));
	r = ctl_client_call_more(step->client, "VolumeStep", parameters);
	return r < 0 ? fail(step, r, NULL, why) : 0;
}

static bool read_line(char **text, struct line *line)
{
	char *rest = strsep(text, "\n");

	for (size_t i = 0; i < FIELDS; i++) {
		line->field[i] = strsep(&rest, " ");
		if (!line->field[i] || !*line->field[i])
			return false;
	}
	return true;
}

struct run {
	const char *socket;
	char *why; /* of the first failure */
	int worst;
	bool held;
	struct line made[COPIES]; /* snapshots */
	size_t n_made;
	json_int_t checked_wall_us; /* the snapshot of the last check was made then; 0: none was */
};

static void note(struct run *run, int r, const char *why)
{
	if (r >= 0 || run->worst < 0)
		return;
	run->worst = r;
	(void)snprintf(run->why, STEPS_WHY, "%s", why);
}

/* Rule U14b: either node may be the one that writes it back. */
static int compare(struct run *run, const struct step *step, char why[STEPS_WHY])
{
	json_int_t id = strtoll(step->line.field[2], NULL, 10), before = run->checked_wall_us;
	const json_t *snapshot;
	json_t *reply = NULL;
	int r = ctl_client_call(step->client, "VolumeSnapshots", json_pack("{s:b}", "own", 1),
				STEP_TIMEOUT_US, &reply);

	if (r < 0)
		return fail(step, r, NULL, why);
	field_each (snapshot, reply, "snapshots")
		if (field_integer(snapshot, "id") == id &&
		    field_is(snapshot, "name", step->line.field[3]))
			run->checked_wall_us = field_integer(snapshot, "created_wall_us");
	json_decref(reply);
	if (before && llabs(run->checked_wall_us - before) > VOLUME_SNAPSHOT_APART_US)
		return fail(
			step, -ENOTUNIQ,
			"its snapshot of this name is of another time than that of the other copy",
			why);
	return 0;
}

/* Waits for the end of a step that is under way, if it is. */
static void finish(struct run *run, struct step *step)
{
	char why[STEPS_WHY] = "";
	json_t *reply = NULL;
	int r;

	if (!step->client)
		return;
	r = ctl_client_next(step->client, STEP_TIMEOUT_US, &reply);
	json_decref(reply);
	if (r < 0)
		note(run, fail(step, r, NULL, why), why);
	else if (step->what == VOLUME_CHECK)
		note(run, compare(run, step, why), why);
	step->client = ctl_client_free(step->client);
	run->held |= r >= 0 && step->what == VOLUME_HOLD;
	/* without an answer it may have been made */
	if (r != -EREMOTEIO && step->what == VOLUME_SNAPSHOT && run->n_made < COPIES)
		run->made[run->n_made++] = step->line;
}

static void begin_noted(struct run *run, struct step *step)
{
	char why[STEPS_WHY] = "";

	int r = begin(run->socket, step, why);

	note(run, r, why);
	if (r < 0)
		step->client = ctl_client_free(step->client);
}

/* A snapshot that only some copies have, or that is not of one moment, is none: its name would be
 * taken, and somebody might rely on it. */
static void take_back(struct run *run)
{
	while (run->n_made > 0) {
		struct step step = {.line = run->made[--run->n_made],
				    .what = VOLUME_SNAPSHOT_REMOVE};

		begin_noted(run, &step);
		finish(run, &step);
	}
}

int steps_run(const char *socket, bool part, char *text, char why[STEPS_WHY])
{
	struct run run = {.socket = socket, .why = why};
	struct step before = {.what = -1}; /* a snapshot that is being made */
	struct line line;

	while (read_line(&text, &line)) {
		struct step step = {.line = line, .what = steps_find(line.field[1])};

		if (step.what == VOLUME_GO_ON)
			finish(&run, &before);
		/* a volume that is held goes on in any case; nothing else does after a failure */
		if (run.worst < 0 && !(step.what == VOLUME_GO_ON && run.held) &&
		    !(step.what == VOLUME_SNAPSHOT && part))
			continue;
		begin_noted(&run, &step);
		if (step.client && step.what == VOLUME_SNAPSHOT && !before.client) {
			before = step;
			continue;
		}
		finish(&run, &step);
		finish(&run, &before);
	}
	finish(&run, &before);
	if (run.worst < 0 && !part)
		take_back(&run);
	return run.worst;
}
