/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * One pass of the follower (G16f). An owner records its edits and wakes the standbys. A standby
 * compares its ledger with the owner's, and copies first the configuration and then the content.
 */
#include "agent/operations/steps/ledger.h"
#include "include/ipc/follower.h"
#include "lib/util/clock.h"

#include <fcntl.h>
#include <string.h>

/* The spool holds one batch of content. */
#define BATCH_FILES 1000
#define BATCH_BYTES ((uint64_t)64 << 20)
#define REFUSAL_US  (300 * USEC_PER_SEC)

struct pass {
	const struct standby *s;
	struct remote_ledger theirs;
	struct divergences all;
	enum files_state state;
	const char *text; /* the first reason for that state */
	size_t n_reasons;
	const char *first_copied;
	size_t n_copied;
	/* A change of the configuration is missing here, and may be what protects new content. */
	bool holds_content;
	bool has_failed_directory;
};

static void raise_state(struct pass *pass, enum files_state state, const char *text)
{
	if (state > pass->state) {
		pass->state = state;
		pass->text = text;
		pass->n_reasons = 0;
	}
	pass->n_reasons += state == pass->state;
}

static json_t *describe_result(const struct pass *pass)
{
	json_t *result = json_pack("{s:i, s:o}", "state", pass->state, "text",
				   standby_summarize(pass->text ?: "", pass->n_reasons));

	if (pass->n_copied)
		(void)json_object_set_new(result, "copied",
					  standby_summarize(pass->first_copied, pass->n_copied));
	return result;
}

/* ---- on the owner ---- */

json_t *follow_test_configuration(const struct standby *s, const json_t *input)
{
	const struct ledger ledger = ledger_load(scan_get_path(s, s->state_directory, "ledger"));
	_cleanup_(manifest_free) struct manifest manifest = {0};
	struct ledger_digests digests;
	enum test_result result;

	ledger_compute_digests(&ledger, &digests);
	if (!field_equals(input, "configuration", digests.configuration))
		return json_object();
	manifest_collect(s, &manifest);
	if (standby_is_unit(s))
		result = rehearse_test_conclusively(s, &manifest);
	else
		result = s->following.database ? client_rules_test(s) : node_files_test(&manifest);
	/* The verdict must be about the very files that the standby has fetched. */
	return scan_is_configuration_current(s, &ledger) ? json_pack("{s:i}", "result", result)
							 : json_object();
}

static void wake_standbys(struct pass *pass)
{
	struct standby target = *pass->s;
	const char *peer;

	each_string (peer, pass->s->following.peers) {
		target.source = peer;
		json_auto_t *reply = owner_run_step(
			&target, "announce-files",
			json_pack("{s:b}", "returns_at_once", !!target.following.access_groups));

		if (!reply || json_object_get(reply, "failure"))
			raise_state(pass, FILES_PENDING,
				    message_format("%s does not answer", target.source));
	}
}

/* ---- on a standby ---- */

/* This file exists if the configuration has matched the owner's since the members last changed. */
static const char *get_match_path(const struct standby *s)
{
	return scan_get_path(s, s->run_directory, "matched");
}

static bool is_configuration(const struct divergence *d)
{
	return !(d->theirs.flags & RECORD_CONTENT);
}

static void want(struct file_list *wanted, const struct divergence *d)
{
	struct file *file = file_list_add(wanted, d->theirs.path);

	file->entry = record_get_entry(&d->theirs);
	file->stamp = d->ours.stamp;
}

/* Returns whether all of the files were copied. */
static bool run_copy(struct pass *pass, const struct file_list *wanted, struct sync_job job)
{
	job.wanted = wanted;
	job.is_automatic = true;
	if (wanted->n)
		sync_run(pass->s, &job);
	if (!pass->n_copied && job.n_changed)
		pass->first_copied = job.first_changed;
	pass->n_copied += job.n_changed;
	pass->has_failed_directory |= job.has_failed_directory;
	/* The next change of such a file starts another pass anyway. */
	if (job.error && !(job.is_outdated && job.is_partial))
		raise_state(pass, job.is_outdated ? FILES_PENDING : FILES_BEHIND, job.error);
	return !job.error && !job.was_undone;
}

static bool passes_owners_test(struct pass *pass)
{
	const char *owner = pass->s->source ?: pass->s->owner;
	json_auto_t *reply =
		owner_run_step(pass->s, "describe-test",
			       json_pack("{s:s}", "configuration", pass->theirs.configuration));
	const json_t *result = json_object_get(reply, "result");

	if (!json_is_integer(result)) {
		raise_state(pass, FILES_PENDING,
			    message_format("%s has not tested its files", owner));
	} else if (json_integer_value(result) == TEST_PASSED) {
		return true;
	} else if (json_integer_value(result) == TEST_FAILED) {
		raise_state(pass, FILES_BEHIND,
			    message_format("the configuration on %s fails its test", owner));
		/* The owner cannot load it either, and serves the content by the previous rules. */
		if (access(get_match_path(pass->s), F_OK) == 0)
			return false;
	} else {
		raise_state(pass, FILES_BEHIND,
			    message_format("the test on %s is inconclusive, so use service sync",
					   owner));
	}
	pass->holds_content = true;
	return false;
}

/* Each trial of files that fail here would put them in place for a moment. */
static bool was_refused(const struct pass *pass, const char *attempt)
{
	json_auto_t *last =
		json_load_file(scan_get_path(pass->s, pass->s->run_directory, "refused"), 0, NULL);

	return field_equals(last, "attempt", attempt) &&
	       (uint64_t)field_get_int(last, "until_us") > clock_boottime().us;
}

static void record_refusal(const struct pass *pass, const char *attempt)
{
	json_auto_t *last = json_pack("{s:s, s:I}", "attempt", attempt, "until_us",
				      (json_int_t)(clock_boottime().us + REFUSAL_US));

	(void)json_dump_file(last, scan_get_path(pass->s, pass->s->run_directory, "refused"), 0);
}

/* Returns whether the configuration is now the owner's, apart from what stays. */
static bool copy_configuration(struct pass *pass, const struct ledger *ours)
{
	_cleanup_(file_list_free) struct file_list wanted = {0};
	struct copy_trial trial = {0};
	struct ledger_digests digests;
	const char *attempt;

	for (size_t i = 0; i < pass->all.n; i++) {
		const struct divergence *d = &pass->all.items[i];

		if (d->verdict == VERDICT_COPY && is_configuration(d) && !divergence_opens(d))
			want(&wanted, d);
	}
	if (!wanted.n)
		return true;
	if (!passes_owners_test(pass))
		return false;
	ledger_compute_digests(ours, &digests);
	attempt = message_format("%s %s", pass->theirs.configuration, digests.configuration);
	if (!was_refused(pass, attempt)) {
		trial = trial_begin(pass->s, &wanted);
		if (run_copy(pass, &wanted,
			     (struct sync_job){.may_keep = trial_may_keep_copies,
					       .userdata = &trial})) {
			trial_activate(pass->s, &wanted);
			return true;
		}
		pass->holds_content = true;
		trial_reload_changed_units(&trial);
		if (!*trial.obstacle)
			return false;
		record_refusal(pass, attempt);
	}
	pass->holds_content = true;
	raise_state(pass, FILES_BEHIND, "it would not start with the owner's configuration");
	return false;
}

/* A directory that has become a file must be emptied first, and that may take several batches. */
static bool copy_content(struct pass *pass, bool removes)
{
	_cleanup_(file_list_free) struct file_list wanted = {0};
	const struct sync_job job = {.is_partial = true};
	bool is_complete = true;
	uint64_t bytes = 0;

	for (size_t i = 0; i < pass->all.n; i++) {
		const struct divergence *d = &pass->all.items[i];

		if (d->verdict != VERDICT_COPY || is_configuration(d) || divergence_opens(d) ||
		    removes != (d->theirs.type == ENTRY_ABSENT))
			continue;
		if (pass->holds_content && !removes)
			return false;
		want(&wanted, d);
		bytes += d->theirs.size;
		if (wanted.n < BATCH_FILES && bytes < BATCH_BYTES)
			continue;
		bytes = 0;
		is_complete &= run_copy(pass, &wanted, job);
		file_list_free(&wanted);
		wanted = (struct file_list){0};
		/* A directory that has failed may be too open for the files of the next batch. */
		if (pass->has_failed_directory)
			return false;
	}
	return run_copy(pass, &wanted, job) && is_complete;
}

/* A directory is opened last, when the files in it are as on the owner. */
static void open_directories(struct pass *pass, bool configuration)
{
	_cleanup_(file_list_free) struct file_list wanted = {0};

	for (size_t i = 0; i < pass->all.n; i++) {
		const struct divergence *d = &pass->all.items[i];

		if (d->verdict == VERDICT_COPY && divergence_opens(d) &&
		    is_configuration(d) == configuration)
			want(&wanted, d);
	}
	(void)run_copy(pass, &wanted, (struct sync_job){.is_partial = true});
}

/* Reports what stays, and stores what is about to arrive. */
static void prepare_copies(struct pass *pass)
{
	struct ledger incoming = {0};

	for (size_t i = 0; i < pass->all.n; i++) {
		const struct divergence *d = &pass->all.items[i];

		if (d->verdict == VERDICT_COPY)
			(void)ledger_append(&incoming, d->theirs);
		if (d->verdict < VERDICT_HELD)
			continue;
		raise_state(pass, d->verdict == VERDICT_HELD ? FILES_BEHIND : FILES_CONFLICT,
			    message_format("%s %s", d->ours.path, d->reason));
		pass->holds_content |= is_configuration(d) &&
				       !version_includes(d->ours.version, d->theirs.version);
	}
	if (incoming.n)
		ledger_save(&incoming,
			    scan_get_path(pass->s, pass->s->state_directory, "incoming"));
}

static void follow_owner(struct pass *pass, struct ledger *ours)
{
	const struct standby *s = pass->s;
	const char *failure = exchange_fetch(s, ours, false, &pass->theirs);
	bool is_complete;

	if (failure) {
		raise_state(pass, FILES_PENDING, failure);
		return;
	}
	pass->all = divergence_find_all(s, ours, &pass->theirs);
	if (pass->all.has_adopted)
		ledger_save(ours, scan_get_path(s, s->state_directory, "ledger"));
	prepare_copies(pass);
	if (copy_configuration(pass, ours)) {
		open_directories(pass, true);
		(void)close(open(get_match_path(s), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
	}
	if (pass->holds_content)
		(void)unlink(get_match_path(s));
	is_complete = copy_content(pass, true);
	if (copy_content(pass, false) && is_complete && !pass->holds_content)
		open_directories(pass, false);
	if (pass->n_copied)
		(void)scan_refresh(s);
	divergences_free(&pass->all);
}

/* The node's own files have no owner. Each node takes the later versions from all the others. */
static void follow_all_peers(struct pass *pass)
{
	const struct standby *s = pass->s;
	const struct ledger before = ledger_load(scan_get_path(s, s->state_directory, "ledger"));
	struct ledger ours = scan_refresh(s);
	struct ledger_digests digests[2];
	struct standby source = *s;
	const char *peer;

	ledger_compute_digests(&before, &digests[0]);
	ledger_compute_digests(&ours, &digests[1]);
	if (strcmp(digests[0].all, digests[1].all) != 0)
		wake_standbys(pass);
	pass->s = &source;
	each_string (peer, s->following.peers) {
		source.source = peer;
		json_auto_t *needs = owner_run_step(&source, "describe-needs", json_object());
		const char *unmet = node_files_find_unmet_needs(needs);

		if (*unmet)
			raise_state(pass, FILES_BEHIND, message_format("it lacks %s", unmet));
		ours = ledger_load(scan_get_path(s, s->state_directory, "ledger"));
		follow_owner(pass, &ours);
	}
	pass->s = s;
}

/* The first ledger must have a package's files as its scripts leave them. */
static bool awaits_installation(const struct standby *s)
{
	_cleanup_close_ int fd = open("/var/lib/dpkg/lock", O_RDONLY | O_CLOEXEC);
	struct flock lock = {.l_type = F_WRLCK};

	return access(scan_get_path(s, s->state_directory, "ledger"), F_OK) < 0 && fd >= 0 &&
	       fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

/*
 * Files that arrive before their package would make its installation ask questions. An
 * administrator's own unit file is in the owner's ledger, and is copied like any other.
 */
static bool lacks_package(const struct standby *s)
{
	struct remote_ledger theirs;

	if (strcmp(unit_get_string(s->unit, UNIT_INTERFACE, "LoadState"), "not-found") != 0 ||
	    access(scan_get_path(s, s->state_directory, "ledger"), F_OK) == 0)
		return false;
	return exchange_fetch(s, &(struct ledger){0}, false, &theirs) ||
	       !ledger_find(&theirs.differing, message_format("/etc/systemd/system/%s", s->unit));
}

json_t *follow_run_pass(const struct standby *s, const json_t *)
{
	struct pass pass = {.s = s, .state = FILES_IN_STEP};
	struct ledger ours;
	json_auto_t *rules = s->following.database ? client_rules_list(s) : NULL;

	sync_remove_old_backups(s);
	/* A base backup may be filling the directory. */
	if (rules && !json_array_size(rules))
		return json_pack("{s:i, s:b}", "state", FILES_IN_STEP, "needs_polling", true);
	if (standby_is_unit(s) && lacks_package(s)) {
		raise_state(&pass, FILES_BEHIND, message_format("it lacks %s", s->unit));
	} else if (awaits_installation(s)) {
		raise_state(&pass, FILES_PENDING, "packages are being installed");
	} else if (s->following.access_groups) {
		follow_all_peers(&pass);
	} else if (s->following.is_owner) {
		(void)scan_refresh(s);
		scan_unlock();
		wake_standbys(&pass);
	} else {
		ours = scan_refresh(s);
		follow_owner(&pass, &ours);
	}
	return describe_result(&pass);
}
