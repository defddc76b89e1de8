/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Sorted lists of TCP connections, and their format between nodes. */
#include "agent/helpers/tcp/list.h"

#include <assert.h>
#include <errno.h>
#include <stddef.h>
#include <string.h>

static_assert(offsetof(struct tcp_connection, due_ms) == TCP_IDENTITY_BYTES,
	      "the identity is compared and sent as bytes, so it must have no padding");

static int compare_connections(const void *a, const void *b)
{
	const struct tcp_connection *x = a, *y = b;

	/* The client's port decides most comparisons, and is much cheaper than memcmp(). */
	if (x->remote_port != y->remote_port)
		return x->remote_port - y->remote_port;
	return memcmp(x, y, TCP_IDENTITY_BYTES);
}

void tcp_list_clear(struct tcp_list *list)
{
	free(list->item);
	*list = (struct tcp_list){0};
}

void tcp_list_move(struct tcp_list *list, struct tcp_list *from)
{
	free(list->item);
	*list = *from;
	*from = (struct tcp_list){0};
}

bool tcp_list_append(struct tcp_list *list, const struct tcp_connection *connection)
{
	if (list->n == list->capacity) {
		size_t capacity = list->capacity ? 2 * list->capacity : 64;
		struct tcp_connection *item =
			capacity > TCP_LIST_MAX ? NULL
						: reallocarray(list->item, capacity, sizeof *item);

		if (!item)
			return false;
		list->item = item;
		list->capacity = capacity;
	}
	list->item[list->n++] = *connection;
	return true;
}

void tcp_list_sort(struct tcp_list *list)
{
	size_t kept = 1;

	if (list->n == 0)
		return;
	qsort(list->item, list->n, sizeof *list->item, compare_connections);
	for (size_t i = 1; i < list->n; i++)
		if (compare_connections(&list->item[kept - 1], &list->item[i]) != 0)
			list->item[kept++] = list->item[i];
	list->n = kept;
}

/*
 * Returns whether `connection` is among the first `n` items. The search continues from *position,
 * so successive calls must pass connections in ascending order.
 */
static bool seek_connection(const struct tcp_connection *item, size_t n, size_t *position,
			    const struct tcp_connection *connection)
{
	int order = -1;

	while (*position < n && (order = compare_connections(&item[*position], connection)) < 0)
		++*position;
	return order == 0;
}

void tcp_list_merge(struct tcp_list *list, const struct tcp_list *from, tcp_filter_fn *filter,
		    const void *userdata)
{
	size_t old = list->n, position = 0;

	for (size_t i = 0; i < from->n; i++) {
		const struct tcp_connection *c = &from->item[i];

		if ((!filter || filter(c, userdata)) &&
		    !seek_connection(list->item, old, &position, c) && !tcp_list_append(list, c))
			break;
	}
	if (old > 0 && list->n > old)
		tcp_list_sort(list);
}

void tcp_list_difference(struct tcp_list *ret, const struct tcp_list *from,
			 const struct tcp_list *except)
{
	size_t position = 0;

	for (size_t i = 0; i < from->n; i++)
		if (!seek_connection(except->item, except->n, &position, &from->item[i]) &&
		    !tcp_list_append(ret, &from->item[i]))
			return;
}

static void truncate_list(struct tcp_list *list, size_t n)
{
	list->n = n;
	if (n == 0)
		tcp_list_clear(list);
}

bool tcp_list_contains(const struct tcp_list *list, const struct tcp_connection *connection)
{
	return list->n &&
	       bsearch(connection, list->item, list->n, sizeof *list->item, compare_connections);
}

void tcp_list_subtract(struct tcp_list *list, const struct tcp_list *other)
{
	size_t kept = 0, position = 0;

	for (size_t i = 0; i < list->n; i++)
		if (!seek_connection(other->item, other->n, &position, &list->item[i]))
			list->item[kept++] = list->item[i];
	truncate_list(list, kept);
}

void tcp_list_remove_if(struct tcp_list *list, tcp_filter_fn *filter, const void *userdata)
{
	size_t kept = 0;

	for (size_t i = 0; i < list->n; i++)
		if (!filter(&list->item[i], userdata))
			list->item[kept++] = list->item[i];
	truncate_list(list, kept);
}

static bool is_unicast(const struct in6_addr *ip)
{
	uint8_t first = ip->s6_addr[12];

	if (IN6_IS_ADDR_V4MAPPED(ip))
		return first != 0 && first != 127 && first / 16 != 14 &&
		       ip->s6_addr32[3] != INADDR_BROADCAST;
	return !IN6_IS_ADDR_UNSPECIFIED(ip) && !IN6_IS_ADDR_LOOPBACK(ip) &&
	       !IN6_IS_ADDR_MULTICAST(ip);
}

bool tcp_connection_is_valid(const struct tcp_connection *c)
{
	return c->local_port && c->remote_port && is_unicast(&c->local) && is_unicast(&c->remote) &&
	       !IN6_IS_ADDR_V4MAPPED(&c->local) == !IN6_IS_ADDR_V4MAPPED(&c->remote);
}

/* ---- the stream between two nodes ---- */

void tcp_batch_clear(struct tcp_batch *batch)
{
	tcp_list_clear(&batch->add);
	tcp_list_clear(&batch->remove);
	tcp_list_clear(&batch->stale);
}

static uint8_t *encode_records(uint8_t *at, enum tcp_record_type type, const struct tcp_list *list)
{
	for (size_t i = 0; i < list->n; i++, at += TCP_RECORD_BYTES) {
		at[0] = (uint8_t)type;
		memcpy(at + 1, &list->item[i], TCP_IDENTITY_BYTES);
	}
	return at;
}

uint8_t *tcp_batch_encode(const struct tcp_batch *batch, size_t *ret_size)
{
	size_t records = batch->add.n + batch->remove.n + batch->stale.n + 1;
	uint8_t *bytes = calloc(records, TCP_RECORD_BYTES), *at = bytes;

	if (!bytes)
		return NULL;
	at = encode_records(at, TCP_RECORD_ADD, &batch->add);
	at = encode_records(at, TCP_RECORD_REMOVE, &batch->remove);
	at = encode_records(at, TCP_RECORD_STALE, &batch->stale);
	*at = TCP_RECORD_COMMIT;
	*ret_size = records * TCP_RECORD_BYTES;
	return bytes;
}

/* Adds one record to the batch. The result is that of tcp_decoder_feed(). */
static int decode_record(struct tcp_batch *batch, const uint8_t record[TCP_RECORD_BYTES])
{
	struct tcp_list *list = record[0] == TCP_RECORD_ADD	 ? &batch->add
				: record[0] == TCP_RECORD_REMOVE ? &batch->remove
				: record[0] == TCP_RECORD_STALE	 ? &batch->stale
								 : NULL;
	struct tcp_connection connection = {0};

	if (record[0] == TCP_RECORD_COMMIT) {
		tcp_list_sort(&batch->add);
		tcp_list_sort(&batch->remove);
		tcp_list_sort(&batch->stale);
		return 1;
	}
	memcpy(&connection, record + 1, TCP_IDENTITY_BYTES);
	if (!list || !tcp_connection_is_valid(&connection) || !tcp_list_append(list, &connection))
		return -EBADMSG;
	return 0;
}

int tcp_decoder_feed(struct tcp_decoder *decoder, const uint8_t **data, size_t *size)
{
	int r = 0;

	while (r == 0 && *size > 0) {
		size_t n = TCP_RECORD_BYTES - decoder->filled;

		n = n < *size ? n : *size;
		memcpy(decoder->record + decoder->filled, *data, n);
		*data += n;
		*size -= n;
		decoder->filled = (decoder->filled + n) % TCP_RECORD_BYTES;
		if (decoder->filled == 0)
			r = decode_record(&decoder->batch, decoder->record);
	}
	return r;
}
