/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "ctl/channel/internal.h"

#include "util/clock.h"
#include "util/file.h"

#include <errno.h>
#include <grp.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>

/* ---- the door to the agent ---- */

/*
 * A process that every host can reach runs as the user nobody: who takes it over finds no file that
 * is root's, and is not root for the agent. When it knows who has come, its parent connects it with
 * the agent, once, and lowers the rights of that connection before handing it over.
 */

#define NOBODY 65534

/* ---- the parent ---- */

static void door_close(struct child *child)
{
	child->asked = sd_event_source_disable_unref(child->asked);
	if (child->door > 0)
		(void)close(child->door);
	child->door = 0;
}

/* -errno; else the connection. Its first message is on its way. */
static int reach_agent(const struct carrier *carrier, const char *origin)
{
	const struct channel_open open = {.access = CTL_ACCESS_NONE, .uid = NOBODY};
	_cleanup_free_ char *text = relay_lower(&open, origin);
	struct end end = {.fd = -1};
	struct sockaddr_un address;
	int r = text ? ctl_address(carrier->agent_socket, &address) : -ENOMEM;

	if (r >= 0)
		r = end_connect(&end, NULL, (const struct sockaddr *)&address, sizeof address);
	if (r < 0)
		return r;
	if (send(end.fd, text, strlen(text) + 1, MSG_DONTWAIT | MSG_NOSIGNAL) ==
	    (ssize_t)strlen(text) + 1)
		return end.fd;
	end_close(&end);
	return -EPIPE;
}

static int on_asked(sd_event_source *, int fd, uint32_t, void *userdata)
{
	struct child *child = userdata;
	char origin[NAME_SIZE] = "";
	ssize_t n = recv(fd, origin, sizeof origin - 1, MSG_DONTWAIT);
	_cleanup_close_ int agent = -1;

	if (n > 0 && child->carrier->vouches(child->kind, origin))
		agent = reach_agent(child->carrier, origin);
	if (agent >= 0)
		(void)!file_send(fd, "", 1, (struct file_parcel){1, {agent}}); /* or it has gone */
	door_close(child); /* closed without a descriptor means no */
	return 0;
}

/* `ret_theirs` is for the child. -errno */
static int door_open(struct child *child, int *ret_theirs)
{
	int pair[2], r;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
		return -errno;
	child->door = pair[0];
	*ret_theirs = pair[1];
	r = sd_event_add_io(child->carrier->event, &child->asked, pair[0], EPOLLIN, on_asked,
			    child);
	return r < 0 ? r : 0;
}

/* ---- the process itself ---- */

static bool door_become_nobody(void)
{
	if (getuid() != 0)
		return true; /* nothing is root's then */
	return setgroups(0, NULL) == 0 && setresgid(NOBODY, NOBODY, NOBODY) == 0 &&
	       setresuid(NOBODY, NOBODY, NOBODY) == 0 && prctl(PR_SET_DUMPABLE, 0) == 0;
}

int door_ask(const struct relay *relay)
{
	const struct end door = {.fd = relay->door};
	struct file_parcel parcel;
	char byte;
	int r;

	if (send(door.fd, relay->origin, strlen(relay->origin), MSG_NOSIGNAL) < 0)
		return -errno;
	r = relay_wait(relay, &door, POLLIN);
	if (r < 0)
		return r;
	if (file_receive(door.fd, &byte, 1, MSG_DONTWAIT, &parcel) <= 0 || parcel.n == 0)
		return -ECONNREFUSED;
	return parcel.fd[0];
}

/* ---- a process for each connection ---- */

static int on_ended(sd_event_source *, const struct signalfd_siginfo *, void *userdata)
{
	struct carrier *carrier = userdata;
	pid_t pid;

	while ((pid = waitpid(-1, NULL, WNOHANG)) > 0)
		for (size_t i = 0; i < CHANNEL_PLACES; i++) {
			struct place *p = &carrier->shared->place[i];

			if (carrier->child[i].pid != pid)
				continue;
			door_close(&carrier->child[i]);
			carrier->child[i].pid = 0;
			if (carrier->gone)
				carrier->gone(carrier, p);
			*p = (struct place){0};
		}
	return 0;
}

int carrier_open(struct carrier *carrier)
{
	sigset_t ended;
	void *shared = mmap(NULL, sizeof *carrier->shared, PROT_READ | PROT_WRITE,
			    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	int r;

	if (shared == MAP_FAILED)
		return -errno;
	carrier->shared = shared;
	(void)sigemptyset(&ended);
	(void)sigaddset(&ended, SIGCHLD);
	if (sigprocmask(SIG_BLOCK, &ended, NULL) < 0)
		return -errno;
	r = sd_event_new(&carrier->event);
	if (r >= 0)
		r = sd_event_add_signal(carrier->event, &carrier->ended, SIGCHLD, on_ended,
					carrier);
	return r < 0 ? r : 0;
}

void carrier_close(struct carrier *carrier)
{
	for (size_t i = 0; i < CHANNEL_PLACES; i++)
		door_close(&carrier->child[i]);
	carrier->ended = sd_event_source_disable_unref(carrier->ended);
	carrier->event = sd_event_unref(carrier->event);
	if (carrier->shared)
		(void)munmap(carrier->shared, sizeof *carrier->shared);
	carrier->shared = NULL;
}

int carrier_settings(int fd, void *ret, size_t size)
{
	ssize_t n = recv(fd, ret, size, MSG_DONTWAIT | MSG_TRUNC);
	uint32_t said;

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return 0;
	if (n <= 0)
		return -ECONNRESET;
	memcpy(&said, ret, sizeof said);
	return n == (ssize_t)size && said == size ? 1 : -EBADMSG;
}

/* ---- the process of a connection ---- */

/* The child closes all that the listening process has open: others wait for those ends to close. */
static void begin(struct relay *relay, int fd, pid_t parent)
{
	sigset_t none;

	(void)sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, NULL);
	if ((fd < 0 ? close(STDIN_FILENO) : dup2(fd, STDIN_FILENO)) < 0 ||
	    (relay->door && dup2(relay->door, STDOUT_FILENO) < 0) ||
	    close_range(STDERR_FILENO + 1, ~0U, 0) < 0 || (relay->door && !door_become_nobody()) ||
	    prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent ||
	    queue_new(&relay->to_near) < 0 || queue_new(&relay->to_far) < 0)
		_exit(1);
	if (relay->door)
		relay->door = STDOUT_FILENO;
	if (fd >= 0)
		*(relay->place->kind == RELAY_DIAL ? &relay->near.fd : &relay->far.fd) =
			STDIN_FILENO;
}

int relay_start(struct carrier *carrier, int fd, const struct place *about, relay_run *run)
{
	struct relay relay = {.carrier = carrier, .near.fd = -1, .far.fd = -1};
	_cleanup_close_ int ours = fd;
	_cleanup_close_ int door = -1;
	struct place *place = carrier->shared->place;
	struct child *child = carrier->child, *end = child + CHANNEL_PLACES;
	pid_t parent = getpid(), pid;
	int r = 0;

	while (child < end && child->pid)
		child++;
	if (child == end)
		return -ENOSPC;
	*child = (struct child){.carrier = carrier, .kind = about->kind};
	if (carrier->vouches)
		r = door_open(child, &door);
	if (r < 0) {
		door_close(child);
		return r;
	}
	place += child - carrier->child;
	*place = *about;
	place->state = PLACE_BEGINS;
	place->since = clock_boot();
	pid = fork();
	if (pid == 0) {
		relay.door = door < 0 ? 0 : door;
		relay.place = place;
		begin(&relay, ours, parent);
		run(&relay);
		end_close(&relay.near);
		end_close(&relay.far);
		_exit(0);
	}
	if (pid > 0) {
		child->pid = pid;
		return 0;
	}
	r = -errno;
	door_close(child);
	place->state = PLACE_FREE;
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
