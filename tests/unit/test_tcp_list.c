/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "tests/unit/test.h"
#include "agent/helpers/tcp/list.h"

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>

static struct tcp_connection make_connection(const char *remote, const char *local)
{
	struct tcp_connection c = {.remote_port = htons(0x1234), .local_port = htons(80)};

	assert_int_equal(inet_pton(AF_INET6, remote, &c.remote), 1);
	assert_int_equal(inet_pton(AF_INET6, local, &c.local), 1);
	return c;
}

/* Returns a sorted list of `count` different connections, numbered from `first`. */
static struct tcp_list make_list(uint32_t first, uint32_t count)
{
	struct tcp_connection c = make_connection("fd00::", "fd00::100");
	struct tcp_list list = {0};

	for (uint32_t i = first; i < first + count; i++) {
		c.remote_port = (uint16_t)(1 + i % 7);
		c.remote.s6_addr32[3] = i;
		assert_true(tcp_list_append(&list, &c));
	}
	tcp_list_sort(&list);
	return list;
}

static void assert_list_is(const struct tcp_list *list, uint32_t first, uint32_t count)
{
	_tcp_list_ struct tcp_list expected = make_list(first, count);

	assert_int_equal(list->n, count);
	for (size_t i = 0; i < count; i++)
		assert_memory_equal(&list->item[i], &expected.item[i], TCP_IDENTITY_BYTES);
}

TEST(set_operations)
{
	_tcp_list_ struct tcp_list a = make_list(0, 100);
	_tcp_list_ struct tcp_list b = make_list(60, 100);
	_tcp_list_ struct tcp_list difference = {0};

	tcp_list_difference(&difference, &a, &b);
	assert_list_is(&difference, 0, 60);
	tcp_list_merge(&a, &b, NULL, NULL);
	assert_list_is(&a, 0, 160);
	tcp_list_subtract(&a, &difference);
	assert_list_is(&a, 60, 100);
	tcp_list_subtract(&a, &b);
	assert_null(a.item);
}

TEST(merge_keeps_the_progress_of_tickles)
{
	_tcp_list_ struct tcp_list list = make_list(5, 1);
	_tcp_list_ struct tcp_list more = make_list(0, 10);

	list.item[0].tickles = 3;
	tcp_list_merge(&list, &more, NULL, NULL);
	assert_list_is(&list, 0, 10);
	for (size_t i = 0; i < list.n; i++)
		assert_int_equal(list.item[i].tickles,
				 list.item[i].remote.s6_addr32[3] == 5 ? 3 : 0);
}

TEST(list_is_bounded)
{
	_tcp_list_ struct tcp_list list = make_list(0, TCP_LIST_MAX - 1);
	_tcp_list_ struct tcp_list more = make_list(TCP_LIST_MAX, 10);

	tcp_list_merge(&list, &more, NULL, NULL);
	assert_int_equal(list.n, TCP_LIST_MAX);
	assert_false(tcp_list_append(&list, &more.item[9]));
}

/* Nodes of different versions exchange these bytes. */
TEST(format_is_stable)
{
	static const char expected[2 * TCP_RECORD_BYTES] =
		"S\x12\x34\0\x50"
		"\0\0\0\0\0\0\0\0\0\0\xff\xff\x0a\0\0\x09"
		"\0\0\0\0\0\0\0\0\0\0\xff\xff\x0a\0\0\x64"
		"C";
	struct tcp_connection c = make_connection("::ffff:10.0.0.9", "::ffff:10.0.0.100");
	const struct tcp_batch batch = {.stale = {&c, 1, 1}};
	size_t size;
	_cleanup_free_ uint8_t *bytes = tcp_batch_encode(&batch, &size);

	assert_int_equal(size, sizeof expected);
	assert_memory_equal(bytes, expected, size);
}

TEST(batch_is_complete_only_with_its_last_byte)
{
	_tcp_batch_ struct tcp_batch batch = {make_list(0, 3), make_list(3, 2), make_list(5, 4)};
	struct tcp_decoder decoder = {0};
	size_t size;
	_cleanup_free_ uint8_t *bytes = tcp_batch_encode(&batch, &size);

	for (const uint8_t *at = bytes; at < bytes + size;) {
		int r = tcp_decoder_feed(&decoder, &at, &(size_t){1});

		assert_int_equal(r, at == bytes + size);
	}
	assert_list_is(&decoder.batch.add, 0, 3);
	assert_list_is(&decoder.batch.remove, 3, 2);
	assert_list_is(&decoder.batch.stale, 5, 4);
	tcp_batch_clear(&decoder.batch);
}

static int feed_record(struct tcp_decoder *decoder, char type, struct tcp_connection c)
{
	uint8_t record[TCP_RECORD_BYTES] = {(uint8_t)type};

	memcpy(record + 1, &c, TCP_IDENTITY_BYTES);
	return tcp_decoder_feed(decoder, &(const uint8_t *){record}, &(size_t){sizeof record});
}

TEST(invalid_records_are_rejected)
{
	static const char *const pairs[][2] = {
		{"::ffff:224.0.0.1", "::ffff:10.0.0.100"},
		{"::ffff:255.255.255.255", "::ffff:10.0.0.100"},
		{"::ffff:127.0.0.1", "::ffff:10.0.0.100"},
		{"::ffff:10.0.0.9", "fd00::100"},
		{"ff02::1", "fd00::100"},
		{"fd00::9", "::"},
	};
	struct tcp_connection c = make_connection("fd00::9", "fd00::100");
	struct tcp_decoder decoder = {0};

	for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++)
		assert_int_equal(
			feed_record(&decoder, 'A', make_connection(pairs[i][0], pairs[i][1])),
			-EBADMSG);
	assert_int_equal(feed_record(&decoder, 'X', c), -EBADMSG);
	c.remote_port = 0;
	assert_int_equal(feed_record(&decoder, 'A', c), -EBADMSG);
}

TEST(endless_batch_is_rejected)
{
	struct tcp_connection c = make_connection("fd00::9", "fd00::100");
	struct tcp_decoder decoder = {0};

	for (size_t i = 0; i < TCP_LIST_MAX; i++)
		assert_int_equal(feed_record(&decoder, 'A', c), 0);
	assert_int_equal(feed_record(&decoder, 'A', c), -EBADMSG);
	tcp_batch_clear(&decoder.batch);
}
