/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_DIALOG_H
#define HF_LIB_UTIL_DIALOG_H

/*
 * A send-and-expect dialog, which proves that a server itself answers. An accepted connection does
 * not prove that, because the kernel accepts connections for a frozen server too (M11).
 */

#include "lib/util/cleanup.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#define DIALOG_TEXT_MAX	  512  /* bytes of each text in struct dialog, before decoding */
#define DIALOG_ANSWER_MAX 4096 /* bytes of an answer that are compared */

/*
 * The texts are borrowed, and each may be NULL. In all of them, %XX stands for one byte. Without
 * `expect`, the dialog succeeds as soon as `send` has been sent.
 */
struct dialog {
	const char *send;
	/* The beginning of the answer. '?' matches any byte, and '*' any number of bytes. */
	const char *expect;
	const char *quit; /* sent after the expected answer, so that the server logs no error */
	/* Closes the sending side at once. Any answer passes, and so does the server's close. */
	bool takes_any_reaction;
};

/* The dialog of a well-known protocol. It needs no credentials and changes nothing. */
struct dialog_protocol {
	const char *name;
	uint16_t port; /* the well-known port, or 0 */
	bool udp;
	struct dialog dialog;
};
/* The last entry has no name. */
extern const struct dialog_protocol dialog_protocols[];
/* Returns NULL if `name` is NULL or unknown. */
const struct dialog_protocol *dialog_find_protocol(const char *name);

/* Returns whether a text is short enough, and has two hexadecimal digits after each '%'. */
bool dialog_is_valid_text(const char *text);
/*
 * Compares the first `n` bytes of an answer with a valid pattern. Returns 1 if they match, 0 if
 * further bytes could make them match, or -EBADMSG.
 */
_must_check_ int dialog_match(const char *expect, const char *answer, size_t n);

enum dialog_phase { DIALOG_CONNECTING, DIALOG_READING, DIALOG_CLOSING };

/* The state of one dialog. Set `dialog` and `udp`, and zero the other fields. */
struct dialog_run {
	struct dialog dialog;
	bool udp;
	enum dialog_phase phase; /* DIALOG_CLOSING: passed, even if the server does not close */
	size_t n;		 /* bytes in `answer` */
	char answer[DIALOG_ANSWER_MAX];
};

/* Returns a non-blocking socket that is connecting to `to`, or -errno. Wait for POLLOUT. */
_must_check_ int dialog_connect(const struct sockaddr_storage *to, bool udp);
/* Returns 0 if such a socket has connected, or -errno. */
_must_check_ int dialog_get_connect_result(int fd);
/*
 * Continues the dialog when the socket is ready. Returns 1 if the dialog has passed, 0 if the
 * caller must wait for POLLIN, or -errno: -EBADMSG for an unexpected answer, and -ENODATA if the
 * server has closed the connection without an answer.
 */
_must_check_ int dialog_continue(struct dialog_run *run, int fd);
/* Describes an error of dialog_continue(), or returns NULL if strerror() does. */
const char *dialog_describe_error(int error);

#endif
