/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Both ends of the control socket. */
#include "witness/control.h"

#include "lib/util/file.h"
#include "witness/service.h"

#include <errno.h>
#include <malloc.h>
#include <sys/un.h>

#define REQUEST_MAX	 (1 + WITNESS_ID_SIZE + WITNESS_FILE_MAX)
#define REPLY_TIMEOUT_MS 10000

static const struct sockaddr_un control_address = {.sun_family = AF_UNIX, .sun_path = "control"};

static void codec_request(struct codec *c, struct witness_request *request)
{
	codec_u8(c, &request->verb);
	codec_bytes(c, request->id, sizeof request->id);
	codec_validate(c, request->id[sizeof request->id - 1] == '\0');
	if (c->is_reader) {
		request->data = c->at;
		request->n = codec_bytes_left(c);
	} else {
		codec_put_bytes(c, request->data, request->n);
	}
}

static void close_passed_fds(struct passed_fds *fds)
{
	for (unsigned int i = 0; i < fds->n; i++)
		(void)close(fds->fd[i]);
	fds->n = 0;
}

/* ---- the service ---- */

int witness_control_listen(void)
{
	_cleanup_close_ int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -errno;
	if (unlink(control_address.sun_path) < 0 && errno != ENOENT)
		return -errno;
	if (bind(fd, (const struct sockaddr *)&control_address, sizeof control_address) < 0)
		return -errno;
	return TAKE_FD(fd);
}

static int create_status_file(const struct witness_service *service, struct passed_fds *ret)
{
	json_t *status = witness_report_status(service);
	char *text = json_dumps(status, JSON_COMPACT);
	int fd = text ? file_create_memfd("status", text, strlen(text)) : -ENOMEM;

	free(text);
	json_decref(status);
	(void)malloc_trim(0); /* The report is larger than the state of the clusters. */
	if (fd < 0)
		return fd;
	*ret = (struct passed_fds){.n = 1, .fd = {fd}};
	return 0;
}

static int execute_request(struct witness_service *service, const uint8_t *message, size_t n,
			   struct passed_fds *ret_fds)
{
	struct codec r = codec_reader(message, n);
	struct witness_request request;

	codec_request(&r, &request);
	if (r.failed)
		return -EINVAL;
	if (request.verb == WITNESS_VERB_STATUS)
		return create_status_file(service, ret_fds);
	if (!witness_file_is_id(request.id))
		return -EINVAL;
	if (request.verb == WITNESS_VERB_LOAD)
		return witness_service_load(service, request.id, request.data, request.n);
	if (request.verb != WITNESS_VERB_UNLOAD)
		return -EOPNOTSUPP;
	witness_service_unload(service, request.id);
	return 0;
}

void witness_control_serve(struct witness_service *service)
{
	_cleanup_(close_passed_fds) struct passed_fds received = {}, reply = {};
	_cleanup_free_ uint8_t *message = malloc(REQUEST_MAX);
	int32_t result;
	ssize_t n;

	if (!message)
		return;
	n = file_receive_with_fds(service->control_fd, message, REQUEST_MAX, MSG_DONTWAIT,
				  &received);
	if (n < 0 || received.n != 1)
		return;
	result = execute_request(service, message, (size_t)n, &reply);
	if (file_send_with_fds(received.fd[0], &result, sizeof result, reply) < 0)
		log_debug("a command has ended before its reply was sent");
}

/* ---- a command ---- */

static int wait_until_ready(int fd, short events)
{
	int r = poll(&(struct pollfd){.fd = fd, .events = events}, 1, REPLY_TIMEOUT_MS);

	if (r < 0)
		return -errno;
	return r == 0 ? -ETIMEDOUT : 0;
}

static int send_request(const struct witness_request *request, int reply_fd)
{
	_cleanup_close_ int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	_cleanup_free_ uint8_t *message = NULL;
	struct codec w;
	int r;

	if (fd < 0)
		return -errno;
	if (connect(fd, (const struct sockaddr *)&control_address, sizeof control_address) < 0)
		return errno == ENOENT ? -ECONNREFUSED : -errno;
	message = malloc(REQUEST_MAX);
	if (!message)
		return -ENOMEM;
	w = codec_writer(message, REQUEST_MAX);
	codec_request(&w, codec_unconst(request));
	if (w.failed)
		return -EMSGSIZE;
	do {
		r = wait_until_ready(fd, POLLOUT);
		if (r < 0)
			return r;
		r = file_send_with_fds(fd, message, (size_t)(w.at - message),
				       (struct passed_fds){.n = 1, .fd = {reply_fd}});
	} while (r == -EAGAIN);
	return r;
}

int witness_control_call(const struct witness_request *request, int *ret_fd)
{
	_cleanup_(close_passed_fds) struct passed_fds received = {};
	_cleanup_close_ int reply_fd = -1;
	int32_t result;
	int pair[2], r;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
		return -errno;
	reply_fd = pair[0];
	r = send_request(request, pair[1]);
	(void)close(pair[1]);
	if (r < 0)
		return r;
	r = wait_until_ready(reply_fd, POLLIN);
	if (r < 0)
		return r;
	/* If the service exits with the request in its queue, the reply is an end of file. */
	if (file_receive_with_fds(reply_fd, &result, sizeof result, 0, &received) != sizeof result)
		return -ECONNREFUSED;
	if (result < 0 || !ret_fd)
		return result;
	if (received.n != 1)
		return -EPROTO;
	*ret_fd = received.fd[0];
	received.n = 0;
	return 0;
}
