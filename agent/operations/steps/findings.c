/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The findings about a standby: their identities, their acceptance and their summary (G16c). */
#include "agent/operations/steps/ledger.h"
#include "include/event.h"
#include "lib/util/file.h"

#include <fcntl.h>
#include <string.h>

#define ACCEPTED_MAX 4096

static const char *get_accepted_path(const struct standby *s, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/accepted-%s", s->state_directory, s->unit);
	return ret;
}

json_t *findings_load_accepted(const struct standby *s)
{
	char path[PATH_MAX];

	return json_load_file(get_accepted_path(s, path), 0, NULL) ?: check_alloc(json_array());
}

void findings_accept(const struct standby *s, const json_t *input)
{
	json_auto_t *accepted = findings_load_accepted(s);
	_cleanup_free_ char *text = NULL;
	char path[PATH_MAX];
	const json_t *id;
	int r;

	field_each (id, input, "ids")
		if (json_is_string(id) && !string_array_contains(accepted, json_string_value(id)))
			(void)json_array_append_new(accepted, json_deep_copy(id));
	while (json_array_size(accepted) > ACCEPTED_MAX)
		(void)json_array_remove(accepted, 0);
	text = check_alloc(json_dumps(accepted, JSON_COMPACT));
	/* The IDs are derived from the files' contents, so only root may read them. */
	(void)close(open(get_accepted_path(s, path), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
	r = file_write_atomic(path, text, strlen(text), NULL);
	if (r < 0)
		step_fail("cannot write %s: %s", path, strerror(-r));
}

struct finding *finding_new(enum finding_kind kind, const char *format, ...)
{
	struct finding *finding = check_alloc(calloc(1, sizeof *finding));
	va_list args;

	finding->kind = kind;
	va_start(args, format);
	(void)vsnprintf(finding->text, sizeof finding->text, format, args);
	va_end(args);
	return finding;
}

void finding_make_id(const char *subject, const json_t *ours, const json_t *theirs,
		     char ret[static FINGERPRINT_SIZE])
{
	char states[2][FINGERPRINT_SIZE];
	json_auto_t *all = NULL;
	bool swap;

	fingerprint_json(ours, states[0]);
	fingerprint_json(theirs, states[1]);
	swap = strcmp(states[0], states[1]) > 0;
	all = json_pack("[o, s, s]", status_string_to_json(subject), states[swap], states[!swap]);
	fingerprint_json(all, ret);
}

bool standby_is_accepted(const struct standby *s, const char *path, const struct entry *ours,
			 const struct entry *theirs)
{
	static json_t *accepted;
	json_auto_t *our_state = entry_to_json(ours), *their_state = entry_to_json(theirs);
	char id[FINGERPRINT_SIZE];

	accepted = accepted ?: findings_load_accepted(s);
	finding_make_id(path, our_state, their_state, id);
	return string_array_contains(accepted, id);
}

json_t *standby_summarize(const char *text, size_t n)
{
	char more[32] = "", summary[PATH_MAX];
	size_t room;

	if (n > 1)
		(void)snprintf(more, sizeof more, ", and %zu more", n - 1);
	/* The end of a path says more than its beginning. */
	room = EVENT_TEXT_SIZE - 1 - strlen(more);
	while (*text == '/' && strlen(text) > room && strchr(text + 1, '/'))
		text = strchr(text + 1, '/');
	(void)snprintf(summary, sizeof summary, "%s%s", text, more);
	return status_string_to_json(summary);
}
