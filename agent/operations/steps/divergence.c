/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Decides what a standby does about each file that differs from the owner's (G16f):
 *
 * 1. Files that either node keeps out of the copy are ignored.
 * 2. Nothing follows from a tree that is missing or unmounted on either node.
 * 3. A file that names its host, or that only its package has changed, stays as it is.
 * 4. If the owner's version lacks an edit of this node, that is a conflict.
 * 5. Otherwise the file is copied, unless more accounts could then access it.
 */
#include "agent/operations/steps/ledger.h"
#include "include/config_mounts.h"

#include <string.h>
#include <sys/stat.h>

struct comparison {
	const struct standby *s;
	const char *peer;
	struct ledger *ours;
	const struct remote_ledger *theirs;
	struct divergences result;
	size_t room;
};

static const struct record *find_theirs(const struct comparison *c, const char *path)
{
	return ledger_find(c->theirs->differs[ledger_get_bucket(path)] ? &c->theirs->differing
								       : c->ours,
			   path);
}

static const struct record *find_theirs_above(const struct comparison *c, const char *path,
					      uint64_t flag)
{
	_cleanup_free_ char *above = check_alloc(strdup(path));

	for (char *slash; (slash = strrchr(above, '/'));) {
		const struct record *record;

		*slash = '\0';
		record = find_theirs(c, above);
		if (record && record->flags & flag)
			return record;
	}
	return NULL;
}

static enum verdict explain(struct divergence *d, enum verdict verdict, const char *reason)
{
	d->reason = reason;
	return verdict;
}

/* ---- the rules ---- */

static bool is_left_out(const struct comparison *c, const struct divergence *d)
{
	const char *path = d->theirs.path;

	if ((d->ours.flags | d->theirs.flags) & RECORD_OPAQUE || d->theirs.flags & RECORD_GUESSED ||
	    (d->ours.flags & d->theirs.flags & RECORD_GENERATED && d->theirs.type != ENTRY_ABSENT))
		return true;
	return content_is_excluded(c->s, path) || ledger_find_above(c->ours, path, RECORD_OPAQUE) ||
	       find_theirs_above(c, path, RECORD_OPAQUE);
}

/* A script may have mounted a shared disk there. A partition such as /var is no such disk. */
static bool is_on_owners_disk(const struct comparison *c, const struct record *theirs)
{
	const struct record *top = find_theirs_above(c, theirs->path, RECORD_TOP) ?: theirs;

	return *theirs->mount && !path_is_mount_point(theirs->mount) &&
	       !(application_is_common_directory(theirs->mount) &&
		 config_path_is_inside(top->path, theirs->mount));
}

static enum verdict judge_missing_trees(const struct comparison *c, struct divergence *d)
{
	const struct record *above = ledger_find_above(c->ours, d->ours.path, RECORD_UNAVAILABLE);

	if (d->theirs.flags & RECORD_UNAVAILABLE)
		return d->ours.type == ENTRY_ABSENT || d->ours.type == ENTRY_DIRECTORY ||
				       d->ours.flags & RECORD_UNAVAILABLE
			       ? VERDICT_IGNORE
			       : explain(d, VERDICT_HELD,
					 message_format("is missing or unmounted on %s", c->peer));
	if (d->ours.flags & RECORD_UNAVAILABLE || above)
		return explain(d, VERDICT_HELD, "is missing or unmounted");
	if (!is_on_owners_disk(c, &d->theirs))
		return VERDICT_COPY;
	return d->theirs.flags & RECORD_CONTENT
		       ? explain(d, VERDICT_HELD,
				 message_format("is on a disk of %s only", c->peer))
		       : VERDICT_IGNORE;
}

static enum verdict judge_host_names(const struct comparison *c, struct divergence *d)
{
	const uint64_t self = host_names_get_bit(c->s, c->s->following.self);
	const uint64_t peer = host_names_get_bit(c->s, c->peer), both = self | peer;
	const bool has_address =
		(d->theirs.addresses & both) == peer && !(d->ours.addresses & peer);
	const bool has_name = (d->theirs.names & both) == peer && (d->ours.names & both) == self &&
			      !application_is_listed(d->ours.path, c->s->profile.names_host);

	if (!peer || (!has_address && !has_name))
		return VERDICT_COPY;
	/* Data that move with the service may have been made for the owner's name. */
	if (strcmp(d->ours.neutral, d->theirs.neutral) == 0 && (has_address || !c->s->has_storage))
		return explain(d, VERDICT_OWN, "names each node's own host");
	return explain(d, VERDICT_CONFLICT,
		       message_format(has_address ? "has the address of %s" : "names the host %s",
				      c->peer));
}

/* In a rolling upgrade, each node needs the files that its own version of the package ships. */
static bool differs_by_package(const struct divergence *d)
{
	if (d->theirs.type == ENTRY_ABSENT)
		return d->ours.flags & RECORD_PACKAGED && *d->ours.version && !*d->theirs.version;
	return d->ours.flags & d->theirs.flags & RECORD_PACKAGED &&
	       strcmp(d->ours.content, d->theirs.content) != 0;
}

static enum verdict judge_versions(const struct comparison *c, struct divergence *d)
{
	const char *what = d->ours.type == ENTRY_ABSENT ? "removed" : "edited";

	if (differs_by_package(d))
		return explain(d, VERDICT_OWN, "belongs to another version of its package");
	if (version_includes(d->theirs.version, d->ours.version))
		return VERDICT_COPY;
	return explain(d, VERDICT_CONFLICT,
		       version_includes(d->ours.version, d->theirs.version)
			       ? message_format("was %s on %s", what, c->s->following.self)
			       : "was changed on both nodes");
}

/* For the node's own files, the other node fetches a later version itself. */
static enum verdict judge_between_peers(const struct comparison *c, struct divergence *d)
{
	const char *package = node_files_find_missing_package(d->ours.path);
	enum verdict verdict;

	if (version_includes(d->ours.version, d->theirs.version))
		return VERDICT_IGNORE;
	if (package)
		return d->theirs.type == ENTRY_LINK
			       ? explain(d, VERDICT_HELD,
					 message_format("needs the package %s", package))
			       : VERDICT_IGNORE;
	verdict = judge_host_names(c, d);
	if (verdict == VERDICT_COPY)
		verdict = judge_versions(c, d);
	/* Each node may have its own certificate. */
	return d->theirs.flags & RECORD_REFERENCED && verdict != VERDICT_COPY ? VERDICT_IGNORE
									      : verdict;
}

static enum verdict judge(const struct comparison *c, struct divergence *d)
{
	enum verdict verdict;

	/* A directory above the files may have those of other software, so it is only created. */
	if (is_left_out(c, d) || d->theirs.flags & RECORD_ANCESTOR)
		return VERDICT_IGNORE;
	if (c->s->following.access_groups)
		return judge_between_peers(c, d);
	verdict = judge_missing_trees(c, d);
	if (verdict == VERDICT_COPY)
		verdict = judge_host_names(c, d);
	if (verdict == VERDICT_COPY)
		verdict = judge_versions(c, d);
	if (verdict != VERDICT_IGNORE &&
	    !(verdict == VERDICT_COPY && d->theirs.flags & RECORD_CONTENT)) {
		const struct entry ours = record_get_entry(&d->ours);
		const struct entry theirs = record_get_entry(&d->theirs);

		if (standby_is_accepted(c->s, d->ours.path, &ours, &theirs))
			return VERDICT_IGNORE;
	}
	return verdict;
}

/* ---- pairs of records ---- */

static void add_pair(struct comparison *c, const struct record *ours, const struct record *theirs)
{
	struct divergence d = {.ours = *ours, .theirs = *theirs};

	d.verdict = judge(c, &d);
	if (c->result.n == c->room) {
		c->room = 2 * c->room + 16;
		c->result.items = check_alloc(reallocarray(c->result.items, c->room, sizeof d));
	}
	c->result.items[c->result.n++] = d;
}

static struct record make_absent(const char *path, uint64_t flags)
{
	struct record record = {.path = path, .version = "", .mount = "", .neutral = ""};

	record_set_entry(&record, &(struct entry){0});
	record.flags = flags & RECORD_CONTENT;
	return record;
}

/* Two nodes that follow each other must agree on one of their versions. */
static bool should_adopt(const struct comparison *c, const struct record *ours,
			 const struct record *theirs)
{
	return strcmp(ours->version, theirs->version) != 0 &&
	       (!c->s->following.access_groups ||
		version_get_newest_time(theirs->version) > version_get_newest_time(ours->version));
}

static void compare_their_record(struct comparison *c, const struct record *theirs,
				 struct ledger *adopted)
{
	struct record *own = ledger_find(c->ours, theirs->path);
	struct record ours;

	if (own)
		ours = *own;
	else if (content_is_excluded(c->s, theirs->path))
		return;
	else
		ours = scan_probe(c->s, theirs->path, theirs->flags & RECORD_CONTENT);
	if (!record_has_same_entry(&ours, theirs) ||
	    (ours.flags ^ theirs->flags) & RECORD_UNAVAILABLE) {
		/* Other software may use a file that the service does not name here. */
		if (own || theirs->type != ENTRY_ABSENT)
			add_pair(c, &ours, theirs);
	} else if (own && should_adopt(c, own, theirs)) {
		own->version = theirs->version;
		c->result.has_adopted = true;
	} else if (!own && theirs->type == ENTRY_ABSENT) {
		(void)ledger_append(adopted, *theirs);
	}
}

/* The owner's ledger lacks the path. That counts only in a tree which the owner has listed. */
static void compare_own_record(struct comparison *c, const struct record *ours)
{
	const struct record *top = find_theirs_above(c, ours->path, RECORD_TOP);
	struct record theirs = make_absent(ours->path, ours->flags);

	if (ours->type == ENTRY_ABSENT || ours->flags & (RECORD_ANCESTOR | RECORD_GUESSED |
							 RECORD_GENERATED | RECORD_UNAVAILABLE))
		return;
	/* A file such as n2.key belongs to this host. */
	if (!*ours->version && strstr(basename(ours->path), c->s->following.self))
		return;
	if (!top && (!*ours->version || ours->flags & (RECORD_REFERENCED | RECORD_CONTENT) ||
		     ours->type == ENTRY_DIRECTORY))
		return;
	if (top)
		theirs.flags |= top->flags & RECORD_UNAVAILABLE;
	theirs.mount = (find_theirs_above(c, ours->path, ~(uint64_t)0) ?: &theirs)->mount;
	add_pair(c, ours, &theirs);
}

/* ---- directories ---- */

static int compare_paths(const void *a, const void *b)
{
	return strcmp(((const struct divergence *)a)->ours.path,
		      ((const struct divergence *)b)->ours.path);
}

struct divergence *divergence_find(const struct divergences *all, const char *path)
{
	return !all->n ? NULL
		       : bsearch(&(struct divergence){.ours.path = path}, all->items, all->n,
				 sizeof *all->items, compare_paths);
}

static bool admits_more(const struct record *a, const struct record *b)
{
	const struct entry first = record_get_entry(a), second = record_get_entry(b);

	return entry_admits_more(&first, &second);
}

bool divergence_opens(const struct divergence *d)
{
	return admits_more(&d->theirs, &d->ours) && !admits_more(&d->ours, &d->theirs);
}

/* A copy needs its directories, and a file that stays must keep their protection. */
static void check_directories_above(const struct comparison *c, struct divergence *d)
{
	_cleanup_free_ char *path = check_alloc(strdup(d->ours.path));
	const bool writes = d->verdict == VERDICT_COPY && d->theirs.type != ENTRY_ABSENT;
	const bool stays = d->verdict > VERDICT_COPY && d->ours.type != ENTRY_ABSENT;

	for (char *slash; (writes || stays) && (slash = strrchr(path, '/'));) {
		struct divergence *above;

		*slash = '\0';
		above = divergence_find(&c->result, path);
		if (!above)
			continue;
		if (stays && above->verdict == VERDICT_COPY &&
		    (above->theirs.type != ENTRY_DIRECTORY ||
		     admits_more(&above->theirs, &above->ours)))
			above->verdict = explain(above, VERDICT_HELD, "has files that differ");
		if (!writes || above->verdict == VERDICT_COPY)
			continue;
		if (above->ours.type == ENTRY_ABSENT && above->theirs.flags & RECORD_ANCESTOR)
			above->verdict = VERDICT_COPY;
		else if (above->ours.type != ENTRY_DIRECTORY && above->ours.type != ENTRY_LINK)
			d->verdict = explain(d, VERDICT_HELD, "lacks its directory");
		else if (d->theirs.mode & (S_IRWXG | S_IRWXO) &&
			 admits_more(&above->ours, &above->theirs) &&
			 !standby_is_below_private_directory(c->s, path))
			d->verdict = explain(
				d, VERDICT_HELD,
				message_format("is not copied, as %s admits more accounts", path));
	}
}

struct divergences divergence_find_all(const struct standby *s, struct ledger *ours,
				       const struct remote_ledger *theirs)
{
	struct comparison c = {
		.s = s, .peer = s->source ?: s->owner, .ours = ours, .theirs = theirs};
	struct ledger adopted = {0};

	for (size_t i = 0; i < theirs->differing.n; i++)
		compare_their_record(&c, &theirs->differing.records[i], &adopted);
	for (size_t i = 0; i < ours->n; i++)
		if (!find_theirs(&c, ours->records[i].path))
			compare_own_record(&c, &ours->records[i]);
	if (c.result.n)
		qsort(c.result.items, c.result.n, sizeof *c.result.items, compare_paths);
	/* The files that stay come first, because they can hold a directory back. */
	for (size_t i = 0; i < c.result.n; i++)
		if (c.result.items[i].verdict != VERDICT_COPY)
			check_directories_above(&c, &c.result.items[i]);
	for (size_t i = 0; i < c.result.n; i++)
		if (c.result.items[i].verdict == VERDICT_COPY)
			check_directories_above(&c, &c.result.items[i]);
	for (size_t i = 0; i < adopted.n; i++)
		(void)ledger_append(ours, adopted.records[i]);
	if (adopted.n)
		ledger_sort(ours);
	c.result.has_adopted |= adopted.n > 0;
	return c.result;
}

void divergences_free(const struct divergences *all)
{
	free(all->items);
}
