/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_HELPERS_TCP_LIST_H
#define HF_AGENT_HELPERS_TCP_LIST_H

/* Lists of TCP connections, and their format between nodes. These functions do no I/O. */

#include "lib/net/tcp_kernel.h"

#define TCP_LIST_MAX 65536 /* No list holds more connections (TC8). */

/*
 * A list owns its items, and is empty when zeroed. Except for tcp_list_append() and
 * tcp_list_sort(), the functions need sorted lists and keep them sorted.
 */
struct tcp_list {
	struct tcp_connection *item;
	size_t n, capacity;
};

typedef bool tcp_filter_fn(const struct tcp_connection *connection, const void *userdata);

/* Frees the items, which leaves the list empty. */
void tcp_list_clear(struct tcp_list *list);
#define _tcp_list_ _cleanup_(tcp_list_clear)
/* Clears `list` and moves the items of `from` into it. */
void tcp_list_move(struct tcp_list *list, struct tcp_list *from);
/* Returns false if the list is full or memory is short. */
bool tcp_list_append(struct tcp_list *list, const struct tcp_connection *connection);
/* Sorts the list and removes duplicates. */
void tcp_list_sort(struct tcp_list *list);
/*
 * Adds the items of `from` that `filter` accepts (NULL: all), as far as they fit. An item that is
 * already in `list` is left unchanged.
 */
void tcp_list_merge(struct tcp_list *list, const struct tcp_list *from, tcp_filter_fn *filter,
		    const void *userdata);
/* Appends the items of `from` that are not in `except` to the empty list `ret`. */
void tcp_list_difference(struct tcp_list *ret, const struct tcp_list *from,
			 const struct tcp_list *except);
bool tcp_list_contains(const struct tcp_list *list, const struct tcp_connection *connection);
void tcp_list_subtract(struct tcp_list *list, const struct tcp_list *other);
void tcp_list_remove_if(struct tcp_list *list, tcp_filter_fn *filter, const void *userdata);

/* Returns whether both ends are unicast addresses of one IP version, with ports. */
bool tcp_connection_is_valid(const struct tcp_connection *connection);

/* ---- The stream between two nodes (docs/design/tcp.md) ---- */

#define TCP_IDENTITY_BYTES 36
#define TCP_RECORD_BYTES   (1 + TCP_IDENTITY_BYTES)

enum tcp_record_type {
	TCP_RECORD_COMMIT = 'C', /* Ends a batch. The receiver echoes this byte. */
	TCP_RECORD_ADD = 'A',
	TCP_RECORD_REMOVE = 'R',
	TCP_RECORD_STALE = 'S', /* The receiver takes over the task of tickling the client. */
};

struct tcp_batch {
	struct tcp_list add, remove, stale;
};
void tcp_batch_clear(struct tcp_batch *batch);
#define _tcp_batch_ _cleanup_(tcp_batch_clear)
/* Returns the records of a batch, which the caller frees, or NULL if memory is short. */
uint8_t *tcp_batch_encode(const struct tcp_batch *batch, size_t *ret_size);

/* Collects the records of a batch, which may arrive in pieces of any size. Initially zero. */
struct tcp_decoder {
	struct tcp_batch batch;
	uint8_t record[TCP_RECORD_BYTES];
	size_t filled;
};
/*
 * Consumes untrusted bytes up to the end of a batch, and advances *data and *size. Returns 1 if
 * `decoder->batch` is complete and sorted, and the caller must then clear that batch. Returns 0 if
 * more bytes are needed, and -EBADMSG for a malformed record.
 */
_must_check_ int tcp_decoder_feed(struct tcp_decoder *decoder, const uint8_t **data, size_t *size);

#endif
