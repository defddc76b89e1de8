/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the small utilities: parsers, the binary codec, hashes, time, logging and capabilities. */

#include "lib/util/codec.h"
#include "tests/unit/test.h"
#include "lib/util/capability.h"
#include "lib/util/clock.h"
#include "lib/util/distance.h"
#include "lib/util/hash.h"
#include "lib/util/log.h"
#include "lib/util/mask.h"
#include "lib/util/parse.h"
#include "lib/util/utf8.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

TEST(parse_u64)
{
	static const struct {
		const char *text;
		int r;
		uint64_t value;
	} cases[] = {
		{"0", 0, 0},
		{"42", 0, 42},
		{"100", 0, 100},
		{"101", -ERANGE, 0},
		{"", -EINVAL, 0},
		{"-1", -EINVAL, 0},
		{"+1", -EINVAL, 0},
		{" 1", -EINVAL, 0},
		{"1 ", -EINVAL, 0},
		{"1x", -EINVAL, 0},
		{"0x1", -EINVAL, 0},
		{"18446744073709551616", -ERANGE, 0},
		{"99999999999999999999999", -ERANGE, 0},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		uint64_t v = 7;

		assert_int_equal(parse_u64(cases[i].text, 0, 100, &v), cases[i].r);
		assert_int_equal(v, cases[i].r < 0 ? 7 : cases[i].value);
	}
}

TEST(parse_duration)
{
	static const struct {
		const char *text;
		int r;
		uint64_t us;
	} cases[] = {
		{"0", 0, 0},
		{"1us", 0, 1},
		{"30ms", 0, 30000},
		{"1.5s", 0, 1500000},
		{"0.001s", 0, 1000},
		{"2 m", 0, 120000000},
		{"1h", 0, 3600000000},
		{"30d", 0, 2592000000000},
		{"365d", 0, 31536000000000},
		{"101y", -ERANGE, 0},
		{"1", -EINVAL, 0},
		{"s", -EINVAL, 0},
		{"1.s", -EINVAL, 0},
		{".5s", -EINVAL, 0},
		{"1.2345s", -EINVAL, 0},
		{"1.5us", -EINVAL, 0},
		{"1 fortnight", -EINVAL, 0},
		{"-1s", -EINVAL, 0},
		{"1s 1s", -EINVAL, 0},
		{"99999999999999999999d", -ERANGE, 0},
		{"", -EINVAL, 0},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		uint64_t v = 7;

		assert_int_equal(parse_duration_us(cases[i].text, &v), cases[i].r);
		assert_int_equal(v, cases[i].r < 0 ? 7 : cases[i].us);
	}
}

/* Time spans are rounded to a unit that is easy to read. */
TEST(format_time_span)
{
	static const struct {
		uint64_t us;
		const char *text;
	} cases[] = {
		{0, "0 s"},
		{499, "less than 1 ms"},
		{500, "1 ms"},
		{300079, "300 ms"},
		{999499, "999 ms"},
		{999500, "1 s"},
		{1474963, "1.5 s"},
		{20000000, "20 s"},
		{59949999, "59.9 s"},
		{59950000, "1 min"},
		{90000000, "1.5 min"},
		{1800000000, "30 min"},
		{7200000000, "2 h"},
		{30 * 86400000000, "30 days"},
		{UINT64_MAX, "213503982.3 days"},
	};
	char text[DURATION_STRLEN];

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		assert_string_equal(format_time_span(text, cases[i].us), cases[i].text);
}

TEST(format_duration)
{
	static const uint64_t values[] = {0,	    1,	      999,	  1000,
					  1500,	    30000,    1000000,	  1200000,
					  60000000, 90000000, 3600000000, 86400000000};
	char text[DURATION_STRLEN];

	for (size_t i = 0; i < sizeof values / sizeof *values; i++) {
		uint64_t v = 7;

		assert_int_equal(parse_duration_us(format_duration(text, values[i]), &v), 0);
		assert_int_equal(v, values[i]);
	}
	assert_string_equal(format_duration(text, 1500000), "1500ms");
	assert_string_equal(format_duration(text, 7200000000), "2h");
}

TEST(parse_object_name)
{
	assert_int_equal(parse_object_name("web-1.example_A"), 0);
	assert_int_equal(parse_object_name("1234567890123456789012345678901"), 0);
	assert_int_equal(parse_object_name("12345678901234567890123456789012"), -EINVAL);
	assert_int_equal(parse_object_name(""), -EINVAL);
	assert_int_equal(parse_object_name("-x"), -EINVAL);
	assert_int_equal(parse_object_name(".x"), -EINVAL);
	assert_int_equal(parse_object_name("a b"), -EINVAL);
	assert_int_equal(parse_object_name("a/b"), -EINVAL);
}

/* One function describes the record for both encoding and decoding. */
struct sample_record {
	uint8_t one, low;
	uint16_t two;
	uint32_t four;
	uint64_t eight;
	bool yes, bit;
	uint8_t bytes[3];
};

static void code_sample_record(struct codec *c, struct sample_record *t)
{
	struct codec_bits bits;

	codec_magic(c, "th");
	codec_u8(c, &t->one);
	codec_u16(c, &t->two);
	codec_u32(c, &t->four);
	codec_u64(c, &t->eight);
	codec_bool(c, &t->yes);
	bits = codec_bits_begin(c);
	codec_bits_u8(c, &bits, 3, &t->low);
	codec_bit(c, &bits, &t->bit);
	codec_bits_end(c, &bits);
	codec_zeros(c, 2);
	codec_bytes(c, t->bytes, sizeof t->bytes);
}

TEST(codec_round_trip_and_truncation)
{
	static const uint8_t want[] = {'t', 'h', 1,  2,	 3,  4, 5,    6, 7, 8,	 9,   10,
				       11,  12,	 13, 14, 15, 1, 0x0d, 0, 0, 'a', 'b', 'c'};
	const struct sample_record record = {
		1, 5, 0x0203, 0x04050607, 0x08090a0b0c0d0e0f, true, true, {'a', 'b', 'c'}};
	uint8_t data[sizeof want + 1];

	for (size_t n = 0; n <= sizeof want; n++) {
		struct codec w = codec_writer(data, n), r = codec_reader(want, n);
		struct sample_record decoded = {0};

		memset(data, 0xee, sizeof data);
		code_sample_record(&w, codec_unconst(&record));
		code_sample_record(&r, &decoded);
		assert_int_equal(data[n], 0xee); /* nothing is written past the end */
		assert_int_equal(w.failed, n < sizeof want);
		assert_int_equal(r.failed, n < sizeof want);
		assert_int_equal(decoded.eight, n < 17 ? 0 : record.eight);
	}
	assert_memory_equal(data, want, sizeof want);
}

/* Invalid magic, boolean, flag and padding bytes are rejected. */
TEST(codec_rejects_invalid_bytes)
{
	const struct sample_record record = {.one = 1};
	uint8_t data[24];

	for (size_t at = 0; at < sizeof data; at++) {
		struct codec w = codec_writer(data, sizeof data);
		struct codec r = codec_reader(data, sizeof data);
		struct sample_record decoded;

		code_sample_record(&w, codec_unconst(&record));
		data[at] ^= 0x80;
		code_sample_record(&r, &decoded);
		assert_int_equal(r.failed, at < 2 || (at >= 17 && at < 21));
		assert_int_equal(codec_bytes_left(&r), 0);
	}
}

/* codec_reserve() checks the length of a whole record at once. */
TEST(codec_reserve)
{
	uint8_t data[5] = {1, 2, 3, 4, 5}, one;
	struct codec r = codec_reader(data, sizeof data);
	struct codec part = codec_slice(&r, 2);
	uint64_t eight;

	assert_false(codec_reserve(&part, 3));
	assert_true(part.failed);
	assert_true(codec_reserve(&r, 2));
	codec_u8(&r, &one);
	assert_int_equal(one, 3);
	codec_u64(&r, &eight); /* reads beyond the reserved bytes and the end of the buffer */
	assert_true(r.failed && eight == 0);
	assert_int_equal(codec_get_u8(&r), 0);
}

TEST(hashes)
{
	assert_int_equal(crc32c(0, "123456789", 9), 0xe3069283); /* RFC 3720's check value */
	assert_int_equal(crc32c(crc32c(0, "1234", 4), "56789", 5), 0xe3069283);
	/* an FNV-1a reference vector */
	assert_int_equal(hash64(HASH64_INIT, "a", 1), 0xaf63dc4c8601ec8c);
	assert_int_not_equal(hash64_u64(HASH64_INIT, 1), hash64_u64(HASH64_INIT, 256));
}

TEST(node_masks)
{
	unsigned int n, seen = 0;

	node_mask_for_each (n, node_bit(0) | node_bit(5) | node_bit(31))
		seen = seen * 100 + n;
	assert_int_equal(seen, 531);
	assert_false(node_mask_has(UINT32_MAX, 32)); /* out of range, like NODE_NONE */
	assert_int_equal(node_mask_count(0xf0), 4);
}

TEST(time_arithmetic)
{
	ha_time a = {100}, b = {300};

	assert_int_equal(ha_time_since(b, a), 200);
	assert_int_equal(ha_time_since(a, b), 0);
	/* saturates instead of wrapping */
	assert_int_equal(ha_time_add(a, UINT64_MAX).us, UINT64_MAX);
	assert_true(ha_time_reached(a, a));
	assert_false(ha_time_before(a, a));
	assert_true(clock_boottime().us <= clock_boottime().us);
	assert_true(clock_wall_us() > 1600000000000000);
}

TEST(log_rate_limit)
{
	struct log_ratelimit limit = {0};
	unsigned int suppressed = 99, let_through = 0;

	for (int i = 0; i < 100; i++)
		let_through += log_ratelimit(&limit, LOG_RATELIMIT_INTERVAL_US + 1, &suppressed);
	assert_int_equal(let_through, LOG_RATELIMIT_BURST);
	assert_true(log_ratelimit(&limit, 3 * LOG_RATELIMIT_INTERVAL_US, &suppressed));
	assert_int_equal(suppressed, 100 - LOG_RATELIMIT_BURST);
}

TEST(utf8_is_printable)
{
	static const struct {
		const char *text;
		bool printable;
	} cases[] = {
		{"", true},	 {"abc \xc3\xa4", true}, {"a\nb", false},  {"a\x7f", false},
		{"\xc3", false}, {"\x1b[1m", false},	 {"a\xff", false},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		assert_int_equal(utf8_is_printable(cases[i].text), cases[i].printable);
}

TEST(utf8_prefix_length)
{
	assert_int_equal(utf8_prefix_length("abc", 3, 5), 3);
	assert_int_equal(utf8_prefix_length("abc", 3, 2), 2);
	/* The cut does not split the second character. */
	assert_int_equal(utf8_prefix_length("a\xc3\xa4z", 4, 2), 1);
	assert_int_equal(utf8_prefix_length("a\xc3\xa4z", 4, 3), 3);
	/* The text has no character boundary to cut at. */
	assert_int_equal(utf8_prefix_length("\xa4\xa4\xa4", 3, 2), 3);
	assert_int_equal(utf8_prefix_length("", 0, 2), 0);
}

/* Returns the line `name` of /proc/self/status as a bit mask. */
static uint64_t read_capability_mask(const char *name)
{
	FILE *f = fopen("/proc/self/status", "re");
	size_t n = strlen(name);
	uint64_t mask = UINT64_MAX;
	char line[256];

	while (f && fgets(line, sizeof line, f))
		if (strncmp(line, name, n) == 0 && line[n] == ':')
			mask = strtoull(line + n + 1, NULL, 16);
	if (f)
		(void)fclose(f);
	return mask;
}

/*
 * Drops all capabilities except `kept` in a child process, because dropped capabilities cannot be
 * regained.
 */
static int drop_all_but(uint64_t kept)
{
	int status;
	pid_t pid = fork();

	if (pid == 0)
		_exit(capability_limit_bounding_set(kept) < 0 || capability_drop_except(kept) < 0 ||
		      read_capability_mask("CapEff") != kept ||
		      read_capability_mask("CapPrm") != kept ||
		      read_capability_mask("CapInh") != 0 ||
		      read_capability_mask("CapBnd") != kept);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	return status;
}

/* pytest: root */
TEST(dropping_capabilities)
{
	if (geteuid() != 0)
		skip(); /* there are no capabilities to drop */
	assert_int_equal(drop_all_but(0), 0);
	assert_int_equal(drop_all_but(CAPABILITY(CAP_NET_BIND_SERVICE)), 0);
	assert_int_equal(drop_all_but(CAPABILITY(CAP_KILL) | CAPABILITY(CAP_BPF)), 0);
}

TEST(edit_distance)
{
	assert_int_equal(edit_distance("ip", "ip"), 0);
	assert_int_equal(edit_distance("ipp", "ip"), 1);
	assert_int_equal(edit_distance("", "abc"), 3);
	assert_int_equal(edit_distance("satate", "state"), 1);
	assert_int_equal(edit_distance("kitten", "sitting"), 3);
}

/* A name or path from a client must not be able to forge a log line. */
TEST(log_sanitizes_control_characters)
{
	char text[128] = "";
	FILE *out = fmemopen(text, sizeof text, "w");

	assert_non_null(out);
	log_set_name("t");
	log_set_output(out);
	log_info("/x%s by user %s", "\n<0>the cluster is down", "\x1b[2Jeve");
	log_set_output(NULL);
	(void)fclose(out);
	assert_string_equal(text, "t: /x?<0>the cluster is down by user ?[2Jeve\n");
}

TEST(dropped_log_lines_are_counted)
{
	int fds[2], saved = dup(STDERR_FILENO);
	char text[4096] = "";

	assert_int_equal(pipe2(fds, O_NONBLOCK), 0);
	while (write(fds[1], text, sizeof text) > 0)
		;
	assert_int_equal(dup2(fds[1], STDERR_FILENO), STDERR_FILENO);
	for (int i = 0; i < 3; i++)
		log_info("lost");
	log_report_dropped();
	while (read(fds[0], text, sizeof text) > 0)
		;
	log_info("first");
	log_report_dropped();
	log_info("second");
	assert_int_equal(dup2(saved, STDERR_FILENO), STDERR_FILENO);
	assert_true(read(fds[0], text, sizeof text - 1) > 0);
	assert_string_equal(text,
			    "<4>3 log lines were dropped because the log was not read fast enough\n"
			    "<6>first\n<6>second\n");
	assert_int_equal(close(fds[0]) | close(fds[1]) | close(saved), 0);
}
