/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Long answers are made in pieces, one a turn, in turn with those for other clients. */
#include "agent/api/answer.h"
#include "tests/unit/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- the client ---- */

struct ctl_call {
	char *text; /* of the last reply's parameters, or the name of the error */
	bool ended;
};

static void end(struct ctl_call *call, char *text)
{
	assert_false(call->ended);
	free(call->text);
	call->text = text;
	call->ended = true;
}

void ctl_reply_message(struct ctl_call *call, char *message, size_t n)
{
	size_t head = strlen(CTL_REPLY_HEAD), tail = sizeof CTL_REPLY_TAIL;

	assert_true(n > head + tail && message[n - 1] == '\0' && message[n - 2] == '}');
	assert_memory_equal(message, CTL_REPLY_HEAD, head);
	message[n - tail] = '\0';
	end(call, strdup(message + head));
	free(message);
}

void ctl_reply(struct ctl_call *call, json_t *parameters)
{
	assert_non_null(parameters);
	end(call, json_dumps(parameters, JSON_COMPACT));
	json_decref(parameters);
}

void ctl_reply_error(struct ctl_call *call, const char *error, json_t *parameters)
{
	json_decref(parameters);
	end(call, strdup(error));
}

void ctl_reply_invalid(struct ctl_call *call, const char *parameter)
{
	end(call, strdup(parameter));
}

/* ---- an answer of rows ---- */

#define ROWS 5

struct rows {
	struct ctl_answer answer;
	int next;
};

static enum answer_state add_row(struct api *api, struct ctl_answer *answer)
{
	struct rows *rows = (struct rows *)answer;

	(void)api;
	answer_add_text(answer, rows->next ? "," : "{\"rows\":[");
	answer_add_json(answer, json_integer(rows->next++));
	if (rows->next < ROWS)
		return ANSWER_MORE;
	answer_add_text(answer, "]}");
	return answer_reply(answer);
}

static void begin_anew(struct ctl_answer *answer)
{
	((struct rows *)answer)->next = 0;
}

static const struct answer_kind kind = {.piece = add_row, .restart = begin_anew};
static const char whole[] = "{\"rows\":[0,1,2,3,4]}";

/* ---- fixture ---- */

static int setup(void **state)
{
	struct api *api = calloc(1, sizeof *api);

	assert_non_null(api);
	api->host = calloc(1, sizeof *api->host);
	assert_non_null(api->host);
	assert_true(sd_event_new(&api->host->event) >= 0);
	assert_int_equal(answers_new(api, &api->answers), 0);
	*state = api;
	return 0;
}

static int teardown(void **state)
{
	struct api *api = *state;

	api->answers = answers_free(api);
	sd_event_unref(api->host->event);
	free(api->host);
	free(api);
	return 0;
}

static void ask(struct api *api, struct ctl_call *call)
{
	const struct rows first = {0};

	answers_begin(api, call, &kind, &first, sizeof first);
}

static void run_turns(struct api *api, int n)
{
	for (int i = 0; i < n; i++)
		assert_true(sd_event_run(api->host->event, 0) > 0);
}

/* Until there is nothing to do. */
static void run_all(struct api *api)
{
	while (sd_event_run(api->host->event, 0) > 0)
		;
}

/* ---- tests ---- */

TEST(turns, setup, teardown)
{
	struct api *api = *state;
	struct ctl_call a = {0}, b = {0};

	ask(api, &a);
	ask(api, &b);
	run_turns(api, 2 * ROWS - 2);
	assert_false(a.ended || b.ended);
	run_turns(api, 2);
	assert_string_equal(a.text, whole);
	assert_string_equal(b.text, whole);
	run_all(api);
	free(a.text);
	free(b.text);
	a = b = (struct ctl_call){0};
	ask(api, &a); /* after a rest */
	run_all(api);
	assert_string_equal(a.text, whole);
	free(a.text);
}

/* What was begun with the old configuration begins anew, and is whole. */
TEST(restart, setup, teardown)
{
	struct api *api = *state;
	struct ctl_call call = {0};

	ask(api, &call);
	run_turns(api, ROWS - 1);
	answers_restart(api);
	run_turns(api, ROWS - 1);
	assert_false(call.ended);
	run_all(api);
	assert_string_equal(call.text, whole);
	free(call.text);
}

TEST(gone, setup, teardown)
{
	struct api *api = *state;
	struct ctl_call call = {0}, other = {0};

	ask(api, &call);
	run_turns(api, 1);
	assert_false(answers_gone(api, &other));
	assert_true(answers_gone(api, &call));
	run_all(api);
	assert_false(call.ended);
}
