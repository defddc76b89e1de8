/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Parses the settings of holdfast-rest.conf(5). */
#include "rest/config.h"

#include "include/config_key.h"

#include <arpa/inet.h>
#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>

/* Maximum length of a socket path: the size of sun_path, minus the terminating NUL. */
#define SOCKET_MAX 107
#define NAME_MAX_  255

/* ---- Value types specific to this file ---- */

/* Prints a string setting. An empty one is printed as "" rather than omitted. */
static void print_string_value(struct config_slot *slot)
{
	const char *text = *(char *const *)slot->field;

	if (*text)
		config_put_text(slot, text);
	else
		config_put_unquoted(slot, "\"\"");
}

static void print_string_list(struct config_slot *slot)
{
	if (*(void *const *)slot->field)
		config_print_string_list(slot);
	else
		config_put_unquoted(slot, "[ ]");
}

static int parse_listen(const struct config_slot *slot, const char *text,
			struct config_errmsg *errmsg)
{
	struct in6_addr address;

	/* A link-local address is ambiguous without an interface. */
	if (inet_pton(AF_INET, text, &address) != 1 &&
	    (inet_pton(AF_INET6, text, &address) != 1 || IN6_IS_ADDR_LINKLOCAL(&address)))
		return config_set_errmsg(errmsg,
					 "must be a numeric IPv4 or IPv6 address that is not "
					 "link-local");
	return config_set_text(slot, text);
}

/*
 * Parses an absolute file path. If the key's minimum length is 0, an empty string is accepted and
 * means that there is no file.
 */
static int parse_file(const struct config_slot *slot, const char *text,
		      struct config_errmsg *errmsg)
{
	size_t n = strlen(text);

	if (n < slot->key->min || n > slot->key->max || (*text && *text != '/'))
		return config_set_errmsg(errmsg,
					 "must be a full path, beginning with /, of at most %d "
					 "bytes",
					 (int)slot->key->max);
	return config_set_text(slot, text);
}

/*
 * Returns whether `text` is usable as the name of a user, a group or a PAM service. Any characters
 * are accepted except '/' and ':'; PAM uses a service name as a file name.
 */
static bool validate_account_name(const char *text, struct config_errmsg *errmsg)
{
	if (*text && strlen(text) <= NAME_MAX_ && !strpbrk(text, "/:"))
		return true;
	return config_set_errmsg(errmsg, "must be a name without '/' or ':'") >= 0;
}

static int parse_name(const struct config_slot *slot, const char *text,
		      struct config_errmsg *errmsg)
{
	return validate_account_name(text, errmsg) ? config_set_text(slot, text) : -EINVAL;
}

static int parse_groups(const struct config_slot *slot, const char *text,
			struct config_errmsg *errmsg)
{
	return validate_account_name(text, errmsg) ? config_append_string(slot, text) : -EINVAL;
}

static int parse_storage(const struct config_slot *slot, const char *text,
			 struct config_errmsg *errmsg)
{
	size_t n = strspn(text, "0123456789");

	if (text[n] || (n != 0 && n != 12))
		return config_set_errmsg(errmsg, "must be 12 digits");
	return config_set_text(slot, text);
}

#define TYPE(name, ...) static const struct config_type config_type_##name = {__VA_ARGS__}
#define TEXT(name, text)                                                          \
	TYPE(name, .expect = (text), .kinds = KIND_STRING, .parse = parse_##name, \
	     .print = print_string_value, .free = config_free_text)
#define WORD(name, ...)                                                            \
	TYPE(name, .expect = "a word in quotes", .kinds = KIND_STRING, .width = 4, \
	     .parse = config_parse_keyword, .print = config_print_keyword,         \
	     .choices = (const char *const[]){__VA_ARGS__, NULL})

TEXT(listen, "an address in quotes");
TEXT(file, "a path in quotes");
TEXT(name, "a name in quotes");
TEXT(storage, "12 digits in quotes");
TYPE(groups, .expect = "names of groups in quotes", .kinds = KIND_STRING | KIND_LIST,
     .parse = parse_groups, .print = print_string_list, .free = config_free_string_list);
WORD(scheme, "http", "https");
WORD(version, "1.0", "1.1", "1.2", "1.3");
WORD(role, "none", "info", "toggle", "admin");

/* ---- Configuration keys ---- */

#define FIELD(f) AT(rest_config, f)

/* clang-format off */
static const struct config_key keys[] = {
	{KEY("address", listen), FIELD(address), .default_value = "::"},
	{KEY("port", number32), FIELD(port), .min = 1, .max = 65535, .default_value = "29009"},
	{KEY("second_port", number32), FIELD(second_port), .max = 65535, .default_value = "0"},
	{KEY("scheme", scheme), FIELD(https), .default_value = "https"},
	{KEY("certificate", file), FIELD(certificate), .max = PATH_MAX - 1, .default_value = ""},
	{KEY("key", file), FIELD(key), .max = PATH_MAX - 1, .default_value = ""},
	{KEY("api_version", version), FIELD(api_version), .default_value = "1.3"},
	{KEY("read_groups", groups), FIELD(read_groups), .max = 16,
	 .default_value = "holdfast-view holdfast"},
	{KEY("operate_groups", groups), FIELD(operate_groups), .max = 16,
	 .default_value = "holdfast"},
	{KEY("configure_groups", groups), FIELD(configure_groups), .max = 16,
	 .default_value = "holdfast-configure"},
	{KEY("anonymous_role", role), FIELD(anonymous_role), .default_value = "info"},
	{KEY("connections", number32), FIELD(connections), .min = 1, .max = 4096,
	 .default_value = "64"},
	{KEY("lockout_failures", number32), FIELD(lockout_failures), .max = 1000,
	 .default_value = "5"},
	{KEY("lockout_time", duration), FIELD(lockout_time_us), .min = SECONDS(1), .max = HOURS(24),
	 .default_value = "5m"},
	{KEY("login_cache", duration), FIELD(login_cache_us), .max = SECONDS(600),
	 .default_value = "10s"},
	{KEY("socket", file), FIELD(socket), .min = 1, .max = SOCKET_MAX,
	 .default_value = "/run/holdfast/agent.sock"},
	{KEY("user", name), FIELD(user), .default_value = "holdfast-rest"},
	{KEY("pam_service", name), FIELD(pam_service), .default_value = "holdfast-rest"},
	{KEY("state_directory", file), FIELD(state_directory), .min = 1, .max = PATH_MAX - 64,
	 .default_value = "/var/lib/holdfast-rest"},
	{KEY("cluster_key", file), FIELD(cluster_key), .max = PATH_MAX - 64,
	 .default_value = "/etc/holdfast/key"},
	{KEY("storage_id", storage), FIELD(storage_id), .default_value = ""},
	{.name = NULL},
};
/* clang-format on */

const struct config_plain rest_config_keys = {"gateway", "holdfast-rest.conf(5)", keys};

/* ---- Reading and printing the file ---- */

static void check_cert_and_key_set(const struct rest_config *config, struct config_report *report)
{
	bool certificate = config->certificate && *config->certificate;
	bool key = config->key && *config->key;

	if (certificate != key)
		config_report_error(
			report, 0,
			"gateway: %s is set without %s: set both, or omit both to have them "
			"generated",
			key ? "key" : "certificate", key ? "certificate" : "key");
}

int rest_config_parse(const char *text, const char *name, struct config_report *report,
		      struct rest_config **ret)
{
	struct rest_config *config = calloc(1, sizeof *config);
	int r = config ? config_plain_read(&rest_config_keys, name, text, config, report) : -ENOMEM;

	if (config)
		check_cert_and_key_set(config, report);
	if (r >= 0 && report->errors > 0)
		r = -EINVAL;
	if (r < 0)
		(void)rest_config_free(config);
	else
		*ret = config;
	return r;
}

int rest_config_read(const char *path, struct config_report *report, struct rest_config **ret)
{
	_cleanup_free_ char *text = NULL;
	mode_t mode = 0;
	int r;

	if (strcmp(path, REST_CONFIG_PATH) == 0 && access(path, F_OK) < 0 && errno == ENOENT)
		return rest_config_parse("", path, report, ret);
	r = config_text_load(path, &text, &mode, report);
	if (r >= 0 && mode & (S_IWGRP | S_IWOTH)) {
		config_report_error(report, 0,
				    "the file is writable by other users, who could grant "
				    "themselves full access. Run: chmod go-w %s",
				    path);
		return -EPERM;
	}
	return r < 0 ? r : rest_config_parse(text, path, report, ret);
}

uint32_t rest_config_get_port(const struct rest_config *config, size_t i)
{
	if (i == 0)
		return config->port;
	return config->second_port == config->port ? 0 : config->second_port;
}

char *rest_config_format(const struct rest_config *config)
{
	return config_plain_print(&rest_config_keys, config);
}

struct rest_config *rest_config_free(struct rest_config *config)
{
	if (config)
		config_plain_free(&rest_config_keys, config);
	free(config);
	return NULL;
}
