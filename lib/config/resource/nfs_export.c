/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Parses the exports of an nfs resource. exportfs(8) abandons the rest of a file at the first
 * error, so every mistake must be found here, before a failover depends on it.
 */
#include "lib/config/resource/nfs_export.h"

#include "lib/util/errmsg.h"
#include "lib/util/hash.h"

#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define EXAMPLE	     "\"/srv/files/data 192.0.2.0/24(rw)\""
/* A line of the table has an escaped path, a client and all options. */
#define TABLE_LINE_SIZE (12 * NFS_EXPORT_SIZE)

#define invalid(...) set_errmsg(errmsg, NFS_EXPORT_ERRMSG_SIZE, -EINVAL, __VA_ARGS__)

/* The options of exports(5), each between spaces. A name that ends with "=" takes a value. */
static const char known_options[] =
	" ro rw secure insecure sync async hide nohide crossmnt nocrossmnt wdelay no_wdelay"
	" root_squash no_root_squash all_squash no_all_squash subtree_check no_subtree_check"
	" auth_nlm no_auth_nlm secure_locks insecure_locks acl no_acl pnfs no_pnfs nordirplus"
	" security_label anonuid= anongid= fsid= sec= xprtsec= refer= replicas= ";

struct client {
	char name[NFS_EXPORT_SIZE];
	const char *options; /* points into `name`; "" if there are none */
	bool malformed;
};

/* Splits off the next "CLIENT(OPTIONS)" and advances *at. Returns false at the end of the text. */
static bool read_client(const char **at, struct client *ret)
{
	size_t n = strcspn(*at += strspn(*at, " "), " ");
	char *open;

	if (n == 0)
		return false;
	(void)snprintf(ret->name, sizeof ret->name, "%.*s", (int)n, *at);
	*at += n;
	open = strchr(ret->name, '(');
	ret->options = "";
	ret->malformed = open && ret->name[n - 1] != ')';
	if (open && !ret->malformed) {
		*open = ret->name[n - 1] = '\0';
		ret->options = open + 1;
	}
	return true;
}

/* Returns the last of the comma-separated options that begins with `prefix`, or NULL. */
static const char *find_option(const char *options, const char *prefix)
{
	const char *found = NULL;

	for (const char *at = options; *at; at += strcspn(at, ","), at += *at == ',')
		if (strncmp(at, prefix, strlen(prefix)) == 0)
			found = at;
	return found;
}

static int check_options(const char *options, char errmsg[static NFS_EXPORT_ERRMSG_SIZE])
{
	for (const char *at = options; *options; at++) {
		size_t n = strcspn(at, ","), name = strcspn(at, ",=");
		char word[NFS_EXPORT_SIZE + 2];

		name += at[name] == '=';
		(void)snprintf(word, sizeof word, " %.*s ", (int)name, at);
		if (name == 0 || !strstr(known_options, word))
			return invalid("\"%.*s\" is not a supported option. See exports(5)",
				       n < 40 ? (int)n : 40, at);
		if (at[name - 1] == '=' &&
		    (n == name || strspn(at + name, ALPHANUMERIC "-_.:/@+") != n - name))
			return invalid("the option %.*s has an invalid value", (int)name - 1, at);
		at += n;
		if (!*at)
			break;
	}
	return 0;
}

static bool is_address_or_network(const char *client)
{
	char text[NFS_EXPORT_SIZE];
	struct in6_addr address;

	(void)snprintf(text, sizeof text, "%.*s", (int)strcspn(client, "/"), client);
	return inet_pton(AF_INET, text, &address) == 1 || inet_pton(AF_INET6, text, &address) == 1;
}

static int check_client(const struct client *client, char errmsg[static NFS_EXPORT_ERRMSG_SIZE])
{
	const char *name = client->name;

	if (!name[0])
		return invalid("options without a client would apply to every host. Remove the "
			       "space before \"(\", or write \"*(\" to allow every host");
	if (client->malformed || name[0] == '-' ||
	    name[strspn(name, ALPHANUMERIC "-_.:/@*?")] != '\0')
		return invalid("\"%.60s\" is not CLIENT(OPTIONS), as in " EXAMPLE, name);
	if (strchr(name, '/') && !is_address_or_network(name))
		return invalid("\"%.60s\" is not a network such as 192.0.2.0/24", name);
	return check_options(client->options, errmsg);
}

bool nfs_is_plain_path(const char *path)
{
	if (path[0] != '/')
		return false;
	for (const char *at = path; *at; at++)
		if ((unsigned char)*at <= ' ' || strchr("\"#\\(),\x7f", *at))
			return false;
	for (const char *at = path; *at;) {
		size_t n = strcspn(++at, "/");

		if (n <= 2 && strspn(at, ".") == n)
			return false;
		at += n;
	}
	return true;
}

bool nfs_path_is_within(const char *path, const char *directory)
{
	size_t n = strlen(directory);

	return strncmp(path, directory, n) == 0 && (path[n] == '/' || path[n] == '\0');
}

int nfs_export_parse(const char *text, struct nfs_export *ret,
		     char errmsg[static NFS_EXPORT_ERRMSG_SIZE])
{
	size_t n = strcspn(text, " ");
	const char *at = text + n;
	struct client client;

	if (strlen(text) >= NFS_EXPORT_SIZE)
		return invalid("an export entry must not be longer than %d bytes",
			       NFS_EXPORT_SIZE - 1);
	*ret = (struct nfs_export){.clients = at};
	memcpy(ret->path, text, n);
	if (!nfs_is_plain_path(ret->path))
		return invalid("must begin with a full path. The path must not end with a slash, "
			       "or contain \"..\", a comma or any of the characters \" # \\ ( ). "
			       "Example: " EXAMPLE);
	if (!at[strspn(at, " ")])
		return invalid("the clients are missing. Write them after the path: " EXAMPLE);
	while (read_client(&at, &client)) {
		if (check_client(&client, errmsg) < 0)
			return -EINVAL;
		ret->has_async |= find_option(client.options, "async") != NULL;
		ret->has_host_name |=
			strcmp(client.name, "*") != 0 && !is_address_or_network(client.name);
	}
	return 0;
}

bool nfs_export_next_client(const struct nfs_export *export, const char *mount_point,
			    const char **at, struct nfs_export_client *ret)
{
	/* The fsid is part of every file handle that clients hold. Never change its derivation. */
	uint64_t high = hash64(HASH64_INIT, export->path, strlen(export->path));
	uint64_t low = hash64(high, export->path, strlen(export->path));
	struct client client;
	char fsid[48] = "";

	if (!read_client(at, &client))
		return false;
	if (!find_option(client.options, "fsid="))
		(void)snprintf(fsid, sizeof fsid, ",fsid=%016" PRIx64 "-%016" PRIx64, high, low);
	(void)snprintf(ret->name, sizeof ret->name, "%s", client.name);
	(void)snprintf(ret->options, sizeof ret->options,
		       "no_subtree_check,mountpoint=%.*s%s%s%.*s", NFS_EXPORT_SIZE, mount_point,
		       fsid, client.options[0] ? "," : "", NFS_EXPORT_SIZE, client.options);
	return true;
}

void nfs_export_print(const struct nfs_export *export, const char *mount_point, FILE *out)
{
	const char *at = export->clients;
	struct nfs_export_client client;

	(void)fputs(export->path, out);
	while (nfs_export_next_client(export, mount_point, &at, &client))
		(void)fprintf(out, " %s(%s)", client.name, client.options);
	(void)fputc('\n', out);
}

/* ---- the table of live exports ---- */

/* Copies the value of the option fsid as exportfs prints it: a decimal number, a UUID, or "". */
static void get_fsid(const char *options, char ret[static NFS_EXPORT_SIZE])
{
	const char *option = find_option(options, "fsid=");
	const char *value = option ? option + strlen("fsid=") : "";
	unsigned long number;
	char *end;

	(void)snprintf(ret, NFS_EXPORT_SIZE, "%.*s", (int)strcspn(value, ",)"), value);
	number = strtoul(ret, &end, 0);
	if ((ret[0] && !*end) || strcmp(ret, "root") == 0)
		(void)snprintf(ret, NFS_EXPORT_SIZE, "%" PRIu32, (uint32_t)number);
}

/* The client's name is not compared, because the table has the canonical form of a host name. */
static bool is_own_entry(const struct nfs_export *export, const char *options)
{
	char live[NFS_EXPORT_SIZE], configured[NFS_EXPORT_SIZE];
	const char *at = export->clients;
	struct nfs_export_client client;

	get_fsid(options, live);
	while (find_option(options, "mountpoint=") &&
	       nfs_export_next_client(export, "", &at, &client)) {
		get_fsid(client.options, configured);
		if (strcmp(live, configured) == 0)
			return true;
	}
	return false;
}

struct nfs_export_entries nfs_export_count_entries(const struct nfs_export *export,
						   const char *table)
{
	struct nfs_export_entries found = {0};
	char escaped[4 * NFS_EXPORT_SIZE] = "";
	size_t n = 0;

	/* exportfs writes bytes outside printable ASCII as octal escapes. */
	for (const unsigned char *at = (const unsigned char *)export->path; *at; at++)
		n += (size_t)snprintf(escaped + n, sizeof escaped - n, *at < 0x7f ? "%c" : "\\%03o",
				      *at);
	for (const char *at = table; *at; at += strcspn(at, "\n"), at += *at == '\n') {
		char line[TABLE_LINE_SIZE], *options = line;
		const char *path;

		(void)snprintf(line, sizeof line, "%.*s", (int)strcspn(at, "\n"), at);
		path = strsep(&options, "\t");
		(void)strsep(&options, "(");
		if (!options || (strcmp(path, escaped) != 0 && strcmp(path, export->path) != 0))
			continue;
		if (is_own_entry(export, options))
			found.own++;
		else
			found.foreign++;
	}
	return found;
}
