/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fetches the part of another node's ledger that differs from ours (G16f). A reply is small, so the
 * other node writes that part to a file, and sends the file in pages.
 */
#include "agent/operations/steps/ledger.h"
#include "agent/operations/steps/transfer.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#define ABANDONED_S 600

static const char *get_pages_path(const struct standby *s, json_int_t token)
{
	return scan_get_path(s, s->run_directory, message_format("%lld.pages", token));
}

static void remove_abandoned_pages(const struct standby *s)
{
	_cleanup_(globfree) glob_t paths = {0};
	struct stat st;

	(void)glob(message_format("%s/" FOLLOW_DIRECTORY "/*.pages", s->run_directory), 0, NULL,
		   &paths);
	for (size_t i = 0; i < paths.gl_pathc; i++)
		if (stat(paths.gl_pathv[i], &st) == 0 && st.st_mtime + ABANDONED_S < time(NULL))
			(void)unlink(paths.gl_pathv[i]);
}

static json_t *read_page(const struct standby *s, json_int_t token, json_int_t offset)
{
	const char *path = get_pages_path(s, token);
	_cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC);
	char data[TRANSFER_BYTES];
	const ssize_t n = fd < 0 ? -1 : pread(fd, data, sizeof data, offset);

	if (n < 0)
		step_fail("cannot read its list of files: %s", strerror(errno));
	if ((size_t)n < sizeof data)
		(void)unlink(path);
	return json_pack("{s:o, s:b}", "data", transfer_encode(data, (size_t)n), "more",
			 (size_t)n == sizeof data);
}

json_t *exchange_describe_page(const struct standby *s, const json_t *input)
{
	return read_page(s, field_get_int(input, "token"), field_get_int(input, "offset"));
}

json_t *exchange_describe_ledger(const struct standby *s, const json_t *input)
{
	struct ledger ledger = ledger_load(scan_get_path(s, s->state_directory, "ledger"));
	_cleanup_(content_free) struct content known = {0};
	char differs[LEDGER_BUCKETS + 1] = "";
	struct ledger_digests digests;
	json_t *reply;
	FILE *out;

	if (!s->following.self)
		step_fail("it does not follow these files yet");
	if (!ledger.exists || field_get_bool(input, "refresh"))
		ledger = scan_refresh(s);
	ledger_compute_digests(&ledger, &digests);
	if (!transfer_decode(json_object_get(input, "buckets"), &known) ||
	    known.n != sizeof digests.buckets)
		step_fail("the request is invalid");
	for (size_t i = 0; i < LEDGER_BUCKETS; i++)
		differs[i] = memcmp(known.data + i * BUCKET_DIGEST_BYTES, digests.buckets[i],
				    BUCKET_DIGEST_BYTES) != 0
				     ? '1'
				     : '0';
	remove_abandoned_pages(s);
	out = fopen(get_pages_path(s, getpid()), "we");
	for (size_t i = 0; out && i < ledger.n; i++)
		if (differs[ledger_get_bucket(ledger.records[i].path)] == '1')
			record_write(&ledger.records[i], out);
	if (!out || ferror(out) | fclose(out))
		step_fail("cannot write its list of files: %s", strerror(errno));
	reply = read_page(s, getpid(), 0);
	(void)json_object_update_new(reply, json_pack("{s:s, s:s, s:i}", "differs", differs,
						      "configuration", digests.configuration,
						      "token", getpid()));
	return reply;
}

static const char *describe_failure(const struct standby *s, const json_t *reply)
{
	const char *node = s->source ?: s->owner;

	return json_object_get(reply, "failure")
		       ? message_format("%s: %s", node, field_get_string(reply, "failure"))
		       : message_format("%s does not answer", node);
}

const char *exchange_fetch(const struct standby *s, const struct ledger *ours, bool refresh,
			   struct remote_ledger *ret)
{
	_cleanup_(content_free) struct content all = {0};
	struct ledger_digests digests;
	json_auto_t *first = NULL, *page = NULL;
	const char *differs;

	ledger_compute_digests(ours, &digests);
	first = owner_run_step(s, "describe-ledger",
			       json_pack("{s:o, s:b}", "buckets",
					 transfer_encode(digests.buckets, sizeof digests.buckets),
					 "refresh", refresh));
	differs = field_get_string(first, "differs");
	if (strlen(differs) != LEDGER_BUCKETS)
		return describe_failure(s, first);
	for (page = json_incref(first);;) {
		if (!transfer_decode(json_object_get(page, "data"), &all))
			return describe_failure(s, page);
		if (!field_get_bool(page, "more"))
			break;
		json_decref(page);
		page = owner_run_step(s, "describe-page",
				      json_pack("{s:I, s:I}", "token",
						field_get_int(first, "token"), "offset",
						(json_int_t)all.n));
	}
	for (size_t i = 0; i < LEDGER_BUCKETS; i++)
		ret->differs[i] = differs[i] == '1';
	ret->configuration = message_keep_text(field_get_string(first, "configuration"));
	return ledger_parse(ledger_keep_data(all.data, all.n + 1), all.n, &ret->differing)
		       ? NULL
		       : "the list of files is damaged";
}
