/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Parsers of Redfish replies. No I/O. Any doubtful reply yields an error, never "off". */
#include "fence/agents/redfish.h"

#include "lib/util/utf8.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>
#include <strings.h>

#define RESET_ACTION "#ComputerSystem.Reset"

/* ---- links ---- */

/* Returns whether the `n` bytes at `authority` name `host`. `host` always includes its port. */
static bool authority_matches_host(const char *host, const char *authority, size_t n)
{
	return n > 0 && strncasecmp(host, authority, n) == 0 &&
	       (host[n] == '\0' || strcmp(host + n, ":443") == 0);
}

int redfish_link_to_path(const char *host, const char *link, char ret[REDFISH_PATH_SIZE])
{
	if (!link)
		return -EINVAL;
	if (strncasecmp(link, "https://", 8) == 0)
		link += strlen("https:");
	else if (strncasecmp(link, "http://", 7) == 0)
		return -EXDEV;
	if (strncmp(link, "//", 2) == 0) {
		size_t n = strcspn(link + 2, "/");

		if (!authority_matches_host(host, link + 2, n))
			return -EXDEV;
		link += 2 + n;
	}
	/*
	 * Reject empty, "." and ".." segments, which would let two different paths name the same
	 * resource.
	 */
	if (link[0] != '/' || strlen(link) >= REDFISH_PATH_SIZE || strstr(link, "//") ||
	    strstr(link, "/.") || strcasestr(link, "/%2e"))
		return -EINVAL;
	for (const unsigned char *at = (const unsigned char *)link; *at; at++)
		if (*at <= ' ' || *at > '~' || *at == '#' || *at == '\\')
			return -EINVAL;
	memcpy(ret, link, strlen(link) + 1);
	return 0;
}

static size_t length_without_slash(const char *path)
{
	size_t n = strlen(path);

	return n > 0 && path[n - 1] == '/' ? n - 1 : n;
}

/*
 * Returns whether two paths name the same resource. A trailing slash is ignored, because only some
 * BMCs add one. Case is ignored, because paths on HPE's iLO are case-insensitive.
 */
static bool is_same_path(const char *a, const char *b)
{
	size_t n = length_without_slash(a);

	return n == length_without_slash(b) && strncasecmp(a, b, n) == 0;
}

bool redfish_is_other_system(const char *system, const char *path)
{
	size_t n = length_without_slash(system);
	const char *slash = memrchr(system, '/', n);

	if (!slash || strncasecmp(system, path, (size_t)(slash - system) + 1) != 0)
		return false;
	return strncasecmp(system, path, n) != 0 ||
	       (path[n] != '\0' && path[n] != '/' && path[n] != '?');
}

/* ---- JSON ---- */

static bool occurs_twice(const char *body, size_t n, const char *word)
{
	const char *first = memmem(body, n, word, strlen(word));

	return first && memmem(first + 1, n - (size_t)(first + 1 - body), word, strlen(word));
}

/* Returns whether a key could spell one of its letters as an escape sequence. */
static bool has_escaped_letter(const char *body, size_t n)
{
	for (size_t i = 0; i + 6 <= n; i++)
		if (memcmp(body + i, "\\u00", 4) == 0 &&
		    isalpha((unsigned char)strtoul((char[]){body[i + 4], body[i + 5], '\0'}, NULL,
						   16)))
			return true;
	return false;
}

json_t *redfish_parse_body(char *body, size_t n)
{
	json_error_t error;
	json_t *json;

	if (n == 0)
		return NULL;
	/* Inventory strings can hold any bytes. Invalid UTF-8 there must not prevent fencing. */
	for (size_t i = 0; i < n; i++)
		if ((unsigned char)body[i] > 0x7f)
			body[i] = '?';
	json = json_loadb(body, n, JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES, &error);
	/*
	 * Tolerate duplicate JSON keys, so that they do not prevent fencing. However, reject the
	 * reply if the duplicate key may be PowerState.
	 */
	if (!json && json_error_code(&error) == json_error_duplicate_key &&
	    !occurs_twice(body, n, "\"PowerState\"") && !has_escaped_letter(body, n))
		json = json_loadb(body, n, JSON_ALLOW_NUL, &error);
	if (json_is_object(json))
		return json;
	json_decref(json);
	return NULL;
}

const char *redfish_get_string(const json_t *object, const char *key)
{
	const json_t *value = json_object_get(object, key);
	const char *text = json_string_value(value);

	return text && strlen(text) == json_string_length(value) ? text : NULL;
}

bool redfish_get_link(const json_t *link, const char *host, char ret[REDFISH_PATH_SIZE])
{
	return redfish_link_to_path(host, redfish_get_string(link, "@odata.id"), ret) >= 0;
}

static bool member_equals(const json_t *object, const char *key, const char *value)
{
	const char *text = redfish_get_string(object, key);

	return text && strcasecmp(text, value) == 0;
}

static bool has_prefix(const char *text, const char *prefix)
{
	return text && strncmp(text, prefix, strlen(prefix)) == 0;
}

/*
 * Copies a JSON string member as printable text. It stops at the first NUL, with which some BMCs
 * pad inventory data.
 */
static void copy_printable_member(char ret[REDFISH_TEXT_SIZE], const json_t *object,
				  const char *key)
{
	const char *text = json_string_value(json_object_get(object, key));

	(void)utf8_sanitize(ret, REDFISH_TEXT_SIZE, text ? text : "", text ? strlen(text) : 0);
}

/* ---- computer systems ---- */

const char *redfish_reset_name(enum redfish_reset reset)
{
	static const char *const names[REDFISH_RESET_COUNT] = {
		[REDFISH_RESET_FORCE_OFF] = "ForceOff",
		[REDFISH_RESET_ON] = "On",
		[REDFISH_RESET_FORCE_ON] = "ForceOn",
		[REDFISH_RESET_FORCE_RESTART] = "ForceRestart",
		[REDFISH_RESET_POWER_CYCLE] = "PowerCycle",
		[REDFISH_RESET_NMI] = "Nmi",
		[REDFISH_RESET_GRACEFUL_SHUTDOWN] = "GracefulShutdown",
	};

	return names[reset];
}

static void parse_power_state(const json_t *json, struct redfish_system *system)
{
	static const char *const names[] = {
		[REDFISH_STATE_ON] = "On",
		[REDFISH_STATE_OFF] = "Off",
		[REDFISH_STATE_POWERING_ON] = "PoweringOn",
		[REDFISH_STATE_POWERING_OFF] = "PoweringOff",
		[REDFISH_STATE_PAUSED] = "Paused",
	};
	const json_t *status = json_object_get(json, "Status");

	for (size_t i = REDFISH_STATE_ON; i < FENCE_LENGTH(names); i++)
		if (member_equals(json, "PowerState", names[i]))
			system->state = (enum redfish_state)i;
	if (redfish_get_string(json, "PowerState"))
		copy_printable_member(system->state_text, json, "PowerState");
	/* Do not trust "Off" from an enclosure manager that has lost contact with the blade. */
	if (system->state == REDFISH_STATE_OFF &&
	    (member_equals(status, "State", "Absent") ||
	     member_equals(status, "State", "UnavailableOffline"))) {
		system->state = REDFISH_STATE_UNKNOWN;
		(void)snprintf(system->state_text, sizeof system->state_text, "Off, but %s",
			       redfish_get_string(status, "State"));
	}
}

static unsigned int parse_allowed_reset_types(const json_t *values)
{
	unsigned int resets = 0;

	if (json_array_size(values) == 0)
		return (1U << REDFISH_RESET_COUNT) - 1;
	for (size_t i = 0; i < json_array_size(values); i++) {
		const char *value = json_string_value(json_array_get(values, i));

		for (unsigned int k = 0; value && k < REDFISH_RESET_COUNT; k++)
			if (strcmp(value, redfish_reset_name((enum redfish_reset)k)) == 0)
				resets |= 1U << k;
	}
	return resets;
}

unsigned int redfish_parse_reset_info(const json_t *json)
{
	const json_t *parameters = json_object_get(json, "Parameters"), *values = NULL;

	for (size_t i = 0; i < json_array_size(parameters); i++)
		if (member_equals(json_array_get(parameters, i), "Name", "ResetType"))
			values = json_object_get(json_array_get(parameters, i), "AllowableValues");
	return parse_allowed_reset_types(values);
}

int redfish_system_parse(const json_t *json, const char *host, const char *path,
			 struct redfish_system *ret, struct fence_error *error)
{
	const json_t *action = json_object_get(json_object_get(json, "Actions"), RESET_ACTION);
	const char *type = redfish_get_string(json, "@odata.type");
	const json_t *resets = json_object_get(action, "ResetType@Redfish.AllowableValues");
	struct redfish_system system = {.resets = parse_allowed_reset_types(resets)};
	char id[REDFISH_PATH_SIZE], text[REDFISH_TEXT_SIZE];

	if (type ? !has_prefix(type, "#ComputerSystem.") : !action) {
		copy_printable_member(text, json, "@odata.type");
		/* A reply without a type can come from a BMC that is still starting. */
		return fence_set_error(
			error, type != NULL,
			"BMC %.80s: %.100s is not a computer system (its type is %.60s); "
			"check systems_uri",
			host, path, text[0] ? text : "missing");
	}
	/*
	 * Check that the reply describes the requested system. Some BMCs always return their first
	 * system.
	 */
	if (json_object_get(json, "@odata.id") &&
	    (redfish_link_to_path(host, redfish_get_string(json, "@odata.id"), id) < 0 ||
	     !is_same_path(id, path))) {
		copy_printable_member(text, json, "@odata.id");
		return fence_set_error(error, true,
				       "BMC %.80s answered the request for %.100s with the system "
				       "\"%.100s\"; check systems_uri",
				       host, path, text);
	}
	parse_power_state(json, &system);
	if (redfish_link_to_path(host, redfish_get_string(action, "target"), system.reset) < 0 ||
	    redfish_is_other_system(path, system.reset))
		system.reset[0] = '\0';
	if (json_array_size(resets) > 0 ||
	    redfish_link_to_path(host, redfish_get_string(action, "@Redfish.ActionInfo"),
				 system.reset_info) < 0)
		system.reset_info[0] = '\0';
	(void)redfish_get_link(
		json_array_get(json_object_get(json_object_get(json, "Links"), "Chassis"), 0), host,
		system.chassis);
	copy_printable_member(system.uuid, json, "UUID");
	copy_printable_member(system.name, json, "HostName");
	/*
	 * Dell's SerialNumber identifies the mainboard. The service tag, which DMI shows, is in
	 * SKU.
	 */
	if (has_prefix(redfish_get_string(json, "Manufacturer"), "Dell"))
		copy_printable_member(system.serial, json, "SKU");
	if (!system.serial[0])
		copy_printable_member(system.serial, json, "SerialNumber");
	*ret = system;
	return 0;
}

int redfish_get_only_system(const json_t *json, const char *host, char ret[REDFISH_PATH_SIZE],
			    struct fence_error *error)
{
	const json_t *members = json_object_get(json, "Members");
	size_t n = json_array_size(members);
	char first[REDFISH_TEXT_SIZE], second[REDFISH_TEXT_SIZE];

	if (n == 0)
		return fence_set_error(error, false, "BMC %.80s lists no computer system", host);
	copy_printable_member(first, json_array_get(members, 0), "@odata.id");
	copy_printable_member(second, json_array_get(members, 1), "@odata.id");
	if (n > 1 || json_integer_value(json_object_get(json, "Members@odata.count")) > 1 ||
	    redfish_get_string(json, "Members@odata.nextLink"))
		return fence_set_error(
			error, true,
			"BMC %.80s has several systems (%.80s, %.80s%s); set systems_uri to this "
			"node's system",
			host, first, second,
			n > 2	 ? ", ..."
			: n == 1 ? "..."
				 : "");
	if (redfish_link_to_path(host, redfish_get_string(json_array_get(members, 0), "@odata.id"),
				 ret) < 0)
		return fence_set_error(
			error, true,
			"BMC %.80s returned an unusable link to its computer system: \"%.100s\"",
			host, first);
	return 0;
}

/* ---- errors and tasks ---- */

/*
 * Returns the array of messages in a reply. An error reply has them in "error", and a task in
 * "Messages".
 */
static const json_t *get_message_array(const json_t *json)
{
	const json_t *error = json_object_get(json, "error");

	return error ? json_object_get(error, "@Message.ExtendedInfo")
		     : json_object_get(json, "Messages");
}

void redfish_extract_message(const json_t *json, char ret[REDFISH_TEXT_SIZE])
{
	const json_t *messages = get_message_array(json), *error = json_object_get(json, "error");
	/* The messages of a task are a log, whose last entry is the result. */
	const json_t *message = json_array_get(messages, error ? 0 : json_array_size(messages) - 1);

	copy_printable_member(ret, message, "Message");
	if (!ret[0]) /* HPE's iLO sends only the message ID */
		copy_printable_member(ret, message, "MessageId");
	if (!ret[0])
		copy_printable_member(ret, error, "message");
}

static bool is_session_limit_id(const char *id)
{
	/*
	 * These message IDs are from the DMTF base registry, except the last, which is from Dell's
	 * iDRAC.
	 */
	return id && (strstr(id, "SessionLimitExceeded") || strstr(id, "CreateLimitReached") ||
		      strstr(id, "RAC0218"));
}

bool redfish_is_session_limit(const json_t *json)
{
	const json_t *messages = get_message_array(json);

	for (size_t i = 0; i < json_array_size(messages); i++)
		if (is_session_limit_id(
			    redfish_get_string(json_array_get(messages, i), "MessageId")))
			return true;
	return is_session_limit_id(redfish_get_string(json_object_get(json, "error"), "code"));
}

bool redfish_is_unsupported_value(const json_t *json)
{
	const json_t *messages = get_message_array(json);

	for (size_t i = 0; i < json_array_size(messages); i++) {
		const char *id = redfish_get_string(json_array_get(messages, i), "MessageId");

		if (id && (strstr(id, "ParameterNotSupported") || strstr(id, "ValueNotInList")))
			return true;
	}
	return false;
}

bool redfish_task_failed(long status, const json_t *json)
{
	/*
	 * When the operation has ended, the task monitor returns the HTTP status of the operation
	 * itself.
	 */
	return status == 400 || status == 409 || status == 500 ||
	       member_equals(json, "TaskState", "Exception") ||
	       member_equals(json, "TaskState", "Killed") ||
	       member_equals(json, "TaskState", "Cancelled");
}

static void collect_header_value(const char *line, size_t n, const char *prefix,
				 char ret[static REDFISH_TOKEN_SIZE + 1])
{
	size_t at = strlen(prefix);

	if (ret[0] || n < at || strncasecmp(line, prefix, at) != 0)
		return;
	while (at < n && (line[at] == ' ' || line[at] == '\t'))
		at++;
	while (n > at && strchr(" \t\r\n", line[n - 1]))
		n--;
	n = n - at < REDFISH_TOKEN_SIZE ? n - at : REDFISH_TOKEN_SIZE;
	memcpy(ret, line + at, n);
	ret[n] = '\0';
}

void redfish_collect_header(const char *line, size_t n, struct redfish_headers *headers)
{
	if (n >= strlen("HTTP/") && memcmp(line, "HTTP/", strlen("HTTP/")) == 0)
		explicit_bzero(headers, sizeof *headers);
	collect_header_value(line, n, "Location:", headers->location);
	collect_header_value(line, n, "X-Auth-Token:", headers->token);
}
