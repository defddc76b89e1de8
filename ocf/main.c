/* SPDX-License-Identifier: GPL-3.0-or-later */
/* holdfast-ocf: for holdfastd (include/ocf_roles.h), for agents by the names of Pacemaker's tools,
 * and for people. */
#include "include/ctl.h"
#include "ocf/ocf.h"
#include "util/file.h"

#include <stdio.h>
#include <string.h>
#include <sysexits.h>

static json_t *words_of(const char *text)
{
	json_t *words = json_array();

	while (text && *text) {
		size_t n = strcspn(text, " ");

		if (n)
			(void)json_array_append_new(words, json_stringn(text, n));
		text += n + (text[n] == ' ');
	}
	return words;
}

static int keep(struct ocf *o)
{
	_cleanup_free_ char *text = NULL, *all = NULL;
	_cleanup_json_ json_t *given = NULL;
	size_t n;

	if (file_read_all(STDIN_FILENO, OCF_VALUES_MAX + 1, &text, &n) >= 0)
		given = values_parse(text, n);
	if (!given || cluster_keep(o, change_merge, given) < 0) {
		(void)fprintf(stderr, "%s\n", given ? o->why : "these are no values of an agent");
		return EXIT_FAILURE;
	}
	all = values_print(o->values);
	return !all || file_write_all(STDOUT_FILENO, all, strlen(all)) < 0;
}

static int run(struct ocf *o, int argc, char **argv)
{
	const char *slash = strrchr(argv[0], '/'), *name = slash ? slash + 1 : argv[0];
	bool keeps = o->resource && o->state_directory && o->run_directory;
	int code;

	if (strcmp(name, OCF_ROLES_PROGRAM) != 0) {
		code = keeps && o->self ? tools_main(o, name, argc, argv) : -1;
		if (code < 0)
			(void)fprintf(stderr, "%s: only for agents that Holdfast runs\n", name);
		return code < 0 ? EX_USAGE : code;
	}
	if (keeps && argc == 2 && strcmp(argv[1], "--keep") == 0)
		return keep(o);
	if (!keeps || !o->self || argc != 4 || strcmp(argv[1], "--step") != 0)
		return person_main(o, argc, argv);
	o->agent = argv[3];
	return steps_main(o, argv[2]);
}

int main(int argc, char **argv)
{
	const char *socket = getenv(OCF_ENV_SOCKET), *promotable = getenv(OCF_ENV_PROMOTABLE);
	struct ocf o = {.resource = getenv(OCF_ENV_RESOURCE),
			.socket = socket ? socket : CTL_SOCKET_PATH,
			.state_directory = getenv(OCF_ENV_STATE),
			.run_directory = getenv(OCF_ENV_RUN),
			.self = getenv(OCF_ENV_NODE),
			.promotable = promotable && strcmp(promotable, "true") == 0,
			.nodes = words_of(getenv(OCF_ENV_NODES))};
	int code = argc > 0 ? run(&o, argc, argv) : EX_USAGE;

	json_decref(o.status);
	json_decref(o.values);
	json_decref(o.nodes);
	json_decref(o.memory);
	return code;
}
