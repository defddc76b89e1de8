/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The messages of Get Channel Cipher Suites (IPMI 2.0, 22.15). libfreeipmi can send this command
 * only within a session. This file does no I/O.
 */
#include "fence/agents/ipmi.h"

#include <errno.h>
#include <string.h>

#define HEADER_SIZE	16 /* RMCP and RMCP+ (13.6) */
#define LENGTH_OFFSET	14
#define REPLY_OVERHEAD	9 /* the bytes of the IPMI message that are not record data */
#define COMMAND		0x54
#define STANDARD_RECORD 0xc0

static const uint8_t sessionless_header[] = {0x06, 0x00, 0xff, 0x07, 0x06, 0x00};

static uint8_t checksum(const uint8_t *data, size_t n)
{
	uint8_t sum = 0;

	while (n-- > 0)
		sum = (uint8_t)(sum - data[n]);
	return sum;
}

void fence_ipmi_build_suites_query(uint8_t page, uint8_t ret[FENCE_IPMI_SUITES_QUERY_SIZE])
{
	/* From remote software to the BMC: list the suites of this channel, for IPMI payloads. */
	uint8_t message[] = {0x20,    0x18, 0xc8, 0x81,	       (uint8_t)(page << 2),
			     COMMAND, 0x0e, 0x00, 0x80 | page, 0};

	message[sizeof message - 1] = checksum(message + 3, sizeof message - 4);
	memset(ret, 0, HEADER_SIZE);
	memcpy(ret, sessionless_header, sizeof sessionless_header);
	ret[LENGTH_OFFSET] = sizeof message;
	memcpy(ret + HEADER_SIZE, message, sizeof message);
}

int fence_ipmi_parse_suites_reply(const uint8_t *data, size_t n, uint8_t page,
				  uint8_t ret[FENCE_IPMI_SUITES_PAGE_SIZE])
{
	const uint8_t *message;

	if (n < HEADER_SIZE + REPLY_OVERHEAD ||
	    n > HEADER_SIZE + REPLY_OVERHEAD + FENCE_IPMI_SUITES_PAGE_SIZE ||
	    memcmp(data, sessionless_header, sizeof sessionless_header) != 0)
		return -EBADMSG;
	message = data + HEADER_SIZE;
	n -= HEADER_SIZE;
	if (data[LENGTH_OFFSET] != n || message[4] >> 2 != page || message[5] != COMMAND ||
	    message[6] != 0)
		return -EBADMSG;
	memcpy(ret, message + REPLY_OVERHEAD - 1, n - REPLY_OVERHEAD);
	return (int)(n - REPLY_OVERHEAD);
}

bool fence_ipmi_records_list_suite(const uint8_t *records, size_t n, uint8_t suite)
{
	/* Algorithm numbers are below STANDARD_RECORD. An OEM record has four more bytes. */
	for (size_t i = 0; i + 1 < n; i++) {
		if (records[i] > STANDARD_RECORD)
			i += 4;
		else if (records[i] == STANDARD_RECORD && records[++i] == suite)
			return true;
	}
	return false;
}
