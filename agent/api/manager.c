/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Keeps holdfast-manager running, and hands it questions (docs/manager.md). The process of a
 * question replies to the client itself. This loop gives out turns, and asks again if that process
 * ends before it has done anything.
 */
#include "agent/api/internal.h"
#include "agent/peers/companion.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/log.h"
#include "util/program.h"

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
#define TAKE_US	       (500 * USEC_PER_MSEC) /* for a manager that runs to take a question */
#define SILENCE_US     (20 * USEC_PER_SEC)
#define AGAIN_US       (20 * USEC_PER_MSEC) /* while its socket is full */
#define SAY_US	       (60 * USEC_PER_SEC)  /* between two events about its end */
#define TRIES	       6
#define ORDERS_MAX     32 /* of clients: they go on without them */

/* How many work in a lane at a time, and for how long each may be silent; 0: there is no limit. */
static const struct {
	unsigned int width;
	uint64_t silence_us;
} lanes[LANE_COUNT_] = {
	[LANE_ADMIN] = {4, SILENCE_US},		 [LANE_SHORT] = {4, SILENCE_US},
	[LANE_LONG] = {4, SILENCE_US},		 [LANE_ORDER] = {0, SILENCE_US},
	[LANE_CHANGE] = {1, 200 * USEC_PER_SEC}, [LANE_STEPS] = {1, 60 * USEC_PER_SEC},
	[LANE_ROUND] = {1, SILENCE_US},		 [LANE_REACH] = {1, 250 * USEC_PER_SEC},
};

struct asked {
	struct asking;
	char *parameters; /* as JSON */
	struct manager *manager;
	struct ctl_call *call; /* NULL: nobody waits for a reply */
	bool order;	       /* it goes on without its client */
	bool unwanted;	       /* its client has gone; it only shows whether the manager hangs */
	bool waits;	       /* for its turn in `lane` */
	uint8_t first_lane, tries;
	manager_checked_fn *go_on; /* NULL: the manager replies */
	bool unchecked;		   /* it goes on without the manager, in the next turn */

	/* of its process */
	int line; /* -1: there is none */
	sd_event_source *source;
	bool taken;    /* it has said a word, */
	pid_t pid;     /* and so this is known */
	bool acts;     /* it may have changed something, or replied: it cannot be asked again */
	bool replying; /* the client may have got a part */
	bool overdue;
	ha_time sent_at, due; /* its next word is */
	uint64_t job;
	TAILQ_ENTRY(asked) others;
};

struct manager {
	struct api *api;
	struct companion process;
	char program[PATH_MAX], *argv[2];
	int file;   /* the program, as it was when this agent began */
	bool ready; /* it has said that it runs */
	bool hangs; /* or fails, and is being ended */
	uint64_t take_us;
	ha_time again_at, said_at;
	TAILQ_HEAD(asked_list, asked) asked; /* the oldest first */
};

/* ---- the end of a question ---- */

/* Closing the line ends its process. */
static void hang_up(struct asked *a)
{
	a->source = sd_event_source_disable_unref(a->source);
	cleanup_closep(&a->line);
	a->line = -1;
	a->pid = 0;
	a->taken = a->overdue = false;
	a->due = HA_TIME_NEVER;
}

static void forget(struct asked *a)
{
	if (a->job)
		jobs_let_go(a->manager->api, a->job);
	hang_up(a);
	TAILQ_REMOVE(&a->manager->asked, a, others);
	free(a->parameters);
	free(a);
}

/* This may step the core, and so end other questions too. */
static void take_back(struct asked *a, const struct word *word)
{
	json_t *parameters = json_loads(a->parameters, 0, NULL);
	manager_checked_fn *go_on = a->go_on;
	struct api *api = a->manager->api;
	struct ctl_call *call = a->call;

	forget(a);
	if (call && parameters)
		go_on(api, call, parameters, word);
	else if (call)
		ctl_reply_checked(call, NULL);
	json_decref(parameters);
}

/* Tells the client what can be told without the manager. */
static void give_up(struct asked *a)
{
	const struct host *host = a->manager->api->host;

	if (a->go_on && a->command.kind && !a->replying) {
		hang_up(a);
		a->unchecked = true;
		a->waits = false;
		a->due = HA_TIME_ZERO;
		return;
	}
	if (a->call && a->replying)
		ctl_replied(a->call, false);
	else if (a->call && a->command.kind)
		command_reply_alone(a->call, &a->command);
	else if (a->call && a->acts)
		ctl_refuse(a->call, "failed",
			   "the command was interrupted, since a process of holdfast-manager has "
			   "ended. It may have taken effect. Check: holdfast status");
	else if (a->call)
		ctl_refuse(a->call, "failed",
			   "holdfast-manager does not answer on %s. What runs goes on running. For "
			   "the reason, there: journalctl -u holdfast",
			   host->config->nodes[host->self].name);
	else if (a->order)
		log_warning("%s was not carried out: holdfast-manager does not answer", a->method);
	forget(a);
}

static void replace_manager(struct manager *m)
{
	if (m->process.fd < 0 || m->hangs)
		return;
	m->hangs = true;
	m->take_us = m->take_us < SILENCE_US ? 2 * m->take_us : m->take_us;
	companion_end(&m->process);
}

static void ask_again(struct asked *a)
{
	if (a->acts || ++a->tries == TRIES) {
		give_up(a);
		return;
	}
	if (a->tries == 2 && a->manager->ready) /* it may be what its processes get from it */
		replace_manager(a->manager);
	hang_up(a);
	a->lane = a->first_lane;
	a->waits = true;
}

bool manager_gone(struct manager *m, const struct ctl_call *call)
{
	struct asked *a = TAILQ_FIRST(&m->asked);

	while (a && a->call != call)
		a = TAILQ_NEXT(a, others);
	if (!a)
		return false;
	a->call = NULL;
	a->unwanted = !a->order;
	if (a->go_on)
		log_notice("a command is not carried out: its client did not wait for the check");
	if (a->unwanted && (a->line < 0 || a->taken)) {
		forget(a);
		m->again_at = clock_boot(); /* it is the turn of another one */
	}
	return true;
}

/* ---- what its process says ---- */

static void expect_word(struct asked *a)
{
	uint64_t us = a->waits ? 0 : lanes[a->lane].silence_us;

	a->due = us ? ha_time_add(clock_boot(), us) : HA_TIME_NEVER;
}

/* A process that has gone is noticed by the end of its line. */
static void answer(struct asked *a, uint64_t number)
{
	board_write(a->manager->api, manager_is_changing(a->manager));
	(void)send(a->line, &number, sizeof number, MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void take_word(struct asked *a, const struct word *word)
{
	struct api *api = a->manager->api;

	switch ((enum word_kind)word->kind) {
	case WORD_BEGINS:
		a->acts = a->replying = true;
		break;
	case WORD_ENDS:
		if (a->call)
			ctl_replied(TAKE_PTR(a->call), true);
		break;
	case WORD_VERDICT:
		api->well = word->number == 0;
		notify_manager(api->notify, "STATUS=%s", word->text);
		break;
	case WORD_GROWN:
		jobs_say_grown(api, word->id, word->number);
		break;
	case WORD_REACH:
		board_note_reach(api->board, (uint8_t)(word->id % NODES_MAX), word->text);
		break;
	case WORD_LOOK:
		answer(a, 0);
		break;
	case WORD_TURN:
		a->lane = (uint8_t)(word->number % LANE_COUNT_);
		a->waits = true;
		break;
	case WORD_JOB_BEGINS:
		a->acts = true;
		a->job = jobs_begin(api, (const struct asking *)a, word);
		answer(a, a->job);
		break;
	case WORD_JOB_ENDS:
		jobs_end(api, word->number, word->text);
		answer(a, 0);
		break;
	case WORD_TAKEN:
		if (ha_time_since(clock_boot(), a->sent_at) < TAKE_US / 2)
			a->manager->take_us = TAKE_US;
		break;
	case WORD_CHECKED:
	default:
		break;
	}
}

/* Takes all words that have come. False: the process has ended, and `a` may be gone. */
static bool listen_to(struct asked *a)
{
	struct word word;
	ssize_t n;

	while ((n = recv(a->line, &word, sizeof word, MSG_DONTWAIT)) == sizeof word) {
		word.text[sizeof word.text - 1] = '\0';
		a->taken = true;
		a->pid = word.pid;
		a->overdue = false;
		if (a->unwanted)
			break;
		if (word.kind == WORD_CHECKED && a->go_on) {
			take_back(a, &word);
			explicit_bzero(&word, sizeof word);
			return false;
		}
		take_word(a, &word);
		expect_word(a);
	}
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return true;
	if (a->call || (a->order && !a->acts))
		ask_again(a);
	else
		forget(a);
	return false;
}

static void give_turns(struct manager *m);

static int on_word(sd_event_source *, int, uint32_t, void *userdata)
{
	struct manager *m = ((struct asked *)userdata)->manager;

	(void)listen_to(userdata);
	give_turns(m);
	return 0;
}

/* ---- turns ---- */

static int send_question(const struct asked *a, int line)
{
	size_t n = strlen(a->parameters);
	_cleanup_free_ struct asking *message = malloc(sizeof *message + n);
	struct file_parcel parcel = {1, {line}};

	if (!message)
		return -ENOMEM;
	*message = *(const struct asking *)a;
	memcpy(message + 1, a->parameters, n);
	if (a->call && !a->oneway)
		parcel.fd[parcel.n++] = ctl_call_socket(a->call);
	return file_send(a->manager->process.fd, message, sizeof *message + n, parcel);
}

static int hand_over(struct asked *a)
{
	struct api *api = a->manager->api;
	int line[2], r;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, line) < 0)
		return -errno;
	a->line = line[0];
	board_write(api, manager_is_changing(a->manager));
	r = sd_event_add_io(api->host->event, &a->source, a->line, EPOLLIN, on_word, a);
	if (r >= 0)
		r = sd_event_source_set_priority(a->source, AGENT_PRIORITY_STREAM);
	if (r >= 0)
		r = send_question(a, line[1]);
	(void)close(line[1]);
	if (r < 0)
		hang_up(a);
	return r;
}

/* False: it has to wait on. */
static bool give_turn(struct asked *a)
{
	struct manager *m = a->manager;

	if (a->line >= 0) {
		a->acts |= a->lane == LANE_CHANGE || a->lane == LANE_STEPS;
		a->waits = false;
		expect_word(a);
		answer(a, 0);
	} else if (m->process.fd >= 0 && !m->hangs && m->again_at.us == HA_TIME_NEVER.us) {
		a->waits = hand_over(a) < 0;
		a->sent_at = clock_boot();
		if (a->waits)
			m->again_at = ha_time_add(a->sent_at, AGAIN_US);
		else
			a->due = ha_time_add(a->sent_at, m->ready ? m->take_us : SILENCE_US);
	}
	return !a->waits;
}

static void give_turns(struct manager *m)
{
	unsigned int working[LANE_COUNT_] = {0};
	struct asked *a;

	if (ha_time_reached(m->again_at, clock_boot()))
		m->again_at = HA_TIME_NEVER;
	TAILQ_FOREACH (a, &m->asked, others)
		working[a->lane] += !a->waits;
	TAILQ_FOREACH (a, &m->asked, others)
		if (a->waits && (!lanes[a->lane].width || working[a->lane] < lanes[a->lane].width))
			working[a->lane] += give_turn(a);
}

/* Kills the process that is silent. If there is none yet, it is the manager that hangs. */
static void end_silent(struct asked *a, ha_time now)
{
	struct manager *m = a->manager;

	a->overdue = true;
	a->due = ha_time_add(now, SILENCE_US);
	if (a->pid > 0) {
		log_warning("the process for %s was silent for too long, and is killed", a->method);
		(void)kill(a->pid, SIGKILL);
	} else {
		replace_manager(m);
	}
}

void manager_dispatch(struct manager *m, ha_time now)
{
	struct asked *a, *next;
	struct stat st;

	/* After an upgrade the file is of another build, which could not read our memory. */
	if (ha_time_reached(companion_deadline(&m->process), now) && fstat(m->file, &st) == 0 &&
	    st.st_nlink == 0)
		(void)snprintf(m->program, sizeof m->program, "/proc/%d/fd/%d", getpid(), m->file);
	companion_dispatch(&m->process, now);
	for (a = TAILQ_FIRST(&m->asked); a; a = next) {
		next = TAILQ_NEXT(a, others);
		if (a->unchecked) {
			take_back(a, NULL);
			m->again_at = ha_time_add(now, AGAIN_US); /* a turn that steps the core */
			continue;
		}
		/* it may be this agent that has not listened */
		if (!ha_time_reached(a->due, now) || !listen_to(a) || !ha_time_reached(a->due, now))
			continue;
		if (a->overdue)
			give_up(a);
		else
			end_silent(a, now);
	}
	give_turns(m);
}

ha_time manager_deadline(const struct manager *m)
{
	ha_time at = ha_time_min(companion_deadline(&m->process), m->again_at);
	const struct asked *a;

	TAILQ_FOREACH (a, &m->asked, others)
		at = ha_time_min(at, a->due);
	return at;
}

/* ---- questions ---- */

static unsigned int count_orders(const struct manager *m)
{
	const struct asked *a;
	unsigned int n = 0;

	TAILQ_FOREACH (a, &m->asked, others)
		n += a->order && !a->own;
	return n;
}

bool manager_is_changing(const struct manager *m)
{
	const struct asked *a;

	TAILQ_FOREACH (a, &m->asked, others)
		if (a->lane == LANE_CHANGE || (a->own && a->lane == LANE_ORDER))
			return true;
	return false;
}

bool manager_works_in(const struct manager *m, enum lane lane)
{
	const struct asked *a;

	TAILQ_FOREACH (a, &m->asked, others)
		if (a->lane == lane)
			return true;
	return false;
}

static void say_who(const struct host *host, const struct ctl_call *call, struct asking *asking)
{
	const char *origin = call ? ctl_call_origin(call) : NULL;
	int from = origin ? config_find_node(host->config, origin) : host->self;

	asking->from = from < 0 ? NODE_NONE : (uint8_t)from;
	asking->own = !call;
	if (!call)
		return;
	asking->uid = ctl_call_uid(call);
	asking->more = ctl_call_wants_more(call);
	asking->oneway = ctl_call_is_oneway(call);
	asking->admin = ctl_call_access(call) >= CTL_ACCESS_ADMIN;
}

void manager_check(struct manager *m, struct ctl_call *call, const struct asking *asking,
		   json_t *parameters, manager_checked_fn *go_on)
{
	/* As text they may be several times as long as what a client has sent. */
	_cleanup_free_ char *text =
		parameters ? json_dumps(parameters, JSON_COMPACT) : strdup("{}");
	bool order = asking->lane == LANE_ORDER && !asking->command.kind;
	bool fits = text && strlen(text) <= CTL_MESSAGE_MAX;
	bool room = fits && m->program[0] && (!order || !call || count_orders(m) < ORDERS_MAX);
	struct asked *a = room ? calloc(1, sizeof *a) : NULL;

	if (!a) {
		if (go_on && asking->command.kind)
			go_on(m->api, call, parameters, NULL);
		else if (call && asking->command.kind)
			command_reply_alone(call, &asking->command);
		else if (call && !m->program[0])
			ctl_refuse(call, "failed", MANAGER_PROGRAM " is not installed");
		else if (call && text && !fits)
			ctl_refuse(call, "too-long", "the parameters are too long");
		else if (call)
			ctl_refuse(call, "busy",
				   "too many commands wait on this node. Try again later");
		return;
	}
	*a = (struct asked){.parameters = TAKE_PTR(text),
			    .manager = m,
			    .call = call,
			    .order = order,
			    .waits = true,
			    .first_lane = asking->lane,
			    .go_on = go_on,
			    .line = -1,
			    .due = HA_TIME_NEVER};
	*(struct asking *)a = *asking;
	a->config_number = m->api->board->signs.config_number;
	say_who(m->api->host, call, (struct asking *)a);
	TAILQ_INSERT_TAIL(&m->asked, a, others);
	if (!board_is_in_turn(m->api->board)) /* else at the end of the turn */
		give_turns(m);
}

void manager_ask(struct manager *m, struct ctl_call *call, const struct asking *asking,
		 json_t *parameters)
{
	manager_check(m, call, asking, parameters, NULL);
	json_decref(parameters);
}

void manager_order(struct manager *m, const char *order, uint32_t id, json_t *parameters)
{
	struct asking asking = {.lane = LANE_ORDER, .id = id};

	(void)snprintf(asking.method, sizeof asking.method, "%s", order);
	manager_ask(m, NULL, &asking, parameters);
}

/* ---- the process that lasts ---- */

static int on_opened(void *userdata)
{
	struct manager *m = userdata;
	const struct file_parcel memory = {MANAGER_MEMORIES,
					   {[MANAGER_BOARD] = m->api->board_fd,
					    [MANAGER_CORE] = m->api->core_fd,
					    [MANAGER_EVENTS] = store_events_fd(m->api->store)}};

	m->ready = m->hangs = false;
	board_write(m->api, manager_is_changing(m)); /* it needs the configuration to listen */
	return file_send(m->process.fd, "m", 1, memory);
}

static bool on_byte(void *userdata)
{
	struct manager *m = userdata;
	char byte = 0;
	ssize_t n = recv(m->process.fd, &byte, 1, MSG_DONTWAIT);

	m->ready |= byte == MANAGER_READY;
	if (byte == MANAGER_WANTS_BOARD)
		board_refresh(m->api, manager_is_changing(m));
	return n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR));
}

static void on_ended(void *userdata, uint64_t pause_us, const char *why)
{
	struct manager *m = userdata;
	struct asked *a, *next;
	ha_time now = clock_boot();

	if (!m->said_at.us || ha_time_since(now, m->said_at) >= SAY_US) {
		m->said_at = now;
		host_say(m->api->host, EVENT_MANAGER_ENDED, pause_us, 0,
			 m->hangs ? "it did not answer" : why);
	}
	for (a = TAILQ_FIRST(&m->asked); a && !m->ready; a = next) { /* it cannot be started */
		next = TAILQ_NEXT(a, others);
		if (a->line < 0 && !a->unchecked)
			ask_again(a);
	}
}

int manager_new(struct api *api, struct manager **ret)
{
	struct manager *m = calloc(1, sizeof *m);

	if (!m)
		return -ENOMEM;
	*ret = m;
	TAILQ_INIT(&m->asked);
	m->api = api;
	m->argv[0] = m->program;
	m->take_us = TAKE_US;
	m->again_at = HA_TIME_NEVER;
	m->process = (struct companion){.host = api->host,
					.name = "manager",
					.argv = m->argv,
					.pause_first_us = PAUSE_FIRST_US,
					.pause_max_us = PAUSE_MAX_US,
					.userdata = m,
					.opened = on_opened,
					.spoke = on_byte,
					.ended = on_ended,
					.fd = -1};
	if (program_find(MANAGER_PROGRAM, m->program) < 0)
		log_err("cannot find " MANAGER_PROGRAM ": there is no status on this node");
	m->file = open(m->program, O_PATH | O_CLOEXEC);
	return 0;
}

struct manager *manager_free(struct manager *m)
{
	if (!m)
		return NULL;
	for (struct asked *a = TAILQ_FIRST(&m->asked), *next; a; a = next) {
		next = TAILQ_NEXT(a, others);
		forget(a);
	}
	companion_close(&m->process);
	cleanup_closep(&m->file);
	free(m);
	return NULL;
}
