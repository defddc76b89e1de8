/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Determines the footprint of a resource: the mounts, addresses and login sessions (items) that
 * belong to it. The kernel does not say which process created a mount or an address. An item
 * therefore belongs to a resource that declares the item. An item also belongs to a resource if the
 * item appeared during the resource's start and has no other known origin. A guest belongs only
 * to a resource that declares it (G34a). This file never removes a mount, an address or a guest.
 */
#include "lib/resource/footprint.h"

#include "include/net.h"
#include "include/proc.h"
#include "lib/resource/env.h"
#include "lib/resource/guest.h"
#include "lib/resource/run_marker.h"
#include "lib/resource/unsent.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/mountinfo.h"
#include "lib/util/parse.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <mntent.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <systemd/sd-login.h>

/* Prefix of the name of a footprint file in the run directory. The resource name follows. */
#define RECORD_PREFIX "footprint-"
#define TEXT_MAX      ((size_t)64 << 20)
#define SCRIPT_MAX    ((size_t)256 << 10)
#define LOOPBACK      1 /* index of the loopback interface in every network namespace */
/*
 * Number of retries, and the interval between them, for the check that a stopped resource has left
 * nothing behind. The kernel may need a moment to release a device after its last user has exited.
 */
#define SETTLE_TRIES 10
#define SETTLE_US    50000
/*
 * Number of retries of the check after a stop if the resource has a login session or a guest. A
 * script often returns as soon as it has signalled its server, before the server has exited.
 */
#define SESSION_TRIES ((int)(PROC_REMAINING_GRACE_US / SETTLE_US))

#define report(format, ...) \
	((void)dprintf(STDERR_FILENO, FOOTPRINT_REASON format "\n", __VA_ARGS__))

struct query {
	const char *run_directory, *resource, *group;
	char **options;
};

struct items {
	struct footprint_item *list;
	size_t n;
	char *text; /* the strings of the items point into this field and the next three */
	struct net_local_address *addresses;
	char **sessions;
	struct guest *guests;
	/* The remaining fields are used only for a footprint file. */
	const char *group;
	/*
	 * when the resource began to start, if its new mounts and addresses are not recorded yet;
	 * otherwise 0
	 */
	uint64_t pending_since_us;
	bool stopped; /* the driver has reported the stop as done */
};

#define for_each_item(item, items)                        \
	for (struct footprint_item *item = (items)->list; \
	     item && item < (items)->list + (items)->n; item++)

static void items_free(const struct items *items)
{
	free(items->list);
	free(items->text);
	free(items->addresses);
	free(items->guests);
	(void)exec_env_free(items->sessions);
}

static int items_add(struct items *items, const struct footprint_item *item)
{
	struct footprint_item *more = reallocarray(items->list, items->n + 1, sizeof *more);

	if (!more)
		return -ENOMEM;
	items->list = more;
	more[items->n++] = *item;
	return 0;
}

/*
 * Returns the value of the option NAME=VALUE, or "" if it is not given. `name` includes the equals
 * sign.
 */
static const char *get_option(const struct query *query, const char *name)
{
	for (char **at = query->options; *at; at++)
		if (strncmp(*at, name, strlen(name)) == 0)
			return *at + strlen(name);
	return "";
}

/* ---- paths ---- */

static bool is_within_directory(const char *path, const char *directory)
{
	size_t n = strlen(directory);

	return strncmp(path, directory, n) == 0 && (path[n] == '\0' || path[n] == '/');
}

/*
 * Returns whether `text` contains the item's path or address as a whole word, so that "/srv/a" is
 * not found in "/srv/ab".
 */
static bool text_mentions_item(const char *text, const struct footprint_item *item)
{
	char name[PATH_MAX];
	size_t n = strlen(mountinfo_unescape(item->name, name));

	for (const char *at = text; n > 0 && (at = strstr(at, name)); at++) {
		const char *end = at + n + (item->kind == FOOTPRINT_MOUNT && at[n] == '/');

		if ((at == text || !(isalnum((unsigned char)at[-1]) || strchr("._", at[-1]))) &&
		    (!*end || !(isalnum((unsigned char)*end) || strchr("._-:", *end))))
			return true;
	}
	return false;
}

/* ---- reading the kernel's state ---- */

bool footprint_parse_mount(char *line, struct footprint_item *ret)
{
	struct mountinfo_entry mount;

	if (!mountinfo_parse_line(line, &mount))
		return false;
	*ret = (struct footprint_item){
		.kind = strcmp(mount.type, "autofs") == 0 ? FOOTPRINT_AUTOMOUNT : FOOTPRINT_MOUNT,
		.name = mount.target,
		.source = mount.source,
		.id = mount.device,
		.candidate = mount.writable};
	return true;
}

/*
 * Lists the login sessions opened by su, runuser or sudo. A resource's processes can escape into a
 * login session. The processes of a systemd unit then leave the unit's cgroup and survive when the
 * unit stops. The processes of a script remain descendants of the subreaper that runs the script.
 */
static int read_login_sessions(struct items *ret)
{
	struct env_builder cgroups = env_builder_init(NULL);
	char **ids = NULL, process[PROC_NAME_SIZE];
	int n = sd_get_sessions(&ids), r = 0;

	for (int i = 0; i < n; i++) {
		_cleanup_free_ char *service = NULL;
		uid_t user;

		if (sd_session_get_service(ids[i], &service) >= 0 &&
		    sd_session_get_uid(ids[i], &user) >= 0 &&
		    (strcmp(service, "su") == 0 || strcmp(service, "su-l") == 0 ||
		     strncmp(service, "runuser", 7) == 0 || strncmp(service, "sudo", 4) == 0))
			env_add(&cgroups, "/user.slice/user-%u.slice/session-%s.scope",
				(unsigned int)user, ids[i]);
	}
	(void)exec_env_free(ids);
	ret->sessions = env_builder_finish(&cgroups);
	for (char **at = ret->sessions; r >= 0 && at && *at; at++)
		if (proc_cgroup_is_populated(*at, process))
			r = items_add(ret, &(struct footprint_item){
						   .kind = FOOTPRINT_SESSION,
						   .name = *at,
						   .source = "-",
						   .candidate = proc_cgroup_has_untracked(*at)});
	return ret->sessions ? r : -ENOMEM;
}

static int read_kernel_items(struct items *ret)
{
	struct footprint_item item;
	char *rest, *line;
	size_t size;
	int r = file_load(MOUNTINFO_SELF, TEXT_MAX, &ret->text, &size, NULL), n;

	for (rest = ret->text; r >= 0 && (line = strsep(&rest, "\n"));)
		if (footprint_parse_mount(line, &item))
			r = items_add(ret, &item);
	n = r < 0 ? r : net_list_addresses(&ret->addresses);
	for (int i = 0; r >= 0 && i < n; i++) {
		const struct net_local_address *address = &ret->addresses[i];
		const char *family = address->family == AF_INET ? "inet" : "inet6";

		item = (struct footprint_item){.kind = FOOTPRINT_ADDRESS,
					       .name = address->text,
					       .source = address->link_local ? "-" : family,
					       .id = (uint64_t)address->link,
					       .candidate = address->permanent};
		if (!address->floating) /* a floating IP belongs to a resource of type fip */
			r = items_add(ret, &item);
	}
	if (n < 0)
		return n;
	return r < 0 ? r : read_login_sessions(ret);
}

/* Returns 0, FOOTPRINT_PRESENT or -errno. Unless the result is 0, `ret` describes it. */
static int check_guest(const struct footprint_item *item, char ret[static PROC_TEXT_SIZE])
{
	_cleanup_free_ struct guest *guests = NULL;
	char process[PROC_NAME_SIZE];
	size_t n = 0;
	int r = guest_find_running(item->source, &guests, &n);
	const char *key = n > 0 ? guests[0].key : item->source, *slash = strchrnul(key, '/');

	if (n > 0 || (*item->name == '/' && proc_cgroup_is_populated(item->name, process)))
		r = FOOTPRINT_PRESENT;
	(void)snprintf(ret, PROC_TEXT_SIZE, "%.*s guest %.40s %s", (int)(slash - key), key,
		       *slash ? slash + 1 : "", r < 0 ? "cannot be inspected" : "is still running");
	return r;
}

/* Returns the number of the block device that `path` names, or 0 if it names none. */
static uint64_t stat_block_device(const char *path)
{
	struct stat st;

	return strncmp(path, "/dev/", 5) == 0 && stat(path, &st) == 0 && S_ISBLK(st.st_mode)
		       ? st.st_rdev
		       : 0;
}

/*
 * Returns the number of the block device under a mount. A btrfs mount has an anonymous device
 * number, so the device is then looked up from the mount's source.
 */
static uint64_t get_mount_device(const struct footprint_item *mount)
{
	char path[PATH_MAX];

	return major(mount->id) ? mount->id
				: stat_block_device(mountinfo_unescape(mount->source, path));
}

static uint64_t read_diskseq(uint64_t device)
{
	char path[64], line[32];
	uint64_t sequence;

	for (int partition = 0; partition < 2; partition++) {
		(void)snprintf(path, sizeof path, "/sys/dev/block/%u:%u/%sdiskseq", major(device),
			       minor(device), partition ? "../" : "");
		if (file_read_line(path, line, sizeof line) &&
		    parse_u64(line, 0, UINT64_MAX, &sequence) >= 0)
			return sequence;
	}
	return 0;
}

/*
 * Returns whether the block device of a mount is still held exclusively. A file system that was
 * lazily unmounted, or is mounted in another namespace, is missing from our mount table. However,
 * the file system still holds its device and can still be written to.
 */
static bool is_device_busy(const struct footprint_item *mount)
{
	_cleanup_close_ int fd = -1;
	char path[PATH_MAX];

	if (stat_block_device(mountinfo_unescape(mount->source, path)) != mount->block)
		(void)snprintf(path, sizeof path, "/dev/block/%u:%u", major(mount->block),
			       minor(mount->block));
	fd = open(path, O_RDONLY | O_EXCL | O_NONBLOCK | O_CLOEXEC);
	return fd < 0 && errno == EBUSY;
}

/* ---- footprint files ---- */

bool footprint_parse_record(char *line, struct footprint_item *ret)
{
	uint64_t number[6];

	for (size_t i = 0; i < 6; i++)
		if (!line || parse_u64(strsep(&line, " "), 0, UINT64_MAX, &number[i]) < 0)
			return false;
	if (!line || !strchr(line, ' ') || number[0] >= FOOTPRINT_KINDS)
		return false;
	*ret = (struct footprint_item){.kind = (enum footprint_kind)number[0],
				       .baseline = number[1],
				       .named = number[2],
				       .id = number[3],
				       .block = number[4],
				       .sequence = number[5],
				       .name = strsep(&line, " ")};
	ret->source = line;
	return true;
}

static const char *format_record_path(const struct query *query, const char *resource,
				      char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/" RECORD_PREFIX "%s", query->run_directory, resource);
	return ret;
}

/*
 * Loads the footprint file of a resource. A missing file counts as empty. The first two lines are
 * the group name and pending_since_us; a line "stopped" may follow.
 */
static int load_footprint_file(const struct query *query, const char *resource, struct items *ret)
{
	char path[PATH_MAX], *rest, *line;
	struct footprint_item item;
	size_t size;
	int r = file_load(format_record_path(query, resource, path), TEXT_MAX, &ret->text, &size,
			  NULL);

	ret->group = "";
	if (r < 0)
		return r == -ENOENT ? 0 : r;
	rest = ret->text;
	ret->group = strsep(&rest, "\n");
	if (!rest || parse_u64(strsep(&rest, "\n"), 0, UINT64_MAX, &ret->pending_since_us) < 0)
		ret->pending_since_us = 0;
	while (r >= 0 && (line = strsep(&rest, "\n")))
		if (strcmp(line, "stopped") == 0)
			ret->stopped = true;
		else if (footprint_parse_record(line, &item))
			r = items_add(ret, &item);
	return r;
}

static int delete_footprint_file(const struct query *query)
{
	char path[PATH_MAX];

	return unlink(format_record_path(query, query->resource, path)) < 0 && errno != ENOENT
		       ? -errno
		       : 0;
}

/*
 * Replaces the footprint file atomically. The file is not synced to disk, because a reboot removes
 * everything that it describes.
 */
static int save_footprint_file(const struct query *query, const struct items *record)
{
	char path[PATH_MAX], temporary[PATH_MAX];
	FILE *file;

	if (record->n == 0)
		return delete_footprint_file(query);
	(void)snprintf(temporary, sizeof temporary, "%s/." RECORD_PREFIX "%s", query->run_directory,
		       query->resource);
	file = fopen(temporary, "we");
	if (!file)
		return -errno;
	(void)fprintf(file, "%s\n%" PRIu64 "\n%s", query->group, record->pending_since_us,
		      record->stopped ? "stopped\n" : "");
	for_each_item (item, record)
		(void)fprintf(file, "%d %d %d %" PRIu64 " %" PRIu64 " %" PRIu64 " %s %s\n",
			      (int)item->kind, item->baseline, item->named, item->id, item->block,
			      item->sequence, item->name, item->source);
	if (fclose(file) != 0 ||
	    rename(temporary, format_record_path(query, query->resource, path)) < 0)
		return -errno;
	return 0;
}

static bool is_same_item(const struct footprint_item *a, const struct footprint_item *b)
{
	if (a->kind == FOOTPRINT_GUEST && strcmp(a->source, b->source) != 0)
		return false;
	return a->kind == b->kind && strcmp(a->name, b->name) == 0 &&
	       (a->kind == FOOTPRINT_ADDRESS || a->id == b->id);
}

static const struct footprint_item *find_same_item(const struct items *items,
						   const struct footprint_item *like)
{
	for_each_item (item, items)
		if (is_same_item(item, like))
			return item;
	return NULL;
}

/* ---- declared guests (G34a) ---- */

static int add_guest_item(struct items *footprint, const char *key, const char *cgroup)
{
	const struct footprint_item item = {
		.kind = FOOTPRINT_GUEST, .name = cgroup, .source = key, .named = true};

	return find_same_item(footprint, &item) ? 0 : items_add(footprint, &item);
}

/* A key is an item even without a running guest, which may appear after the start has returned. */
static int add_declared_guests(const struct query *query, struct items *footprint)
{
	const char *definition = get_option(query, "domain=");
	int r = 0;

	for (char **at = query->options; r >= 0 && *at; at++)
		if (strncmp(*at, "guest=", 6) == 0)
			r = add_guest_item(footprint, *at + 6, "-");
	if (r < 0 || !*definition)
		return r;
	footprint->text = guest_read_domain_key(definition);
	return footprint->text ? add_guest_item(footprint, footprint->text, "-") : 0;
}

/* Adds the cgroups of the running guests, which still find a guest after it has been renamed. */
static int add_guest_cgroups(const struct query *query, struct items *footprint)
{
	bool missing = *get_option(query, "domain=") && !footprint->text;
	size_t n = 0;
	int r = 0;

	for_each_item (item, footprint) {
		size_t first = n;

		if (item->kind != FOOTPRINT_GUEST || *item->name == '/')
			continue;
		if (guest_find_running(item->source, &footprint->guests, &n) < 0 || n == first)
			missing = true;
		/* The declared key is recorded, so that is_withdrawn_guest() recognizes it. */
		for (size_t i = first; i < n; i++)
			(void)snprintf(footprint->guests[i].key, GUEST_KEY_SIZE, "%s",
				       item->source);
	}
	if (missing)
		report("%s",
		       "its guest was not found on this node, so its stop cannot be verified");
	for (size_t i = 0; r >= 0 && i < n; i++)
		r = add_guest_item(footprint, footprint->guests[i].key,
				   footprint->guests[i].cgroup);
	return r;
}

/* Returns whether a recorded item is a guest that the resource is no longer responsible for. */
static bool is_withdrawn_guest(const struct query *query, const struct footprint_item *item)
{
	if (item->kind != FOOTPRINT_GUEST)
		return false;
	/* Version 0.10.0 also recorded guests that a script merely mentioned. */
	if (!item->named)
		return true;
	for (char **at = query->options; *at; at++)
		if (strncmp(*at, "guest=", 6) == 0 && strcmp(*at + 6, item->source) == 0)
			return false;
	return *get_option(query, "only_guests=") != '\0';
}

/* ---- items added by a start (G34) ---- */

/*
 * Returns whether the operating system creates this mount, at boot (fstab) or on access
 * (automount). Such a mount is allowed to remain after the resource has stopped.
 */
static bool is_system_mount(const struct items *record, const struct footprint_item *mount)
{
	FILE *fstab;
	const struct mntent *entry;
	char point[PATH_MAX];
	bool found = false;

	for_each_item (old, record)
		if (old->kind == FOOTPRINT_AUTOMOUNT && is_within_directory(mount->name, old->name))
			return true;
	(void)mountinfo_unescape(mount->name, point);
	fstab = setmntent("/etc/fstab", "re");
	while (fstab && !found && (entry = getmntent(fstab)))
		found = strcmp(entry->mnt_dir, point) == 0 && !hasmntopt(entry, "noauto");
	if (fstab)
		(void)endmntent(fstab);
	return found;
}

/*
 * Returns whether the snapshot taken before the resource started contains a related item: a mount
 * of the same file system, or an address of the same family on the same interface.
 */
static bool baseline_has_related_item(const struct items *record, const struct footprint_item *item)
{
	for_each_item (old, record)
		if (old->baseline && old->kind == item->kind && old->id == item->id &&
		    (item->kind != FOOTPRINT_ADDRESS || strcmp(old->source, item->source) == 0))
			return true;
	return false;
}

static bool is_in_configuration(const struct query *query, const struct footprint_item *item)
{
	for (char **at = query->options; *at; at++)
		if (strncmp(*at, "word=", 5) == 0 && text_mentions_item(*at + 5, item))
			return true;
	return false;
}

static bool is_in_script(const struct query *query, const struct footprint_item *item)
{
	_cleanup_free_ char *text = NULL;
	size_t size;

	return file_load(get_option(query, "script="), SCRIPT_MAX, &text, &size, NULL) >= 0 &&
	       text_mentions_item(text, item);
}

/*
 * Decides whether a mount, address or session that appeared during the start belongs to the
 * resource, and fills in the item's remaining fields.
 *
 * An item that neither the configuration nor the script mentions counts only if leaving it behind
 * is dangerous: a writable mount of a block device that was not mounted before, or an additional
 * static address. An interface's first address is assumed to belong to the node or to a container
 * bridge.
 */
static bool assign_new_item_to_footprint(const struct query *query, const struct items *record,
					 struct footprint_item *item)
{
	const char *unit = get_option(query, "sessions=");

	/*
	 * For a systemd unit, record the sessions with untracked processes that may be its own.
	 * For a script or OCF agent, record the sessions that a subreaper tracks, so that they can
	 * still be found if the subreaper is killed.
	 */
	if (item->kind == FOOTPRINT_SESSION)
		return *unit ? item->candidate && proc_session_may_descend_from(item->name, unit)
			     : !item->candidate;
	if (item->kind == FOOTPRINT_AUTOMOUNT ||
	    (item->kind == FOOTPRINT_MOUNT && is_system_mount(record, item)))
		return false;
	item->named = is_in_configuration(query, item) || is_in_script(query, item);
	if (item->kind == FOOTPRINT_ADDRESS)
		return item->id != LOOPBACK &&
		       (item->named || (item->candidate && strcmp(item->source, "-") != 0 &&
					baseline_has_related_item(record, item)));
	item->block = baseline_has_related_item(record, item) ? 0 : get_mount_device(item);
	item->sequence = item->block ? read_diskseq(item->block) : 0;
	return item->named || (item->block && item->candidate);
}

/*
 * Computes the footprint of the resource, which normally consists of the items in its footprint
 * file. The strings in *ret point into `record` and `kernel`.
 *
 * If the start failed or holdfastd died, the file still holds the snapshot taken before the start
 * (the baseline). Items that have appeared since the baseline are then included too. The baseline
 * expires after a while, because later changes were probably made by an administrator.
 */
static int compute_footprint(const struct query *query, const struct items *record,
			     const struct items *kernel, struct items *ret)
{
	uint64_t window_us = 0;
	int r = 0;

	for_each_item (item, record)
		if (r >= 0 && !item->baseline && !is_withdrawn_guest(query, item))
			r = items_add(ret, item);
	if (!record->pending_since_us ||
	    parse_u64(get_option(query, "window="), 0, UINT64_MAX, &window_us) < 0 ||
	    ha_time_since(clock_boottime(), (ha_time){record->pending_since_us}) > window_us)
		return r;
	for_each_item (item, kernel) {
		struct footprint_item copy = *item;

		if (r >= 0 && !find_same_item(record, item) &&
		    assign_new_item_to_footprint(query, record, &copy))
			r = items_add(ret, &copy);
	}
	return r;
}

/* ---- items that remain after a stop ---- */

static bool other_resource_claims_item(const struct query *query, const char *resource,
				       const struct footprint_item *item)
{
	_cleanup_(items_free) struct items record = {0};
	const struct footprint_item *same;

	if (load_footprint_file(query, resource, &record) < 0)
		return false;
	same = find_same_item(&record, item);
	if (!same)
		/* if the other resource is still starting, it may yet record the item */
		return record.pending_since_us && !item->named;
	if (record.stopped)
		return same->named && !item->named;
	return !same->baseline &&
	       (same->named || !item->named || strcmp(record.group, query->group) == 0);
}

/*
 * Returns whether another resource is responsible for this mount, address or session. Resources
 * that start at the same time all record the same new items. An item belongs to the resource whose
 * configuration or script mentions it. If that does not decide, the last resource to stop checks
 * that the item is gone.
 */
static bool belongs_to_other_resource(const struct query *query, const struct footprint_item *item)
{
	_cleanup_close_ int marker_fd = run_marker_open_dir(query->run_directory);
	bool found = text_mentions_item(get_option(query, "others="), item);
	DIR *directory = opendir(query->run_directory);
	const struct dirent *entry;

	while (directory && marker_fd >= 0 && !found && (entry = readdir(directory))) {
		const char *resource = entry->d_name + strlen(RECORD_PREFIX);

		found = strncmp(entry->d_name, RECORD_PREFIX, strlen(RECORD_PREFIX)) == 0 &&
			strcmp(resource, query->resource) != 0 &&
			run_marker_exists(marker_fd, resource) &&
			other_resource_claims_item(query, resource, item);
	}
	if (directory)
		(void)closedir(directory);
	return found;
}

static void describe_item(const struct footprint_item *item, char ret[static PROC_TEXT_SIZE])
{
	char source[PATH_MAX], point[PATH_MAX], process[PROC_NAME_SIZE] = "a process";

	if (item->kind == FOOTPRINT_SESSION) {
		(void)proc_cgroup_is_populated(item->name, process);
		(void)snprintf(ret, PROC_TEXT_SIZE, "%s is running in %.40s", process,
			       strrchr(item->name, '/') + 1);
	} else if (item->kind == FOOTPRINT_ADDRESS) {
		(void)snprintf(ret, PROC_TEXT_SIZE, "address %.45s is assigned on this node",
			       item->name);
	} else {
		(void)snprintf(ret, PROC_TEXT_SIZE, "%.32s is mounted on %.47s",
			       mountinfo_unescape(item->source, source),
			       mountinfo_unescape(item->name, point));
	}
}

static bool recorded_item_remains(const struct query *query, const struct items *kernel,
				  const struct footprint_item *item,
				  char ret[static PROC_TEXT_SIZE])
{
	bool same_device = item->block && read_diskseq(item->block) == item->sequence;
	bool shared = false;
	char source[PATH_MAX];

	/* No other resource can excuse a guest, and a guest in an unknown state has not stopped. */
	if (item->kind == FOOTPRINT_GUEST)
		return check_guest(item, ret) != 0;
	for_each_item (found, kernel) {
		bool elsewhere = same_device && found->kind == FOOTPRINT_MOUNT &&
				 found->id == item->id && strcmp(found->source, item->source) == 0;

		/*
		 * An address on loopback counts as stopped: IPaddr2 moves it there when lvs_support
		 * is set.
		 */
		if (!(is_same_item(found, item) || elsewhere) ||
		    (found->kind == FOOTPRINT_ADDRESS && found->id == LOOPBACK) ||
		    (found->kind == FOOTPRINT_SESSION && !found->candidate))
			continue;
		if (!belongs_to_other_resource(query, is_same_item(found, item) ? item : found)) {
			describe_item(found, ret);
			return true;
		}
		shared = true;
	}
	if (shared || !same_device || !is_device_busy(item) ||
	    belongs_to_other_resource(query, item))
		return false;
	(void)snprintf(ret, PROC_TEXT_SIZE,
		       "%.32s is in use (lazy unmount, or a mount in another namespace)",
		       mountinfo_unescape(item->source, source));
	return true;
}

/*
 * Resolves the `device` parameter of the Filesystem agent to a block device number. Returns 0 if
 * the parameter does not name a known block device.
 */
static uint64_t resolve_device(const char *spec)
{
	static const char *const tags[][2] = {{"UUID", "uuid"},		{"--uuid", "uuid"},
					      {"-U", "uuid"},		{"LABEL", "label"},
					      {"--label", "label"},	{"-L", "label"},
					      {"PARTUUID", "partuuid"}, {"PARTLABEL", "partlabel"}};
	char path[PATH_MAX];

	for (size_t i = 0; i < sizeof tags / sizeof *tags; i++) {
		size_t n = strlen(tags[i][0]);

		if (strncmp(spec, tags[i][0], n) != 0)
			continue;
		(void)snprintf(path, sizeof path, "/dev/disk/by-%s/%s", tags[i][1],
			       spec + n + strspn(spec + n, "= "));
		return stat_block_device(path);
	}
	return stat_block_device(spec);
}

/*
 * Returns the mount on `point`, or NULL. A mount is ignored only if its disk is certainly not the
 * configured one.
 */
static const struct footprint_item *find_mount(const struct query *query,
					       const struct items *kernel, const char *point)
{
	uint64_t device = resolve_device(get_option(query, "device="));
	char path[PATH_MAX];

	for_each_item (item, kernel)
		if (item->kind == FOOTPRINT_MOUNT &&
		    strcmp(mountinfo_unescape(item->name, path), point) == 0 &&
		    (!device || !major(item->id) || item->id == device))
			return item;
	return NULL;
}

static const struct footprint_item *find_declared_mount(const struct query *query,
							const struct items *kernel)
{
	const char *point = get_option(query, "mount=");
	const struct footprint_item *found = *point ? find_mount(query, kernel, point) : NULL;
	char canonical[PATH_MAX];

	/* Try the literal path first, because realpath() hangs on a dead network mount. */
	if (found || !*point || !realpath(point, canonical))
		return found;
	return find_mount(query, kernel, canonical);
}

static const struct footprint_item *find_declared_address(const struct query *query,
							  const struct items *kernel)
{
	const char *configured = get_option(query, "address=");
	int family = strchr(configured, ':') ? AF_INET6 : AF_INET;
	bool on_loopback = strcmp(get_option(query, "nic="), "lo") == 0;
	char text[INET6_ADDRSTRLEN];
	struct in6_addr address;

	(void)snprintf(text, sizeof text, "%.*s", (int)strcspn(configured, "/"), configured);
	if (inet_pton(family, text, &address) != 1 ||
	    !inet_ntop(family, &address, text, sizeof text))
		return NULL;
	for_each_item (item, kernel)
		if (item->kind == FOOTPRINT_ADDRESS && strcmp(item->name, text) == 0 &&
		    (item->id != LOOPBACK || on_loopback))
			return item;
	return NULL;
}

/* Returns whether a mount, address or cgroup that the resource declares exists (G33). */
static bool declared_item_exists(const struct query *query, const struct items *kernel,
				 char ret[static PROC_TEXT_SIZE])
{
	const struct footprint_item *found = find_declared_mount(query, kernel);
	const char *cgroup = get_option(query, "cgroup=");
	char process[PROC_NAME_SIZE];

	if (!found)
		found = find_declared_address(query, kernel);
	if (found)
		describe_item(found, ret);
	else if (*cgroup && proc_cgroup_is_populated(cgroup, process))
		(void)snprintf(ret, PROC_TEXT_SIZE, "process %s is in the unit's cgroup", process);
	else
		return false;
	return true;
}

/* ---- actions, which return 0, an exit status or -errno ---- */

static const struct footprint_item *find_item_of_kind(const struct items *items,
						      enum footprint_kind kind)
{
	for_each_item (item, items)
		if (item->kind == kind)
			return item;
	return NULL;
}

static void report_escaped_session(const struct footprint_item *session)
{
	char process[PROC_NAME_SIZE];

	if (session && proc_cgroup_is_populated(session->name, process))
		report("%s has moved to cgroup %s; use User= instead of su", process,
		       strrchr(session->name, '/') + 1);
}

static struct attribution make_attribution(const struct query *query)
{
	struct attribution a = {.run_directory = query->run_directory,
				.resource = query->resource,
				.unit = get_option(query, "sessions="),
				.contained = *get_option(query, "contained=") != '\0'};

	if (parse_u64(get_option(query, "since="), 0, UINT64_MAX, &a.stop_began.us) < 0)
		a.stop_began = HA_TIME_ZERO;
	return a;
}

static int record_start_time(const struct query *query, bool before)
{
	const struct attribution a = make_attribution(query);
	uint64_t window_us;

	if (!before)
		return attribution_end_start(&a);
	if (parse_u64(get_option(query, "window="), 0, UINT64_MAX, &window_us) < 0)
		window_us = 0;
	return attribution_begin_start(&a, window_us);
}

static int update_footprint_record(const struct query *query, bool before)
{
	_cleanup_(items_free) struct items record = {0}, kernel = {0}, footprint = {0};
	int r = record_start_time(query, before);

	if (r >= 0)
		r = load_footprint_file(query, query->resource, &record);
	if (r >= 0)
		r = read_kernel_items(&kernel);
	if (r >= 0)
		r = compute_footprint(query, &record, &kernel, &footprint);
	if (r >= 0)
		r = add_declared_guests(query, &footprint);
	if (!before && *get_option(query, "sessions="))
		report_escaped_session(find_item_of_kind(&footprint, FOOTPRINT_SESSION));
	if (!before && r >= 0)
		r = add_guest_cgroups(query, &footprint);
	if (before) {
		footprint.pending_since_us = clock_boottime().us;
		for_each_item (item, &kernel) {
			item->baseline = true;
			r = r < 0 ? r : items_add(&footprint, item);
		}
	}
	return r < 0 ? r : save_footprint_file(query, &footprint);
}

static int find_remaining_item(const struct query *query, const struct items *footprint,
			       char ret[static PROC_TEXT_SIZE])
{
	_cleanup_(items_free) struct items kernel = {0};
	int r = read_kernel_items(&kernel);

	if (r < 0)
		return r;
	if (declared_item_exists(query, &kernel, ret))
		return FOOTPRINT_PRESENT;
	for_each_item (item, footprint)
		if (recorded_item_remains(query, &kernel, item, ret))
			return FOOTPRINT_PRESENT;
	return 0;
}

/* A missing kernel feature does not fail the stop, because no retry could succeed (G99). */
static int discard_unsent_data(const struct query *query, uint64_t wait_us)
{
	_cleanup_(attribution_free) struct attribution owner = make_attribution(query);
	int r = attribution_load(&owner);

	if (r < 0)
		return r;
	r = unsent_drain(&owner, wait_us, *get_option(query, "urgent=") != '\0');
	if (r > 0)
		report("discarded unsent data of %d socket%s", r, r == 1 ? "" : "s");
	else if (r == -EOPNOTSUPP)
		report("%s", "this system cannot discard unsent data, which may still arrive");
	else if (r < 0)
		return r;
	return attribution_forget(&owner);
}

static int finish_stop(const struct query *query)
{
	uint64_t wait_us;
	int r = 0;

	if (parse_u64(get_option(query, "drain="), 0, UINT64_MAX, &wait_us) >= 0)
		r = discard_unsent_data(query, wait_us);
	return r < 0 ? r : delete_footprint_file(query);
}

static int verify_resource_stopped(const struct query *query)
{
	_cleanup_(items_free) struct items record = {0}, kernel = {0}, footprint = {0};
	char process[PROC_NAME_SIZE] = "", evidence[PROC_TEXT_SIZE];
	const char *cgroup = get_option(query, "cgroup=");
	int r = load_footprint_file(query, query->resource, &record), tries = SETTLE_TRIES;

	if (*cgroup && proc_cgroup_is_populated(cgroup, process))
		proc_cgroup_terminate(cgroup, *get_option(query, "urgent=")
						      ? PROC_TERM_GRACE_US
						      : PROC_REMAINING_GRACE_US);
	if (r >= 0 && record.pending_since_us)
		r = read_kernel_items(&kernel);
	if (r >= 0)
		r = compute_footprint(query, &record, &kernel, &footprint);
	if (r >= 0)
		r = add_declared_guests(query, &footprint);
	/*
	 * Save the "stopped" flag before reading the footprints of other resources. In the opposite
	 * order, two resources that stop at the same time could each leave the check of a shared
	 * item to the other.
	 */
	footprint.stopped = true;
	if (r >= 0)
		r = save_footprint_file(query, &footprint);
	if (r >= 0)
		r = find_remaining_item(query, &footprint, evidence);
	if (find_item_of_kind(&footprint, FOOTPRINT_SESSION) ||
	    find_item_of_kind(&footprint, FOOTPRINT_GUEST))
		tries = SESSION_TRIES;
	for (int i = 0; r == FOOTPRINT_PRESENT && i < tries; i++) {
		(void)usleep(SETTLE_US);
		r = find_remaining_item(query, &footprint, evidence);
	}
	if (r == FOOTPRINT_PRESENT)
		report("reported success, but %s", evidence);
	else if (r == 0 && process[0])
		report("terminated %s, which the unit left running", process);
	return r == 0 ? finish_stop(query) : r;
}

int footprint_find_recorded_item(char **argv, char ret[static PROC_TEXT_SIZE])
{
	const struct query query = {argv[1], argv[2], argv[3], argv + 4};
	_cleanup_(items_free) struct items record = {0}, kernel = {0};
	int r = load_footprint_file(&query, query.resource, &record);

	if (r >= 0 && record.n > 0)
		r = read_kernel_items(&kernel);
	for_each_item (item, &record)
		if (r >= 0 && !item->baseline && item->kind != FOOTPRINT_GUEST &&
		    (item->kind != FOOTPRINT_MOUNT || item->block) &&
		    recorded_item_remains(&query, &kernel, item, ret))
			return FOOTPRINT_PRESENT;
	return r < 0 ? r : 0;
}

static int probe_declared_items(const struct query *query)
{
	_cleanup_(items_free) struct items guests = {0};
	char evidence[PROC_TEXT_SIZE];
	int r = find_remaining_item(query, &(struct items){0}, evidence);

	if (r == 0)
		r = add_declared_guests(query, &guests);
	for (size_t i = 0; r == 0 && i < guests.n; i++) {
		r = check_guest(&guests.list[i], evidence);
		/* "Running" would cause a stop, which would fail for the same reason (G22b). */
		if (r < 0) {
			report("%s", evidence);
			return FOOTPRINT_ERROR;
		}
	}
	if (r == FOOTPRINT_PRESENT)
		report("reported as stopped, but %s", evidence);
	return r;
}

int footprint_main(int argc, char **argv)
{
	struct query query;
	int r = -EINVAL;

	if (argc < 4)
		return FOOTPRINT_ERROR;
	query = (struct query){argv[1], argv[2], argv[3], argv + 4};
	if (strcmp(argv[0], "before") == 0 || strcmp(argv[0], "after") == 0)
		r = update_footprint_record(&query, strcmp(argv[0], "before") == 0);
	else if (strcmp(argv[0], "verify") == 0)
		r = verify_resource_stopped(&query);
	else if (strcmp(argv[0], "probe") == 0)
		r = probe_declared_items(&query);
	else if (strcmp(argv[0], "forget") == 0)
		r = finish_stop(&query);
	if (r < 0)
		report("%s", strerror(-r));
	return r < 0 ? FOOTPRINT_ERROR : r;
}
