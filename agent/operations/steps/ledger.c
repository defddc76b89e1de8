/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The records of a ledger and their versions. On disk and between nodes, a record is its strings
 * and then its numbers in hexadecimal, each with a NUL, because a path need not be UTF-8.
 */
#include "agent/operations/steps/ledger.h"
#include "lib/util/file.h"
#include "lib/util/hash.h"
#include "lib/util/hex.h"

#include <fcntl.h>
#include <inttypes.h>
#include <nettle/sha2.h>
#include <obstack.h>
#include <string.h>
#include <sys/param.h>

#define obstack_chunk_alloc malloc
#define obstack_chunk_free  free

#define MAGIC	 "holdfast ledger 1"
#define FILE_MAX ((size_t)1 << 30)

#define AT(field) offsetof(struct record, field)
static const size_t strings[] = {AT(path),    AT(user),	 AT(group),  AT(content),
				 AT(version), AT(mount), AT(neutral)};
static const size_t numbers[] = {AT(type),  AT(mode),	   AT(flags), AT(size),
				 AT(names), AT(addresses), AT(stamp), AT(seen_wall_us)};

static void *allocate(size_t size)
{
	static struct obstack memory;

	if (!memory.chunk)
		(void)obstack_begin(&memory, 1 << 16);
	return obstack_alloc(&memory, (int)size);
}

const char *ledger_keep_data(const char *data, size_t n)
{
	return memcpy(allocate(n), data, n);
}

const char *ledger_keep_text(const char *text)
{
	return ledger_keep_data(text, strlen(text) + 1);
}

/* ---- lists ---- */

struct record *ledger_append(struct ledger *ledger, struct record record)
{
	if (ledger->n == ledger->room) {
		struct record *records;

		if (ledger->n > LEDGER_RECORDS_MAX)
			step_fail("it has more than %d files", LEDGER_RECORDS_MAX);
		ledger->room = MAX(2 * ledger->room, 64);
		records = allocate(ledger->room * sizeof record);
		if (ledger->n)
			memcpy(records, ledger->records, ledger->n * sizeof record);
		ledger->records = records;
	}
	for (size_t i = 0; i < sizeof strings / sizeof *strings; i++) {
		const char **text = (void *)((char *)&record + strings[i]);

		*text = *text ?: "";
	}
	ledger->records[ledger->n] = record;
	return &ledger->records[ledger->n++];
}

static int compare_paths(const void *a, const void *b)
{
	return strcmp(((const struct record *)a)->path, ((const struct record *)b)->path);
}

void ledger_sort(struct ledger *ledger)
{
	if (ledger->n)
		qsort(ledger->records, ledger->n, sizeof *ledger->records, compare_paths);
}

struct record *ledger_find(const struct ledger *ledger, const char *path)
{
	return !ledger->n ? NULL
			  : bsearch(&(struct record){.path = path}, ledger->records, ledger->n,
				    sizeof *ledger->records, compare_paths);
}

struct record *ledger_find_above(const struct ledger *ledger, const char *path, uint64_t flags)
{
	_cleanup_free_ char *above = check_alloc(strdup(path));

	for (char *slash; (slash = strrchr(above, '/'));) {
		struct record *record;

		*slash = '\0';
		record = ledger_find(ledger, above);
		if (record && record->type != ENTRY_ABSENT && (record->flags & flags) == flags)
			return record;
	}
	return NULL;
}

/* ---- the stored form ---- */

bool ledger_parse(const char *data, size_t n, struct ledger *ret)
{
	const char *const end = data + n;

	*ret = (struct ledger){0};
	while (data < end) {
		struct record record;

		for (size_t i = 0; i < sizeof strings / sizeof *strings; i++) {
			if (data >= end)
				return false;
			*(const char **)(void *)((char *)&record + strings[i]) = data;
			data += strlen(data) + 1;
		}
		for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
			if (data >= end)
				return false;
			*(uint64_t *)(void *)((char *)&record + numbers[i]) =
				strtoull(data, NULL, 16);
			data += strlen(data) + 1;
		}
		if (*record.path != '/' || record.type > ENTRY_LINK ||
		    (ret->n && strcmp(ret->records[ret->n - 1].path, record.path) >= 0))
			return false;
		(void)ledger_append(ret, record);
	}
	return data == end;
}

void record_write(const struct record *record, FILE *out)
{
	for (size_t i = 0; i < sizeof strings / sizeof *strings; i++) {
		const char *const *text = (const void *)((const char *)record + strings[i]);

		(void)fwrite(*text, 1, strlen(*text) + 1, out);
	}
	for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
		const uint64_t *number = (const void *)((const char *)record + numbers[i]);

		(void)fprintf(out, "%" PRIx64 "%c", *number, '\0');
	}
}

struct ledger ledger_load(const char *path)
{
	_cleanup_free_ char *text = NULL;
	struct ledger ledger;
	const char *kept;
	size_t n;

	if (file_load(path, FILE_MAX, &text, &n, NULL) < 0 || n < sizeof MAGIC ||
	    strcmp(text, MAGIC) != 0)
		return (struct ledger){0};
	kept = ledger_keep_data(text, n + 1);
	if (!ledger_parse(kept + sizeof MAGIC, n - sizeof MAGIC, &ledger))
		return (struct ledger){0};
	ledger.exists = true;
	return ledger;
}

void ledger_save(const struct ledger *ledger, const char *path)
{
	_cleanup_free_ char *text = NULL;
	size_t n = 0;
	FILE *out = check_alloc(open_memstream(&text, &n));
	int r;

	(void)fwrite(MAGIC, 1, sizeof MAGIC, out);
	for (size_t i = 0; i < ledger->n; i++)
		record_write(&ledger->records[i], out);
	if (fclose(out) != 0)
		step_fail("memory is short");
	r = file_write_atomic(path, text, n, NULL);
	if (r < 0)
		step_fail("cannot write its list of files: %s", strerror(-r));
}

/* ---- entries ---- */

struct entry record_get_entry(const struct record *record)
{
	struct entry entry = {.type = (enum entry_type)record->type, .mode = (mode_t)record->mode};

	(void)snprintf(entry.user, sizeof entry.user, "%s", record->user);
	(void)snprintf(entry.group, sizeof entry.group, "%s", record->group);
	(void)snprintf(entry.content, sizeof entry.content, "%s", record->content);
	return entry;
}

void record_set_entry(struct record *record, const struct entry *entry)
{
	record->type = entry->type;
	record->mode = entry->mode;
	record->user = ledger_keep_text(entry->user);
	record->group = ledger_keep_text(entry->group);
	record->content = ledger_keep_text(entry->content);
}

bool record_has_same_entry(const struct record *a, const struct record *b)
{
	return a->type == b->type && a->mode == b->mode && strcmp(a->user, b->user) == 0 &&
	       strcmp(a->group, b->group) == 0 && strcmp(a->content, b->content) == 0;
}

/* ---- digests ---- */

size_t ledger_get_bucket(const char *path)
{
	return crc32c(0, path, strlen(path)) % LEDGER_BUCKETS;
}

static void hash_record(struct sha256_ctx *sha, const struct record *record)
{
	const char *const texts[] = {record->path, record->user, record->group, record->content,
				     record->version};
	const uint8_t bytes[] = {(uint8_t)record->type, (uint8_t)record->mode,
				 (uint8_t)(record->mode >> 8), (uint8_t)record->flags};

	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		sha256_update(sha, strlen(texts[i]) + 1, (const uint8_t *)texts[i]);
	sha256_update(sha, sizeof bytes, bytes);
}

void ledger_compute_digests(const struct ledger *ledger, struct ledger_digests *ret)
{
	_cleanup_free_ struct sha256_ctx *sha = check_alloc(calloc(LEDGER_BUCKETS, sizeof *sha));
	struct sha256_ctx configuration;
	uint8_t digest[DIGEST_BYTES];

	sha256_init(&configuration);
	for (size_t i = 0; i < LEDGER_BUCKETS; i++)
		sha256_init(&sha[i]);
	for (size_t i = 0; i < ledger->n; i++) {
		hash_record(&sha[ledger_get_bucket(ledger->records[i].path)], &ledger->records[i]);
		if (!(ledger->records[i].flags & RECORD_CONTENT))
			hash_record(&configuration, &ledger->records[i]);
	}
	for (size_t i = 0; i < LEDGER_BUCKETS; i++)
		sha256_digest(&sha[i], BUCKET_DIGEST_BYTES, ret->buckets[i]);
	fingerprint_data(ret->buckets, sizeof ret->buckets, ret->all);
	sha256_digest(&configuration, sizeof digest, digest);
	hex_encode(digest, DIGEST_BYTES / 2, ret->configuration);
}

/* ---- versions ---- */

struct edit_time {
	const char *node;
	int length; /* of the name */
	uint64_t wall_us;
};

/* Reads the next edit, and advances *rest. Returns false at the end. */
static bool take_edit(const char **rest, struct edit_time *ret)
{
	const char *equals = strchr(*rest, '=');
	char *end;

	if (!equals)
		return false;
	*ret = (struct edit_time){*rest, (int)(equals - *rest), strtoull(equals + 1, &end, 16)};
	*rest = end + (*end == ' ');
	return true;
}

static bool has_same_node(const struct edit_time *a, const struct edit_time *b)
{
	return a->length == b->length && memcmp(a->node, b->node, (size_t)a->length) == 0;
}

static uint64_t find_time(const char *version, const struct edit_time *wanted)
{
	struct edit_time edit;

	while (take_edit(&version, &edit))
		if (has_same_node(&edit, wanted))
			return edit.wall_us;
	return 0;
}

bool version_includes(const char *later, const char *earlier)
{
	struct edit_time edit;

	while (take_edit(&earlier, &edit))
		if (find_time(later, &edit) < edit.wall_us)
			return false;
	return true;
}

/* A time is compared only with those of the same node. Unlike a counter, it outlasts the ledger. */
const char *version_add_edit(const char *version, const char *node, uint64_t now_wall_us)
{
	struct edit_time edit, own = {.node = node, .length = (int)strlen(node)};
	_cleanup_free_ char *text = NULL;
	size_t n;
	FILE *out = check_alloc(open_memstream(&text, &n));

	own.wall_us = MAX(now_wall_us, find_time(version, &own) + 1);
	while (take_edit(&version, &edit))
		if (!has_same_node(&edit, &own))
			(void)fprintf(out, "%.*s=%" PRIx64 " ", edit.length, edit.node,
				      edit.wall_us);
	(void)fprintf(out, "%s=%" PRIx64 " ", node, own.wall_us);
	if (fclose(out) != 0)
		step_fail("memory is short");
	return ledger_keep_text(text);
}

uint64_t version_get_newest_time(const char *version)
{
	struct edit_time edit;
	uint64_t newest = 0;

	while (take_edit(&version, &edit))
		newest = MAX(newest, edit.wall_us);
	return newest;
}
