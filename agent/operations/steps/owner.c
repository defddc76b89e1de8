/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The owner's description of a service, and how a standby fetches it through the TLS channel. */
#include "agent/operations/steps/standby.h"
#include "include/varlink.h"
#include "lib/util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <string.h>
#include <sys/stat.h>

#define CALL_TIMEOUT_US (15 * USEC_PER_SEC)
#define PAGE_BYTES	(28 * 1024)
#define LOOKUPS_MAX	64 /* in one call */
#define ACCOUNTS_MAX	32
#define COMMAND_MAX	4096
#define UID_NOBODY	65534

/* ---- on the owner ---- */

static void add_account(json_t *accounts, const struct passwd *account)
{
	if (account && account->pw_uid != 0 && account->pw_uid != UID_NOBODY &&
	    json_object_size(accounts) < ACCOUNTS_MAX)
		(void)json_object_set_new(accounts, account->pw_name, json_object());
}

/*
 * Some processes of a server exist only while it has clients. Their accounts are remembered until
 * the next boot, so that a finding does not come and go.
 */
static json_t *list_accounts(const struct standby *s)
{
	json_auto_t *pids = unit_list_processes(s->unit);
	char path[PATH_MAX], process[32];
	json_t *accounts, *value;
	const char *name;
	size_t i, known;
	struct stat st;

	(void)snprintf(path, sizeof path, "%s/accounts-%s", s->run_directory, s->unit);
	accounts = json_load_file(path, 0, NULL) ?: json_object();
	known = json_object_size(accounts);
	add_account(accounts, getpwnam(unit_get_string(s->unit, SERVICE_INTERFACE, "User")));
	json_array_foreach (pids, i, value) {
		(void)snprintf(process, sizeof process, "/proc/%d", (int)json_integer_value(value));
		if (stat(process, &st) == 0)
			add_account(accounts, getpwuid(st.st_uid));
	}
	if (unit_get_bool(s->unit, "DynamicUser"))
		(void)json_object_clear(accounts);
	if (json_object_size(accounts) != known)
		(void)json_dump_file(accounts, path, 0);
	json_object_foreach (accounts, name, value) {
		(void)json_object_update_new(value, account_describe(name));
	}
	return accounts;
}

bool process_get_fingerprint(pid_t pid, char ret[static FINGERPRINT_SIZE])
{
	_cleanup_free_ char *command = NULL;
	json_auto_t *identity = NULL;
	const struct passwd *account;
	char path[40];
	struct stat st;
	size_t n = 0;

	(void)snprintf(path, sizeof path, "/proc/%d/cmdline", pid);
	if (file_load(path, COMMAND_MAX, &command, &n, NULL) < 0 || n == 0)
		return false;
	fingerprint_data(command, n, ret);
	/* Any user can imitate a command line. */
	*strrchr(path, '/') = '\0';
	account = stat(path, &st) == 0 ? getpwuid(st.st_uid) : NULL;
	identity = json_pack("[s, s]", ret, account ? account->pw_name : "");
	fingerprint_json(identity, ret);
	return true;
}

/* A name that cannot be read is left out, because the standby would remove its own copy. */
static json_t *read_entries(const struct standby *s, const json_t *input)
{
	_cleanup_(file_list_free) struct file_list list = {0};
	const json_t *name;

	field_each (name, input, "paths") {
		_cleanup_(place_close) struct place p = {.directory = -1};
		const char *path = json_string_value(name) ?: "";
		struct entry entry = {0};
		int r = place_open(s->mounts, path, &p);

		if (r >= 0)
			entry = entry_read(&p, NULL);
		if (r >= 0 && faccessat(p.directory, p.name, F_OK, AT_SYMLINK_NOFOLLOW) < 0)
			r = -errno;
		if (entry.type != ENTRY_ABSENT || r == -ENOENT || r == -ENOTDIR || r == -ELOOP)
			file_list_add(&list, path)->entry = entry;
	}
	return json_pack("{s:o}", "files", file_list_to_json(&list));
}

static json_t *describe_service(const struct standby *s, const struct manifest *manifest)
{
	const struct listening_socket_list sockets = application_list_listeners(s->unit);
	json_t *listeners = json_array();
	char process[FINGERPRINT_SIZE] = "";
	uint32_t pid = 0;

	(void)sd_bus_get_property_trivial(unit_get_bus(), MANAGER_NAME, unit_get_path(s->unit),
					  SERVICE_INTERFACE, "MainPID", NULL, 'u', &pid);
	(void)process_get_fingerprint((pid_t)pid, process);
	each_item (listener, sockets)
		(void)json_array_append_new(listeners, message_encode(listening_socket, listener));
	return check_alloc(json_pack("{s:O, s:o, s:o, s:s}", "packages", manifest->packages,
				     "accounts", list_accounts(s), "listeners", listeners,
				     "process", process));
}

json_t *owner_describe(const struct standby *s, const json_t *input)
{
	_cleanup_(manifest_free) struct manifest manifest = {0};
	json_int_t offset = field_get_int(input, "offset"), index = 0;
	json_auto_t *files = NULL;
	json_t *reply, *page, *entry;
	char fingerprint[FINGERPRINT_SIZE];
	const char *path;
	size_t bytes = 0;

	/* The standby has given up by then, and holdfastd runs only a few steps at a time. */
	(void)alarm(CALL_TIMEOUT_US / USEC_PER_SEC);
	if (json_object_get(input, "paths"))
		return read_entries(s, input);
	manifest_collect(s, &manifest);
	if (manifest.truncated)
		step_fail("it has too many files");
	files = file_list_to_json(&manifest.files);
	fingerprint_json(files, fingerprint);
	page = json_object();
	reply = offset ? json_object() : describe_service(s, &manifest);
	json_object_foreach (files, path, entry) {
		json_auto_t *pair = json_pack("[s, O]", path, entry);

		if (index++ < offset || field_equals(input, "known", fingerprint))
			continue;
		bytes += json_dumpb(pair, NULL, 0, JSON_ENSURE_ASCII);
		if (bytes <= PAGE_BYTES)
			(void)json_object_set(page, path, entry);
	}
	(void)json_object_update_new(reply,
				     json_pack("{s:o, s:s, s:b}", "files", page, "fingerprint",
					       fingerprint, "more", bytes > PAGE_BYTES));
	return reply;
}

/* ---- on the standby ---- */

json_t *owner_run_step(const struct standby *s, const char *step, json_t *input)
{
	static struct varlink_client *client;
	static const char *connected_to = "";
	const char *owner = s->source ?: s->owner;
	json_auto_t *parameters =
		json_pack("{s:s, s:s, s:o}", "unit", s->unit, "step", step, "input", input);
	json_auto_t *reply = NULL;
	char errmsg[VARLINK_HOST_ERROR_SIZE];

	if (!*owner)
		return NULL;
	if (strcmp(connected_to, owner) != 0) {
		client = varlink_client_free(client);
		connected_to = message_keep_text(owner);
	}
	if (!client && varlink_client_connect_host(s->socket, owner, errmsg, &client) < 0)
		return NULL;
	if (varlink_client_call(client, "UnitStep", json_incref(parameters), CALL_TIMEOUT_US,
				&reply) < 0)
		return NULL;
	return json_incref(json_object_get(reply, "output"));
}

json_t *owner_fetch_description(const struct standby *s, const struct file_list *ours,
				struct file_list *theirs)
{
	json_auto_t *files = file_list_to_json(ours), *description = NULL;
	char known[FINGERPRINT_SIZE];
	const char *fingerprint;

	fingerprint_json(files, known);
	description = owner_run_step(s, "describe", json_pack("{s:s}", "known", known));
	fingerprint = field_get_string(description, "fingerprint");
	if (strcmp(fingerprint, known) == 0)
		file_list_add_json(theirs, files);
	file_list_add_json(theirs, json_object_get(description, "files"));
	for (bool more = field_get_bool(description, "more"); more;) {
		json_auto_t *page = owner_run_step(
			s, "describe", json_pack("{s:I}", "offset", (json_int_t)theirs->n));

		/* Pages of different manifests would show files as missing. */
		if (!json_object_size(field_get_object(page, "files")) ||
		    !field_equals(page, "fingerprint", fingerprint))
			return NULL;
		file_list_add_json(theirs, json_object_get(page, "files"));
		more = field_get_bool(page, "more");
	}
	return json_incref(description);
}

bool owner_look_up(const struct standby *s, const struct file_list *ours, struct file_list *theirs)
{
	for (size_t i = 0; i < ours->n;) {
		json_auto_t *paths = json_array(), *reply = NULL;

		for (; i < ours->n && json_array_size(paths) < LOOKUPS_MAX; i++) {
			const struct file *file = ours->files[i];

			/* An empty directory does no harm, and may still hold excluded files. */
			if (!file_list_find(theirs, file->path) && !file->referenced &&
			    file->entry.type != ENTRY_DIRECTORY)
				(void)json_array_append_new(paths, json_string(file->path));
		}
		if (!json_array_size(paths))
			break;
		reply = owner_run_step(s, "describe", json_pack("{s:O}", "paths", paths));
		if (!field_get_object(reply, "files"))
			return false;
		file_list_add_json(theirs, json_object_get(reply, "files"));
	}
	return true;
}
