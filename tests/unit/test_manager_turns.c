/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * How the agent hands questions to the manager (agent/api/manager.c). The tests play the manager
 * and its processes: who gets a turn, and what a client is told when they end or are silent.
 */
#include "tests/unit/api_fakes.h"
#include "util/file.h"
#include "util/log.h"
#include "util/program.h"

#include <errno.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>

#define WIDTH	   4 /* of the lanes of questions */
#define TRIES	   6
#define ORDERS_MAX 32
#define SILENCE_S  20

static struct ctl_call call;

/* ---- the agent ---- */

FAKE(bool, ctl_call_is_oneway)(const struct ctl_call *c)
{
	return c->oneway;
}

FAKE(enum ctl_access, ctl_call_access)(const struct ctl_call *c)
{
	return c->viewer ? CTL_ACCESS_VIEW : CTL_ACCESS_ADMIN;
}

FAKE(const char *, ctl_call_origin)(const struct ctl_call *c)
{
	return c->viewer ? "n2" : NULL;
}

FAKE(int, ctl_call_socket)(const struct ctl_call *)
{
	return api.board_fd; /* any descriptor */
}

FAKE(int, store_events_fd)(const struct store *)
{
	return api.board_fd;
}

static struct event_record newest;

static void record(struct host *, const struct event *event)
{
	newest = (struct event_record){.event = *event, .origin_number = newest.origin_number + 1};
	board_heard(&api, event, &newest);
}

FAKE(uint64_t, store_origin_newest)(const struct store *, uint8_t)
{
	return newest.origin_number;
}

/* The agent hears all that was said. */
static void run(void)
{
	while (sd_event_run(host.event, 0) > 0)
		;
}

/* A turn of the agent, as if it were so much later. */
static void turn_after(unsigned int seconds)
{
	manager_dispatch(api.manager, ha_time_add(clock_boot(), seconds * USEC_PER_SEC));
	run();
}

/* ---- the manager ---- */

static struct {
	bool missing, told_to_end;
	int socket; /* -1: it does not run */
	uint32_t starts;
	proc_done_fn *done;
	void *userdata;
} program;

FAKE(int, program_find)(const char *, char ret[PATH_MAX])
{
	if (program.missing)
		return -ENOENT;
	(void)strcpy(ret, "/proc/self/exe");
	return 0;
}

FAKE(int, proc_job_run)
(struct proc_jobs *, const struct proc_program *p, proc_done_fn *done, void *data)
{
	program.socket = dup(p->input);
	program.done = done;
	program.userdata = data;
	program.told_to_end = false;
	return (int)++program.starts;
}

FAKE(void, proc_job_end)(struct proc_jobs *, uint32_t)
{
	program.told_to_end = true;
}

static void manager_starts(void)
{
	char word;

	turn_after(1);
	assert_int_equal(recv(program.socket, &word, 1, MSG_DONTWAIT), 1); /* with the memory */
	assert_int_equal(send(program.socket, "r", 1, 0), 1);
	run();
}

static void manager_ends(void)
{
	assert_int_equal(close(program.socket), 0);
	program.socket = -1;
	program.done(program.starts, &(struct proc_end){.how = PROC_EXITED}, program.userdata);
	run();
}

static int begin(void **state)
{
	log_set_level(LOG_LEVEL_ERR);
	program.missing = false;
	(void)world_begin(state);
	api.core_fd = api.board_fd;
	host.record = record;
	call = (struct ctl_call){0};
	assert_true(sd_event_new(&host.event) >= 0);
	manager_starts();
	return 0;
}

static int end(void **state)
{
	(void)world_end(state);
	(void)close(program.socket);
	sd_event_unref(host.event);
	return 0;
}

/* ---- its processes ---- */

struct process {
	struct asking;
	int line;
	bool has_client;
	pid_t pid;
};

/* `id` tells it from others. */
static void ask(struct ctl_call *by, enum lane lane, uint32_t id)
{
	manager_ask(api.manager, by, &(struct asking){.lane = (uint8_t)lane, .id = id}, NULL);
}

static bool has_word(int fd)
{
	char byte;

	return recv(fd, &byte, 1, MSG_DONTWAIT | MSG_PEEK) > 0;
}

static void say(const struct process *p, enum word_kind kind, uint64_t number)
{
	const struct word word = {.kind = (uint8_t)kind, .pid = p->pid, .number = number};

	assert_int_equal(send(p->line, &word, sizeof word, MSG_NOSIGNAL), sizeof word);
	run();
}

/* The next question that the manager has got is the one with this `id`. */
static struct process take(uint32_t id)
{
	struct file_parcel parcel;
	struct process p = {0};

	assert_true(file_receive(program.socket, &p, sizeof(struct asking) + strlen("{}"),
				 MSG_DONTWAIT, &parcel) > 0);
	assert_int_equal(p.id, id);
	p.line = parcel.fd[0];
	p.has_client = parcel.n > 1 && close(parcel.fd[1]) == 0;
	p.pid = 0;
	say(&p, WORD_TAKEN, 0);
	return p;
}

static struct process ask_and_take(struct ctl_call *by, enum lane lane)
{
	ask(by, lane, 99);
	return take(99);
}

/* What the agent answers to its last word, if it has by now. */
static bool is_answered(const struct process *p)
{
	uint64_t number;

	return recv(p->line, &number, sizeof number, MSG_DONTWAIT) == sizeof number;
}

static bool is_hung_up(const struct process *p)
{
	char byte;

	return recv(p->line, &byte, 1, MSG_DONTWAIT) == 0;
}

static void dies(struct process p)
{
	assert_int_equal(close(p.line), 0);
	run();
}

static void replies_and_ends(struct process p)
{
	say(&p, WORD_BEGINS, 0);
	say(&p, WORD_ENDS, 0);
	dies(p);
}

#define assert_nothing_asked() assert_false(has_word(program.socket))
#define assert_told(by, part)  assert_non_null(strstr(said(by, "message"), part))

/* ---- lanes ---- */

TEST(who_asks, begin, end)
{
	struct ctl_call viewer = {.viewer = true, .more = true}, oneway = {.oneway = true};
	struct process p = ask_and_take(&call, LANE_ADMIN);

	assert_true(p.has_client && p.admin && !p.more && !p.own && p.from == 0 && p.uid == 1017);
	p = ask_and_take(&viewer, LANE_SHORT);
	assert_true(p.has_client && !p.admin && p.more && p.from == 1);
	p = ask_and_take(NULL, LANE_ORDER);
	assert_true(!p.has_client && !p.admin && p.own);
	p = ask_and_take(&oneway, LANE_ORDER);
	assert_false(p.has_client);
	replies_and_ends(p);
	assert_true(oneway.ended && !oneway.dropped);
}

/* A lane that is full holds up no other one, and who steps aside makes room. */
TEST(widths, begin, end)
{
	static const enum lane lanes[] = {LANE_LONG, LANE_SHORT, LANE_ADMIN};
	struct ctl_call calls[COUNT(lanes)][WIDTH + 2] = {0};
	struct process working[COUNT(lanes)][WIDTH];

	for (size_t l = 0; l < COUNT(lanes); l++) {
		for (uint32_t i = 0; i < WIDTH + 2; i++)
			ask(&calls[l][i], lanes[l], i);
		for (uint32_t i = 0; i < WIDTH; i++)
			working[l][i] = take(i);
		assert_nothing_asked();
	}
	for (size_t l = 0; l < COUNT(lanes); l++) {
		replies_and_ends(working[l][1]);
		assert_true(calls[l][1].ended && !calls[l][1].dropped);
		assert_int_equal(take(WIDTH).lane, lanes[l]);
		assert_nothing_asked();
		say(&working[l][0], WORD_TURN, LANE_ASIDE);
		assert_true(is_answered(&working[l][0]));
		assert_int_equal(take(WIDTH + 1).lane, lanes[l]);
	}
}

/* Of those that wait, the one that was given first comes next. */
TEST(one_change_at_a_time, begin, end)
{
	struct ctl_call calls[3] = {0};
	struct process p[3];

	for (size_t i = 0; i < 3; i++)
		p[i] = ask_and_take(&calls[i], LANE_ORDER);
	assert_false(manager_is_changing(api.manager));
	say(&p[0], WORD_TURN, LANE_CHANGE);
	say(&p[2], WORD_TURN, LANE_CHANGE);
	say(&p[1], WORD_TURN, LANE_CHANGE);
	turn_after(2 * SILENCE_S); /* neither a change nor the wait for one is silence */
	assert_false(program.told_to_end);
	for (size_t i = 0; i < 3; i++) {
		assert_true(manager_is_changing(api.manager));
		for (size_t k = i; k < 3; k++)
			assert_int_equal(is_answered(&p[k]), k == i);
		replies_and_ends(p[i]);
	}
	assert_false(manager_is_changing(api.manager));
}

/* The core is half changed then, and a process could only wait. */
TEST(not_within_a_turn, begin, end)
{
	board_turn_begins(api.board, clock_boot());
	ask(&call, LANE_ADMIN, 1);
	assert_nothing_asked();
	turn_after(0);
	dies(take(1));
}

/* Orders go on without their clients, so the limit of clients is none for them. */
TEST(too_many_orders, begin, end)
{
	struct process first = ask_and_take(&call, LANE_ORDER);

	for (unsigned int i = 1; i <= ORDERS_MAX; i++) {
		assert_true(manager_gone(api.manager, &call));
		ask(&call, LANE_ORDER, i);
		if (i < ORDERS_MAX)
			(void)take(i);
	}
	assert_string_equal(said(&call, "answer"), "busy");
	(void)ask_and_take(NULL, LANE_ORDER); /* those of the agent do not count, */
	call = (struct ctl_call){0};
	command_tell(&api, &call, &(struct command){.kind = REQUEST_GROUP_STOP}); /* nor commands */
	replies_and_ends(take(0));
	replies_and_ends(first);
	(void)ask_and_take(&call, LANE_ORDER);
}

/* ---- a process that ends ---- */

static int64_t found; /* by the manager; -1: there was none */

static void go_on(struct api *, struct ctl_call *by, json_t *parameters, const struct word *word)
{
	found = word ? (int64_t)word->number : -1;
	ctl_reply(by, json_incref(parameters));
}

/* A command that is only checked there comes back, also if all processes for it fail. */
TEST(handed_back, begin, end)
{
	const struct asking asking = {.lane = LANE_ORDER, .command.kind = REQUEST_GROUP_STOP};
	struct process p;

	manager_check(api.manager, &call, &asking, NULL, go_on);
	p = take(0);
	say(&p, WORD_CHECKED, 7);
	assert_true(call.ended && found == 7 && is_hung_up(&p));
	call = (struct ctl_call){0};
	manager_check(api.manager, &call, &asking, NULL, go_on);
	for (unsigned int i = 0; i < TRIES; i++) {
		dies(take(0));
		if (program.told_to_end) {
			manager_ends();
			manager_starts();
		}
	}
	turn_after(0);
	assert_true(call.ended && !call.error && found == -1);
}

/* If it has done nothing, the question is asked again; but not for ever. */
TEST(asked_again, begin, end)
{
	dies(ask_and_take(&call, LANE_ADMIN));
	replies_and_ends(take(99));
	assert_true(call.ended && !call.error && !program.told_to_end);

	call = (struct ctl_call){0};
	ask(&call, LANE_ADMIN, 1);
	for (unsigned int i = 1; i <= TRIES; i++) {
		assert_false(call.ended);
		dies(take(1));
		assert_int_equal(program.told_to_end, i == 2); /* the fault may be the manager's */
		if (i == 2) {
			manager_ends();
			manager_starts();
		}
	}
	assert_told(&call, "holdfast-manager does not answer on n1");
	assert_nothing_asked();
}

/* An order is never carried out twice. To wait for a turn is not to act. */
TEST(interrupted, begin, end)
{
	for (enum lane lane = LANE_CHANGE; lane <= LANE_STEPS; lane++) {
		struct ctl_call acts = {0}, waits = {0};
		struct process first = ask_and_take(&acts, LANE_ORDER);
		struct process second = ask_and_take(&waits, LANE_ORDER);

		say(&first, WORD_TURN, lane);
		say(&second, WORD_TURN, lane);
		dies(second);
		second = take(99);
		assert_int_equal(second.lane, LANE_ORDER);
		dies(first);
		assert_told(&acts, "It may have taken effect");
		assert_nothing_asked();
		replies_and_ends(second);
	}
}

/* A client that may have got half a reply gets no other one. */
TEST(half_a_reply, begin, end)
{
	struct process p = ask_and_take(&call, LANE_LONG);

	say(&p, WORD_BEGINS, 0);
	dies(p);
	assert_true(call.dropped && !call.error);
	assert_nothing_asked();
}

/* A job is in hand while its process runs; then a round finds out what has become of it. */
TEST(job_let_go, begin, end)
{
	const struct job *job = &api.board->jobs[0];

	for (int replied = 1; replied >= 0; replied--) {
		struct process p;

		call = (struct ctl_call){0};
		p = ask_and_take(&call, LANE_ORDER);
		say(&p, WORD_JOB_BEGINS, 0);
		assert_true(is_answered(&p) && job->in_hand && job->uid == 1017);
		if (replied)
			replies_and_ends(p);
		else
			dies(p);
		assert_true(call.ended && !job->in_hand && job->state == JOB_RUNNING);
		assert_nothing_asked(); /* which would begin a second job */
	}
}

/* ---- silence ---- */

TEST(silent_process, begin, end)
{
	struct process p = ask_and_take(&call, LANE_ADMIN);
	int status;

	p.pid = fork();
	if (p.pid == 0)
		_exit((int)sleep(SILENCE_S));
	say(&p, WORD_LOOK, 0);
	assert_true(is_answered(&p));
	assert_in_range(ha_time_since(manager_deadline(api.manager), clock_boot()),
			SILENCE_S / 2 * USEC_PER_SEC, SILENCE_S * USEC_PER_SEC);
	turn_after(SILENCE_S);
	assert_int_equal(waitpid(p.pid, &status, 0), p.pid);
	assert_true(WIFSIGNALED(status) && !program.told_to_end && !call.ended);
	turn_after(3 * SILENCE_S); /* its line is still open, as if it could not be killed */
	assert_told(&call, "does not answer");
	assert_true(is_hung_up(&p));
}

/* The next one gets the question that it has not taken, and those that came meanwhile. */
TEST(silent_manager, begin, end)
{
	struct ctl_call second = {0};

	ask(&call, LANE_ADMIN, 1);
	turn_after(1);
	assert_true(program.told_to_end);
	ask(&second, LANE_ADMIN, 2);
	manager_ends();
	assert_int_equal(newest.event.id, EVENT_MANAGER_ENDED);
	assert_string_equal(newest.event.text, "it did not answer");
	manager_starts();
	replies_and_ends(take(1));
	replies_and_ends(take(2));
	assert_true(call.ended && !call.error && second.ended && !second.error);
}

TEST(silent_manager_and_no_patience, begin, end)
{
	ask(&call, LANE_ADMIN, 1);
	assert_true(manager_gone(api.manager, &call));
	turn_after(1);
	assert_true(program.told_to_end);
	manager_ends();
	manager_starts();
	assert_nothing_asked();
}

/* It would never fit into the socket, and be tried for ever. */
TEST(parameters_that_grow, begin, end)
{
	json_t *lists = json_array();

	for (size_t i = 0; i < CTL_MESSAGE_MAX / sizeof "0.1"; i++)
		json_array_append_new(lists, json_real(0.1));
	manager_ask(api.manager, &call, &(struct asking){0}, json_pack("{s:o}", "lists", lists));
	assert_told(&call, "too long");
	assert_nothing_asked();
}

/* ---- no manager ---- */

/* What the core has answered is told all the same. */
static void ask_in_vain(void (*meanwhile)(void), const char *why)
{
	static const struct {
		struct command command;
		const char *error, *answer;
	} cases[] = {
		{{.kind = REQUEST_GROUP_STOP, .code = ANSWER_ACCEPTED}, "", "accepted"},
		{{.kind = REQUEST_GROUP_STOP, .code = ANSWER_NO_QUORUM}, "Refused", "no-quorum"},
		{{.kind = REQUEST_GROUP_STOP, .code = ANSWER_ACCEPTED, .wait = true},
		 "Refused",
		 "timeout"},
	};
	struct ctl_call calls[COUNT(cases)] = {0};

	ask(&call, LANE_ADMIN, 1);
	for (size_t i = 0; i < COUNT(cases); i++)
		command_tell(&api, &calls[i], &cases[i].command);
	meanwhile();
	assert_told(&call, why);
	for (size_t i = 0; i < COUNT(cases); i++) {
		assert_string_equal(calls[i].error ?: "", cases[i].error);
		assert_string_equal(said(&calls[i], "answer"), cases[i].answer);
	}
}

static void ends_at_each_start(void)
{
	for (unsigned int i = 0; i < TRIES; i++) {
		manager_ends();
		turn_after(1);
	}
}

TEST(manager_does_not_start, begin, end)
{
	ask_in_vain(ends_at_each_start, "holdfast-manager does not answer on n1");
}

TEST(manager_not_installed, begin, end)
{
	api.manager = manager_free(api.manager);
	program.missing = true;
	assert_int_equal(manager_new(&api, &api.manager), 0);
	ask_in_vain(run, "holdfast-manager is not installed");
	assert_int_equal(manager_deadline(api.manager).us, HA_TIME_NEVER.us);
}

/* ---- a client that goes ---- */

TEST(client_gone, begin, end)
{
	struct process p = ask_and_take(&call, LANE_LONG);

	assert_true(manager_gone(api.manager, &call));
	assert_true(is_hung_up(&p)); /* a question ends with its client */
	assert_false(manager_gone(api.manager, &call));

	p = ask_and_take(&call, LANE_ORDER);
	assert_true(manager_gone(api.manager, &call));
	assert_false(is_hung_up(&p)); /* an order goes on, */
	dies(p);
	p = take(99); /* and is even given again */
	assert_false(p.has_client);
	say(&p, WORD_TURN, LANE_CHANGE);
	assert_true(is_answered(&p));
	replies_and_ends(p);
	assert_false(call.ended);
}
