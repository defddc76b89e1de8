/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The shortcut to the status (docs/manager.md): a socket of the manager's own, at which holdfastd
 * notices no client. Whoever connects and may view gets the reply of GetStatus; nothing is read
 * from him. In all other cases the connection ends without a whole reply, and the client asks
 * holdfastd.
 */
#include "manage/question.h"

#include "util/log.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#define PROCESSES 4 /* at a time; other clients wait to be accepted */
#define LIFE_S	  1 /* of each: its client has given up by then */

static struct ctl_listener listener = {.fd = -1};
static bool tried; /* to listen */

/* Of each process a pipe, which ends with it. */
static struct pollfd processes[PROCESSES];
static size_t n_processes;

void let_go(int client)
{
	_ctl_hurry_ struct ctl_hurry hurry = ctl_hurry_begin(true);

	(void)close(client);
}

void shortcut_open(const struct question *q)
{
	struct sockaddr_un address;
	int r;

	if (tried || !q->config)
		return;
	tried = true;
	r = ctl_shortcut_path(q->config->socket_path, &address);
	if (r >= 0) {
		(void)unlink(address.sun_path); /* a former manager may be frozen with it */
		r = ctl_listener_open(&listener, address.sun_path);
	}
	if (r < 0)
		log_notice("cannot listen on %s" CTL_SHORTCUT ": %s. holdfast status still works, "
			   "but takes more time of holdfastd",
			   q->config->socket_path, strerror(-r));
}

void shortcut_close(void)
{
	ctl_listener_close(&listener);
}

void shortcut_disown(void)
{
	cleanup_closep(&listener.fd);
	while (n_processes > 0)
		(void)close(processes[--n_processes].fd);
}

static _Noreturn void answer(struct question *q, int client)
{
	shortcut_disown();
	(void)alarm(LIFE_S);
	q->parameters = or_end(json_object());
	line_go_without(client);
	look_without_line(q, STDIN_FILENO);
	(void)close(STDIN_FILENO);
	reply(answer_status(q));
	_exit(EXIT_SUCCESS);
}

static void accept_client(struct question *q)
{
	int client = accept4(listener.fd, NULL, NULL, SOCK_NONBLOCK);
	struct ctl_peer peer;
	int life[2];

	if (client < 0 && errno != EAGAIN && errno != ECONNABORTED && errno != EINTR) {
		shortcut_close(); /* out of descriptors or memory: poll() would never wait again */
		tried = false;
	}
	if (client < 0)
		return;
	if (ctl_peer_read(client, look_groups(), &peer) >= 0 && peer.access >= CTL_ACCESS_VIEW &&
	    pipe(life) == 0) {
		look_ahead(q);
		processes[n_processes++] = (struct pollfd){.fd = life[0]};
		if (fork() == 0)
			answer(q, client);
		(void)close(life[1]);
	}
	let_go(client);
}

void shortcut_serve(struct question *q)
{
	for (;;) {
		struct pollfd fds[2 + PROCESSES] = {
			{.fd = STDIN_FILENO, .events = POLLIN},
			{.fd = n_processes < PROCESSES ? listener.fd : -1, .events = POLLIN}};

		memcpy(fds + 2, processes, sizeof processes);
		if (poll(fds, 2 + n_processes, -1) < 0 || fds[0].revents)
			return;
		for (size_t i = n_processes; i-- > 0;)
			if (fds[2 + i].revents) {
				(void)close(processes[i].fd);
				processes[i] = processes[--n_processes];
			}
		if (fds[1].revents)
			accept_client(q);
	}
}
