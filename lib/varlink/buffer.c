/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A growing buffer for Varlink messages. */
#include "lib/varlink/internal.h"

#include <errno.h>
#include <string.h>

#define BYTES_SIZE_MIN 4096
/* A queue that has grown beyond this size is freed when it becomes empty. */
#define BYTES_SIZE_KEEP 65536

/* Ensures that `n` more bytes fit after data[end]. */
static int reserve_space(struct varlink_buffer *b, size_t n)
{
	size_t count = varlink_buffer_length(b);
	size_t size = b->size ? b->size : BYTES_SIZE_MIN;
	char *data;

	if (b->size - b->end >= n)
		return 0;
	while (size < count + n)
		size *= 2; /* This cannot overflow, because the callers keep count + n small. */
	if (b->start > 0 && count > 0)
		memmove(b->data, b->data + b->start, count);
	b->start = 0;
	b->end = count;
	if (size == b->size)
		return 0;
	data = realloc(b->data, size);
	if (!data)
		return -ENOMEM;
	b->data = data;
	b->size = size;
	return 0;
}

int varlink_buffer_append(struct varlink_buffer *b, const void *data, size_t n, size_t max)
{
	size_t count = varlink_buffer_length(b);
	int r;

	if (count > max || n > max - count)
		return -ENOBUFS;
	if (n == 0)
		return 0;
	r = reserve_space(b, n);
	if (r < 0)
		return r;
	memcpy(b->data + b->end, data, n);
	b->end += n;
	return 0;
}

void varlink_buffer_consume(struct varlink_buffer *b, size_t n)
{
	b->start += n;
	if (b->start < b->end)
		return;
	b->start = 0;
	b->end = 0;
	if (b->size > BYTES_SIZE_KEEP)
		varlink_buffer_free(b);
}

void varlink_buffer_free(struct varlink_buffer *b)
{
	free(b->data);
	*b = (struct varlink_buffer){0};
}

size_t varlink_buffer_find_message(const struct varlink_buffer *b, size_t *scanned)
{
	size_t count = varlink_buffer_length(b);
	const char *start, *nul;

	if (*scanned >= count)
		return 0;
	start = b->data + b->start;
	nul = memchr(start + *scanned, '\0', count - *scanned);
	if (!nul) {
		*scanned = count;
		return 0;
	}
	*scanned = (size_t)(nul - start);
	return *scanned + 1;
}
