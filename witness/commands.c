/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * holdfast-witness add and remove. Both change the state directory first, and then tell the
 * service, if it is running.
 */
#include "witness/commands.h"

#include "lib/util/file.h"
#include "lib/util/lines.h"
#include "lib/util/log.h"
#include "witness/control.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <sys/file.h>

enum witness_exit witness_command_fail(int r, const char *format, ...)
{
	char text[512];
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	log_err("%s: %s", text, strerror(-r));
	if (r == -EACCES || r == -EPERM)
		return WITNESS_EXIT_DENIED;
	return r == -ETIMEDOUT ? WITNESS_EXIT_TIMEOUT : WITNESS_EXIT_FAILED;
}

enum witness_exit witness_command_enter_state_dir(const char *path, bool create)
{
	int r = witness_enter_state_dir(path, create);

	if (r < 0)
		return witness_command_fail(r, "cannot use the state directory %s", path);
	return WITNESS_EXIT_OK;
}

/* Waits for other commands that change the directory. Returns the lock's descriptor or -errno. */
static int lock_out_other_commands(void)
{
	_cleanup_close_ int fd = open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd < 0 || flock(fd, LOCK_EX) < 0)
		return -errno;
	return TAKE_FD(fd);
}

static void print_json_result(const char *id, bool changed, bool running)
{
	json_t *result =
		json_pack("{s:s, s:b, s:b}", "id", id, "changed", changed, "running", running);

	(void)json_dumpf(result, stdout, JSON_COMPACT);
	putchar('\n');
	json_decref(result);
}

/* ---- add ---- */

static enum witness_exit read_ticket(const char *path, struct witness_ticket *ret)
{
	_cleanup_free_ char *text = NULL;
	size_t n;
	int r;

	if (!path || strcmp(path, "-") == 0) {
		path = "standard input";
		r = file_read_all(STDIN_FILENO, 2 * WITNESS_TICKET_SIZE, &text, &n);
	} else {
		r = file_load_input(path, 2 * WITNESS_TICKET_SIZE, &text, &n, NULL);
	}
	if (r < 0)
		return witness_command_fail(r, "cannot read the ticket from %s", path);
	n = lines_normalize(text, n, LONE_CR_ENDS_LINE);
	r = witness_decode_ticket(text, n, ret);
	explicit_bzero(text, n);
	if (r == -EINVAL)
		log_err("%s contains no ticket. A ticket begins with 'holdfast-witness-'", path);
	else if (r == -EPROTONOSUPPORT)
		log_err("the ticket is from a newer version. Upgrade holdfast-witness");
	else if (r < 0)
		log_err("the ticket is incomplete or damaged. Copy it again, as one line");
	return r < 0 ? WITNESS_EXIT_FAILED : WITNESS_EXIT_OK;
}

/* Lets the core judge the settings now, so that the service never gets a file that it refuses. */
static int check_settings(const struct witness_settings *settings)
{
	struct core *core;
	int r = core_witness_new(settings, NULL, NULL, (ha_time){1}, &core);

	if (r >= 0)
		(void)core_free(core);
	return r;
}

/*
 * Returns 1 if the cluster has a valid state file for this ticket, and 0 if it has none or a
 * damaged one. Returns -EEXIST if the file is that of another witness.
 */
static int check_existing_state(const char *id, const struct witness_ticket *ticket)
{
	static struct witness_file file;
	_cleanup_free_ char *data = NULL;
	size_t n;
	int r;

	r = witness_file_read(id, &data, &n);
	if (r == -ENOENT)
		return 0;
	if (r < 0)
		return r;
	r = witness_file_decode((const uint8_t *)data, n, &file);
	if (r == -EBADMSG) {
		log_warning("replacing the damaged state file of cluster %s", id);
		return 0;
	}
	if (r < 0)
		return r;
	if (memcmp(file.ticket.key, ticket->key, sizeof ticket->key) != 0 ||
	    file.ticket.settings.self != ticket->settings.self)
		return -EEXIST;
	return 1;
}

static int create_state(const char *id, const struct witness_ticket *ticket)
{
	static struct witness_file file;
	static uint8_t bytes[WITNESS_FILE_MAX];
	int n;

	file.ticket = *ticket;
	n = witness_file_encode(&file, bytes);
	if (n < 0)
		return n;
	return witness_file_create(id, bytes, (size_t)n);
}

/* The command reads the file for the service, whose event loop must not wait for the disk. */
static int load_into_service(const char *id)
{
	struct witness_request request = {.verb = WITNESS_VERB_LOAD};
	_cleanup_free_ char *data = NULL;
	int r;

	r = witness_file_read(id, &data, &request.n);
	if (r < 0)
		return r;
	request.data = (const uint8_t *)data;
	(void)snprintf(request.id, sizeof request.id, "%s", id);
	return witness_control_call(&request, NULL);
}

static enum witness_exit add_cluster(const struct witness_ticket *ticket, bool json)
{
	char id[WITNESS_ID_SIZE];
	bool is_new;
	int r;

	witness_file_format_id(ticket, id);
	r = check_existing_state(id, ticket);
	if (r == -EEXIST) {
		log_err("cluster %s was added with another key or node number. To discard that "
			"state, run: holdfast-witness remove %s",
			id, id);
		return WITNESS_EXIT_FAILED;
	}
	if (r < 0)
		return witness_command_fail(r, "cannot read the state file of cluster %s", id);
	is_new = r == 0;
	if (is_new) {
		r = create_state(id, ticket);
		if (r < 0)
			return witness_command_fail(r, "cannot write the state file of cluster %s",
						    id);
	}
	r = load_into_service(id);
	if (r < 0 && r != -ECONNREFUSED)
		return witness_command_fail(
			r, "cluster %s is stored, but the service did not load it", id);
	if (json) {
		print_json_result(id, is_new, r >= 0);
		return WITNESS_EXIT_OK;
	}
	if (is_new)
		printf("Added cluster %s.\n", id);
	else
		printf("Cluster %s was already added, and keeps its state.\n", id);
	if (r < 0)
		printf("To start the service: systemctl enable --now holdfast-witness\n");
	return WITNESS_EXIT_OK;
}

enum witness_exit witness_command_add(const struct witness_options *options)
{
	_cleanup_close_ int lock = -1;
	struct witness_ticket ticket = {};
	enum witness_exit code;
	int r;

	/* The ticket comes first, because only root may be able to read it. */
	code = read_ticket(options->argument, &ticket);
	if (code != WITNESS_EXIT_OK)
		return code;
	code = witness_command_enter_state_dir(options->state_dir, true);
	if (code != WITNESS_EXIT_OK)
		return code;
	r = check_settings(&ticket.settings);
	if (r < 0)
		return witness_command_fail(r, "cannot use the settings in the ticket");
	lock = lock_out_other_commands();
	if (lock < 0)
		return witness_command_fail(lock, "cannot lock the state directory");
	return add_cluster(&ticket, options->json);
}

/* ---- remove ---- */

/* Finds the cluster with this id, or else the only one with this name. */
static enum witness_exit resolve_cluster(const char *name, char ret[WITNESS_ID_SIZE])
{
	_cleanup_(witness_id_list_done) struct witness_id_list ids = {};
	unsigned int matches = 0;
	int r = witness_file_list_ids(&ids);

	if (r < 0)
		return witness_command_fail(r, "cannot read the state directory");
	for (int i = 0; i < ids.n; i++) {
		const char *id = ids.entries[i]->d_name;
		size_t name_length = (size_t)(strrchr(id, '.') - id);
		bool is_id = strcmp(id, name) == 0;

		if (!is_id && (strlen(name) != name_length || memcmp(id, name, name_length) != 0))
			continue;
		memcpy(ret, id, strlen(id) + 1);
		if (is_id)
			return WITNESS_EXIT_OK;
		matches++;
	}
	if (matches == 1)
		return WITNESS_EXIT_OK;
	if (matches == 0)
		log_err("there is no cluster '%s'. To list them: holdfast-witness status", name);
	else
		log_err("%u clusters have the name '%s'. Give the id that holdfast-witness status "
			"shows",
			matches, name);
	return WITNESS_EXIT_FAILED;
}

enum witness_exit witness_command_remove(const struct witness_options *options)
{
	struct witness_request request = {.verb = WITNESS_VERB_UNLOAD};
	_cleanup_close_ int lock = -1;
	enum witness_exit code;
	int r;

	code = witness_command_enter_state_dir(options->state_dir, false);
	if (code != WITNESS_EXIT_OK)
		return code;
	lock = lock_out_other_commands();
	if (lock < 0)
		return witness_command_fail(lock, "cannot lock the state directory");
	code = resolve_cluster(options->argument, request.id);
	if (code != WITNESS_EXIT_OK)
		return code;
	r = witness_file_remove(request.id);
	if (r < 0)
		return witness_command_fail(r, "cannot delete the state of cluster %s", request.id);
	r = witness_control_call(&request, NULL);
	if (r < 0 && r != -ECONNREFUSED)
		return witness_command_fail(
			r, "cluster %s is deleted, but the service must be restarted to drop it",
			request.id);
	if (options->json)
		print_json_result(request.id, true, r >= 0);
	else
		printf("Removed cluster %s.\n", request.id);
	return WITNESS_EXIT_OK;
}
