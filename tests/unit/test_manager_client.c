/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests how the daemon passes requests to the manager (agent/daemon/api/manager_client.c). The
 * tests simulate the manager and its request processes. They check which process may run, and which
 * reply a client gets when a process exits or stops responding.
 */
#include "tests/unit/api_fakes.h"
#include "lib/util/file.h"
#include "lib/util/log.h"
#include "lib/util/program.h"

#include <errno.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>

#define QUEUE_WIDTH	 4 /* concurrent processes per query queue */
#define MAX_ATTEMPTS	 6
#define JOBS_MAX_PENDING 32
#define UNRESPONSIVE_S	 20

static struct varlink_call call;

/* ---- the daemon ---- */

FAKE(bool, varlink_call_is_oneway)(const struct varlink_call *c)
{
	return c->oneway;
}

FAKE(enum varlink_access, varlink_call_access)(const struct varlink_call *c)
{
	return c->viewer ? VARLINK_ACCESS_VIEW : VARLINK_ACCESS_ADMIN;
}

FAKE(const char *, varlink_call_origin)(const struct varlink_call *c)
{
	return c->viewer ? "n2" : NULL;
}

FAKE(char *, varlink_call_format_requester)
(const struct varlink_call *c, char requester[VARLINK_REQUESTER_SIZE])
{
	return strcpy(requester, c->viewer ? "alice on n2" : "bob");
}

FAKE(int, varlink_call_get_socket)(const struct varlink_call *)
{
	return api.shm_fd; /* any valid descriptor will do */
}

FAKE(int, store_events_fd)(const struct store *)
{
	return api.shm_fd;
}

static struct event_record newest;

static void record_event(struct daemon_context *, const struct event *event)
{
	newest = (struct event_record){.event = *event, .origin_number = newest.origin_number + 1};
	status_shm_apply_event(&api, event, &newest);
}

FAKE(uint64_t, store_newest_from_origin)(const struct store *, uint8_t)
{
	return newest.origin_number;
}

/* Lets the daemon process all pending messages. */
static void drain_event_loop(void)
{
	while (sd_event_run(host.event, 0) > 0)
		;
}

/* Runs one loop iteration of the daemon as if `seconds` had passed. */
static void dispatch_after(unsigned int seconds)
{
	manager_dispatch(api.manager, ha_time_add(clock_boottime(), seconds * USEC_PER_SEC));
	drain_event_loop();
}

/* ---- the manager ---- */

static struct {
	bool missing, stop_requested;
	int socket; /* -1 while the manager is not running */
	uint32_t starts;
	proc_done_fn *done;
	void *userdata;
} program;

FAKE(int, program_find_executable)(const char *, char ret[PATH_MAX])
{
	if (program.missing)
		return -ENOENT;
	(void)strcpy(ret, "/proc/self/exe");
	return 0;
}

FAKE(int, proc_job_start)
(struct proc_jobs *, const struct proc_program *p, proc_done_fn *done, void *data)
{
	program.socket = dup(p->input);
	program.done = done;
	program.userdata = data;
	program.stop_requested = false;
	return (int)++program.starts;
}

FAKE(void, proc_job_abort)(struct proc_jobs *, uint32_t)
{
	program.stop_requested = true;
}

static void simulate_manager_start(void)
{
	char msg;

	dispatch_after(1);
	/* The first message carries the descriptors of the shared memory. */
	assert_int_equal(recv(program.socket, &msg, 1, MSG_DONTWAIT), 1);
	assert_int_equal(send(program.socket, "r", 1, 0), 1);
	drain_event_loop();
}

static void simulate_manager_exit(void)
{
	assert_int_equal(close(program.socket), 0);
	program.socket = -1;
	program.done(program.starts, &(struct proc_result){.outcome = PROC_EXITED},
		     program.userdata);
	drain_event_loop();
}

static int setup(void **state)
{
	log_set_level(LOG_LEVEL_ERR);
	program.missing = false;
	(void)api_fixture_setup(state);
	api.core_fd = api.shm_fd;
	host.log_event = record_event;
	call = (struct varlink_call){0};
	assert_true(sd_event_new(&host.event) >= 0);
	simulate_manager_start();
	return 0;
}

static int teardown(void **state)
{
	(void)api_fixture_teardown(state);
	(void)close(program.socket);
	sd_event_unref(host.event);
	return 0;
}

/* ---- request processes ---- */

struct process {
	struct manager_request;
	int agent_fd;
	bool has_client;
	pid_t pid;
};

/* Submits a request to a queue. `id` identifies the request in accept_request(). */
static void submit_request(struct varlink_call *caller, enum request_queue queue, uint32_t id)
{
	manager_submit_request(api.manager, caller,
			       &(struct manager_request){.queue = (uint8_t)queue, .id = id}, NULL);
}

static bool has_message(int fd)
{
	char byte;

	return recv(fd, &byte, 1, MSG_DONTWAIT | MSG_PEEK) > 0;
}

static void send_to_agent(const struct process *p, enum manager_msg_kind kind, uint64_t number)
{
	const struct manager_msg msg = {.kind = (uint8_t)kind, .pid = p->pid, .number = number};

	assert_int_equal(send(p->agent_fd, &msg, sizeof msg, MSG_NOSIGNAL), sizeof msg);
	drain_event_loop();
}

/* Receives the next request as the manager would, and asserts that it has this `id`. */
static struct process accept_request(uint32_t id)
{
	struct passed_fds passed;
	struct process p = {0};

	assert_true(file_receive_with_fds(program.socket, &p,
					  sizeof(struct manager_request) + strlen("{}"),
					  MSG_DONTWAIT, &passed) > 0);
	assert_int_equal(p.id, id);
	p.agent_fd = passed.fd[0];
	p.has_client = passed.n > 1 && close(passed.fd[1]) == 0;
	p.pid = 0;
	send_to_agent(&p, MANAGER_MSG_ACCEPTED, 0);
	return p;
}

static struct process submit_and_accept(struct varlink_call *caller, enum request_queue queue)
{
	submit_request(caller, queue, 99);
	return accept_request(99);
}

/*
 * Consumes the daemon's reply to the last message of the process, and returns whether one had
 * arrived.
 */
static bool is_answered(const struct process *p)
{
	uint64_t number;

	return recv(p->agent_fd, &number, sizeof number, MSG_DONTWAIT) == sizeof number;
}

static bool is_hung_up(const struct process *p)
{
	char byte;

	return recv(p->agent_fd, &byte, 1, MSG_DONTWAIT) == 0;
}

static void simulate_process_exit(struct process p)
{
	assert_int_equal(close(p.agent_fd), 0);
	drain_event_loop();
}

static void reply_and_exit(struct process p)
{
	send_to_agent(&p, MANAGER_MSG_REPLY_BEGINS, 0);
	send_to_agent(&p, MANAGER_MSG_REPLY_ENDS, 0);
	simulate_process_exit(p);
}

#define assert_no_request() assert_false(has_message(program.socket))
#define assert_reply_message(by, part) \
	assert_non_null(strstr(last_reply_string(by, "message"), part))

/* ---- queues ---- */

TEST(request_carries_caller_identity, setup, teardown)
{
	struct varlink_call viewer = {.viewer = true, .more = true}, oneway = {.oneway = true};
	struct process p = submit_and_accept(&call, QUEUE_ADMIN);

	assert_true(p.has_client && p.admin && !p.more && !p.internal && p.from == 0 &&
		    p.uid == 1017);
	p = submit_and_accept(&viewer, QUEUE_SHORT);
	assert_true(p.has_client && !p.admin && p.more && p.from == 1);
	assert_string_equal(p.requester, "alice on n2");
	p = submit_and_accept(NULL, QUEUE_JOB);
	assert_true(!p.has_client && !p.admin && p.internal);
	p = submit_and_accept(&oneway, QUEUE_JOB);
	assert_false(p.has_client);
	reply_and_exit(p);
	assert_true(oneway.ended && !oneway.dropped);
}

/* A full queue does not block other queues, and a process that leaves its queue frees a slot. */
TEST(queue_concurrency_limits, setup, teardown)
{
	static const enum request_queue lanes[] = {QUEUE_LONG, QUEUE_SHORT, QUEUE_ADMIN};
	struct varlink_call calls[COUNT(lanes)][QUEUE_WIDTH + 2] = {0};
	struct process working[COUNT(lanes)][QUEUE_WIDTH];

	for (size_t l = 0; l < COUNT(lanes); l++) {
		for (uint32_t i = 0; i < QUEUE_WIDTH + 2; i++)
			submit_request(&calls[l][i], lanes[l], i);
		for (uint32_t i = 0; i < QUEUE_WIDTH; i++)
			working[l][i] = accept_request(i);
		assert_no_request();
	}
	for (size_t l = 0; l < COUNT(lanes); l++) {
		reply_and_exit(working[l][1]);
		assert_true(calls[l][1].ended && !calls[l][1].dropped);
		assert_int_equal(accept_request(QUEUE_WIDTH).queue, lanes[l]);
		assert_no_request();
		send_to_agent(&working[l][0], MANAGER_MSG_ENTER_QUEUE, QUEUE_WAITING);
		assert_true(is_answered(&working[l][0]));
		assert_int_equal(accept_request(QUEUE_WIDTH + 1).queue, lanes[l]);
	}
}

/* Configuration changes run one at a time, in the order in which they were submitted. */
TEST(one_change_at_a_time, setup, teardown)
{
	struct varlink_call calls[3] = {0};
	struct process p[3];

	for (size_t i = 0; i < 3; i++)
		p[i] = submit_and_accept(&calls[i], QUEUE_JOB);
	assert_false(manager_is_changing_config(api.manager));
	send_to_agent(&p[0], MANAGER_MSG_ENTER_QUEUE, QUEUE_CONFIG_CHANGE);
	send_to_agent(&p[2], MANAGER_MSG_ENTER_QUEUE, QUEUE_CONFIG_CHANGE);
	send_to_agent(&p[1], MANAGER_MSG_ENTER_QUEUE, QUEUE_CONFIG_CHANGE);
	/*
	 * A process is not considered unresponsive while it applies a configuration change or waits
	 * for its turn.
	 */
	dispatch_after(2 * UNRESPONSIVE_S);
	assert_false(program.stop_requested);
	for (size_t i = 0; i < 3; i++) {
		assert_true(manager_is_changing_config(api.manager));
		for (size_t k = i; k < 3; k++)
			assert_int_equal(is_answered(&p[k]), k == i);
		reply_and_exit(p[i]);
	}
	assert_false(manager_is_changing_config(api.manager));
}

/*
 * No request is dispatched during a loop iteration. The core state is inconsistent then, so the
 * process that handles the request would have to wait anyway.
 */
TEST(no_dispatch_during_loop_iteration, setup, teardown)
{
	status_shm_lock_core(api.shm, clock_boottime());
	submit_request(&call, QUEUE_ADMIN, 1);
	assert_no_request();
	dispatch_after(0);
	simulate_process_exit(accept_request(1));
}

/*
 * The number of pending jobs has its own limit. Jobs outlive their clients, so the connection limit
 * does not bound it.
 */
TEST(job_limit_replies_busy, setup, teardown)
{
	struct process first = submit_and_accept(&call, QUEUE_JOB);

	for (unsigned int i = 1; i <= JOBS_MAX_PENDING; i++) {
		assert_true(manager_drop_call(api.manager, &call));
		submit_request(&call, QUEUE_JOB, i);
		if (i < JOBS_MAX_PENDING)
			(void)accept_request(i);
	}
	assert_string_equal(last_reply_string(&call, "outcome"), "busy");
	(void)submit_and_accept(NULL, QUEUE_JOB); /* the daemon's own jobs do not count */
	call = (struct varlink_call){0};
	/* Commands do not count either. */
	command_reply_via_manager(&api, &call, &(struct command){.kind = REQUEST_GROUP_STOP});
	reply_and_exit(accept_request(0));
	reply_and_exit(first);
	(void)submit_and_accept(&call, QUEUE_JOB);
}

/* ---- process exits ---- */

static int64_t check_result; /* reported by the manager; -1 if none */

static void on_check_done(struct api *, struct varlink_call *caller, json_t *parameters,
			  const struct manager_msg *msg)
{
	check_result = msg ? (int64_t)msg->number : -1;
	varlink_reply(caller, json_incref(parameters));
}

/*
 * The manager only checks this command, and the daemon executes it. The daemon must get the command
 * back even if every attempt to check it fails.
 */
TEST(checked_command_returns_to_agent, setup, teardown)
{
	const struct manager_request asking = {.queue = QUEUE_JOB,
					       .command.kind = REQUEST_GROUP_STOP};
	struct process p;

	manager_validate_call(api.manager, &call, &asking, NULL, on_check_done);
	p = accept_request(0);
	send_to_agent(&p, MANAGER_MSG_VALIDATED, 7);
	assert_true(call.ended && check_result == 7 && is_hung_up(&p));
	call = (struct varlink_call){0};
	manager_validate_call(api.manager, &call, &asking, NULL, on_check_done);
	for (unsigned int i = 0; i < MAX_ATTEMPTS; i++) {
		simulate_process_exit(accept_request(0));
		if (program.stop_requested) {
			simulate_manager_exit();
			simulate_manager_start();
		}
	}
	dispatch_after(0);
	assert_true(call.ended && !call.error && check_result == -1);
}

/*
 * If a process exits before it has done anything, its request is retried a limited number of times.
 */
TEST(request_is_retried_up_to_limit, setup, teardown)
{
	simulate_process_exit(submit_and_accept(&call, QUEUE_ADMIN));
	reply_and_exit(accept_request(99));
	assert_true(call.ended && !call.error && !program.stop_requested);

	call = (struct varlink_call){0};
	submit_request(&call, QUEUE_ADMIN, 1);
	for (unsigned int i = 1; i <= MAX_ATTEMPTS; i++) {
		assert_false(call.ended);
		simulate_process_exit(accept_request(1));
		/* After two failures the daemon suspects the manager itself and restarts it. */
		assert_int_equal(program.stop_requested, i == 2);
		if (i == 2) {
			simulate_manager_exit();
			simulate_manager_start();
		}
	}
	assert_reply_message(&call, "holdfast-manager is not responding on n1");
	assert_no_request();
}

/*
 * A job is never executed twice. A process that is only waiting for its slot has not acted yet, so
 * its job can be retried.
 */
TEST(interrupted_job_is_not_repeated, setup, teardown)
{
	for (enum request_queue queue = QUEUE_CONFIG_CHANGE; queue <= QUEUE_VOLUME_STEPS; queue++) {
		struct varlink_call acts = {0}, waits = {0};
		struct process first = submit_and_accept(&acts, QUEUE_JOB);
		struct process second = submit_and_accept(&waits, QUEUE_JOB);

		send_to_agent(&first, MANAGER_MSG_ENTER_QUEUE, queue);
		send_to_agent(&second, MANAGER_MSG_ENTER_QUEUE, queue);
		simulate_process_exit(second);
		second = accept_request(99);
		assert_int_equal(second.queue, QUEUE_JOB);
		simulate_process_exit(first);
		assert_reply_message(&acts, "It may have taken effect");
		assert_no_request();
		reply_and_exit(second);
	}
}

/*
 * If the client may already have received part of a reply, the daemon closes the connection and
 * sends nothing more.
 */
TEST(partial_reply_drops_client, setup, teardown)
{
	struct process p = submit_and_accept(&call, QUEUE_LONG);

	send_to_agent(&p, MANAGER_MSG_REPLY_BEGINS, 0);
	simulate_process_exit(p);
	assert_true(call.dropped && !call.error);
	assert_no_request();
}

/*
 * A job is marked as being processed while its process runs. Afterwards, a poll cycle determines
 * its outcome.
 */
TEST(job_is_released_on_process_exit, setup, teardown)
{
	const struct job *job = &api.shm->jobs[0];

	for (int replied = 1; replied >= 0; replied--) {
		struct process p;

		call = (struct varlink_call){0};
		p = submit_and_accept(&call, QUEUE_JOB);
		send_to_agent(&p, MANAGER_MSG_JOB_BEGINS, 0);
		assert_true(is_answered(&p) && job->process_running && job->uid == 1017);
		if (replied)
			reply_and_exit(p);
		else
			simulate_process_exit(p);
		assert_true(call.ended && !job->process_running && job->state == JOB_RUNNING);
		assert_no_request(); /* a retry would start a second job */
	}
}

/* ---- unresponsive processes ---- */

TEST(unresponsive_process_is_killed, setup, teardown)
{
	struct process p = submit_and_accept(&call, QUEUE_ADMIN);
	int status;

	p.pid = fork();
	if (p.pid == 0)
		_exit((int)sleep(UNRESPONSIVE_S));
	send_to_agent(&p, MANAGER_MSG_REFRESH, 0);
	assert_true(is_answered(&p));
	assert_in_range(ha_time_since(manager_deadline(api.manager), clock_boottime()),
			UNRESPONSIVE_S / 2 * USEC_PER_SEC, UNRESPONSIVE_S * USEC_PER_SEC);
	dispatch_after(UNRESPONSIVE_S);
	assert_int_equal(waitpid(p.pid, &status, 0), p.pid);
	assert_true(WIFSIGNALED(status) && !program.stop_requested && !call.ended);
	/* The socket stays open, as if the process could not be killed. */
	dispatch_after(3 * UNRESPONSIVE_S);
	assert_reply_message(&call, "is not responding");
	assert_true(is_hung_up(&p));
}

/* The new manager gets the request that the old one did not accept, and all later requests. */
TEST(unresponsive_manager_is_restarted, setup, teardown)
{
	struct varlink_call second = {0};

	submit_request(&call, QUEUE_ADMIN, 1);
	dispatch_after(1);
	assert_true(program.stop_requested);
	submit_request(&second, QUEUE_ADMIN, 2);
	simulate_manager_exit();
	assert_int_equal(newest.event.id, EVENT_MANAGER_EXITED);
	assert_string_equal(newest.event.text, "it did not answer");
	simulate_manager_start();
	reply_and_exit(accept_request(1));
	reply_and_exit(accept_request(2));
	assert_true(call.ended && !call.error && second.ended && !second.error);
}

TEST(abandoned_request_is_not_resent, setup, teardown)
{
	submit_request(&call, QUEUE_ADMIN, 1);
	assert_true(manager_drop_call(api.manager, &call));
	dispatch_after(1);
	assert_true(program.stop_requested);
	simulate_manager_exit();
	simulate_manager_start();
	assert_no_request();
}

/*
 * A request with oversized parameters is rejected. Once serialized, it would never fit into the
 * socket and would be retried forever.
 */
TEST(oversized_parameters_are_rejected, setup, teardown)
{
	json_t *lists = json_array();

	for (size_t i = 0; i < VARLINK_MESSAGE_MAX / sizeof "0.1"; i++)
		json_array_append_new(lists, json_real(0.1));
	manager_submit_request(api.manager, &call, &(struct manager_request){0},
			       json_pack("{s:o}", "lists", lists));
	assert_reply_message(&call, "too long");
	assert_no_request();
}

/* ---- no manager ---- */

/* Checks that queries fail while no manager runs, but that commands still get the core's reply. */
static void check_requests_fail(void (*meanwhile)(void), const char *errmsg)
{
	static const struct {
		struct command command;
		const char *error, *answer;
	} cases[] = {
		{{.kind = REQUEST_GROUP_STOP, .code = REPLY_ACCEPTED}, "", "accepted"},
		{{.kind = REQUEST_GROUP_STOP, .code = REPLY_NO_QUORUM}, "Refused", "no-quorum"},
		{{.kind = REQUEST_GROUP_STOP, .code = REPLY_ACCEPTED, .wait = true},
		 "Refused",
		 "timeout"},
	};
	struct varlink_call calls[COUNT(cases)] = {0};

	submit_request(&call, QUEUE_ADMIN, 1);
	for (size_t i = 0; i < COUNT(cases); i++)
		command_reply_via_manager(&api, &calls[i], &cases[i].command);
	meanwhile();
	assert_reply_message(&call, errmsg);
	for (size_t i = 0; i < COUNT(cases); i++) {
		assert_string_equal(calls[i].error ?: "", cases[i].error);
		assert_string_equal(last_reply_string(&calls[i], "outcome"), cases[i].answer);
	}
}

static void crash_manager_repeatedly(void)
{
	for (unsigned int i = 0; i < MAX_ATTEMPTS; i++) {
		simulate_manager_exit();
		dispatch_after(1);
	}
}

TEST(manager_does_not_start, setup, teardown)
{
	check_requests_fail(crash_manager_repeatedly, "holdfast-manager is not responding on n1");
}

TEST(manager_not_installed, setup, teardown)
{
	api.manager = manager_free(api.manager);
	program.missing = true;
	assert_int_equal(manager_new(&api, &api.manager), 0);
	check_requests_fail(drain_event_loop, "holdfast-manager is not installed");
	assert_int_equal(manager_deadline(api.manager).us, HA_TIME_NEVER.us);
}

/* ---- client disconnects ---- */

TEST(disconnect_cancels_query_but_not_job, setup, teardown)
{
	struct process p = submit_and_accept(&call, QUEUE_LONG);

	assert_true(manager_drop_call(api.manager, &call));
	assert_true(is_hung_up(&p)); /* a query is cancelled when its client disconnects */
	assert_false(manager_drop_call(api.manager, &call));

	p = submit_and_accept(&call, QUEUE_JOB);
	assert_true(manager_drop_call(api.manager, &call));
	assert_false(is_hung_up(&p)); /* a job continues */
	simulate_process_exit(p);
	p = accept_request(99); /* the job is even retried */
	assert_false(p.has_client);
	send_to_agent(&p, MANAGER_MSG_ENTER_QUEUE, QUEUE_CONFIG_CHANGE);
	assert_true(is_answered(&p));
	reply_and_exit(p);
	assert_false(call.ended);
}
