/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_CODEC_H
#define HF_LIB_UTIL_CODEC_H

/*
 * Bidirectional serialization for wire and disk formats. One function lists the fields
 * of a record in order, and either encodes or decodes them, depending on whether it is
 * passed a writer or a reader:
 *
 *   static void codec_version(struct codec *c, struct version *v)
 *   {
 *           codec_u64(c, &v->epoch);
 *           codec_u32(c, &v->counter);
 *   }
 *
 * Numbers are big-endian. An overrun sets `failed`, which stays set, so a single test
 * after any number of calls is enough. Memory beyond the end is never accessed, and
 * fields beyond the end are read as 0. A writer never modifies the fields.
 *
 * All functions are inline, so the compiler removes the test for the direction wherever
 * it is known. Mark a performance-critical function _codec_fast_ to inline all of its
 * callees.
 */

#include "lib/util/hash.h"

#include <endian.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define _codec_fast_ __attribute__((flatten))

struct codec {
	uint8_t *at, *end;
	bool is_reader; /* True when decoding, false when encoding. */
	bool failed;
	/*
	 * The number of bytes that codec_reserve() has shown to be available. codec_advance() skips
	 * its bounds check for them.
	 */
	size_t reserved;
};

static inline struct codec codec_writer(void *data, size_t n)
{
	return (struct codec){.at = data, .end = (uint8_t *)data + n};
}

static inline struct codec codec_reader(const void *data, size_t n)
{
	uint8_t *at = (uint8_t *)(uintptr_t)data; /* A reader never writes through this pointer. */

	return (struct codec){.at = at, .end = at + n, .is_reader = true};
}

/* Casts away const, so that a record can be passed to a bidirectional function for encoding. */
static inline void *codec_unconst(const void *record)
{
	return (void *)(uintptr_t)record;
}

static inline size_t codec_bytes_left(const struct codec *c)
{
	return (size_t)(c->end - c->at);
}

/*
 * Returns a pointer to the next `n` bytes and advances past them. Returns NULL and sets `failed` if
 * fewer remain.
 */
static inline uint8_t *codec_advance(struct codec *c, size_t n)
{
	uint8_t *p = c->at;

	if (n <= c->reserved) {
		c->reserved -= n;
	} else if (n <= codec_bytes_left(c)) {
		c->reserved = 0;
	} else {
		c->failed = true;
		c->end = p; /* Make all further accesses fail. */
		c->reserved = 0;
		return NULL;
	}
	c->at += n;
	return p;
}

/*
 * Checks once that `n` bytes remain, which lets the compiler drop the bounds check of each field
 * within them. Returns false and sets `failed` if fewer remain.
 */
static inline bool codec_reserve(struct codec *c, size_t n)
{
	bool fits = n <= codec_bytes_left(c);

	c->reserved = fits ? n : 0;
	c->failed = c->failed || !fits;
	return fits;
}

/* Returns a codec over the next `n` bytes. It is marked as failed if fewer remain. */
static inline struct codec codec_slice(struct codec *c, size_t n)
{
	uint8_t *p = codec_advance(c, n);

	return (struct codec){
		.at = p, .end = p ? p + n : p, .is_reader = c->is_reader, .failed = !p};
}

/* Marks a reader as failed unless `ok` is true. Has no effect on a writer. */
static inline void codec_validate(struct codec *c, bool ok)
{
	if (c->is_reader && !ok)
		c->failed = true;
}

/* ---- fields ---- */

/* GCC 12 wrongly warns that a field may be written after its bounds check has failed. */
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
		uint8_t *p = codec_advance(c, sizeof *v);                    \
		uint##bits##_t wire = 0;                                     \
                                                                             \
		if (c->is_reader) {                                          \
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

/* Encodes or decodes a boolean as one byte, which must be 0 or 1. */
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

/* Writes or verifies a constant byte string, such as the magic number of a file. */
static inline void codec_magic(struct codec *c, const char *bytes)
{
	size_t n = strlen(bytes);
	uint8_t *p = codec_advance(c, n);

	if (p && !c->is_reader)
		memcpy(p, bytes, n);
	codec_validate(c, p && memcmp(p, bytes, n) == 0);
}

/* Writes or verifies `n` bytes of zero padding. A reader fails if any of the bytes is not zero. */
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

/* ---- bit fields packed into one byte, least significant bit first ---- */

struct codec_bits {
	uint8_t *dest; /* The output byte; NULL for a reader or if the buffer is full. */
	unsigned int value, width;
};

static inline struct codec_bits codec_bits_begin(struct codec *c)
{
	uint8_t *p = codec_advance(c, 1);

	return (struct codec_bits){.dest = c->is_reader ? NULL : p,
				   .value = c->is_reader && p ? *p : 0};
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

/* Finishes the byte. A reader fails if any unused bit is set. */
static inline void codec_bits_end(struct codec *c, const struct codec_bits *b)
{
	if (b->dest)
		*b->dest = (uint8_t)b->value;
	codec_validate(c, b->value >> b->width == 0);
}

/* ---- by-value variants, for code that only encodes or only decodes ---- */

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

/* Appends or verifies the CRC-32C of all bytes from `start` to the current position. */
static inline void codec_checksum(struct codec *c, const uint8_t *start)
{
	uint32_t expected = crc32c(0, start, (size_t)(c->at - start)), sum = expected;

	codec_u32(c, &sum);
	codec_validate(c, sum == expected);
}

#endif
