/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The format of a cluster's state file, and the files in the state directory. */
#include "witness/state_file.h"

#include "lib/util/file.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <sys/stat.h>

#define FILE_MAGIC    "HFwt"
#define COPIES_MAGIC  "HFwc"
#define FILE_VERSION  1
#define KEY_ID_DIGITS 8
#define PATH_SIZE     (WITNESS_ID_SIZE + sizeof "/state.damaged")
/* The service may create one more file while a command empties the directory. */
#define REMOVE_TRIES 10

static void codec_address(struct codec *c, union witness_address *address)
{
	bool is_ipv6 = address->any.sa_family == AF_INET6;

	codec_bool(c, &is_ipv6);
	if (c->is_reader)
		address->any.sa_family = is_ipv6 ? AF_INET6 : AF_INET;
	if (is_ipv6) {
		codec_bytes(c, &address->in6.sin6_addr, sizeof address->in6.sin6_addr);
		codec_bytes(c, &address->in6.sin6_port, sizeof address->in6.sin6_port);
		codec_u32(c, &address->in6.sin6_scope_id);
	} else {
		codec_bytes(c, &address->in.sin_addr, sizeof address->in.sin_addr);
		codec_bytes(c, &address->in.sin_port, sizeof address->in.sin_port);
	}
}

static void codec_routes(struct codec *c, struct witness_file *file)
{
	codec_u8(c, &file->n_routes);
	codec_validate(c, file->n_routes <= WITNESS_SAVED_ROUTES_MAX);
	for (uint8_t i = 0; i < file->n_routes && !c->failed; i++) {
		struct witness_saved_route *saved = &file->routes[i];

		codec_u8(c, &saved->node);
		codec_u8(c, &saved->link);
		codec_validate(c, saved->node < NODES_MAX && saved->link < LINKS_MAX);
		codec_address(c, &saved->route.remote);
		codec_address(c, &saved->route.local);
	}
}

static void codec_file_contents(struct codec *c, struct witness_file *file)
{
	codec_witness_ticket(c, &file->ticket);
	codec_bool(c, &file->has_state);
	if (!file->has_state)
		return;
	codec_routes(c, file);
	codec_u64(c, &file->durable.generation);
	codec_unpadded_state(c, &file->durable);
	codec_snapshot_label(c, file->ticket.settings.n_nodes, &file->label);
	codec_u32(c, &file->n_sealed);
	codec_validate(c, file->n_sealed <= WITNESS_SEALED_MAX &&
				  (file->n_sealed > 0) == (file->label.id.number > 0));
	if (c->is_reader)
		file->sealed = codec_advance(c, file->n_sealed);
	else
		codec_put_bytes(c, file->sealed, file->n_sealed);
}

int witness_file_encode(const struct witness_file *file, uint8_t out[WITNESS_FILE_MAX])
{
	struct codec w = codec_writer(out, WITNESS_FILE_MAX);

	codec_magic(&w, FILE_MAGIC);
	codec_put_u32(&w, FILE_VERSION);
	codec_file_contents(&w, codec_unconst(file));
	codec_checksum(&w, out);
	return w.failed ? -EMSGSIZE : (int)(w.at - out);
}

/* Checks the magic, the checksum and the version, and returns a reader of the contents. */
static int open_contents(const uint8_t *data, size_t n, const char *magic, struct codec *ret)
{
	struct codec r = codec_reader(data, n);
	uint32_t version;

	if (n < 12)
		return -EBADMSG;
	codec_magic(&r, magic);
	version = codec_get_u32(&r);
	*ret = codec_slice(&r, codec_bytes_left(&r) - 4);
	codec_checksum(&r, data);
	if (r.failed)
		return -EBADMSG;
	return version == FILE_VERSION ? 0 : -EPROTONOSUPPORT;
}

int witness_file_decode(const uint8_t *data, size_t n, struct witness_file *ret)
{
	struct codec contents;
	int r = open_contents(data, n, FILE_MAGIC, &contents);

	if (r < 0)
		return r;
	memset(ret, 0, sizeof *ret);
	codec_file_contents(&contents, ret);
	return contents.failed || codec_bytes_left(&contents) > 0 ? -EBADMSG : 0;
}

static void codec_copies(struct codec *c, struct config_copy copies[WITNESS_COPIES])
{
	for (struct config_copy *copy = copies; copy < copies + WITNESS_COPIES; copy++) {
		uint32_t n = (uint32_t)copy->n;

		codec_config_version(c, &copy->version);
		codec_u32(c, &n);
		codec_validate(c, n == 0 || (n >= WITNESS_COPY_OVERHEAD && n <= WITNESS_COPY_MAX));
		if (c->is_reader)
			*copy = (struct config_copy){copy->version, codec_advance(c, n), n};
		else if (n > 0)
			codec_put_bytes(c, copy->data, n);
	}
}

int witness_copies_encode(const struct config_copy copies[WITNESS_COPIES],
			  uint8_t out[WITNESS_COPIES_FILE_MAX])
{
	struct codec w = codec_writer(out, WITNESS_COPIES_FILE_MAX);

	codec_magic(&w, COPIES_MAGIC);
	codec_put_u32(&w, FILE_VERSION);
	codec_copies(&w, codec_unconst(copies));
	codec_checksum(&w, out);
	return w.failed ? -EMSGSIZE : (int)(w.at - out);
}

int witness_copies_decode(const uint8_t *data, size_t n, struct config_copy ret[WITNESS_COPIES])
{
	struct codec contents;
	int r = open_contents(data, n, COPIES_MAGIC, &contents);

	if (r < 0)
		return r;
	memset(ret, 0, WITNESS_COPIES * sizeof *ret);
	codec_copies(&contents, ret);
	return contents.failed || codec_bytes_left(&contents) > 0 ? -EBADMSG : 0;
}

void witness_file_format_id(const struct witness_ticket *ticket, char ret[WITNESS_ID_SIZE])
{
	struct hb_keys keys;

	hb_keys_from_bytes(ticket->key, &keys);
	(void)snprintf(ret, WITNESS_ID_SIZE, "%s.%08x", ticket->cluster_name, keys.id[0]);
	hb_keys_wipe(&keys);
}

bool witness_file_is_id(const char *text)
{
	const char *dot = strrchr(text, '.');
	char name[NAME_SIZE] = {};

	if (!dot || dot - text >= NAME_SIZE)
		return false;
	if (strlen(dot + 1) != KEY_ID_DIGITS ||
	    strspn(dot + 1, "0123456789abcdef") != KEY_ID_DIGITS)
		return false;
	memcpy(name, text, (size_t)(dot - text));
	return parse_object_name(name) >= 0;
}

static const char *format_path(const char *id, const char *name, char ret[PATH_SIZE])
{
	(void)snprintf(ret, PATH_SIZE, "%s/%s", id, name);
	return ret;
}

int witness_file_read(const char *id, char **ret_data, size_t *ret_n)
{
	char path[PATH_SIZE];

	return file_load(format_path(id, "state", path), WITNESS_FILE_MAX, ret_data, ret_n, NULL);
}

int witness_copies_read(const char *id, char **ret_data, size_t *ret_n)
{
	char path[PATH_SIZE];

	return file_load(format_path(id, "config", path), WITNESS_COPIES_FILE_MAX, ret_data, ret_n,
			 NULL);
}

int witness_file_write(const char *id, enum witness_file_kind kind, const uint8_t *data, size_t n)
{
	const char *name = kind == WITNESS_FILE_COPIES ? "config" : "state";
	char path[PATH_SIZE];

	return file_write_atomic(format_path(id, name, path), (const char *)data, n, NULL);
}

int witness_file_create(const char *id, const uint8_t *data, size_t n)
{
	char path[PATH_SIZE], backup[PATH_SIZE];
	int r;

	if (mkdir(id, 0700) < 0 && errno != EEXIST)
		return -errno;
	r = file_sync_parent_dir(id);
	if (r < 0)
		return r;
	return file_write_atomic(format_path(id, "state", path), (const char *)data, n,
				 format_path(id, "state.damaged", backup));
}

int witness_file_remove(const char *id)
{
	static const char *const names[] = {"state.new", "state", "state.damaged", "config.new",
					    "config"};
	char path[PATH_SIZE];

	for (unsigned int try = 0; try < REMOVE_TRIES; try++) {
		for (size_t i = 0; i < sizeof names / sizeof *names; i++)
			if (unlink(format_path(id, names[i], path)) < 0 && errno != ENOENT)
				return -errno;
		if (rmdir(id) >= 0)
			return file_sync_parent_dir(id);
		if (errno != ENOTEMPTY)
			return -errno;
	}
	return -ENOTEMPTY;
}

static int is_cluster_entry(const struct dirent *entry)
{
	return witness_file_is_id(entry->d_name);
}

int witness_file_list_ids(struct witness_id_list *ret)
{
	struct dirent **entries;
	int n = scandir(".", &entries, is_cluster_entry, alphasort);

	if (n < 0)
		return -errno;
	*ret = (struct witness_id_list){.entries = entries, .n = n};
	return 0;
}

void witness_id_list_done(struct witness_id_list *list)
{
	for (int i = 0; i < list->n; i++)
		free(list->entries[i]);
	free(list->entries);
	*list = (struct witness_id_list){};
}

/* The default directory belongs to the account of the systemd unit, even if root creates it. */
static int create_state_dir(const char *path)
{
	const struct passwd *account;

	if (mkdir(path, 0700) < 0)
		return errno == EEXIST ? 0 : -errno;
	if (geteuid() == 0 && strcmp(path, WITNESS_STATE_DIR) == 0) {
		account = getpwnam(WITNESS_USER);
		if (account && lchown(path, account->pw_uid, account->pw_gid) < 0)
			return -errno;
	}
	return file_sync_parent_dir(path);
}

static int become_owner(const struct stat *dir)
{
	const struct passwd *account = getpwuid(dir->st_uid);
	gid_t group = account ? account->pw_gid : dir->st_gid;

	if (setgroups(0, NULL) < 0)
		return -errno;
	if (setresgid(group, group, group) < 0)
		return -errno;
	if (setresuid(dir->st_uid, dir->st_uid, dir->st_uid) < 0)
		return -errno;
	return 0;
}

int witness_enter_state_dir(const char *path, bool create)
{
	_cleanup_close_ int fd = -1;
	struct stat st;
	int r;

	if (create) {
		r = create_state_dir(path);
		if (r < 0)
			return r;
	}
	fd = open(path, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &st) < 0)
		return -errno;
	if (S_ISLNK(st.st_mode) && st.st_uid != 0 && st.st_uid != geteuid())
		return -ELOOP;
	r = S_ISLNK(st.st_mode) ? chdir(path) : fchdir(fd);
	if (r < 0 || stat(".", &st) < 0)
		return -errno;
	if (geteuid() == 0 && st.st_uid != 0)
		return become_owner(&st);
	return 0;
}
