/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Flat configuration files, which have keys but no sections, such as holdfast-rest.conf. */
#include "lib/config/read.h"
#include "lib/util/conftext.h"

#include <errno.h>
#include <string.h>

static struct config_slot make_plain_slot(const struct config_key *key, void *object)
{
	return (struct config_slot){
		.key = key, .object = object, .field = (char *)object + key->offset};
}

static const struct config_key *find_plain_key(const struct config_plain *plain, const char *name)
{
	const struct config_key *key = plain->keys;

	while (key->name && strcmp(key->name, name) != 0)
		key++;
	return key->name ? key : NULL;
}

static void read_plain_keys(const struct config_plain *plain, const config_setting_t *root,
			    void *object, struct config_report *report)
{
	int n = config_setting_length(root);

	for (int i = 0; i < n; i++) {
		const config_setting_t *setting = config_setting_get_elem(root, (unsigned int)i);
		const char *name = config_setting_name(setting);
		const struct config_key *key = find_plain_key(plain, name);
		struct config_slot slot;

		if (!key) {
			config_report_error(report, config_setting_source_line(setting),
					    "%s: unknown key \"%.40s\". All keys are listed in %s",
					    plain->label, name, plain->manual);
			continue;
		}
		slot = make_plain_slot(key, object);
		config_read_value(&slot, plain->label, setting, report);
	}
	for (const struct config_key *key = plain->keys; key->name; key++) {
		struct config_slot slot = make_plain_slot(key, object);

		if (key->default_value && !config_setting_get_member(root, key->name))
			config_read_default(&slot, report);
	}
}

int config_plain_read(const struct config_plain *plain, const char *name, const char *text,
		      void *object, struct config_report *report)
{
	struct conftext_problem problem;
	config_t tree;
	int r = conftext_precheck(name, text, CONFIG_FILE_MAX, &problem);

	if (r < 0)
		config_report_error(report, problem.line, "%s", problem.errmsg);
	else
		r = config_read_tree(text, &tree, report);
	if (r < 0)
		return r;
	read_plain_keys(plain, config_root_setting(&tree), object, report);
	config_destroy(&tree);
	return report->errors ? -EINVAL : 0;
}

char *config_plain_print(const struct config_plain *plain, const void *object)
{
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	if (!out)
		return NULL;
	for (const struct config_key *key = plain->keys; key->name; key++) {
		struct config_slot slot = make_plain_slot(key, (void *)(uintptr_t)object);

		slot.out = out;
		config_print_field(&slot);
	}
	if (fclose(out) == 0)
		return text;
	free(text);
	return NULL;
}

void config_plain_free(const struct config_plain *plain, void *object)
{
	for (const struct config_key *key = plain->keys; key->name; key++)
		if (key->type->free)
			key->type->free((char *)object + key->offset);
}
