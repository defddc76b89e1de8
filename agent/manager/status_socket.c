/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The status fast path (docs/design/manager.md): a socket on which the manager serves the status
 * without involving holdfastd. A client with read access receives the GetStatus reply as soon as it
 * connects, without sending a request. If access is denied or an error occurs, the connection
 * closes without a complete reply, and the client falls back to holdfastd.
 */
#include "agent/manager/request.h"

#include "lib/util/log.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#define PROCESSES_MAX 4 /* maximum concurrent clients; further ones wait in the accept queue */
/* A child process is killed after this time, because its client has timed out by then. */
#define PROCESS_TIMEOUT_S 1

static struct varlink_listener listener = {.fd = -1};
static bool listen_attempted;

/* One pipe per child process, which closes when the child exits. */
static struct pollfd processes[PROCESSES_MAX];
static size_t n_processes;

void close_client_with_timeout(int client)
{
	_varlink_close_timer_ struct varlink_close_timer hurry = varlink_close_timer_start(true);

	(void)close(client);
}

void status_socket_open(const struct request_context *req)
{
	struct sockaddr_un address;
	int r;

	if (listen_attempted || !req->config)
		return;
	listen_attempted = true;
	r = varlink_status_address(req->config->socket_path, &address);
	if (r >= 0) {
		/* a previous manager that is frozen may still be bound to this path */
		(void)unlink(address.sun_path);
		r = varlink_listener_open(&listener, address.sun_path);
	}
	if (r < 0)
		log_notice("cannot listen on %s" VARLINK_STATUS_SUFFIX ": %s. holdfast status "
			   "still works, but puts more load on holdfastd",
			   req->config->socket_path, strerror(-r));
}

void status_socket_close(void)
{
	varlink_listener_close(&listener);
}

void status_socket_close_in_child(void)
{
	cleanup_closep(&listener.fd);
	while (n_processes > 0)
		(void)close(processes[--n_processes].fd);
}

static _Noreturn void send_status_and_exit(struct request_context *req, int client, bool admin)
{
	status_socket_close_in_child();
	(void)alarm(PROCESS_TIMEOUT_S);
	req->parameters = exit_if_null(json_object());
	agent_conn_init_client_only(client);
	req->admin = admin;
	agent_conn_show_output(admin);
	state_copy_refresh_fast_path(req, STDIN_FILENO);
	(void)close(STDIN_FILENO);
	agent_conn_reply_to_client(handle_get_status(req));
	_exit(EXIT_SUCCESS);
}

static void accept_status_client(struct request_context *req)
{
	int client = accept4(listener.fd, NULL, NULL, SOCK_NONBLOCK);
	struct varlink_peer peer;
	int exit_pipe[2];

	if (client < 0 && errno != EAGAIN && errno != ECONNABORTED && errno != EINTR) {
		/*
		 * The process is out of descriptors or memory. Stop listening, because poll() would
		 * otherwise busy-loop on the pending connection.
		 */
		status_socket_close();
		listen_attempted = false;
	}
	if (client < 0)
		return;
	if (varlink_read_peer_creds(client, state_copy_access_groups(), &peer) >= 0 &&
	    peer.access >= VARLINK_ACCESS_VIEW && pipe(exit_pipe) == 0) {
		state_copy_preload_config(req);
		processes[n_processes++] = (struct pollfd){.fd = exit_pipe[0]};
		if (fork() == 0)
			send_status_and_exit(req, client, peer.access == VARLINK_ACCESS_ADMIN);
		(void)close(exit_pipe[1]);
	}
	close_client_with_timeout(client);
}

void status_socket_serve(struct request_context *req)
{
	for (;;) {
		struct pollfd fds[2 + PROCESSES_MAX] = {
			{.fd = STDIN_FILENO, .events = POLLIN},
			{.fd = n_processes < PROCESSES_MAX ? listener.fd : -1, .events = POLLIN}};

		memcpy(fds + 2, processes, sizeof processes);
		if (poll(fds, 2 + n_processes, -1) < 0 || fds[0].revents)
			return;
		for (size_t i = n_processes; i-- > 0;)
			if (fds[2 + i].revents) {
				(void)close(processes[i].fd);
				processes[i] = processes[--n_processes];
			}
		if (fds[1].revents)
			accept_status_client(req);
	}
}
