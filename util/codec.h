/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_UTIL_CODEC_H
#define HF_UTIL_CODEC_H

/*
 * Formats on wire and disk, described once: a function that names the fields of a record in their
 * order writes the record, or reads it, as the codec that it is given does.
 *
 *	static void code_version(struct codec *c, struct version *v)
 *	{
 *		codec_u64(c, &v->epoch);
 *		codec_u32(c, &v->counter);
 *	}
 *
 * Numbers are big-endian. The first overrun is remembered: after any number of calls one look at
 * `bad` tells whether all of them fitted, and nothing beyond the end was touched. What is read
 * there is 0. A writer only reads the fields.
 *
 * Everything is inline: where the direction is known to the compiler, nothing is left of the
 * question. A function in which speed counts is marked _codec_fast_: all that it calls is then part
 * of it, whichever way it goes.
 */

#include "util/hash.h"

#include <endian.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define _codec_fast_ __attribute__((flatten))

struct codec {
	uint8_t *at, *end;
	bool is_reader; /* else it writes */
	bool failed;
	size_t reserved; /* bytes that codec_need() found to be there: codec_take() skips its check */
};

static inline struct codec codec_writer(void *data, size_t n)
{
	return (struct codec){.at = data, .end = (uint8_t *)data + n};
}

static inline struct codec codec_reader(const void *data, size_t n)
{
	uint8_t *at = (uint8_t *)(uintptr_t)data; /* a reader writes nothing there */

	return (struct codec){.at = at, .end = at + n, .is_reader = true};
}

/* A record to be written, for a function that could also read it. */
static inline void *codec_unconst(const void *record)
{
	return (void *)(uintptr_t)record;
}

static inline size_t codec_bytes_left(const struct codec *c)
{
	return (size_t)(c->end - c->at);
}

/* The next `n` bytes, which the codec skips; NULL: there are not so many. */
static inline uint8_t *codec_advance(struct codec *c, size_t n)
{
	uint8_t *p = c->at;

	if (n <= c->reserved) {
		c->reserved -= n;
	} else if (n <= codec_bytes_left(c)) {
		c->reserved = 0;
	} else {
		c->failed = true;
		c->end = p; /* nothing more */
		c->reserved = 0;
		return NULL;
	}
	c->at += n;
	return p;
}

/*
 * Looks once whether the next `n` bytes are there, instead of at each field in them: the compiler
 * knows the rest. False: they are not, and the codec is bad.
 */
static inline bool codec_reserve(struct codec *c, size_t n)
{
	bool fits = n <= codec_bytes_left(c);

	c->reserved = fits ? n : 0;
	c->failed = c->failed || !fits;
	return fits;
}

/* A codec over the next `n` bytes. Bad if there are not that many. */
static inline struct codec codec_slice(struct codec *c, size_t n)
{
	uint8_t *p = codec_advance(c, n);

	return (struct codec){.at = p, .end = p ? p + n : p, .is_reader = c->is_reader, .failed = !p};
}

/* What must be true of something that was read. */
static inline void codec_validate(struct codec *c, bool ok)
{
	if (c->is_reader && !ok)
		c->failed = true;
}

/* ---- fields ---- */

/* GCC 12 takes it for possible that a field is written after it was found not to fit. */
#pragma GCC diagnostic push
#ifndef __clang__ /* clang does not know this warning */
#pragma GCC diagnostic ignored "-Wstringop-overflow"
#endif

static inline void codec_u8(struct codec *c, uint8_t *v)
{
	uint8_t *p = codec_advance(c, 1);

	if (c->is_reader)
		*v = p ? *p : 0;
	else if (p)
		*p = *v;
}

#define CODEC_NUMBER(bits)                                                   \
	static inline void codec_u##bits(struct codec *c, uint##bits##_t *v) \
	{                                                                    \
		uint8_t *p = codec_advance(c, sizeof *v);                       \
		uint##bits##_t wire = 0;                                     \
                                                                             \
		if (c->is_reader) {                                              \
			if (p)                                               \
				memcpy(&wire, p, sizeof wire);               \
			*v = be##bits##toh(wire);                            \
		} else if (p) {                                              \
			wire = htobe##bits(*v);                              \
			memcpy(p, &wire, sizeof wire);                       \
		}                                                            \
	}
CODEC_NUMBER(16)
CODEC_NUMBER(32)
CODEC_NUMBER(64)
#undef CODEC_NUMBER

/* One byte: 0 or 1. */
static inline void codec_bool(struct codec *c, bool *v)
{
	uint8_t byte = !c->is_reader && *v;

	codec_u8(c, &byte);
	if (c->is_reader)
		*v = byte;
	codec_validate(c, byte <= 1);
}

static inline void codec_bytes(struct codec *c, void *v, size_t n)
{
	uint8_t *p = codec_advance(c, n);

	if (c->is_reader && !p)
		memset(v, 0, n);
	else if (p && n)
		memcpy(c->is_reader ? v : p, c->is_reader ? p : v, n);
}

/* Bytes that are always the same, as what begins a file. */
static inline void codec_magic(struct codec *c, const char *bytes)
{
	size_t n = strlen(bytes);
	uint8_t *p = codec_advance(c, n);

	if (p && !c->is_reader)
		memcpy(p, bytes, n);
	codec_validate(c, p && memcmp(p, bytes, n) == 0);
}

/* Zeros; a reader is bad if anything else is there. */
static inline void codec_zeros(struct codec *c, size_t n)
{
	uint8_t *p = codec_advance(c, n), any = 0;

	for (size_t i = 0; p && i < n; i++) {
		if (!c->is_reader)
			p[i] = 0;
		any |= p[i];
	}
	codec_validate(c, !any);
}

#pragma GCC diagnostic pop

/* ---- one byte of several fields, from its lowest bit up ---- */

struct codec_bits {
	uint8_t *dest; /* NULL: a reader's, or there is no room */
	unsigned int value, width;
};

static inline struct codec_bits codec_bits_begin(struct codec *c)
{
	uint8_t *p = codec_advance(c, 1);

	return (struct codec_bits){.dest = c->is_reader ? NULL : p, .value = c->is_reader && p ? *p : 0};
}

static inline void codec_bits_u8(const struct codec *c, struct codec_bits *b, unsigned int width,
				 uint8_t *v)
{
	unsigned int mask = (1U << width) - 1;

	if (c->is_reader)
		*v = (uint8_t)(b->value >> b->width & mask);
	else
		b->value |= (*v & mask) << b->width;
	b->width += width;
}

static inline void codec_bit(const struct codec *c, struct codec_bits *b, bool *v)
{
	if (c->is_reader)
		*v = b->value >> b->width & 1;
	else
		b->value |= (unsigned int)*v << b->width;
	b->width++;
}

/* A reader is bad if bits are set that nobody asked for. */
static inline void codec_bits_end(struct codec *c, const struct codec_bits *b)
{
	if (b->dest)
		*b->dest = (uint8_t)b->value;
	codec_validate(c, b->value >> b->width == 0);
}

/* ---- by value, for what goes one way only ---- */

#define CODEC_VALUE(bits)                                                       \
	static inline void codec_put_u##bits(struct codec *c, uint##bits##_t v) \
	{                                                                       \
		codec_u##bits(c, &v);                                           \
	}                                                                       \
                                                                                \
	static inline uint##bits##_t codec_get_u##bits(struct codec *c)         \
	{                                                                       \
		uint##bits##_t v = 0;                                           \
                                                                                \
		codec_u##bits(c, &v);                                           \
		return v;                                                       \
	}
CODEC_VALUE(8)
CODEC_VALUE(16)
CODEC_VALUE(32)
CODEC_VALUE(64)
#undef CODEC_VALUE

static inline void codec_put_bytes(struct codec *c, const void *v, size_t n)
{
	codec_bytes(c, codec_unconst(v), n);
}

/* Ends what began at `start`: the CRC-32C of all bytes since. */
static inline void codec_checksum(struct codec *c, const uint8_t *start)
{
	uint32_t expected = crc32c(0, start, (size_t)(c->at - start)), sum = expected;

	codec_u32(c, &sum);
	codec_validate(c, sum == expected);
}

#endif
