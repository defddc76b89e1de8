/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast service add`: explains how to move data to a shared disk, and checks the result. */
#include "cli/service/service.h"
#include "cli/text.h"
#include "include/status.h"

#include <limits.h>
#include <string.h>
#include <sys/stat.h>

/* ---- checks ---- */

/* Returns a sample of the node's files below the mount point, and adds to `accounts`. */
static const json_t *survey_node(struct service *s, const char *node, json_t *accounts)
{
	const json_t *entry, *survey = NULL;

	field_each (entry, s->resolved, "units") {
		const char *key;
		json_t *value;

		survey = service_run_step(
			s, node, field_get_string(entry, "unit"), "survey-files",
			json_pack("{s:O*}", "paths",
				  s->replicas	  ? json_object_get(s->plan, "mount_points")
				  : s->local_data ? NULL
						  : s->data));
		s->problems += !survey;
		json_object_foreach (json_object_get(survey, "accounts"), key, value) {
			if (!string_array_contains(accounts, key))
				(void)json_array_append_new(accounts, json_string(key));
		}
	}
	return field_get_array(survey, "files");
}

/* A disk that is mounted is read where it is, because the other nodes may see an old state. */
static const char *choose_reader(const struct service *s, const char *node)
{
	json_t *instance;
	size_t i;

	json_array_foreach (s->instances, i, instance) {
		if (field_get_bool(instance, "mounted"))
			return field_get_string(instance, "node");
	}
	return node;
}

static void check_hidden_files(struct service *s, const char *node, const json_t *files)
{
	const json_t *result =
		service_run_step(s, choose_reader(s, node), s->unit, "search-disk",
				 json_pack("{s:s, s:O}", "device",
					   field_get_string(s->options, "disk"), "files", files));

	if (field_get_bool(result, "found"))
		return;
	s->problems++;
	text_printf(s->cli->err,
		    "%s: the disk would hide the files in %s, such as %s, and %s. Copy the "
		    "contents of that directory to the top of the disk, or rename the directory "
		    "if they are obsolete\n",
		    node, s->mount_point, json_string_value(json_array_get(files, 0)),
		    result ? "has no copy of them" : "cannot be compared with them");
}

/* Returns the number of accounts whose numeric ID differs between the nodes. */
static unsigned int compare_accounts(struct service *s, const json_t *accounts)
{
	json_auto_t *first = json_object();
	unsigned int differences = 0;
	const json_t *node, *name;

	field_each (node, s->plan, "nodes") {
		const json_t *result =
			service_run_step(s, json_string_value(node), s->unit, "resolve-accounts",
					 json_pack("{s:O}", "accounts", accounts));
		const char *account;
		json_t *id;

		s->problems += !result;
		/* The files of a missing account would belong to any account with its ID. */
		for (size_t i = 0; result && s->replicas && (name = json_array_get(accounts, i));
		     i++)
			if (!json_object_get(json_object_get(result, "ids"),
					     json_string_value(name))) {
				differences++;
				text_printf(s->cli->err, "%s: %s does not exist here\n",
					    json_string_value(node), json_string_value(name));
			}
		json_object_foreach (json_object_get(result, "ids"), account, id) {
			const json_t *other = json_object_get(first, account);

			if (!other)
				(void)json_object_set_new(
					first, account,
					json_pack("{s:O, s:O}", "node", node, "id", id));
			if (!other || json_equal(id, json_object_get(other, "id")))
				continue;
			differences++;
			text_printf(s->cli->err, "%s: %s has the ID %u here, but %u on %s\n",
				    json_string_value(node), account,
				    (unsigned int)json_integer_value(id),
				    (unsigned int)field_get_int(other, "id"),
				    field_get_string(other, "node"));
		}
	}
	return differences;
}

void service_check_disk(struct service *s)
{
	json_auto_t *accounts = json_array();
	const json_t *node;

	if (!s->mount_point && !s->replicas && (s->local_data || !json_array_size(s->data)))
		return;
	field_each (node, s->plan, "nodes") {
		const json_t *files = survey_node(s, json_string_value(node), accounts);

		if (json_array_size(files))
			check_hidden_files(s, json_string_value(node), files);
	}
	if (!compare_accounts(s, accounts))
		return;
	fputs("Files that move between nodes need the same numeric IDs on all. Stop the service,\n"
	      "change the IDs with usermod --uid or groupmod --gid, and then change the owner of\n"
	      "the account's files with chown.\n",
	      s->cli->err);
	s->problems += s->mount_point || s->replicas;
}

/* ---- advice ---- */

/* The service's account can choose the names of its directories, and root runs the commands. */
static void print_shell_word(FILE *out, const char *word)
{
	static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				    "0123456789/._-@:+,";
	const char *quote = word[strspn(word, plain)] ? "'" : "";

	text_printf(out, " %s", quote);
	while (*word) {
		_cleanup_free_ char *part = strndup(word, strcspn(word, "'"));

		text_printf(out, "%s", part ?: "");
		word = strchrnul(word, '\'');
		if (*word) {
			fputs("'\\''", out);
			word++;
		}
	}
	fputs(quote, out);
}

/* Returns the paths of s->data that are not inside another one. */
static json_t *list_outermost_paths(const struct service *s)
{
	json_t *paths = json_array(), *entry, *other;
	size_t i, k;

	json_array_foreach (s->data, i, entry) {
		const char *path = json_string_value(entry);
		bool wanted = *path == '/';

		json_array_foreach (s->data, k, other) {
			size_t n = json_string_length(other);

			wanted &= strncmp(path, json_string_value(other), n) != 0 || path[n] != '/';
		}
		if (wanted)
			(void)json_array_append(paths, entry);
	}
	return paths;
}

/*
 * The node's own copy moves below the mount point, so that the link has a target on a standby too.
 * A package manager would replace a dangling link with an empty directory.
 */
static void print_link_commands(FILE *out, const json_t *paths, const char *mount_point)
{
	json_t *entry;
	size_t i;

	fputs("    mkdir -p", out);
	print_shell_word(out, mount_point);
	json_array_foreach (paths, i, entry) {
		const char *path = json_string_value(entry);
		char target[2 * PATH_MAX];

		(void)snprintf(target, sizeof target, "%s%s", mount_point, path);
		for (char *c = target + strlen(mount_point) + 1; (c = strchr(c, '/'));)
			*c = '-';
		fputs("\n    mv -T", out);
		print_shell_word(out, path);
		print_shell_word(out, target);
		fputs(" && ln -s", out);
		print_shell_word(out, target);
		print_shell_word(out, path);
	}
	fputc('\n', out);
}

void service_print_disk_advice(const struct service *s)
{
	json_auto_t *paths = list_outermost_paths(s);
	const char *mount_point = json_string_value(json_array_get(paths, 0));
	char directory[SERVICE_UNIT_SIZE + 16], contents[PATH_MAX + 4];
	FILE *err = s->cli->err;
	const json_t *entry;
	struct stat st;

	if (!mount_point)
		return;
	fputs("- Move the data to a shared disk with a new file system, here called $DISK.\n"
	      "  On all nodes:\n"
	      "    systemctl stop",
	      err);
	field_each (entry, s->resolved, "units")
		print_shell_word(err, field_get_string(entry, "unit"));
	fputc('\n', err);
	if (s->mount_point || json_array_size(paths) > 1 ||
	    (stat(mount_point, &st) == 0 && !S_ISDIR(st.st_mode))) {
		(void)snprintf(directory, sizeof directory, "/srv/%.*s-data",
			       (int)strcspn(s->name, "@."), s->name);
		mount_point = s->mount_point ?: directory;
		print_link_commands(err, paths, mount_point);
	}
	(void)snprintf(contents, sizeof contents, "%s/.", mount_point);
	fputs("  On the node whose data count:\n    mount $DISK /mnt && cp -a", err);
	print_shell_word(err, contents);
	fputs(" /mnt && umount /mnt\n  Then add these options: --disk $DISK --mount-point", err);
	print_shell_word(err, mount_point);
	fputc('\n', err);
}
