/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A program that strangers speak to: holdfastd starts it, with its settings on standard input, and
 * it ends with holdfastd. It listens, and starts a process for each connection.
 */
#include "ctl/channel/internal.h"

#include "util/address.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/port.h"

#include <errno.h>
#include <grp.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>

#define NOBODY		 65534
#define ACCEPTS_PER_TURN 32
#define BACKLOG		 64

void channel_say(struct log_ratelimit *limit, enum log_level level, const char *format, ...)
{
	unsigned int suppressed;
	char text[768];
	va_list ap;

	if (!log_ratelimit(limit, clock_boot().us, &suppressed))
		return;
	va_start(ap, format);
	(void)vsnprintf(text, sizeof text, format, ap);
	va_end(ap);
	if (suppressed)
		log_at(level, "%s (%u more like it were not logged)", text, suppressed);
	else
		log_at(level, "%s", text);
}

/* ---- the door to the agent ---- */

/*
 * A process that every host can reach runs as the user nobody: who takes it over finds no file that
 * is root's, and is not root for the agent. When it knows who has come, its parent connects it with
 * the agent, once, and lowers the rights of that connection before handing it over.
 */

/* A connection with no more than that right; its first answer is that of Lower. -errno. */
static int reach_agent(const struct carrier *carrier, const struct channel_open *open,
		       const char *origin)
{
	json_auto_t *call =
		json_pack("{s:s, s:{s:s, s:s, s:I}}", "method", CTL_INTERFACE "Lower", "parameters",
			  "access", ctl_access_to_string(open->access) ?: "none", "origin", origin,
			  "uid", (json_int_t)open->uid);
	_cleanup_free_ char *text = call ? json_dumps(call, JSON_COMPACT) : NULL;
	struct sockaddr_un address;
	int r = text ? ctl_address(carrier->agent_socket, &address) : -ENOMEM;
	_cleanup_close_ int fd = r < 0 ? r : end_connect(NULL, &address, sizeof address);

	if (fd < 0)
		return fd;
	/* A connection that was not lowered is given to nobody. */
	if (send(fd, text, strlen(text) + 1, MSG_DONTWAIT | MSG_NOSIGNAL) !=
	    (ssize_t)strlen(text) + 1)
		return -EPIPE;
	return TAKE_FD(fd);
}

static void door_close(struct child *child)
{
	if (child->door > 0)
		(void)close(child->door);
	child->door = 0;
}

/* In the parent. */
static void door_answer(const struct carrier *carrier, struct child *child)
{
	const struct channel_open open = {.access = CTL_ACCESS_NONE, .uid = NOBODY};
	char origin[NAME_SIZE] = "";
	ssize_t n = recv(child->door, origin, sizeof origin - 1, MSG_DONTWAIT);
	_cleanup_close_ int agent = -1;

	if (n > 0 && carrier->vouches(child->kind, origin))
		agent = reach_agent(carrier, &open, origin);
	if (agent >= 0) /* a failure: the child has gone */
		(void)!file_send(child->door, "", 1, (struct file_parcel){1, {agent}});
	door_close(child); /* closed without a descriptor means no */
}

/* In the child, whose standard output is the door. As reach_agent(), for relay->origin. */
static int door_ask(const struct relay *relay)
{
	struct pollfd door = {.fd = STDOUT_FILENO, .events = POLLIN};
	struct file_parcel parcel;
	char byte;

	if (send(door.fd, relay->origin, strlen(relay->origin), MSG_NOSIGNAL) < 0)
		return -errno;
	if (poll(&door, 1, ha_time_poll_ms(relay->until, clock_boot())) == 0)
		return -ETIMEDOUT;
	if (file_receive(door.fd, &byte, 1, MSG_DONTWAIT, &parcel) <= 0 || parcel.n == 0)
		return -ECONNREFUSED;
	return parcel.fd[0];
}

bool relay_agent(struct relay *relay, struct end *end)
{
	const struct carrier *carrier = relay->carrier;
	json_auto_t *reply = NULL;
	const char *error, *dot;
	int r;

	relay_limit(relay, CHANNEL_LINE_US);
	r = end->fd = carrier->vouches ? door_ask(relay)
				       : reach_agent(carrier, &relay->open, relay->origin);
	if (r >= 0)
		r = relay_read(relay, end, &reply);
	error = json_string_value(json_object_get(reply, "error"));
	dot = error ? strrchr(error, '.') : NULL;
	if (json_is_object(reply) && !error)
		return true;
	if (end->fd < 0 && r != -EPIPE)
		relay_refuse(relay, "agent", "cannot reach holdfastd on %s: %s", carrier->name,
			     strerror(-r));
	else if (r == -ETIMEDOUT)
		relay_refuse(relay, "timeout", "holdfastd on %s does not answer", carrier->name);
	else if (r < 0)
		relay_refuse(relay, "agent", "holdfastd on %s closed the connection",
			     carrier->name);
	else
		relay_refuse(relay, "agent", "holdfastd on %s refuses the connection: %s",
			     carrier->name, dot ? dot + 1 : "it does not speak Varlink");
	return false;
}

/* ---- a process for each connection ---- */

static bool become_nobody(void)
{
	if (getuid() != 0)
		return true; /* nothing is root's then */
	return setgroups(0, NULL) == 0 && setresgid(NOBODY, NOBODY, NOBODY) == 0 &&
	       setresuid(NOBODY, NOBODY, NOBODY) == 0 && prctl(PR_SET_DUMPABLE, 0) == 0;
}

/* The child closes all that the listening process has open: others wait for those ends to close. */
static void begin(int fd, int door, pid_t parent)
{
	sigset_t none;

	(void)sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, NULL);
	if ((fd < 0 ? close(STDIN_FILENO) : dup2(fd, STDIN_FILENO)) < 0 ||
	    (door && dup2(door, STDOUT_FILENO) < 0) || close_range(STDERR_FILENO + 1, ~0U, 0) < 0 ||
	    (door && !become_nobody()) || prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 ||
	    getppid() != parent)
		_exit(1);
}

int relay_start(struct carrier *carrier, int fd, const struct place *about, relay_run *run)
{
	static struct relay
		relay; /* of the child, whose queues take memory only as they are used */
	_cleanup_close_ int ours = fd;
	pid_t parent = getpid(), pid;
	int door[2] = {0, 0}, r;
	struct place *place;
	size_t i = 0;

	while (i < CHANNEL_PLACES && carrier->child[i].pid)
		i++;
	if (i == CHANNEL_PLACES)
		return -ENOSPC;
	if (carrier->vouches && socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, door) < 0)
		return -errno;
	place = &carrier->shared->place[i];
	*place = *about;
	place->state = PLACE_BEGINS;
	place->since = clock_boot();
	pid = fork();
	if (pid == 0) {
		begin(ours, door[1], parent);
		relay.carrier = carrier;
		relay.place = place;
		relay.near.fd = fd >= 0 && about->kind == RELAY_DIAL ? STDIN_FILENO : -1;
		relay.far.fd = fd >= 0 && about->kind == RELAY_ACCEPT ? STDIN_FILENO : -1;
		run(&relay);
		end_close(&relay.near);
		end_close(&relay.far);
		_exit(0);
	}
	r = pid < 0 ? -errno : 0;
	carrier->child[i] = (struct child){pid < 0 ? 0 : pid, about->kind, door[0]};
	if (door[1])
		(void)close(door[1]);
	if (r < 0) {
		door_close(&carrier->child[i]);
		place->state = PLACE_FREE;
	}
	return r;
}

void relay_end(struct carrier *carrier, struct place *place)
{
	const struct child *child = &carrier->child[place - carrier->shared->place];

	place->state = PLACE_ENDS;
	if (child->pid > 0)
		(void)kill(child->pid, SIGKILL);
}

/* A connection that is not known to be of a node is told by its address, without the port. */
static bool is_like(const struct place *p, const struct place *about)
{
	const char *colon = strrchr(about->address, ':');
	size_t n = colon ? (size_t)(colon - about->address) + 1 : 0;

	return p->kind == RELAY_ACCEPT && p->state == PLACE_BEGINS && p->node == about->node &&
	       (about->node != NODE_NONE || strncmp(p->address, about->address, n) == 0);
}

void relay_limit_begun(struct carrier *carrier, const struct place *about)
{
	struct place *oldest = NULL;
	unsigned int n = 0;

	for (size_t i = 0; i < CHANNEL_PLACES; i++) {
		struct place *p = &carrier->shared->place[i];

		if (!is_like(p, about))
			continue;
		n++;
		if (!oldest || ha_time_before(p->since, oldest->since))
			oldest = p;
	}
	if (n < CHANNEL_HANDSHAKES_MAX)
		return;
	channel_say(&carrier->shared->members, LOG_LEVEL_WARNING,
		    "%s: %s opens too many connections without logging in", carrier->label,
		    about->address);
	relay_end(carrier, oldest);
}

static void reap(struct carrier *carrier, int signals)
{
	struct signalfd_siginfo ended;
	pid_t pid;

	(void)!read(signals, &ended, sizeof ended);
	while ((pid = waitpid(-1, NULL, WNOHANG)) > 0)
		for (size_t i = 0; i < CHANNEL_PLACES; i++) {
			if (carrier->child[i].pid != pid)
				continue;
			door_close(&carrier->child[i]);
			carrier->child[i].pid = 0;
			if (carrier->gone)
				carrier->gone(carrier, &carrier->shared->place[i]);
			carrier->shared->place[i] = (struct place){0};
		}
}

/* ---- ports ---- */

static int open_socket(const struct sockaddr_storage *address, int *ret)
{
	_cleanup_close_ int fd =
		socket(address->ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	socklen_t n = address_size(address);
	const int on = 1;

	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) < 0)
		return -errno;
	tcp_keep_small(fd); /* accepted connections inherit this */
	if (bind(fd, (const struct sockaddr *)address, n) < 0 || listen(fd, BACKLOG) < 0)
		return -errno;
	*ret = TAKE_FD(fd);
	return 0;
}

static void open_port(const struct carrier *carrier, struct port *port, ha_time now)
{
	int r = open_socket(&port->address, &port->fd);
	char text[CHANNEL_ADDRESS_SIZE], who[PORT_TEXT_SIZE];
	bool said = port->said;
	struct port_holder holder;

	port->said = r < 0;
	if (r < 0)
		port->rests_until = ha_time_add(now, CHANNEL_RETRY_US);
	if (port->said == said)
		return;
	channel_address_text(&port->address, text);
	if (r >= 0) {
		log_notice("%s: listening on %s%s", carrier->label, text, port->place);
	} else if (r != -EADDRINUSE || port_find_holder(true, &port->address, &holder) < 0) {
		log_warning("%s: cannot listen on %s%s: %s; trying again", carrier->label, text,
			    port->place, strerror(-r));
	} else { /* we see whose socket is in the way, but not which process */
		port_describe(&holder, who);
		log_err("TCP port %s is in use by %s: %s until that ends. Trying again every 2 s. "
			"To find it: ss -ltnp",
			strrchr(text, ':') + 1, who, port->harm);
	}
}

static void close_port(struct port *port)
{
	if (port->fd > 0)
		(void)close(port->fd);
	port->fd = 0;
}

void carrier_listen(struct carrier *carrier, size_t port, const struct port *next)
{
	close_port(&carrier->port[port]);
	carrier->port[port] = *next;
}

/* Out of descriptors or memory: what waits keeps the socket readable, so without a rest the loop
 * would spin. */
static void accept_all(struct carrier *carrier, size_t i)
{
	struct port *port = &carrier->port[i];
	int r = 0;

	for (unsigned int turn = 0; turn < ACCEPTS_PER_TURN && r >= 0; turn++) {
		struct sockaddr_storage from = {0};
		socklen_t n = sizeof from;
		int fd = accept4(port->fd, (struct sockaddr *)&from, &n,
				 SOCK_CLOEXEC | SOCK_NONBLOCK);

		if (fd >= 0)
			r = port->accepted(carrier, i, fd, &from);
		else if (errno != EINTR && errno != ECONNABORTED && errno != EPROTO)
			r = -errno;
	}
	if (r >= 0 || r == -EAGAIN)
		return;
	port->rests_until = ha_time_add(clock_boot(), CHANNEL_RETRY_US);
	if (port->address.ss_family == AF_UNIX) {
		log_warning("%s: cannot accept local clients for now: %s", carrier->label,
			    strerror(-r));
		return;
	}
	channel_say(&carrier->shared->members, LOG_LEVEL_WARNING,
		    "%s: cannot accept connections for now%s: %s", carrier->label, port->place,
		    strerror(-r));
	close_port(port);
}

/* ---- the loop ---- */

bool is_text(const char *s, size_t size)
{
	return memchr(s, '\0', size) != NULL;
}

/* -ECONNRESET: the agent has gone; else as take_news(). */
static int hear_agent(struct carrier *carrier, int fd)
{
	ssize_t n = recv(fd, carrier->news, carrier->news_size, MSG_DONTWAIT | MSG_TRUNC);
	uint32_t said = *(const uint32_t *)carrier->news;
	int r;

	if (n <= 0)
		return n < 0 && (errno == EAGAIN || errno == EINTR) ? 0 : -ECONNRESET;
	r = n == (ssize_t)carrier->news_size && said == n ? carrier->take_news(carrier) : -EBADMSG;
	explicit_bzero(carrier->news, carrier->news_size);
	if (r == -EBADMSG)
		log_err("%s: holdfastd has another version, or sent something invalid",
			carrier->label);
	return r;
}

static int cannot_continue(const struct carrier *carrier)
{
	log_err("%s: cannot continue: %s", carrier->label, strerror(errno));
	return -EIO;
}

/* What is polled, by index. */
enum { AGENT, ENDED, PORTS, DOORS = PORTS + CARRIER_PORTS, POLLED = DOORS + CHANNEL_PLACES };
_Static_assert(POLLED <= CHANNEL_FILES_MAX, "poll() takes no more");

static int turn(struct carrier *carrier, int agent, int signals)
{
	struct pollfd p[POLLED] = {[AGENT] = {agent, POLLIN, 0}, [ENDED] = {signals, POLLIN, 0}};
	ha_time now = clock_boot(), until;

	if (ha_time_reached(carrier->look_at, now))
		carrier->look(carrier, now);
	until = carrier->look_at;
	for (size_t i = 0; i < CARRIER_PORTS; i++) {
		struct port *port = &carrier->port[i];

		if (port->accepted && !port->fd && ha_time_reached(port->rests_until, now))
			open_port(carrier, port, now);
		p[PORTS + i] = (struct pollfd){port->fd ?: -1, POLLIN, 0};
		if (ha_time_before(now, port->rests_until)) {
			p[PORTS + i].fd = -1;
			until = ha_time_min(until, port->rests_until);
		}
	}
	for (size_t i = 0; i < CHANNEL_PLACES; i++)
		p[DOORS + i] = (struct pollfd){carrier->child[i].door ?: -1, POLLIN, 0};
	if (poll(p, POLLED, ha_time_poll_ms(until, now)) < 0)
		return errno == EINTR ? 0 : cannot_continue(carrier);
	if (p[AGENT].revents) /* who connects from now on meets the new settings */
		return hear_agent(carrier, agent);
	for (size_t i = 0; i < CHANNEL_PLACES; i++)
		if (p[DOORS + i].revents)
			door_answer(carrier, &carrier->child[i]);
	if (p[ENDED].revents)
		reap(carrier, signals);
	for (size_t i = 0; i < CARRIER_PORTS; i++)
		if (p[PORTS + i].revents)
			accept_all(carrier, i);
	return 0;
}

int carrier_run(struct carrier *carrier, int settings_fd)
{
	sigset_t ended;
	int signals, r = 0;

	carrier->look_at = HA_TIME_NEVER;
	carrier->shared = mmap(NULL, sizeof *carrier->shared, PROT_READ | PROT_WRITE,
			       MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	(void)sigemptyset(&ended);
	(void)sigaddset(&ended, SIGCHLD);
	signals = signalfd(-1, &ended, SFD_CLOEXEC | SFD_NONBLOCK);
	if (carrier->shared == MAP_FAILED || signals < 0 ||
	    sigprocmask(SIG_BLOCK, &ended, NULL) < 0)
		r = cannot_continue(carrier);
	while (r >= 0)
		r = turn(carrier, settings_fd, signals);
	return r == -ECONNRESET || r == -ESTALE ? 0 : 1; /* the agent ends, or starts another one */
}
