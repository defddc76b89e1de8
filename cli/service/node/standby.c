/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The steps that check a standby (G16c). A finding is {"kind", "text", "id", "accepted"}, where
 * "kind" is "obstacle", "difference" or "note". The finding about a file also has "path" and
 * "action"; "same_content" if only its owner or mode differs; and "opens" if a copy would open a
 * directory to more accounts. "exposes" names a directory that admits more accounts than the
 * owner's. "id" stands for the finding with the states of both nodes, in either order, so an
 * acceptance outlasts a move but not a further change. An "acceptance_id" takes its place for that.
 */
#include "cli/service/node/standby.h"
#include "include/config_mounts.h"
#include "include/event.h"
#include "lib/proc/cgroup.h"
#include "lib/util/address.h"
#include "lib/util/file.h"
#include "lib/util/local_path.h"
#include "lib/util/port.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <string.h>
#include <sys/stat.h>
#include <systemd/sd-daemon.h>

#define REPLY_BYTES  (40 * 1024)
#define TIMES_BYTES  100 /* what newer_mark_findings() adds to a finding */
#define ACCEPTED_MAX 4096

struct report {
	const struct standby *s;
	json_t *findings, *accepted;
	bool compared; /* the owner has answered */
};

/* ---- accepted findings ---- */

static const char *get_accepted_path(const struct standby *s, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/accepted-%s",
		       field_get_string(s->context, "state_directory"), s->unit);
	return ret;
}

static json_t *load_accepted(const struct standby *s)
{
	char path[PATH_MAX];

	return json_load_file(get_accepted_path(s, path), 0, NULL) ?: check_alloc(json_array());
}

static json_t *accept_findings(const struct standby *s, const json_t *input)
{
	json_auto_t *accepted = load_accepted(s);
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
	return json_pack("{s:b}", "standby_changed", true);
}

/* Takes ownership of `finding`. `subject` says what was compared, without naming a node. */
static void add_finding(struct report *r, json_t *finding, const char *subject, const json_t *ours,
			const json_t *theirs)
{
	char states[2][FINGERPRINT_SIZE], id[FINGERPRINT_SIZE];
	json_auto_t *all = NULL;
	bool swap, accepted;

	fingerprint_json(ours, states[0]);
	fingerprint_json(theirs, states[1]);
	swap = strcmp(states[0], states[1]) > 0;
	all = json_pack("[s, s, s]", subject, states[swap], states[!swap]);
	fingerprint_json(all, id);
	accepted = string_array_contains(r->accepted, id) ||
		   string_array_contains(r->accepted, field_get_string(finding, "acceptance_id"));
	(void)json_object_update_new(finding,
				     json_pack("{s:s, s:b}", "id", id, "accepted", accepted));
	(void)json_array_append_new(r->findings, finding);
}

#define make_finding(kind, ...) \
	json_pack("{s:s, s:o}", "kind", kind, "text", json_sprintf(__VA_ARGS__))

/* ---- differences ---- */

static json_t *read_local_entry(const struct standby *s, const char *path)
{
	_cleanup_(place_close) struct place p = {.directory = -1};

	return place_open(s->mounts, path, &p) < 0 ? NULL : place_read_entry(&p, NULL, NULL);
}

static bool has_same_value(const json_t *ours, const json_t *theirs, const char *key)
{
	return json_equal(json_object_get(ours, key), json_object_get(theirs, key));
}

/* Returns whether an account has a permission on our directory that it lacks on the owner's. */
static bool admits_more_accounts(const json_t *ours, const json_t *theirs)
{
	json_int_t our_mode = field_get_int(ours, "mode"),
		   their_mode = field_get_int(theirs, "mode");
	json_int_t allowed = their_mode & S_IRWXO;

	if (!field_equals(ours, "type", "directory") || !field_equals(theirs, "type", "directory"))
		return false;
	if (!has_same_value(ours, theirs, "user") && !field_equals(ours, "user", "root"))
		return true;
	allowed |= allowed << 3; /* Our group may do what all accounts may do there. */
	if (has_same_value(ours, theirs, "group"))
		allowed |= their_mode & S_IRWXG;
	return our_mode & (S_IRWXG | S_IRWXO) & ~allowed;
}

static const char *get_source_name(const struct standby *s)
{
	return s->source ?: "the owner";
}

/* Returns whether only root can enter one of the directories above `path` on this node. */
static bool is_below_private_directory(const struct standby *s, const char *path)
{
	_cleanup_free_ char *above = check_alloc(strdup(path));

	for (char *slash; (slash = strrchr(above, '/'));) {
		json_auto_t *entry = NULL;

		*slash = '\0';
		entry = read_local_entry(s, above);
		if (field_equals(entry, "user", "root") &&
		    !(field_get_int(entry, "mode") & (S_IXGRP | S_IXOTH)))
			return true;
	}
	return false;
}

static json_t *describe_exposure(const struct standby *s, const char *path)
{
	json_t *finding = make_finding("difference", "%s admits more accounts than on %s", path,
				       get_source_name(s));

	(void)json_object_set_new(finding, "exposes", json_string(path));
	return finding;
}

static json_t *describe_difference(const struct standby *s, const char *path, const json_t *ours,
				   const json_t *theirs)
{
	const char *action = "replace";
	json_t *finding;

	if (!ours) {
		finding = make_finding("difference", "%s is missing", path);
		action = "add";
	} else if (!theirs) {
		finding = make_finding("difference", "%s is not on %s", path, get_source_name(s));
		action = "remove";
	} else if (admits_more_accounts(ours, theirs)) {
		finding = describe_exposure(s, path);
	} else if (has_same_value(ours, theirs, "content")) {
		finding = make_finding("difference", "%s has another owner or mode", path);
		(void)json_object_set_new(finding, "same_content", json_true());
	} else {
		finding = make_finding("difference", "%s differs", path);
	}
	if (admits_more_accounts(theirs, ours))
		(void)json_object_set_new(finding, "opens", json_true());
	(void)json_object_update_new(finding,
				     json_pack("{s:s, s:s}", "path", path, "action", action));
	return finding;
}

/* An argument of the command may be a file that the service keeps changing. */
static void let_acceptance_outlast_changes(json_t *finding)
{
	const char *path = field_get_string(finding, "path");
	char id[FINGERPRINT_SIZE];

	fingerprint_data(path, strlen(path), id);
	(void)json_object_set_new(finding, "acceptance_id", json_string(id));
}

static void compare_file(struct report *r, const char *path, const json_t *listed)
{
	json_auto_t *ours = read_local_entry(r->s, path);
	json_auto_t *theirs = json_is_null(listed) ? NULL : json_deep_copy(listed);
	const json_t *listing = field_get_object(listed, "listing");
	json_t *finding;

	(void)json_object_del(theirs, "listing");
	if ((!ours && !theirs) || json_equal(ours, theirs))
		return;
	/* Such a directory may have the files of other software, so a copy never changes it. */
	if (ours && field_get_bool(listing, "ancestor")) {
		if (admits_more_accounts(ours, theirs) && !is_below_private_directory(r->s, path))
			add_finding(r, describe_exposure(r->s, path), path, ours, theirs);
		return;
	}
	finding = describe_difference(r->s, path, ours, theirs);
	(void)json_object_update_new(finding, json_pack("{s:b, s:O*}", "guessed",
							field_get_bool(listing, "guessed"),
							"wanted", theirs));
	if (ours && field_get_bool(listing, "argument"))
		let_acceptance_outlast_changes(finding);
	add_finding(r, finding, path, ours, theirs);
}

static int compare_strings(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Returns the mount point of the nearest path that a manifest lists, or "" for the root. */
static const char *find_listed_mount(const json_t *files, const char *path)
{
	_cleanup_free_ char *copy = check_alloc(strdup(path));

	while (*copy && !field_get_object(json_object_get(files, copy), "listing"))
		*strrchr(copy, '/') = '\0';
	return field_get_string(field_get_object(json_object_get(files, copy), "listing"), "mount");
}

/*
 * A script or an OCF agent may have mounted a shared disk on the owner alone. A copy from the owner
 * would write its files into the empty mount point, and a copy to the owner would remove them.
 */
static bool is_on_owners_disk(const struct standby *s, const json_t *ours, const json_t *theirs,
			      const char *path)
{
	const char *mount = find_listed_mount(theirs, path);

	if (s->source && strcmp(mount, find_listed_mount(ours, path)) != 0)
		return true;
	return *mount && !path_is_mount_point(mount);
}

static void compare_files(struct report *r, const json_t *ours, json_t *theirs)
{
	_cleanup_free_ const char **paths =
		check_alloc(calloc(json_object_size(theirs) + 1, sizeof *paths));
	const char *path;
	json_t *entry;
	size_t n = 0;

	json_object_foreach (theirs, path, entry) {
		if (!json_equal(entry, json_object_get(ours, path)))
			paths[n++] = path;
	}
	qsort(paths, n, sizeof *paths, compare_strings);
	for (size_t i = 0; i < n; i++)
		if (!is_on_owners_disk(r->s, ours, theirs, paths[i]))
			compare_file(r, paths[i], json_object_get(theirs, paths[i]));
}

static void compare_packages(struct report *r, const json_t *ours, json_t *theirs)
{
	const char *name;
	json_t *version;

	json_object_foreach (theirs, name, version) {
		const json_t *own = json_object_get(ours, name);

		if (!json_equal(own, version))
			add_finding(r,
				    make_finding("difference", "package %s is %s instead of %s",
						 name, json_string_value(own) ?: "missing",
						 json_string_value(version) ?: ""),
				    name, own, version);
	}
}

static void compare_accounts(struct report *r, json_t *theirs)
{
	const char *name;
	json_t *ids;

	json_object_foreach (theirs, name, ids) {
		json_auto_t *own = account_describe(name);

		if (!json_object_size(ids) || json_equal(own, ids))
			continue;
		add_finding(r,
			    json_object_size(own)
				    ? make_finding("difference",
						   "account %s has the IDs %lld:%lld instead of "
						   "%lld:%lld",
						   name, field_get_int(own, "uid"),
						   field_get_int(own, "gid"),
						   field_get_int(ids, "uid"),
						   field_get_int(ids, "gid"))
				    : make_finding("difference", "account %s is missing", name),
			    name, own, ids);
	}
}

/* ---- a second copy ---- */

/* Stores the name of a process's service unit, or "" if it is in none. */
static const char *get_service_of(pid_t pid, char ret[static PATH_MAX])
{
	char path[PATH_MAX], *rest = path;
	const char *name;

	*ret = '\0';
	if (!cgroup_get_process_path(pid, path) || strncmp(path, "/user.slice/", 12) == 0)
		return ret;
	while (!*ret && (name = strsep(&rest, "/")))
		if (unit_has_suffix(name, ".service"))
			(void)snprintf(ret, PATH_MAX, "%s", name);
	return ret;
}

static bool is_managed(const struct standby *s, pid_t pid)
{
	char unit[PATH_MAX];

	return strcmp(get_service_of(pid, unit), "holdfast.service") == 0 ||
	       string_array_contains(field_get_array(s->context, "units"), unit);
}

static bool find_port_holder(struct report *r, const json_t *owner)
{
	const json_t *listener;

	field_each (listener, owner, "listeners") {
		unsigned int port = (unsigned int)field_get_int(listener, "port");
		struct sockaddr_storage address;
		struct port_holder holder;
		json_auto_t *name = NULL;

		if (address_parse(field_get_string(listener, "address"), &address) < 0)
			continue;
		address_set_port(&address, (uint16_t)port);
		if (port_find_holder(!field_get_bool(listener, "udp"), &address, &holder) < 0 ||
		    !holder.pid || is_managed(r->s, holder.pid))
			continue;
		name = status_string_to_json(holder.name);
		add_finding(r,
			    make_finding("obstacle", "%s (process %d) has port %u outside %s",
					 json_string_value(name), holder.pid, port, r->s->unit),
			    "port", listener, name);
		return true;
	}
	return false;
}

/* Another service may run the same command for its own purpose, and so may a container. */
static void find_same_process(struct report *r, const json_t *process)
{
	_cleanup_(globfree) glob_t namespaces = {0};
	char fingerprint[FINGERPRINT_SIZE], unit[PATH_MAX];
	struct stat own, st;

	if (stat("/proc/self/ns/pid", &own) == 0)
		(void)glob("/proc/[0-9]*/ns/pid", GLOB_NOSORT, NULL, &namespaces);
	for (size_t i = 0; i < namespaces.gl_pathc; i++) {
		pid_t pid = (pid_t)strtol(namespaces.gl_pathv[i] + strlen("/proc/"), NULL, 10);

		if (stat(namespaces.gl_pathv[i], &st) < 0 || st.st_ino != own.st_ino ||
		    (*get_service_of(pid, unit) && !strstr(unit, "cron")) ||
		    !process_get_fingerprint(pid, fingerprint) ||
		    strcmp(fingerprint, json_string_value(process) ?: "") != 0)
			continue;
		add_finding(r,
			    make_finding("obstacle", "process %d is a second copy of %s", pid,
					 r->s->unit),
			    "process", process, NULL);
		return;
	}
}

/* ---- the steps ---- */

static void add_rehearsal(struct report *r, const struct manifest *manifest)
{
	json_t *finding = rehearse_start(r->s, manifest);
	const char *kind = field_get_bool(finding, "note") ? "note" : "obstacle";

	if (!finding)
		return;
	(void)json_object_del(finding, "note");
	(void)json_object_set_new(finding, "kind", json_string(kind));
	add_finding(r, finding, field_get_string(finding, "text"), manifest->files, NULL);
}

static void report_free(const struct report *r)
{
	json_decref(r->findings);
	json_decref(r->accepted);
}

static bool has_files_to_copy(const struct report *r)
{
	json_t *finding;
	size_t i;

	json_array_foreach (r->findings, i, finding) {
		if (json_object_get(finding, "path") && !field_get_bool(finding, "accepted"))
			return true;
	}
	return false;
}

static struct report make_report(const struct standby *s, bool with_obstacles)
{
	struct report r = {s, check_alloc(json_array()), load_accepted(s), false};
	_cleanup_(manifest_free) struct manifest manifest = {0};
	const struct timespec began = newer_read_file_clock();
	json_auto_t *owner = NULL;

	manifest_collect(s, &manifest);
	owner = owner_fetch_description(s, manifest.files);
	r.compared = owner && (json_object_get(owner, "failure") || manifest.truncated ||
			       owner_look_up(s, manifest.files, json_object_get(owner, "files")));
	/* A clone runs here anyway, and another running unit is stopped or adopted (G22). */
	if (with_obstacles && !field_get_bool(s->context, "clone") && !unit_is_running(s->unit)) {
		if (container_is_any_running(s->unit))
			add_finding(&r,
				    make_finding("obstacle",
						 "a container of %s runs outside the unit",
						 s->unit),
				    "container", NULL, NULL);
		else if (owner && !find_port_holder(&r, owner))
			find_same_process(&r, json_object_get(owner, "process"));
		add_rehearsal(&r, &manifest);
	}
	if (!r.compared)
		return r;
	if (json_object_get(owner, "failure") || manifest.truncated) {
		add_finding(&r,
			    make_finding("difference", "%s cannot be compared: %s", s->unit,
					 manifest.truncated ? "it has too many files"
							    : field_get_string(owner, "failure")),
			    "failure", json_object_get(owner, "failure"), NULL);
	} else {
		compare_files(&r, manifest.files, json_object_get(owner, "files"));
		if (!has_files_to_copy(&r))
			newer_record_match(s, began);
	}
	compare_packages(&r, manifest.packages, json_object_get(owner, "packages"));
	compare_accounts(&r, json_object_get(owner, "accounts"));
	return r;
}

/* Returns the text of the first unaccepted finding of a kind, which fits into an event. */
static json_t *summarize_kind(const struct report *r, const char *kind)
{
	const char *text = "";
	char more[32] = "";
	size_t i, n = 0, room;
	json_t *finding;

	json_array_foreach (r->findings, i, finding) {
		if (field_equals(finding, "kind", kind) && !field_get_bool(finding, "accepted") &&
		    n++ == 0)
			text = field_get_string(finding, "text");
	}
	if (n > 1)
		(void)snprintf(more, sizeof more, ", and %zu more", n - 1);
	/* The end of a path says more than its beginning. */
	room = EVENT_TEXT_SIZE - 1 - strlen(more);
	while (*text == '/' && strlen(text) > room && strchr(text + 1, '/'))
		text = strchr(text + 1, '/');
	return json_sprintf("%s%s", text, more);
}

/* For holdfastd, which shows these texts to all roles. A missing text is unknown. */
static json_t *summarize_standby(const struct standby *s, const json_t *)
{
	_cleanup_(report_free) const struct report r = make_report(s, true);

	return json_pack("{s:o, s:o*}", "obstacle", summarize_kind(&r, "obstacle"), "difference",
			 r.compared ? summarize_kind(&r, "difference") : NULL);
}

/* A missing directory above a selected path is selected too. */
static bool is_selected(const json_t *finding, const json_t *input)
{
	const char *own = field_get_string(finding, "path");
	const json_t *path;

	field_each (path, input, "paths") {
		const char *named = json_string_value(path) ?: "-";

		if (strcmp(own, named) == 0 || config_path_is_inside(own, named) ||
		    (field_equals(finding, "action", "add") && config_path_is_inside(named, own)))
			return true;
	}
	return !json_array_size(field_get_array(input, "paths"));
}

/* The reply has room for about 120 findings. "next" is the "offset" of the following ones, or 0. */
static json_t *check_standby(const struct standby *s, const json_t *input)
{
	_cleanup_(report_free) const struct report r =
		make_report(s, !field_get_bool(input, "only_files"));
	json_t *shown = json_array(), *finding;
	size_t i = (size_t)field_get_int(input, "offset"), bytes = 0;

	for (; bytes < REPLY_BYTES && (finding = json_array_get(r.findings, i)); i++) {
		if (!is_selected(finding, input))
			continue;
		(void)json_object_del(finding, "wanted");
		bytes += json_dumpb(finding, NULL, 0, JSON_ENSURE_ASCII) + TIMES_BYTES;
		(void)json_array_append(shown, finding);
	}
	newer_mark_findings(s, shown);
	return json_pack("{s:o, s:i, s:b, s:s*}", "findings", shown, "next",
			 i < json_array_size(r.findings) ? (int)i : 0, "compared", r.compared,
			 "source", s->source);
}

/* Fails the step if one of the changes relies on `directory`, which stays too open. */
static void refuse_copies_into(const struct standby *s, const char *directory,
			       const json_t *changes)
{
	json_t *change;
	size_t i;

	json_array_foreach (changes, i, change) {
		const char *path = field_get_string(change, "path");
		json_int_t mode = field_get_int(field_get_object(change, "wanted"), "mode");

		if (mode & (S_IRWXG | S_IRWXO) && config_path_is_inside(path, directory))
			step_fail("%s was not copied, because %s admits more accounts than on %s. "
				  "Restrict that directory first",
				  path, directory, get_source_name(s));
	}
}

/* Copies only what the preview has shown: a file that has changed since then has another ID. */
static json_t *sync_standby(const struct standby *s, const json_t *input)
{
	_cleanup_(report_free) const struct report r = make_report(s, false);
	json_auto_t *changes = json_array();
	const json_t *ids = field_get_array(input, "ids");
	json_t *finding, *backup;
	bool changes_units = false;
	size_t i;

	json_array_foreach (r.findings, i, finding) {
		if (!json_object_get(finding, "path") ||
		    !string_array_contains(ids, field_get_string(finding, "id")))
			continue;
		(void)json_array_append(changes, finding);
		changes_units |= strstr(field_get_string(finding, "path"), "/systemd/") != NULL;
	}
	if (json_array_size(changes) != json_array_size(ids))
		step_fail("%s. Repeat this command", r.compared ? "the files have changed meanwhile"
								: "the owner has not answered");
	json_array_foreach (r.findings, i, finding) {
		if (json_object_get(finding, "exposes") &&
		    !string_array_contains(ids, field_get_string(finding, "id")))
			refuse_copies_into(s, field_get_string(finding, "exposes"), changes);
	}
	backup = sync_apply(s, changes);
	if (changes_units)
		(void)sd_bus_call_method(unit_get_bus(), MANAGER_NAME, "/org/freedesktop/systemd1",
					 MANAGER_NAME ".Manager", "Reload", NULL, NULL, "");
	return json_pack("{s:o, s:b}", "backup", backup, "standby_changed", true);
}

static const struct {
	const char *name;
	json_t *(*run)(const struct standby *s, const json_t *input);
	bool requested;
} steps[] = {
	{"summarize-standby", summarize_standby, false},
	{"check-standby", check_standby, true},
	{"sync-standby", sync_standby, true},
	{"accept-findings", accept_findings, true},
	{"describe", owner_describe, false},
	{"read-file", sync_read_file, false},
	{"describe-times", newer_read_times, false},
};

static size_t find_step(const char *name)
{
	size_t i = 0;

	while (i < sizeof steps / sizeof *steps && strcmp(steps[i].name, name) != 0)
		i++;
	return i;
}

bool standby_has_step(const char *step)
{
	return find_step(step) < sizeof steps / sizeof *steps;
}

json_t *standby_run_step(const char *unit, const char *step, const json_t *parameters)
{
	const json_t *context = field_get_object(parameters, "context"), *point;
	size_t n = 0, size = json_array_size(field_get_array(context, "mount_points"));
	_cleanup_free_ char **mounts = check_alloc(calloc(size + 1, sizeof *mounts));
	json_auto_t *profile = NULL;
	const json_t *input = field_get_object(parameters, "input");
	char real[PATH_MAX];
	struct standby s;
	json_t *reply;

	if (!json_object_size(context))
		step_fail("%s is not a resource of the cluster", unit);
	if (sd_booted() == 0)
		return json_object();
	field_each (point, context, "mount_points")
		if (local_path_resolve(mounts, json_string_value(point), real))
			mounts[n++] = check_alloc(strdup(real));
	profile = profile_find(unit, false);
	/* Without a reference, systemd would load a stopped unit again for each query. */
	(void)sd_bus_call_method(unit_get_bus(), MANAGER_NAME, unit_get_path(unit), UNIT_INTERFACE,
				 "Ref", NULL, NULL, "");
	s = (struct standby){.unit = unit,
			     .profile = profile,
			     .context = context,
			     .mounts = mounts,
			     .requested = steps[find_step(step)].requested,
			     .source = json_string_value(json_object_get(input, "source"))};
	reply = steps[find_step(step)].run(&s, input);
	while (n)
		free(mounts[--n]);
	return reply;
}
