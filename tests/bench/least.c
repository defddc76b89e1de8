/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Minimal single-threaded server, the baseline for benchmarks of the API server. It treats any
 * input as a request, does not parse it, and sends a prepared reply. Its cost is therefore that of
 * the kernel and the client.
 *
 * Usage: least PORT REPLY [CERTIFICATE KEY]    with a certificate and key it uses TLS
 */
#include <errno.h>
#include <gnutls/gnutls.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#define REPLY_MAX   65536
#define REQUEST_MAX 16384
#define EVENTS_MAX  64

static char reply[REPLY_MAX];
static size_t reply_n;
static gnutls_certificate_credentials_t credentials; /* NULL: no TLS */

struct client {
	int fd;
	gnutls_session_t session;
};

_Noreturn static void die_errno(const char *context)
{
	perror(context);
	exit(1);
}

static int open_listener(const char *port)
{
	const struct sockaddr_in address = {.sin_family = AF_INET,
					    .sin_port = htons((uint16_t)atoi(port))};
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	const int on = 1;

	(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
	/* Accepted sockets inherit this option. */
	(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
	if (bind(fd, (const struct sockaddr *)&address, sizeof address) < 0 ||
	    listen(fd, SOMAXCONN) < 0)
		die_errno(port);
	return fd;
}

static void close_client(struct client *c)
{
	(void)close(c->fd);
	if (c->session)
		gnutls_deinit(c->session);
	free(c);
}

/*
 * Accepts a connection. The TLS handshake is allowed to block, because a benchmark client connects
 * only once.
 */
static void accept_client(int epoll, int listener)
{
	struct client *c = calloc(1, sizeof *c);
	struct epoll_event event = {.events = EPOLLIN, .data.ptr = c};
	int r = 0;

	if (!c)
		die_errno("client");
	c->fd = accept(listener, NULL, NULL);
	if (credentials) {
		(void)gnutls_init(&c->session, GNUTLS_SERVER);
		(void)gnutls_set_default_priority(c->session);
		(void)gnutls_credentials_set(c->session, GNUTLS_CRD_CERTIFICATE, credentials);
		gnutls_transport_set_int(c->session, c->fd);
		do
			r = gnutls_handshake(c->session);
		while (r < 0 && !gnutls_error_is_fatal(r));
	}
	if (r < 0 || epoll_ctl(epoll, EPOLL_CTL_ADD, c->fd, &event) < 0)
		close_client(c);
}

static void send_canned_reply(struct client *c)
{
	char request[REQUEST_MAX];
	ssize_t n = c->session ? gnutls_record_recv(c->session, request, sizeof request)
			       : recv(c->fd, request, sizeof request, 0);

	if (n > 0)
		n = c->session ? gnutls_record_send(c->session, reply, reply_n)
			       : send(c->fd, reply, reply_n, 0);
	if (n <= 0 && n != GNUTLS_E_AGAIN)
		close_client(c);
}

static void load_reply_file(const char *path)
{
	FILE *in = fopen(path, "re");

	if (!in)
		die_errno(path);
	reply_n = fread(reply, 1, sizeof reply, in);
	(void)fclose(in);
}

int main(int argc, char **argv)
{
	struct epoll_event event = {.events = EPOLLIN}, events[EVENTS_MAX];
	int epoll = epoll_create1(EPOLL_CLOEXEC), listener;

	if (argc != 3 && argc != 5) {
		(void)fprintf(stderr, "usage: least PORT REPLY [CERTIFICATE KEY]\n");
		return 64;
	}
	(void)signal(SIGPIPE, SIG_IGN);
	load_reply_file(argv[2]);
	if (argc == 5 && (gnutls_certificate_allocate_credentials(&credentials) < 0 ||
			  gnutls_certificate_set_x509_key_file(credentials, argv[3], argv[4],
							       GNUTLS_X509_FMT_PEM) < 0))
		die_errno(argv[3]);
	listener = open_listener(argv[1]);
	if (epoll_ctl(epoll, EPOLL_CTL_ADD, listener, &event) < 0)
		die_errno("epoll");
	for (;;) {
		int n = epoll_wait(epoll, events, EVENTS_MAX, -1);

		for (int i = 0; i < n; i++)
			if (events[i].data.ptr)
				send_canned_reply(events[i].data.ptr);
			else
				accept_client(epoll, listener);
	}
}
