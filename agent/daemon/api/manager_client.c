/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Supervises holdfast-manager and passes requests to it (docs/design/manager.md). The manager forks
 * a process for each request, which replies to the client directly. This file schedules the
 * requests in queues, and retries a request if its process exits before it has had any effect.
 */
#include "agent/daemon/api/internal.h"
#include "agent/daemon/supervise.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/log.h"
#include "lib/util/program.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <sys/stat.h>

#define PAUSE_FIRST_US (10 * USEC_PER_MSEC)
#define PAUSE_MAX_US   (500 * USEC_PER_MSEC)
/* time within which a running manager must accept a request */
#define ACCEPT_TIMEOUT_US   (500 * USEC_PER_MSEC)
#define PROGRESS_TIMEOUT_US (20 * USEC_PER_SEC)
/* retry interval while the manager's socket is full */
#define SEND_RETRY_US (20 * USEC_PER_MSEC)
/* minimum interval between two events that report the manager's exit */
#define EXIT_LOG_INTERVAL_US (60 * USEC_PER_SEC)
#define ATTEMPTS_MAX	     6
/* the maximum number of client jobs, which needs a limit because jobs outlive their clients */
#define CLIENT_JOBS_MAX 32
/* Only administrators get the last of these, so that they can always revoke a token. */
#define RESERVED_JOBS 2

/*
 * The limits of each queue: the number of concurrent requests, and the longest time between two
 * messages from a request's process. 0 means no limit.
 */
static const struct {
	unsigned int concurrency;
	uint64_t timeout_us;
} queue_limits[QUEUE_COUNT_] = {
	[QUEUE_ADMIN] = {4, PROGRESS_TIMEOUT_US},
	[QUEUE_SHORT] = {4, PROGRESS_TIMEOUT_US},
	[QUEUE_LONG] = {4, PROGRESS_TIMEOUT_US},
	[QUEUE_JOB] = {0, PROGRESS_TIMEOUT_US},
	[QUEUE_CONFIG_CHANGE] = {1, 200 * USEC_PER_SEC},
	[QUEUE_VOLUME_STEPS] = {1, 60 * USEC_PER_SEC},
	[QUEUE_CYCLE] = {1, PROGRESS_TIMEOUT_US},
	[QUEUE_PEER_CHECK] = {1, 250 * USEC_PER_SEC},
	[QUEUE_HISTORY] = {1, 600 * USEC_PER_SEC},
	[QUEUE_PLAN] = {2, 600 * USEC_PER_SEC},
};

struct queued_request {
	struct manager_request;
	char *parameters; /* the call's parameters, serialized as JSON */
	struct manager *manager;
	struct varlink_call *call; /* NULL: no client waits for a reply */
	bool is_job;		   /* the request continues if its client disconnects */
	/* The client has disconnected. The request is kept only to detect a hung manager. */
	bool abandoned;
	bool queued; /* the request is waiting in `queue` */
	uint8_t first_queue, tries;
	manager_validated_fn *on_checked; /* NULL: the manager replies to the client itself */
	bool unchecked; /* the request proceeds without validation in the next iteration */

	/* The request's process. */
	int control_fd; /* -1: no process */
	sd_event_source *source;
	bool accepted; /* the process has sent a message */
	pid_t pid;     /* known once `accepted` is set */
	/* The process may have changed state or replied, so the request must not be retried. */
	bool has_effects;
	bool replying; /* the client may have received part of the reply */
	bool overdue;
	ha_time sent_at, due; /* `due` is the deadline for the process's next message */
	uint64_t job;
	TAILQ_ENTRY(queued_request) link;
};

struct manager {
	struct api *api;
	struct supervised_helper process;
	char program[PATH_MAX], *argv[2];
	int program_fd; /* the manager's executable, opened when this daemon started */
	bool ready;	/* the manager has reported that it is running */
	bool hangs;	/* the manager hangs or keeps failing, and is being terminated */
	uint64_t accept_timeout_us;
	ha_time retry_at, exit_logged_at;
	TAILQ_HEAD(request_list, queued_request) requests; /* oldest first */
};

/* ---- ending a request ---- */

/* Closing the control socket terminates the request's process. */
static void close_control_socket(struct queued_request *queued)
{
	queued->source = sd_event_source_disable_unref(queued->source);
	cleanup_closep(&queued->control_fd);
	queued->control_fd = -1;
	queued->pid = 0;
	queued->accepted = queued->overdue = false;
	queued->due = HA_TIME_NEVER;
}

static void free_request(struct queued_request *queued)
{
	if (queued->job)
		jobs_on_process_exit(queued->manager->api, queued->job);
	close_control_socket(queued);
	TAILQ_REMOVE(&queued->manager->requests, queued, link);
	free(queued->parameters);
	free(queued);
}

/*
 * Passes a call that the manager has validated to its callback, and frees the request. The callback
 * may run the core, which may end other requests too.
 */
static void resume_call_after_validation(struct queued_request *queued,
					 const struct manager_msg *msg)
{
	json_t *parameters = json_loads(queued->parameters, 0, NULL);
	manager_validated_fn *on_checked = queued->on_checked;
	struct api *api = queued->manager->api;
	struct varlink_call *call = queued->call;

	free_request(queued);
	if (call && parameters)
		on_checked(api, call, parameters, msg);
	else if (call)
		api_reply_or_oom(call, NULL);
	json_decref(parameters);
}

/*
 * Ends a request that the manager could not handle. A command that was only waiting for validation
 * proceeds unvalidated. For any other request, the client gets the core's result code if there is
 * one, or else an error.
 */
static void fail_request(struct queued_request *queued)
{
	const struct daemon_context *ctx = queued->manager->api->ctx;

	if (queued->on_checked && queued->command.kind && !queued->replying) {
		close_control_socket(queued);
		queued->unchecked = true;
		queued->queued = false;
		queued->due = HA_TIME_ZERO;
		return;
	}
	if (queued->call && queued->replying)
		varlink_finish_delegated_call(queued->call, false);
	else if (queued->call && queued->command.kind)
		command_reply_without_manager(queued->call, &queued->command);
	else if (queued->call && queued->has_effects)
		api_reject_call(
			queued->call, "failed",
			"the command was interrupted because a holdfast-manager process exited. "
			"It may have taken effect. Check: holdfast status");
	else if (queued->call)
		api_reject_call(
			queued->call, "failed",
			"holdfast-manager is not responding on %s. Groups keep running. For the "
			"reason, run on that node: journalctl -u holdfast",
			ctx->config->nodes[ctx->self].name);
	else if (queued->is_job)
		log_warning("%s was not executed: holdfast-manager is not responding",
			    queued->method);
	free_request(queued);
}

static void restart_hung_manager(struct manager *m)
{
	if (m->process.fd < 0 || m->hangs)
		return;
	m->hangs = true;
	m->accept_timeout_us = m->accept_timeout_us < PROGRESS_TIMEOUT_US ? 2 * m->accept_timeout_us
									  : m->accept_timeout_us;
	supervise_terminate_helper(&m->process);
}

static void retry_request(struct queued_request *queued)
{
	if (queued->has_effects || ++queued->tries == ATTEMPTS_MAX) {
		fail_request(queued);
		return;
	}
	/*
	 * After the second failure, restart the manager. Its request processes are forked from its
	 * main process, so they may have inherited corrupt state.
	 */
	if (queued->tries == 2 && queued->manager->ready)
		restart_hung_manager(queued->manager);
	close_control_socket(queued);
	queued->queue = queued->first_queue;
	queued->queued = true;
}

bool manager_drop_call(struct manager *m, const struct varlink_call *call)
{
	struct queued_request *queued = TAILQ_FIRST(&m->requests);

	while (queued && queued->call != call)
		queued = TAILQ_NEXT(queued, link);
	if (!queued)
		return false;
	queued->call = NULL;
	queued->abandoned = !queued->is_job;
	if (queued->on_checked)
		log_notice("discarding a command: the client disconnected before it was validated");
	if (queued->abandoned && (queued->control_fd < 0 || queued->accepted)) {
		free_request(queued);
		m->retry_at = clock_boottime(); /* another request can start now */
	}
	return true;
}

/* ---- messages from a request's process ---- */

static void reset_progress_deadline(struct queued_request *queued)
{
	uint64_t us = queued->queued ? 0 : queue_limits[queued->queue].timeout_us;

	queued->due = us ? ha_time_add(clock_boottime(), us) : HA_TIME_NEVER;
}

/*
 * Updates the status snapshot and sends `number` to the request's process. A send error is ignored,
 * because an exited process is detected when its control socket closes.
 */
static void reply_to_request_process(struct queued_request *queued, uint64_t number)
{
	status_shm_write(queued->manager->api, manager_is_changing_config(queued->manager));
	(void)send(queued->control_fd, &number, sizeof number, MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void handle_process_message(struct queued_request *queued, const struct manager_msg *msg)
{
	struct api *api = queued->manager->api;

	switch ((enum manager_msg_kind)msg->kind) {
	case MANAGER_MSG_EFFECTS_BEGIN:
		queued->has_effects = true;
		break;
	case MANAGER_MSG_REPLY_BEGINS:
		queued->has_effects = queued->replying = true;
		break;
	case MANAGER_MSG_REPLY_ENDS:
		if (queued->call)
			varlink_finish_delegated_call(TAKE_PTR(queued->call), true);
		break;
	case MANAGER_MSG_HEALTH:
		api->healthy = msg->number == 0;
		notify_service_manager(api->notify, "STATUS=%s", msg->text);
		break;
	case MANAGER_MSG_VOLUME_GROWN:
		jobs_log_volume_grown(api, msg->id, msg->number);
		break;
	case MANAGER_MSG_PEER_CHECK:
		status_shm_set_peer_error(api->shm, (uint8_t)(msg->id % NODES_MAX), msg->text);
		break;
	case MANAGER_MSG_REFRESH:
		reply_to_request_process(queued, 0);
		break;
	case MANAGER_MSG_ENTER_QUEUE:
		queued->queue = (uint8_t)(msg->number % QUEUE_COUNT_);
		queued->queued = true;
		break;
	case MANAGER_MSG_JOB_BEGINS:
		queued->has_effects = true;
		queued->job = jobs_log_start(api, (const struct manager_request *)queued, msg);
		reply_to_request_process(queued, queued->job);
		break;
	case MANAGER_MSG_JOB_ENDS:
		jobs_log_end(api, msg->number, msg->text);
		reply_to_request_process(queued, 0);
		break;
	case MANAGER_MSG_ACCEPTED:
		if (ha_time_since(clock_boottime(), queued->sent_at) < ACCEPT_TIMEOUT_US / 2)
			queued->manager->accept_timeout_us = ACCEPT_TIMEOUT_US;
		break;
	case MANAGER_MSG_VALIDATED:
	default:
		break;
	}
}

/*
 * Handles all messages. Returns false if the process has ended; `queued` may then have been
 * freed.
 */
static bool read_process_messages(struct queued_request *queued)
{
	struct manager_msg msg;
	ssize_t n;

	while ((n = recv(queued->control_fd, &msg, sizeof msg, MSG_DONTWAIT)) == sizeof msg) {
		msg.text[sizeof msg.text - 1] = '\0';
		queued->accepted = true;
		queued->pid = msg.pid;
		queued->overdue = false;
		if (queued->abandoned)
			break;
		if (msg.kind == MANAGER_MSG_VALIDATED && queued->on_checked) {
			resume_call_after_validation(queued, &msg);
			explicit_bzero(&msg, sizeof msg);
			return false;
		}
		handle_process_message(queued, &msg);
		reset_progress_deadline(queued);
	}
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return true;
	if (queued->call || (queued->is_job && !queued->has_effects))
		retry_request(queued);
	else
		free_request(queued);
	return false;
}

static void schedule_queued_requests(struct manager *m);

static int on_control_socket_readable(sd_event_source *, int, uint32_t, void *userdata)
{
	struct manager *m = ((struct queued_request *)userdata)->manager;

	(void)read_process_messages(userdata);
	schedule_queued_requests(m);
	return 0;
}

/* ---- scheduling ---- */

static int send_request_message(const struct queued_request *queued, int control)
{
	size_t n = strlen(queued->parameters);
	_cleanup_free_ struct manager_request *message = malloc(sizeof *message + n);
	struct passed_fds fds = {1, {control}};

	if (!message)
		return -ENOMEM;
	*message = *(const struct manager_request *)queued;
	memcpy(message + 1, queued->parameters, n);
	if (queued->call && !queued->oneway)
		fds.fd[fds.n++] = varlink_call_get_socket(queued->call);
	return file_send_with_fds(queued->manager->process.fd, message, sizeof *message + n, fds);
}

static int start_request_process(struct queued_request *queued)
{
	struct api *api = queued->manager->api;
	int control[2], r;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, control) < 0)
		return -errno;
	queued->control_fd = control[0];
	status_shm_write(api, manager_is_changing_config(queued->manager));
	r = sd_event_add_io(api->ctx->event, &queued->source, queued->control_fd, EPOLLIN,
			    on_control_socket_readable, queued);
	if (r >= 0)
		r = sd_event_source_set_priority(queued->source, AGENT_PRIORITY_STREAM);
	if (r >= 0)
		r = send_request_message(queued, control[1]);
	(void)close(control[1]);
	if (r < 0)
		close_control_socket(queued);
	return r;
}

/* Starts or resumes a queued request. Returns false if the request must keep waiting. */
static bool try_start_request(struct queued_request *queued)
{
	struct manager *m = queued->manager;

	if (queued->control_fd >= 0) {
		queued->has_effects |=
			queued->queue == QUEUE_CONFIG_CHANGE || queued->queue == QUEUE_VOLUME_STEPS;
		queued->queued = false;
		reset_progress_deadline(queued);
		reply_to_request_process(queued, 0);
	} else if (m->process.fd >= 0 && !m->hangs && m->retry_at.us == HA_TIME_NEVER.us) {
		queued->queued = start_request_process(queued) < 0;
		queued->sent_at = clock_boottime();
		if (queued->queued)
			m->retry_at = ha_time_add(queued->sent_at, SEND_RETRY_US);
		else
			queued->due = ha_time_add(queued->sent_at, m->ready ? m->accept_timeout_us
									    : PROGRESS_TIMEOUT_US);
	}
	return !queued->queued;
}

static void schedule_queued_requests(struct manager *m)
{
	unsigned int working[QUEUE_COUNT_] = {0};
	struct queued_request *queued;

	if (ha_time_reached(m->retry_at, clock_boottime()))
		m->retry_at = HA_TIME_NEVER;
	TAILQ_FOREACH (queued, &m->requests, link)
		working[queued->queue] += !queued->queued;
	TAILQ_FOREACH (queued, &m->requests, link)
		if (queued->queued &&
		    (!queue_limits[queued->queue].concurrency ||
		     working[queued->queue] < queue_limits[queued->queue].concurrency))
			working[queued->queue] += try_start_request(queued);
}

/*
 * Kills the process of a request that has timed out. If no process has started yet, the manager's
 * main process is hung, and is restarted instead.
 */
static void kill_unresponsive_process(struct queued_request *queued, ha_time now)
{
	struct manager *m = queued->manager;

	queued->overdue = true;
	queued->due = ha_time_add(now, PROGRESS_TIMEOUT_US);
	if (queued->pid > 0) {
		log_warning("the process handling the %s request stopped responding; killing it",
			    queued->method);
		(void)kill(queued->pid, SIGKILL);
	} else {
		restart_hung_manager(m);
	}
}

void manager_dispatch(struct manager *m, ha_time now)
{
	struct queued_request *queued, *next;
	struct stat st;

	/*
	 * After a package upgrade, the installed manager is another build, which could not read
	 * this daemon's shared memory. Start the old executable through its open descriptor
	 * instead.
	 */
	if (ha_time_reached(supervise_next_start_time(&m->process), now) &&
	    fstat(m->program_fd, &st) == 0 && st.st_nlink == 0)
		(void)snprintf(m->program, sizeof m->program, "/proc/%d/fd/%d", getpid(),
			       m->program_fd);
	supervise_start_if_due(&m->process, now);
	for (queued = TAILQ_FIRST(&m->requests); queued; queued = next) {
		next = TAILQ_NEXT(queued, link);
		if (queued->unchecked) {
			resume_call_after_validation(queued, NULL);
			/* schedule a loop iteration, so that the core processes the command */
			m->retry_at = ha_time_add(now, SEND_RETRY_US);
			continue;
		}
		/*
		 * Read pending messages before declaring a timeout, because this daemon itself may
		 * have been delayed.
		 */
		if (!ha_time_reached(queued->due, now) || !read_process_messages(queued) ||
		    !ha_time_reached(queued->due, now))
			continue;
		if (queued->overdue)
			fail_request(queued);
		else
			kill_unresponsive_process(queued, now);
	}
	schedule_queued_requests(m);
}

ha_time manager_deadline(const struct manager *m)
{
	ha_time at = ha_time_min(supervise_next_start_time(&m->process), m->retry_at);
	const struct queued_request *queued;

	TAILQ_FOREACH (queued, &m->requests, link)
		at = ha_time_min(at, queued->due);
	return at;
}

/* ---- submitting requests ---- */

static bool has_space_for_job(const struct manager *m, const struct varlink_call *call)
{
	bool is_admin = varlink_call_access(call) >= VARLINK_ACCESS_ADMIN;
	const struct queued_request *queued;
	unsigned int n = 0;

	TAILQ_FOREACH (queued, &m->requests, link)
		n += queued->is_job && !queued->internal;
	return n < CLIENT_JOBS_MAX - (is_admin ? 0 : RESERVED_JOBS);
}

bool manager_is_changing_config(const struct manager *m)
{
	const struct queued_request *queued;

	TAILQ_FOREACH (queued, &m->requests, link)
		if (queued->queue == QUEUE_CONFIG_CHANGE ||
		    (queued->internal && queued->queue == QUEUE_JOB))
			return true;
	return false;
}

bool manager_queue_is_busy(const struct manager *m, enum request_queue queue)
{
	const struct queued_request *queued;

	TAILQ_FOREACH (queued, &m->requests, link)
		if (queued->queue == queue)
			return true;
	return false;
}

static void fill_requester_info(const struct daemon_context *ctx, const struct varlink_call *call,
				struct manager_request *request)
{
	const char *origin = call ? varlink_call_origin(call) : NULL;
	int from = origin ? config_find_node(ctx->config, origin) : ctx->self;

	request->from = from < 0 ? NODE_NONE : (uint8_t)from;
	request->internal = !call;
	if (!call)
		return;
	request->uid = varlink_call_uid(call);
	(void)varlink_call_format_requester(call, request->requester);
	(void)snprintf(request->typed, sizeof request->typed, "%s", varlink_call_command(call));
	request->more = varlink_call_wants_more(call);
	request->oneway = varlink_call_is_oneway(call);
	request->admin = varlink_call_access(call) >= VARLINK_ACCESS_ADMIN;
}

void manager_validate_call(struct manager *m, struct varlink_call *call,
			   const struct manager_request *request, json_t *parameters,
			   manager_validated_fn *on_checked)
{
	/*
	 * Serializing can make the parameters longer than the client's message, so the length is
	 * checked again below.
	 */
	_cleanup_free_ char *text =
		parameters ? json_dumps(parameters, JSON_COMPACT) : strdup("{}");
	bool is_job = request->queue == QUEUE_JOB && !request->command.kind;
	bool fits = text && strlen(text) <= VARLINK_MESSAGE_MAX;
	bool has_space = fits && m->program[0] && (!is_job || !call || has_space_for_job(m, call));
	struct queued_request *queued = has_space ? calloc(1, sizeof *queued) : NULL;

	if (!queued) {
		if (on_checked && request->command.kind)
			on_checked(m->api, call, parameters, NULL);
		else if (call && request->command.kind)
			command_reply_without_manager(call, &request->command);
		else if (call && !m->program[0])
			api_reject_call(call, "failed", MANAGER_PROGRAM " is not installed");
		else if (call && text && !fits)
			api_reject_call(call, "too-long", "the parameters are too long");
		else if (call)
			api_reject_call(call, "busy",
					"too many commands are queued on this node. Try again "
					"later");
		return;
	}
	*queued = (struct queued_request){.parameters = TAKE_PTR(text),
					  .manager = m,
					  .call = call,
					  .is_job = is_job,
					  .queued = true,
					  .first_queue = request->queue,
					  .on_checked = on_checked,
					  .control_fd = -1,
					  .due = HA_TIME_NEVER};
	*(struct manager_request *)queued = *request;
	queued->config_number = m->api->shm->seqlock.config_number;
	fill_requester_info(m->api->ctx, call, (struct manager_request *)queued);
	TAILQ_INSERT_TAIL(&m->requests, queued, link);
	/*
	 * Start the request now, unless the core is being updated. In that case, the request starts
	 * at the end of the loop iteration.
	 */
	if (!status_shm_is_core_locked(m->api->shm))
		schedule_queued_requests(m);
}

void manager_submit_request(struct manager *m, struct varlink_call *call,
			    const struct manager_request *request, json_t *parameters)
{
	manager_validate_call(m, call, request, parameters, NULL);
	json_decref(parameters);
}

void manager_start_job(struct manager *m, const char *job_name, uint32_t id, json_t *parameters)
{
	struct manager_request request = {.queue = QUEUE_JOB, .id = id};

	(void)snprintf(request.method, sizeof request.method, "%s", job_name);
	manager_submit_request(m, NULL, &request, parameters);
}

/* ---- the manager's main process ---- */

static int on_manager_started(void *userdata)
{
	struct manager *m = userdata;
	const struct passed_fds memory = {MANAGER_SHM_COUNT,
					  {[MANAGER_SHM_STATUS] = m->api->shm_fd,
					   [MANAGER_SHM_CORE] = m->api->core_fd,
					   [MANAGER_SHM_EVENTS] = store_events_fd(m->api->store)}};

	m->ready = m->hangs = false;
	/* the manager reads the configuration from the snapshot before it starts listening */
	status_shm_write(m->api, manager_is_changing_config(m));
	return file_send_with_fds(m->process.fd, "m", 1, memory);
}

static bool on_manager_message(void *userdata)
{
	struct manager *m = userdata;
	char byte = 0;
	ssize_t n = recv(m->process.fd, &byte, 1, MSG_DONTWAIT);

	m->ready |= byte == MANAGER_READY;
	if (byte == MANAGER_WANTS_REFRESH)
		status_shm_refresh(m->api, manager_is_changing_config(m));
	return n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR));
}

static void on_manager_exited(void *userdata, uint64_t pause_us, const char *errmsg)
{
	struct manager *m = userdata;
	struct queued_request *queued, *next;
	ha_time now = clock_boottime();

	if (!m->exit_logged_at.us ||
	    ha_time_since(now, m->exit_logged_at) >= EXIT_LOG_INTERVAL_US) {
		m->exit_logged_at = now;
		context_log_event(m->api->ctx, EVENT_MANAGER_EXITED, pause_us, 0,
				  m->hangs ? "it did not answer" : errmsg);
	}
	/* if the manager never became ready, count a failed attempt for each waiting request */
	for (queued = TAILQ_FIRST(&m->requests); queued && !m->ready; queued = next) {
		next = TAILQ_NEXT(queued, link);
		if (queued->control_fd < 0 && !queued->unchecked)
			retry_request(queued);
	}
}

int manager_new(struct api *api, struct manager **ret)
{
	struct manager *m = calloc(1, sizeof *m);

	if (!m)
		return -ENOMEM;
	*ret = m;
	TAILQ_INIT(&m->requests);
	m->api = api;
	m->argv[0] = m->program;
	m->accept_timeout_us = ACCEPT_TIMEOUT_US;
	m->retry_at = HA_TIME_NEVER;
	m->process = (struct supervised_helper){.ctx = api->ctx,
						.name = "manager",
						.argv = m->argv,
						.pause_first_us = PAUSE_FIRST_US,
						.pause_max_us = PAUSE_MAX_US,
						.userdata = m,
						.on_starting = on_manager_started,
						.on_message = on_manager_message,
						.on_exited = on_manager_exited,
						.fd = -1};
	if (program_find_executable(MANAGER_PROGRAM, m->program) < 0)
		log_err("cannot find " MANAGER_PROGRAM ": status is unavailable on this node");
	m->program_fd = open(m->program, O_PATH | O_CLOEXEC);
	return 0;
}

struct manager *manager_free(struct manager *m)
{
	if (!m)
		return NULL;
	for (struct queued_request *queued = TAILQ_FIRST(&m->requests), *next; queued;
	     queued = next) {
		next = TAILQ_NEXT(queued, link);
		free_request(queued);
	}
	supervise_close_socket(&m->process);
	cleanup_closep(&m->program_fd);
	free(m);
	return NULL;
}
