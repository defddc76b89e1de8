/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "ctl/channel/internal.h"

#include "util/clock.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>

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
