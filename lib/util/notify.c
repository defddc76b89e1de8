/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Non-blocking messages to the service manager and the journal. */
#include "lib/util/notify.h"

#include "lib/util/codec.h"
#include "lib/util/file.h"
#include "lib/util/log.h"

#include <endian.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#define JOURNAL_SOCKET	  "/run/systemd/journal/socket"
#define MANAGER_TEXT_SIZE 512
#define ENTRY_SIZE	  2048

struct notify {
	int manager, journal;
};

/* Returns a datagram socket connected to `path`. A leading '@' selects the abstract namespace. */
static int connect_unix_dgram(const char *path)
{
	_cleanup_close_ int fd = -1;
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	size_t n = path ? strlen(path) : 0;

	if (n < 2 || n >= sizeof address.sun_path)
		return -ENOTCONN;
	memcpy(address.sun_path, path, n);
	if (path[0] == '@')
		address.sun_path[0] = '\0';
	fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0)
		return -errno;
	if (connect(fd, (const struct sockaddr *)&address,
		    (socklen_t)(offsetof(struct sockaddr_un, sun_path) + n)) < 0)
		return -errno;
	return TAKE_FD(fd);
}

int notify_new(struct notify **ret)
{
	struct notify *notify = calloc(1, sizeof *notify);

	if (!notify)
		return -ENOMEM;
	notify->manager = connect_unix_dgram(getenv("NOTIFY_SOCKET"));
	notify->journal = connect_unix_dgram(JOURNAL_SOCKET);
	*ret = notify;
	return 0;
}

struct notify *notify_free(struct notify *notify)
{
	if (!notify)
		return NULL;
	if (notify->manager >= 0)
		(void)close(notify->manager);
	if (notify->journal >= 0)
		(void)close(notify->journal);
	free(notify);
	return NULL;
}

bool notify_has_service_manager(const struct notify *notify)
{
	return notify->manager >= 0;
}

void notify_service_manager(struct notify *notify, const char *format, ...)
{
	char text[MANAGER_TEXT_SIZE];
	va_list ap;
	int n;

	if (notify->manager < 0)
		return;
	va_start(ap, format);
	n = vsnprintf(text, sizeof text, format, ap);
	va_end(ap);
	if (n < 0 || (size_t)n >= sizeof text)
		return;
	/*
	 * Ignore a failure: the next status message replaces a lost one, and systemd's watchdog is
	 * pinged often enough to tolerate a loss.
	 */
	if (send(notify->manager, text, (size_t)n, MSG_NOSIGNAL | MSG_DONTWAIT) < 0)
		return;
}

void notify_service_manager_fd(struct notify *notify, const char *text, int fd)
{
	const struct passed_fds fds = {1, {fd}};
	int r = notify->manager < 0 ? 0
				    : file_send_with_fds(notify->manager, text, strlen(text), fds);

	if (r < 0)
		log_warning("cannot pass a descriptor to systemd: %s", strerror(-r));
}

/*
 * Appends one field in the journal's native protocol. A single-line value is written as NAME=value.
 * A value with a newline is written as the name, a newline, a 64-bit length and the value.
 */
static void encode_journal_field(struct codec *w, const struct notify_field *field)
{
	size_t n = strlen(field->value);
	uint64_t length = htole64(n);

	codec_put_bytes(w, field->name, strlen(field->name));
	if (strchr(field->value, '\n')) {
		codec_put_u8(w, '\n');
		codec_put_bytes(w, &length, sizeof length);
	} else {
		codec_put_u8(w, '=');
	}
	codec_put_bytes(w, field->value, n);
	codec_put_u8(w, '\n');
}

int notify_journal(struct notify *notify, const struct notify_field *fields, size_t n)
{
	uint8_t entry[ENTRY_SIZE];
	struct codec w = codec_writer(entry, sizeof entry);

	/* The journal may have been restarted, or started after us. */
	if (notify->journal < 0)
		notify->journal = connect_unix_dgram(JOURNAL_SOCKET);
	if (notify->journal < 0)
		return -ENOTCONN;
	for (size_t i = 0; i < n; i++)
		if (fields[i].value)
			encode_journal_field(&w, &fields[i]);
	if (w.failed)
		return -EMSGSIZE;
	if (send(notify->journal, entry, (size_t)(w.at - entry), MSG_NOSIGNAL | MSG_DONTWAIT) >= 0)
		return 0;
	if (errno == EAGAIN)
		return -EAGAIN;
	/* Close the socket, so that the next journal entry reconnects. */
	(void)close(TAKE_FD(notify->journal));
	return -ENOTCONN;
}
