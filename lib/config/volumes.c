/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Value types for replicated volumes (docs/design/volumes.md), and volume lookup. */
#include "lib/config/internal.h"
#include "include/ipc/volume.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <time.h>

#define TEXT_MAX	 255
#define TIMESTAMP_FORMAT "%Y-%m-%dT%H:%M:%SZ"

/* ---- values ---- */

static int parse_size_value(const struct config_slot *slot, const char *text,
			    struct config_errmsg *errmsg)
{
	const struct config_key *key = slot->key;
	char min[SIZE_STRLEN], max[SIZE_STRLEN];
	uint64_t bytes;
	int r = parse_size(text, &bytes);

	if (r == -EINVAL)
		return config_set_errmsg(errmsg,
					 "must be a number with a unit, such as \"100GiB\"");
	if (r < 0 || bytes < key->min || bytes > key->max)
		return config_set_errmsg(errmsg, "must be from \"%s\" to \"%s\"",
					 format_size(min, key->min), format_size(max, key->max));
	if (bytes % VOLUME_BYTES_UNIT)
		return config_set_errmsg(errmsg, "must be a multiple of \"%s\"",
					 format_size(min, VOLUME_BYTES_UNIT));
	*(uint64_t *)slot->field = bytes;
	return 0;
}

static void print_size(struct config_slot *slot)
{
	char text[SIZE_STRLEN];

	config_put_text(slot, format_size(text, *(const uint64_t *)slot->field));
}

static int parse_timestamp(const struct config_slot *slot, const char *text,
			   struct config_errmsg *errmsg)
{
	struct tm tm = {0};
	const char *end = strptime(text, TIMESTAMP_FORMAT, &tm);
	time_t at = end && !*end ? timegm(&tm) : -1;

	if (at <= 0)
		return config_set_errmsg(errmsg, "must be a time such as \"2026-12-20T17:30:00Z\"");
	*(uint64_t *)slot->field = (uint64_t)at;
	return 0;
}

static void print_timestamp(struct config_slot *slot)
{
	time_t at = (time_t) * (const uint64_t *)slot->field;
	char text[40] = "";
	struct tm tm;

	if (at && gmtime_r(&at, &tm) && strftime(text, sizeof text, TIMESTAMP_FORMAT, &tm))
		config_put_text(slot, text);
}

/* Parses the name of an LVM volume group or thin pool, following LVM's rules for names. */
static int parse_lvm_name(const struct config_slot *slot, const char *text,
			  struct config_errmsg *errmsg)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789+_.-";
	size_t n = strlen(text);

	if (n == 0 || n >= VOLUME_LVM_SIZE || strspn(text, allowed) != n || text[0] == '-' ||
	    text[0] == '.')
		return config_set_errmsg(errmsg,
					 "must be a valid LVM name with at most %d characters",
					 VOLUME_LVM_SIZE - 1);
	return config_set_text(slot, text);
}

static int parse_limited_text(const struct config_slot *slot, const char *text,
			      struct config_errmsg *errmsg)
{
	uint64_t max = slot->key->max ? slot->key->max : TEXT_MAX;

	if (strlen(text) > max)
		return config_set_errmsg(
			errmsg, "the text has %zu bytes, but at most %" PRIu64 " are allowed",
			strlen(text), max);
	return config_set_text(slot, text);
}

/* ---- references to volumes ---- */

int config_find_volume_by_id(const struct config *config, uint32_t id)
{
	for (uint8_t i = 0; i < config->n_volumes; i++)
		if (config->volumes[i].id == id)
			return i;
	return -ENOENT;
}

int config_find_volume(const struct config *config, const char *name)
{
	uint64_t id;

	return parse_u64(name, 1, UINT32_MAX, &id) < 0
		       ? config_find_object(config, CONFIG_VOLUME, name)
		       : config_find_volume_by_id(config, (uint32_t)id);
}

static int parse_volume_reference(const struct config_slot *slot, const char *text,
				  struct config_errmsg *errmsg)
{
	int i = config_find_object(slot->config, CONFIG_VOLUME, text);

	if (i < 0)
		return config_set_errmsg(errmsg,
					 "there is no such volume. To create it: holdfast volume "
					 "create %s SIZE",
					 parse_object_name(text) < 0 ? "NAME" : text);
	if (slot->config->volumes[i].deleted_s)
		return config_set_errmsg(errmsg,
					 "this volume is deleted. To restore it: holdfast volume "
					 "restore %s",
					 text);
	*(uint8_t *)slot->field = (uint8_t)i;
	return 0;
}

static void print_volume_reference(struct config_slot *slot)
{
	uint8_t i = *(const uint8_t *)slot->field;

	if (i < slot->config->n_volumes)
		config_put_text(slot, slot->config->volumes[i].name);
}

/* ---- types ---- */

TYPE(size, STRING("a size in quotes, such as \"100GiB\""), .parse = parse_size_value,
     .print = print_size);
TYPE(instant, STRING("a time in quotes"), .parse = parse_timestamp, .print = print_timestamp);
TYPE(lvm_name, STRING("a name in quotes"), .parse = parse_lvm_name, TEXT);
TYPE(text, STRING("a string in quotes"), .parse = parse_limited_text, TEXT);
TYPE(notes, STRING("a string in quotes"), .any_text = true, .parse = parse_limited_text, TEXT);
TYPE(sealed, STRING("a string in quotes"), .hidden = true, .parse = parse_limited_text,
     .print = config_print_secret_text, .free = config_free_text);
TYPE(volume, STRING("the name of a volume in quotes"), .parse = parse_volume_reference,
     .print = print_volume_reference);
