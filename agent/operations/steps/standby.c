/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The steps that check a standby (G16c). */
#include "agent/operations/steps/ledger.h"
#include "agent/operations/steps/transfer.h"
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
#define TIMES_BYTES  100  /* what newer_mark_findings() adds to a finding */
#define FINDINGS_MAX 5000 /* The follower copies the rest of a large tree. */

struct report {
	const struct standby *s;
	struct file_list theirs;
	struct finding **findings;
	size_t n;
	json_t *accepted;		/* the IDs */
	struct divergences divergences; /* if the files are followed, and a command asks */
	const char *unchecked; /* why a node cannot list its files, unless that is accepted */
	bool compared;	       /* the owner has answered */
};

/* ---- findings ---- */

static void wake_follower(const struct standby *s)
{
	json_auto_t *input = json_pack("{s:b}", "returns_at_once", true);

	if (s->following.self)
		json_decref(watch_wake(s, input));
}

static json_t *accept_findings(const struct standby *s, const json_t *input)
{
	findings_accept(s, input);
	wake_follower(s);
	return json_pack("{s:b}", "standby_changed", true);
}

/* Takes ownership of `finding`. */
static void add_finding(struct report *r, struct finding *finding, const char *subject,
			const json_t *ours, const json_t *theirs)
{
	finding_make_id(subject, ours, theirs, finding->id);
	finding->accepted = string_array_contains(r->accepted, finding->id) ||
			    string_array_contains(r->accepted, finding->acceptance_id);
	r->findings = check_alloc(reallocarray(r->findings, r->n + 1, sizeof(struct finding *)));
	r->findings[r->n++] = finding;
}

static json_t *finding_to_json(const struct finding *f)
{
	static const char *const kinds[] = {"obstacle", "difference", "note", "risk"};
	static const char *const actions[] = {NULL, "add", "remove", "replace"};
	json_t *result =
		json_pack("{s:s, s:o, s:s, s:b}", "kind", kinds[f->kind], "text",
			  status_string_to_json(f->text), "id", f->id, "accepted", f->accepted);

	if (*f->detail)
		(void)json_object_set_new(result, "detail", status_string_to_json(f->detail));
	if (*f->acceptance_id)
		(void)json_object_set_new(result, "acceptance_id", json_string(f->acceptance_id));
	if (f->rehearsed)
		(void)json_object_set_new(result, "rehearsed", json_true());
	if (f->exposes)
		(void)json_object_set_new(result, "exposes", json_string(f->file->path));
	if (f->action != ACTION_NONE)
		(void)json_object_update_new(
			result, json_pack("{s:s, s:s, s:b, s:b, s:b}", "path", f->file->path,
					  "action", actions[f->action], "guessed",
					  f->file->guessed || f->kind == FINDING_NOTE,
					  "same_content", f->same_content, "opens", f->opens));
	if (f->edit != EDIT_UNKNOWN)
		(void)json_object_set_new(result, "newer", json_boolean(f->edit == EDIT_HERE));
	if (f->edited_wall_us)
		(void)json_object_set_new(result, "edited_wall_us",
					  json_integer(f->edited_wall_us));
	return result;
}

/* ---- differences ---- */

static const char *get_source_name(const struct standby *s)
{
	return s->source ?: "the owner";
}

static struct finding *describe_difference(const struct standby *s, const struct entry *ours,
					   const struct file *file)
{
	const struct entry *theirs = &file->entry;
	const char *path = file->path, *source = get_source_name(s);
	struct finding *f = finding_new(FINDING_DIFFERENCE, "%s differs", path);

	f->file = file;
	f->action = ACTION_REPLACE;
	f->opens = entry_admits_more(theirs, ours);
	if (ours->type == ENTRY_ABSENT) {
		(void)snprintf(f->text, sizeof f->text, "%s is missing", path);
		f->action = ACTION_ADD;
	} else if (theirs->type == ENTRY_ABSENT) {
		(void)snprintf(f->text, sizeof f->text, "%s is not on %s", path, source);
		f->action = ACTION_REMOVE;
	} else if (entry_admits_more(ours, theirs)) {
		(void)snprintf(f->text, sizeof f->text, "%s admits more accounts than on %s", path,
			       source);
		f->exposes = true;
	} else if (strcmp(ours->content, theirs->content) == 0) {
		(void)snprintf(f->text, sizeof f->text, "%s has another owner or mode", path);
		f->same_content = true;
	}
	return f;
}

/* `own` is the file in this node's manifest, or NULL. */
static void compare_file(struct report *r, const struct file *own, const struct file *file)
{
	const struct entry ours = entry_read_path(r->s, file->path, NULL);
	json_auto_t *our_state = entry_to_json(&ours), *their_state = entry_to_json(&file->entry);
	/* Such a directory may have the files of other software, so a copy never changes it. */
	bool is_shared = file->ancestor && ours.type != ENTRY_ABSENT;
	struct finding *finding;

	if (entry_equal(&ours, &file->entry))
		return;
	if (is_shared && (!entry_admits_more(&ours, &file->entry) ||
			  standby_is_below_private_directory(r->s, file->path)))
		return;
	finding = describe_difference(r->s, &ours, file);
	if (is_shared)
		finding->action = ACTION_NONE;
	if (file->generated && own && own->generated && !finding->same_content) {
		finding->kind = FINDING_NOTE;
		(void)snprintf(finding->text, sizeof finding->text,
			       "each node has generated its own %s", file->path);
	}
	/* An argument of the command may be a file that the service keeps changing. */
	if (file->argument && ours.type != ENTRY_ABSENT)
		fingerprint_data(file->path, strlen(file->path), finding->acceptance_id);
	add_finding(r, finding, file->path, our_state, their_state);
}

/* Returns the mount point of the nearest path that a manifest lists, or "" for the root. */
static const char *find_listed_mount(const struct file_list *files, const char *path)
{
	_cleanup_free_ char *name = check_alloc(strdup(path));

	for (char *slash; (slash = strrchr(name, '/')); *slash = '\0') {
		const struct file *file = file_list_find(files, name);

		if (file && file->listed)
			return file->mount;
	}
	return "";
}

/*
 * A script or an OCF agent may have mounted a shared disk on the owner alone. A copy from the owner
 * would write its files into the empty mount point, and a copy to the owner would remove them.
 */
static bool is_on_owners_disk(const struct report *r, const struct file_list *ours,
			      const char *path)
{
	const char *mount = find_listed_mount(&r->theirs, path);

	if (r->s->source && strcmp(mount, find_listed_mount(ours, path)) != 0)
		return true;
	return *mount && !path_is_mount_point(mount);
}

static void compare_files(struct report *r, const struct file_list *ours)
{
	for (size_t i = 0; i < r->theirs.n; i++) {
		const struct file *file = r->theirs.files[i];
		const struct file *own = file_list_find(ours, file->path);

		if (own && entry_equal(&own->entry, &file->entry))
			continue;
		if (!is_on_owners_disk(r, ours, file->path))
			compare_file(r, own, file);
	}
}

/* ---- files that the standby follows (G16f) ---- */

/* The versions know better than the times which node has the later edit. */
static void apply_divergence(const struct divergence *d, struct finding *finding)
{
	if (d->verdict == VERDICT_IGNORE)
		return;
	finding->edit =
		version_includes(d->theirs.version, d->ours.version) ? EDIT_NOT_HERE : EDIT_HERE;
	finding->has_versions = true;
	if (d->verdict == VERDICT_OWN)
		finding->kind = FINDING_NOTE;
	if (d->reason)
		(void)snprintf(finding->text, sizeof finding->text, "%s %s", d->ours.path,
			       d->reason);
}

/* Returns NULL for a path that needs no finding beyond those from the manifests. */
static struct finding *add_content_finding(struct report *r, const struct divergence *d)
{
	const bool is_missing = d->theirs.flags & RECORD_UNAVAILABLE;
	const struct entry absent = {0};
	const struct entry theirs = is_missing ? absent : record_get_entry(&d->theirs);
	struct entry ours = record_get_entry(&d->ours);
	json_auto_t *our_state = NULL, *their_state = entry_to_json(&theirs);
	json_auto_t *sendable = json_string(d->ours.path);
	const bool is_open = d->theirs.flags & RECORD_ANCESTOR &&
			     entry_admits_more(&ours, &theirs) &&
			     !standby_is_below_private_directory(r->s, d->ours.path);
	struct finding *finding;
	struct file *file;

	if ((d->verdict == VERDICT_IGNORE && !is_open) || !sendable ||
	    file_list_find(&r->theirs, d->ours.path))
		return NULL;
	if (d->ours.flags & RECORD_UNAVAILABLE)
		ours = entry_read_path(r->s, d->ours.path, NULL);
	file = file_list_add(&r->theirs, d->ours.path);
	file->entry = theirs;
	/* A missing directory is no deletion, unless the administrator names it. */
	file->guessed = is_missing;
	our_state = entry_to_json(&ours);
	finding = describe_difference(r->s, &ours, file);
	if (is_open)
		finding->action = ACTION_NONE;
	add_finding(r, finding, file->path, our_state, their_state);
	return finding;
}

static bool compare_ledgers(struct report *r)
{
	struct ledger ours = scan_refresh(r->s);
	struct remote_ledger theirs;
	const size_t n_configuration = r->n;

	if (exchange_fetch(r->s, &ours, true, &theirs))
		return false;
	r->divergences = divergence_find_all(r->s, &ours, &theirs);
	for (size_t i = 0; i < n_configuration; i++) {
		const struct file *file = r->findings[i]->file;
		const struct divergence *d =
			file ? divergence_find(&r->divergences, file->path) : NULL;

		if (d)
			apply_divergence(d, r->findings[i]);
	}
	for (size_t i = 0; i < r->divergences.n && r->n < FINDINGS_MAX; i++) {
		struct finding *finding = add_content_finding(r, &r->divergences.items[i]);

		if (finding)
			apply_divergence(&r->divergences.items[i], finding);
	}
	return true;
}

/*
 * The follower reports these files itself, and at once. It may have missed one that no directory
 * under its watch has, such as a new drop-in file, so both nodes look again.
 */
static void leave_to_follower(struct report *r)
{
	const char *path = scan_get_path(r->s, r->s->run_directory, "announced");
	json_auto_t *ids = json_array(), *last = json_load_file(path, 0, NULL);

	for (size_t i = 0; i < r->n; i++) {
		struct finding *finding = r->findings[i];

		if (finding->action == ACTION_NONE || finding->file->guessed || finding->accepted ||
		    finding->kind != FINDING_DIFFERENCE)
			continue;
		finding->kind = FINDING_NOTE;
		strings_append(ids, finding->id);
	}
	if (json_equal(ids, last))
		return;
	(void)json_dump_file(ids, path, 0);
	if (json_array_size(ids))
		json_decref(owner_run_step(r->s, "announce-files",
					   json_pack("{s:b}", "returns_at_once", true)));
}

/* ---- packages and accounts ---- */

static void compare_packages(struct report *r, const json_t *ours, json_t *theirs)
{
	const char *name;
	json_t *version;

	json_object_foreach (theirs, name, version) {
		const json_t *own = json_object_get(ours, name);

		if (!json_equal(own, version))
			add_finding(r,
				    finding_new(FINDING_DIFFERENCE,
						"package %s is %s instead of %s", name,
						json_string_value(own) ?: "missing",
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
		struct finding *finding;

		if (!json_object_size(ids) || json_equal(own, ids))
			continue;
		if (json_object_size(own))
			finding = finding_new(
				FINDING_DIFFERENCE,
				"account %s has the IDs %lld:%lld instead of %lld:%lld", name,
				field_get_int(own, "uid"), field_get_int(own, "gid"),
				field_get_int(ids, "uid"), field_get_int(ids, "gid"));
		else
			finding = finding_new(FINDING_DIFFERENCE, "account %s is missing", name);
		add_finding(r, finding, name, own, ids);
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
		if (unit_name_has_type(name, ".service"))
			(void)snprintf(ret, PATH_MAX, "%s", name);
	return ret;
}

static bool is_managed(const struct standby *s, pid_t pid)
{
	char unit[PATH_MAX];

	(void)get_service_of(pid, unit);
	for (char **managed = s->units; *managed; managed++)
		if (strcmp(*managed, unit) == 0)
			return true;
	return strcmp(unit, "holdfast.service") == 0;
}

static bool find_port_holder(struct report *r, const json_t *owner)
{
	const json_t *listener;

	field_each (listener, owner, "listeners") {
		const struct listening_socket theirs = message_decode(listening_socket, listener);
		unsigned int port = (unsigned int)theirs.port;
		struct sockaddr_storage address;
		struct port_holder holder;
		json_auto_t *name = NULL;

		if (address_parse(theirs.address, &address) < 0)
			continue;
		address_set_port(&address, (uint16_t)port);
		if (port_find_holder(!theirs.udp, &address, &holder) < 0 || !holder.pid ||
		    is_managed(r->s, holder.pid))
			continue;
		name = status_string_to_json(holder.name);
		add_finding(r,
			    finding_new(FINDING_OBSTACLE, "%s (process %d) has port %u outside %s",
					holder.name, holder.pid, port, r->s->unit),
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
			    finding_new(FINDING_OBSTACLE, "process %d is a second copy of %s", pid,
					r->s->unit),
			    "process", process, NULL);
		return;
	}
}

/* ---- the steps ---- */

static void find_obstacles(struct report *r, const struct manifest *manifest, const json_t *owner)
{
	json_auto_t *files = file_list_to_json(&manifest->files);
	const enum containers_state containers = container_get_state(r->s->unit);
	struct finding *finding;

	if (containers == CONTAINERS_RUNNING)
		add_finding(r,
			    finding_new(FINDING_OBSTACLE, "a container of %s runs outside the unit",
					r->s->unit),
			    "container", NULL, NULL);
	else if (containers == CONTAINERS_UNKNOWN)
		add_finding(r,
			    finding_new(FINDING_OBSTACLE,
					"the container engine of %s does not answer", r->s->unit),
			    "engine", NULL, NULL);
	else if (owner && !find_port_holder(r, owner))
		find_same_process(r, json_object_get(owner, "process"));
	finding = rehearse_start(r->s, manifest);
	if (!finding)
		return;
	finding->rehearsed = true;
	add_finding(r, finding, finding->text, files, NULL);
}

/* Takes ownership of `lines`. */
static void add_risk(struct report *r, json_t *lines)
{
	if (json_array_size(lines))
		add_finding(
			r,
			finding_new(FINDING_RISK, "the settings of %s can lose writes", r->s->unit),
			"risk", lines, NULL);
	json_decref(lines);
}

static bool has_finding(const struct report *r, enum finding_kind kind)
{
	for (size_t i = 0; i < r->n; i++)
		if (r->findings[i]->kind == kind)
			return true;
	return false;
}

static void report_free(const struct report *r)
{
	for (size_t i = 0; i < r->n; i++)
		free(r->findings[i]);
	free(r->findings);
	file_list_free(&r->theirs);
	json_decref(r->accepted);
	divergences_free(&r->divergences);
}

static bool has_files_to_copy(const struct report *r)
{
	for (size_t i = 0; i < r->n; i++)
		if (r->findings[i]->action != ACTION_NONE && r->findings[i]->kind != FINDING_NOTE &&
		    !r->findings[i]->accepted)
			return true;
	return false;
}

static struct report make_report(const struct standby *s, bool with_obstacles)
{
	struct report r = {.s = s, .accepted = findings_load_accepted(s)};
	_cleanup_(manifest_free) struct manifest manifest = {0};
	const struct timespec began = newer_read_file_clock();
	json_auto_t *owner = NULL;
	const char *failure;

	if (!standby_is_unit(s)) {
		r.compared = compare_ledgers(&r);
		return r;
	}
	manifest_collect(s, &manifest);
	owner = owner_fetch_description(s, &manifest.files, &r.theirs);
	failure = manifest.truncated ? "it has too many files" : field_get_string(owner, "failure");
	r.compared = owner && (*failure || owner_look_up(s, &manifest.files, &r.theirs));
	/* A clone runs here anyway, and another running unit is stopped or adopted (G22). */
	if (with_obstacles && !s->clone && !unit_is_running(s->unit))
		find_obstacles(&r, &manifest, owner);
	if (with_obstacles)
		add_risk(&r, risk_test_settings(s, &manifest));
	if (!r.compared)
		return r;
	if (*failure) {
		add_finding(&r,
			    finding_new(FINDING_DIFFERENCE, "%s cannot be compared: %s", s->unit,
					failure),
			    "failure", json_object_get(owner, "failure"), NULL);
		if (!r.findings[r.n - 1]->accepted)
			r.unchecked = message_keep_text(failure);
	} else {
		compare_files(&r, &manifest.files);
		if (s->following.self && s->requested)
			r.compared = compare_ledgers(&r);
		else if (s->following.self)
			leave_to_follower(&r);
		if (!has_files_to_copy(&r))
			newer_record_match(s, began);
		if (with_obstacles && has_finding(&r, FINDING_DIFFERENCE) &&
		    !has_finding(&r, FINDING_RISK))
			add_risk(&r, risk_ask_owner(s));
	}
	if (!manifest.lacks_packages)
		compare_packages(&r, manifest.packages, json_object_get(owner, "packages"));
	compare_accounts(&r, json_object_get(owner, "accounts"));
	return r;
}

/* Of the unaccepted findings. */
static json_t *summarize_kind(const struct report *r, enum finding_kind kind)
{
	const char *text = "";
	size_t n = 0;

	for (size_t i = 0; i < r->n; i++)
		if (r->findings[i]->kind == kind && !r->findings[i]->accepted && n++ == 0)
			text = r->findings[i]->text;
	return standby_summarize(text, n);
}

static bool differs_in_files(const struct report *r)
{
	for (size_t i = 0; i < r->n; i++)
		if (r->findings[i]->kind == FINDING_DIFFERENCE && r->findings[i]->file &&
		    !r->findings[i]->accepted)
			return true;
	return false;
}

/* For holdfastd, which shows these texts to all roles. A missing text is unknown. */
static json_t *summarize_standby(const struct standby *s, const json_t *)
{
	_cleanup_(report_free) const struct report r = make_report(s, true);

	return json_pack("{s:b, s:o, s:o, s:o*, s:o}", "in_files", differs_in_files(&r), "obstacle",
			 summarize_kind(&r, FINDING_OBSTACLE), "risk",
			 summarize_kind(&r, FINDING_RISK), "difference",
			 r.compared && !r.unchecked ? summarize_kind(&r, FINDING_DIFFERENCE) : NULL,
			 "unchecked", standby_summarize(r.unchecked ?: "", 1));
}

/* For `service add --accept-data-loss`. */
static json_t *accept_risks(const struct standby *s, const json_t *)
{
	_cleanup_(report_free) struct report r = {.s = s};
	json_auto_t *input = NULL;

	add_risk(&r, risk_test_settings(s, &(struct manifest){0}));
	input = json_pack("{s:[s*]}", "ids", r.n ? r.findings[0]->id : NULL);
	return accept_findings(s, input);
}

/* A missing directory above a selected path is selected too. */
static bool is_selected(const struct finding *finding, const json_t *input)
{
	const char *own = finding->action == ACTION_NONE ? "" : finding->file->path;
	const json_t *path;

	field_each (path, input, "paths") {
		const char *named = json_string_value(path) ?: "-";

		if (strcmp(own, named) == 0 || config_path_is_inside(own, named) ||
		    (finding->action == ACTION_ADD && config_path_is_inside(named, own)))
			return true;
	}
	return !json_array_size(field_get_array(input, "paths"));
}

/* The reply has room for about 120 findings. "next" is the "offset" of the following ones, or 0. */
static json_t *check_standby(const struct standby *s, const json_t *input)
{
	_cleanup_(report_free) const struct report r =
		make_report(s, !field_get_bool(input, "only_files"));
	_cleanup_free_ struct finding **shown =
		check_alloc(calloc(r.n + 1, sizeof(struct finding *)));
	size_t next = (size_t)field_get_int(input, "offset"), n = 0;
	json_t *page = json_array();

	for (size_t bytes = 0; bytes < REPLY_BYTES && next < r.n; next++) {
		json_auto_t *encoded = finding_to_json(r.findings[next]);

		if (!is_selected(r.findings[next], input))
			continue;
		bytes += json_dumpb(encoded, NULL, 0, JSON_ENSURE_ASCII) + TIMES_BYTES;
		shown[n++] = r.findings[next];
	}
	newer_mark_findings(s, shown, n);
	for (size_t i = 0; i < n; i++)
		(void)json_array_append_new(page, finding_to_json(shown[i]));
	return json_pack("{s:o, s:i, s:b, s:s*}", "findings", page, "next",
			 next < r.n ? (int)next : 0, "compared", r.compared, "source", s->source);
}

/* Fails the step if one of the copies relies on `directory`, which stays too open. */
static void refuse_copies_into(const struct standby *s, const char *directory,
			       const struct file_list *wanted)
{
	for (size_t i = 0; i < wanted->n; i++) {
		const char *path = wanted->files[i]->path;
		mode_t mode = wanted->files[i]->entry.mode;

		if (mode & (S_IRWXG | S_IRWXO) && config_path_is_inside(path, directory))
			step_fail("%s was not copied, because %s admits more accounts than on %s. "
				  "Restrict that directory first",
				  path, directory, get_source_name(s));
	}
}

static void add_missing_directories(const struct report *r, struct file_list *wanted)
{
	for (size_t i = 0; i < r->n; i++) {
		const struct file *file = r->findings[i]->file;

		for (size_t k = 0;
		     r->findings[i]->action == ACTION_ADD && file->ancestor && k < wanted->n; k++)
			if (config_path_is_inside(wanted->files[k]->path, file->path)) {
				file_list_add(wanted, file->path)->entry = file->entry;
				break;
			}
	}
}

static json_t *rehearse_files(const struct standby *s, const json_t *)
{
	return message_json(rehearsal_report, .obstacle = trial_find_obstacle(s));
}

/* Copies only what the preview has shown: a file that has changed since then has another ID. */
static json_t *sync_standby(const struct standby *s, const json_t *input)
{
	_cleanup_(report_free) const struct report r = make_report(s, false);
	_cleanup_(file_list_free) struct file_list wanted = {0};
	const json_t *ids = field_get_array(input, "ids");
	struct copy_trial trial;
	char backup[PATH_MAX];

	for (size_t i = 0; i < r.n; i++) {
		const struct finding *f = r.findings[i];

		if (f->action == ACTION_NONE || !string_array_contains(ids, f->id))
			continue;
		file_list_add(&wanted, f->file->path)->entry = f->file->entry;
	}
	if (wanted.n != json_array_size(ids))
		step_fail("%s. Repeat this command", r.compared ? "the files have changed meanwhile"
								: "the owner has not answered");
	add_missing_directories(&r, &wanted);
	for (size_t i = 0; i < r.n; i++)
		if (r.findings[i]->exposes && !string_array_contains(ids, r.findings[i]->id))
			refuse_copies_into(s, r.findings[i]->file->path, &wanted);
	trial = trial_begin(s, &wanted);
	if (!sync_apply(s, &wanted, trial_may_keep_copies, &trial, backup)) {
		trial_reload_changed_units(&trial);
		step_fail("the previous files were restored, because the service would not start "
			  "with the copies (%s). Correct the files on %s, or copy all that differ",
			  trial.obstacle, get_source_name(s));
	}
	if (s->following.database)
		client_rules_reload(s);
	wake_follower(s);
	return json_pack("{s:s, s:b}", "backup", backup, "standby_changed", true);
}

static const struct {
	const char *name;
	json_t *(*run)(const struct standby *s, const json_t *input);
	bool requested;
	bool is_brief; /* It runs many times, and needs neither systemd nor the profile. */
} steps[] = {
	{"summarize-standby", .run = summarize_standby},
	{"check-standby", .run = check_standby, .requested = true},
	{"sync-standby", .run = sync_standby, .requested = true},
	{"rehearse", .run = rehearse_files, .requested = true},
	{"accept-findings", .run = accept_findings, .requested = true},
	{"accept-risks", .run = accept_risks, .requested = true},
	{"find-setting", .run = setting_find_address, .requested = true},
	{"describe", .run = owner_describe},
	{"read-file", .run = sync_read_file},
	{"describe-risks", .run = risk_describe},
	{"describe-times", .run = newer_read_times},
	{"follow", .run = follow_run_pass},
	{"describe-ledger", .run = exchange_describe_ledger},
	{"describe-needs", .run = node_files_describe_needs},
	{"describe-test", .run = follow_test_configuration},
	{"describe-page", .run = exchange_describe_page, .is_brief = true},
	{"read-files", .run = transfer_read_files, .is_brief = true},
	{"describe-files", .run = transfer_read_files, .is_brief = true},
	{"announce-files", .run = watch_wake, .is_brief = true},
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

/* The list ends with NULL, and is never freed. */
static char **read_list(const json_t *context, const char *key)
{
	size_t n = json_array_size(field_get_array(context, key));
	char **list = check_alloc(calloc(n + 1, sizeof *list));
	const json_t *item;

	field_each (item, context, key)
		list[item_i] = check_alloc(strdup(json_string_value(item) ?: ""));
	return list;
}

/* Each mount point is resolved without entering those before it. */
static char **resolve_mounts(const json_t *context)
{
	size_t n = 0, size = json_array_size(field_get_array(context, "mount_points"));
	char **mounts = check_alloc(calloc(size + 1, sizeof *mounts));
	const json_t *point;
	char real[PATH_MAX];

	field_each (point, context, "mount_points")
		if (local_path_resolve(mounts, json_string_value(point), real))
			mounts[n++] = check_alloc(strdup(real));
	return mounts;
}

static struct following read_following(const json_t *following)
{
	return (struct following){.self = json_string_value(json_object_get(following, "self")),
				  .is_owner = field_get_bool(following, "is_owner"),
				  .peers = field_get_array(following, "peers"),
				  .addresses = json_object_get(following, "addresses"),
				  .content_paths = field_get_array(following, "content_paths"),
				  .database = field_get_object(following, "database"),
				  .access_groups = field_get_array(following, "access_groups")};
}

json_t *standby_run_step(const char *unit, const char *step, const json_t *parameters)
{
	const json_t *context = field_get_object(parameters, "context");
	const json_t *input = field_get_object(parameters, "input");
	static struct standby s; /* keeps its lists until the program exits */

	if (!json_object_size(context))
		step_fail("%s is not a resource of the cluster", unit);
	s = (struct standby){.unit = unit,
			     .following = read_following(field_get_object(context, "following")),
			     .owner = field_get_string(context, "owner"),
			     .source = json_string_value(json_object_get(input, "source")),
			     .socket = field_get_string(context, "socket"),
			     .run_directory = field_get_string(context, "run_directory"),
			     .state_directory = field_get_string(context, "state_directory"),
			     .key_file = field_get_string(context, "key_file"),
			     .mounts = resolve_mounts(context),
			     .addresses = read_list(context, "addresses"),
			     .units = read_list(context, "units"),
			     .compared_paths = read_list(context, "compared_paths"),
			     .local_directories = read_list(context, "local_directories"),
			     .clone = field_get_bool(context, "clone"),
			     .has_storage = field_get_bool(context, "has_storage"),
			     .provided = field_get_bool(context, "provided"),
			     .requested = steps[find_step(step)].requested};
	if (sd_booted() == 0 && !s.following.database)
		return json_object();
	if (steps[find_step(step)].is_brief || !standby_is_unit(&s))
		return steps[find_step(step)].run(&s, input);
	s.profile = profile_find(unit, false);
	/* Without a reference, systemd would load a stopped unit again for each query. */
	(void)sd_bus_call_method(unit_get_bus(), MANAGER_NAME, unit_get_path(unit), UNIT_INTERFACE,
				 "Ref", NULL, NULL, "");
	return steps[find_step(step)].run(&s, input);
}
