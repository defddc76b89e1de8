/* SPDX-License-Identifier: GPL-3.0-or-later */
/* holdfast-witness status. */
#include "witness/commands.h"

#include "lib/util/log.h"
#include "lib/util/parse.h"
#include "lib/util/utf8.h"
#include "witness/control.h"

#include <errno.h>
#include <jansson.h>

#define TEXT_SIZE 128

/* Returns a field for the terminal. The service's account must not control root's terminal. */
static const char *get_text(const json_t *object, const char *key, char ret[TEXT_SIZE])
{
	const char *text = json_string_value(json_object_get(object, key));

	if (!text)
		text = "";
	(void)utf8_sanitize(ret, TEXT_SIZE, text, strlen(text));
	return ret;
}

static const char *format_last_heard(const json_t *object, char ret[TEXT_SIZE])
{
	const json_t *ms = json_object_get(object, "last_heard_ms");
	char span[DURATION_STRLEN];

	if (!json_is_integer(ms))
		return "-";
	(void)snprintf(ret, TEXT_SIZE, "%s ago",
		       format_time_span(span, (uint64_t)json_integer_value(ms) * USEC_PER_MSEC));
	return ret;
}

static void print_node(const json_t *node, int width)
{
	char name[TEXT_SIZE], state[TEXT_SIZE], heard[TEXT_SIZE], text[TEXT_SIZE];
	const json_t *addresses = json_object_get(node, "addresses");

	printf("  %-*s  %-11s  %-11s", width - 2, get_text(node, "name", name),
	       get_text(node, "state", state), format_last_heard(node, heard));
	for (size_t i = 0; i < json_array_size(addresses); i++) {
		const char *address = json_string_value(json_array_get(addresses, i));

		if (!address)
			continue;
		(void)utf8_sanitize(text, sizeof text, address, strlen(address));
		printf("%s%s", i == 0 ? "  " : ", ", text);
	}
	putchar('\n');
}

static void print_cluster(const json_t *cluster, int width)
{
	char id[TEXT_SIZE], state[TEXT_SIZE], heard[TEXT_SIZE], text[TEXT_SIZE];
	const json_t *view = json_object_get(cluster, "view");
	const json_t *nodes = json_object_get(cluster, "nodes");

	printf("%-*s  %-11s  %-11s", width, get_text(cluster, "id", id),
	       get_text(cluster, "state", state), format_last_heard(cluster, heard));
	if (json_object_get(cluster, "error"))
		printf("  %s", get_text(cluster, "error", text));
	else if (json_is_object(view))
		printf("  view %lld, coordinator %s",
		       (long long)json_integer_value(json_object_get(view, "epoch")),
		       get_text(view, "coordinator", text));
	putchar('\n');
	for (size_t i = 0; i < json_array_size(nodes); i++)
		print_node(json_array_get(nodes, i), width);
}

static int max_width(int width, const json_t *text, int indent)
{
	size_t length = json_string_length(text);

	if (length < TEXT_SIZE && (int)length + indent > width)
		return (int)length + indent;
	return width;
}

static int measure_first_column(const json_t *clusters)
{
	int width = (int)strlen("CLUSTER/NODE");

	for (size_t i = 0; i < json_array_size(clusters); i++) {
		const json_t *cluster = json_array_get(clusters, i);
		const json_t *nodes = json_object_get(cluster, "nodes");

		width = max_width(width, json_object_get(cluster, "id"), 0);
		for (size_t k = 0; k < json_array_size(nodes); k++)
			width = max_width(width, json_object_get(json_array_get(nodes, k), "name"),
					  2);
	}
	return width;
}

static size_t count_healthy(const json_t *clusters)
{
	char state[TEXT_SIZE];
	size_t n = 0;

	for (size_t i = 0; i < json_array_size(clusters); i++)
		if (strcmp(get_text(json_array_get(clusters, i), "state", state), "healthy") == 0)
			n++;
	return n;
}

static void print_status(const json_t *status)
{
	const json_t *clusters = json_object_get(status, "clusters");
	long long port = json_integer_value(json_object_get(status, "port"));
	size_t n = json_array_size(clusters);
	int width = measure_first_column(clusters);

	if (!json_is_true(json_object_get(status, "running")))
		printf("The witness is not running. To start it: "
		       "systemctl start holdfast-witness\n");
	else if (n == 0)
		printf("The witness on UDP port %lld has no cluster. To add one: holdfast join "
		       "--witness\nIf this witness was reinstalled, first run on a node of its "
		       "cluster: holdfast node replace NAME\n",
		       port);
	else
		printf("Witness on UDP port %lld: %zu of %zu clusters healthy\n", port,
		       count_healthy(clusters), n);
	if (n == 0)
		return;
	printf("\n%-*s  %-11s  %-11s  %s\n", width, "CLUSTER/NODE", "STATE", "LAST HEARD",
	       "DETAILS");
	for (size_t i = 0; i < n; i++)
		print_cluster(json_array_get(clusters, i), width);
}

/* Without the service, only the names of the clusters are known. */
static int list_stored_clusters(json_t **ret)
{
	_cleanup_(witness_id_list_done) struct witness_id_list ids = {};
	json_t *clusters;
	int r = witness_file_list_ids(&ids);

	if (r < 0)
		return r;
	clusters = json_array();
	for (int i = 0; i < ids.n; i++) {
		const char *id = ids.entries[i]->d_name;
		json_t *entry = json_pack("{s:s, s:s%, s:s}", "id", id, "name", id,
					  (size_t)(strrchr(id, '.') - id), "state", "stopped");

		(void)json_array_append_new(clusters, entry);
	}
	*ret = json_pack("{s:b, s:o}", "running", false, "clusters", clusters);
	return *ret ? 0 : -ENOMEM;
}

static int query_status(const char *state_dir, json_t **ret)
{
	_cleanup_close_ int fd = -1;
	int r;

	r = witness_enter_state_dir(state_dir, false);
	if (r == -ENOENT) {
		*ret = json_pack("{s:b, s:[]}", "running", false, "clusters");
		return *ret ? 0 : -ENOMEM;
	}
	if (r < 0)
		return r;
	r = witness_control_call(&(struct witness_request){.verb = WITNESS_VERB_STATUS}, &fd);
	if (r == -ECONNREFUSED)
		return list_stored_clusters(ret);
	if (r < 0)
		return r;
	*ret = json_loadfd(fd, 0, NULL);
	return *ret ? 0 : -EPROTO;
}

static enum witness_exit judge_status(const json_t *status)
{
	const json_t *clusters = json_object_get(status, "clusters");

	if (!json_is_true(json_object_get(status, "running")))
		return WITNESS_EXIT_NOT_RUNNING;
	if (count_healthy(clusters) < json_array_size(clusters))
		return WITNESS_EXIT_FAILED;
	return WITNESS_EXIT_OK;
}

enum witness_exit witness_command_status(const struct witness_options *options)
{
	enum witness_exit code;
	json_t *status;
	int r;

	r = query_status(options->state_dir, &status);
	if (r < 0) {
		(void)witness_command_fail(r, "cannot query the witness in %s", options->state_dir);
		/* Monitoring systems accept only the codes 0 to 3, of which 3 means "unknown". */
		return WITNESS_EXIT_NOT_RUNNING;
	}
	if (options->json) {
		(void)json_dumpf(status, stdout, JSON_INDENT(2) | JSON_ENSURE_ASCII);
		putchar('\n');
	} else {
		print_status(status);
	}
	code = judge_status(status);
	json_decref(status);
	return code;
}
