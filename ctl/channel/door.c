/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A process that every host can reach runs as the user nobody: who takes it over finds no file that
 * is root's, and is not root for the agent. When it knows who has come, its parent connects it with
 * the agent, once, and lowers the rights of that connection before handing it over.
 */
#include "ctl/channel/internal.h"
#include "util/file.h"

#include <errno.h>
#include <grp.h>
#include <poll.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/socket.h>

#define NOBODY 65534

/* ---- the parent ---- */

void door_close(struct child *child)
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

int door_open(struct child *child, int *ret_theirs)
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

bool door_become_nobody(void)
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
