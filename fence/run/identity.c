/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Identities of machines, as DMI and BMCs report them (docs/design/fencing.md, rule X18). */
#include "include/fence.h"

#include "lib/util/file.h"
#include "lib/util/hash.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#define UUID_ORDERS 4

/* ---- UUIDs ---- */

/*
 * Converts a UUID to one of the four byte orders that firmware uses. These are the order of RFC
 * 4122, the order of SMBIOS (the first three fields in little-endian order), and each of the two
 * reversed. IPMI specifies the reverse of RFC 4122.
 */
static void reorder_uuid_bytes(const uint8_t uuid[FENCE_UUID_SIZE], unsigned int order,
			       uint8_t ret[FENCE_UUID_SIZE])
{
	static const uint8_t smbios[8] = {3, 2, 1, 0, 5, 4, 7, 6};

	for (size_t i = 0; i < FENCE_UUID_SIZE; i++) {
		size_t from = (order & 1) && i < sizeof smbios ? smbios[i] : i;

		ret[order & 2 ? FENCE_UUID_SIZE - 1 - i : i] = uuid[from];
	}
}

static bool is_same_uuid_any_order(const uint8_t a[FENCE_UUID_SIZE],
				   const uint8_t b[FENCE_UUID_SIZE])
{
	uint8_t other[FENCE_UUID_SIZE];

	for (unsigned int order = 0; order < UUID_ORDERS; order++) {
		reorder_uuid_bytes(b, order, other);
		if (memcmp(a, other, sizeof other) == 0)
			return true;
		/*
		 * Also convert in the other direction, because one of the four byte orders is not
		 * its own inverse.
		 */
		reorder_uuid_bytes(a, order, other);
		if (memcmp(b, other, sizeof other) == 0)
			return true;
	}
	return false;
}

static bool has_uuid(const struct fence_identity *identity)
{
	static const uint8_t none[FENCE_UUID_SIZE];

	return memcmp(identity->uuid, none, sizeof none) != 0;
}

/* Parses a UUID of 32 hexadecimal digits. Dashes, braces and blanks are ignored. */
static bool parse_uuid(const char *text, uint8_t ret[FENCE_UUID_SIZE])
{
	size_t n = 0;

	memset(ret, 0, FENCE_UUID_SIZE);
	for (; *text; text++) {
		int c = tolower((unsigned char)*text);

		if (strchr("-{} ", c))
			continue;
		if (!isxdigit(c) || n == (size_t)2 * FENCE_UUID_SIZE)
			return false;
		ret[n / 2] = (uint8_t)(ret[n / 2] << 4 | (isdigit(c) ? c - '0' : c - 'a' + 10));
		n++;
	}
	return n == (size_t)2 * FENCE_UUID_SIZE;
}

/*
 * Returns whether the UUID is a placeholder that many machines share because the vendor never set
 * one.
 */
static bool is_placeholder_uuid(const uint8_t uuid[FENCE_UUID_SIZE])
{
	static const char *const known[] = {
		"03000200-0400-0500-0006-000700080009", "00010203-0405-0607-0809-0a0b0c0d0e0f",
		"01020304-0506-0708-090a-0b0c0d0e0f10", "12345678-1234-5678-90ab-cddeefaabbcc",
		"4c4c4544-0000-2010-8020-80c04f202020", /* Dell, with a blank service tag */
	};
	uint8_t other[FENCE_UUID_SIZE];

	for (size_t i = 0; i < sizeof known / sizeof *known; i++)
		if (parse_uuid(known[i], other) && is_same_uuid_any_order(uuid, other))
			return true;
	return memcmp(uuid, uuid + 1, FENCE_UUID_SIZE - 1) == 0;
}

/* ---- serial numbers ---- */

/*
 * Returns a hash of the letters and digits of a serial number, ignoring case. Returns 0 for a
 * placeholder such as "Not Specified".
 */
static uint64_t hash_serial_number(const char *text)
{
	/* clang-format off */
	static const char *const placeholders[] = {
		"na", "none", "null", "unknown", "empty", "invalid", "oem", "default",
		"defaultstring", "notspecified", "notavailable", "notapplicable", "notpresent",
		"notsettable", "tobefilledbyoem", "serialnumber", "systemserialnumber",
		"baseboardserialnumber", "chassisserialnumber", "123456789", "0123456789",
		"1234567890",
	};
	/* clang-format on */
	char plain[FENCE_TEXT];
	size_t n = 0;

	for (; *text && n < sizeof plain - 1; text++)
		if (isalnum((unsigned char)*text))
			plain[n++] = (char)tolower((unsigned char)*text);
	plain[n] = '\0';
	if (n < 2 || memcmp(plain, plain + 1, n - 1) == 0)
		return 0;
	for (size_t i = 0; i < sizeof placeholders / sizeof *placeholders; i++)
		if (strcmp(plain, placeholders[i]) == 0)
			return 0;
	return hash64(HASH64_INIT, plain, n);
}

/* ---- identities ---- */

struct fence_identity fence_identity_parse(const char *uuid, const char *serial,
					   const char *board_serial)
{
	struct fence_identity identity = {
		.serials = {hash_serial_number(serial), hash_serial_number(board_serial)}};

	if (!parse_uuid(uuid, identity.uuid) || is_placeholder_uuid(identity.uuid))
		memset(identity.uuid, 0, sizeof identity.uuid);
	return identity;
}

struct fence_identity fence_identity_read_dmi(const char *directory)
{
	static const char *const files[] = {"product_uuid", "product_serial", "board_serial"};
	char text[3][FENCE_TEXT] = {""}, path[PATH_MAX];

	for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
		(void)snprintf(path, sizeof path, "%s/%s", directory, files[i]);
		/* If the file is missing, the identifier stays empty, which means unknown. */
		(void)file_read_line(path, text[i], sizeof text[i]);
	}
	return fence_identity_parse(text[0], text[1], text[2]);
}

struct fence_identity fence_identity_read_local(void)
{
	return fence_identity_read_dmi(getenv("HOLDFAST_DMI_DIRECTORY") ?: "/sys/class/dmi/id");
}

bool fence_identity_is_known(const struct fence_identity *identity)
{
	return has_uuid(identity) || identity->serials[0] || identity->serials[1];
}

static node_mask find_nodes_with_uuid(const struct fence_identity *nodes,
				      const struct fence_identity *of)
{
	node_mask mask = 0;

	for (uint8_t n = 0; has_uuid(of) && n < NODES_MAX; n++)
		if (is_same_uuid_any_order(nodes[n].uuid, of->uuid))
			mask |= node_bit(n);
	return mask;
}

static node_mask find_nodes_with_serial(const struct fence_identity *nodes, uint64_t serial)
{
	node_mask mask = 0;

	for (uint8_t n = 0; serial && n < NODES_MAX; n++)
		if (nodes[n].serials[0] == serial || nodes[n].serials[1] == serial)
			mask |= node_bit(n);
	return mask;
}

/*
 * Decides from one kind of identifier whether a fence device controls the node `target`. `same` is
 * the set of nodes that have the identifier that the device reports. Containers and cloned virtual
 * machines often have identical values.
 */
static enum fence_match evaluate_identifier_match(node_mask same, uint8_t target, uint8_t *ret_node)
{
	if (node_mask_has(same, target))
		return same == node_bit(target) ? FENCE_MATCH_YES : FENCE_MATCH_UNKNOWN;
	if (same)
		*ret_node = (uint8_t)node_mask_first(same);
	return same ? FENCE_MATCH_NO : FENCE_MATCH_UNKNOWN;
}

enum fence_match fence_identity_match(const struct fence_identity *device, bool exact,
				      const struct fence_identity nodes[NODES_MAX], uint8_t target,
				      uint8_t *ret_node)
{
	const node_mask self = node_bit(target);
	enum fence_match match;

	*ret_node = NODE_NONE;
	if (!fence_identity_is_known(device))
		return FENCE_MATCH_NOT_REPORTED;
	/*
	 * The UUID takes precedence over the serial number, which the blades of one chassis may
	 * share.
	 */
	match = evaluate_identifier_match(find_nodes_with_uuid(nodes, device), target, ret_node);
	if (match == FENCE_MATCH_UNKNOWN)
		match = evaluate_identifier_match(find_nodes_with_serial(nodes, device->serials[0]),
						  target, ret_node);
	if (match != FENCE_MATCH_UNKNOWN || !has_uuid(device) ||
	    find_nodes_with_uuid(nodes, &nodes[target]) != self)
		return match;
	/*
	 * The UUID belongs to no node. Some BMCs make one up, for example from their MAC address,
	 * so it proves another machine only if the serial number differs too.
	 */
	if (exact || (device->serials[0] && !find_nodes_with_serial(nodes, device->serials[0]) &&
		      find_nodes_with_serial(nodes, nodes[target].serials[0]) == self))
		return FENCE_MATCH_NO;
	return FENCE_MATCH_UNKNOWN;
}
