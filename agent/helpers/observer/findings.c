/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Data that were left behind are still there after a reboot, so the findings are stored. */
#include "agent/helpers/observer/observer.h"
#include "lib/util/file.h"
#include "lib/util/log.h"

#include <string.h>

static void append_finding(struct findings *findings, const struct finding *finding)
{
	findings->entries = check_alloc(
		reallocarray(findings->entries, findings->n + 1, sizeof *findings->entries));
	findings->entries[findings->n++] = *finding;
}

static struct finding make_finding(const char *unit, enum write_kind kind, const char *directory,
				   const char *file)
{
	struct finding finding = {.unit = check_alloc(strdup(unit)),
				  .file = check_alloc(strdup(file)),
				  .extent = check_alloc(strdup(file)),
				  .kind = kind};

	(void)snprintf(finding.directory, sizeof finding.directory, "%s", directory);
	return finding;
}

static void free_finding(struct finding *finding)
{
	free(finding->unit);
	free(finding->file);
	free(finding->extent);
}

void findings_remove(struct findings *findings, size_t index)
{
	struct finding *finding = &findings->entries[index];

	free_finding(finding);
	findings->n--;
	memmove(finding, finding + 1, (findings->n - index) * sizeof *finding);
	findings->unsaved = true;
}

bool findings_cover(const struct findings *findings, const char *unit, enum write_kind kind,
		    const char *file)
{
	for (size_t i = 0; i < findings->n; i++) {
		const struct finding *finding = &findings->entries[i];

		if (finding->kind >= kind && strcmp(finding->unit, unit) == 0 &&
		    config_path_is_within(file, finding->directory))
			return true;
	}
	return false;
}

/* Returns whether the extent has changed. */
static bool extend_finding(struct finding *finding, const char *path)
{
	bool changed = false;

	while (finding->extent[1] && !config_path_is_within(path, finding->extent)) {
		char *slash = strrchr(finding->extent, '/');

		slash[slash == finding->extent] = '\0';
		changed = true;
	}
	return changed;
}

void findings_extend(struct findings *findings, const char *unit, const char *file)
{
	for (size_t i = 0; i < findings->n; i++) {
		struct finding *finding = &findings->entries[i];

		if (finding->kind == WRITE_DATA && strcmp(finding->unit, unit) == 0 &&
		    config_path_is_within(file, finding->directory))
			findings->unsaved |= extend_finding(finding, file);
	}
}

void findings_add(struct findings *findings, const char *unit, enum write_kind kind,
		  const char *directory, const char *file)
{
	struct finding finding = make_finding(unit, kind, directory, file);
	size_t count = 0;

	for (size_t i = findings->n; i-- > 0;) {
		const struct finding *other = &findings->entries[i];

		if (other->kind != kind || strcmp(other->unit, unit) != 0)
			continue;
		if (!config_path_is_within(other->directory, directory)) {
			count++;
			continue;
		}
		(void)extend_finding(&finding, other->extent);
		findings_remove(findings, i);
	}
	if (count >= FINDINGS_PER_UNIT) {
		free_finding(&finding);
		return;
	}
	finding.is_new = true;
	append_finding(findings, &finding);
	findings->unsaved = true;
}

void findings_load(struct findings *findings, const char *path)
{
	json_auto_t *stored = json_load_file(path, 0, NULL);
	const json_t *entry;

	field_each (entry, stored, "findings") {
		const char *directory = field_get_string(entry, "directory");
		const char *file = field_get_string(entry, "file");
		struct finding finding;

		if (*directory != '/' || *file != '/')
			continue;
		finding = make_finding(field_get_string(entry, "unit"),
				       field_get_bool(entry, "data") ? WRITE_DATA : WRITE_DOUBTFUL,
				       directory, file);
		if (*field_get_string(entry, "extent") == '/')
			(void)extend_finding(&finding, field_get_string(entry, "extent"));
		append_finding(findings, &finding);
	}
}

void findings_save(struct findings *findings, const char *path)
{
	json_auto_t *entries = NULL, *stored = NULL;
	_cleanup_free_ char *text = NULL;
	int r;

	if (!findings->unsaved)
		return;
	entries = json_array();
	for (size_t i = 0; i < findings->n; i++) {
		const struct finding *finding = &findings->entries[i];

		(void)json_array_append_new(
			entries,
			json_pack("{s:s, s:s, s:o, s:o, s:b}", "unit", finding->unit, "directory",
				  finding->directory, "file", status_string_to_json(finding->file),
				  "extent", status_string_to_json(finding->extent), "data",
				  finding->kind == WRITE_DATA));
	}
	stored = json_pack("{s:O}", "findings", entries);
	text = check_alloc(json_dumps(stored, JSON_INDENT(1)));
	r = file_write_atomic(path, text, strlen(text), NULL);
	if (r < 0 && r != findings->save_error)
		log_warning("cannot write %s: %s", path, strerror(-r));
	findings->save_error = r;
	findings->unsaved = r < 0;
}
