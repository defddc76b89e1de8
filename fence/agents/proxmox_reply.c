/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Interprets the replies of the Proxmox VE API. This file does no I/O. */
#include "fence/agents/proxmox.h"

#include "lib/util/utf8.h"

#include <inttypes.h>
#include <string.h>

#define HOSTNAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-"

/* Returns "" if the member is missing or is not a string. */
static const char *get_text(const json_t *object, const char *key)
{
	const char *text = json_string_value(json_object_get(object, key));

	return text ? text : "";
}

static bool member_is(const json_t *object, const char *key, const char *text)
{
	return strcmp(get_text(object, key), text) == 0;
}

bool proxmox_is_quorate(const json_t *status)
{
	const json_t *entry;
	size_t i;

	json_array_foreach (status, i, entry) {
		const json_t *quorate = json_object_get(entry, "quorate");

		if (member_is(entry, "type", "cluster"))
			return json_integer_value(quorate) == 1 || json_is_true(quorate);
	}
	return json_array_size(status) == 1 && member_is(json_array_get(status, 0), "type", "node");
}

int proxmox_find_guest(const json_t *resources, uint64_t vmid, char ret[PROXMOX_NODE_SIZE],
		       struct fence_error *error)
{
	const json_t *entry;
	size_t i;

	json_array_foreach (resources, i, entry) {
		const char *node = get_text(entry, "node");
		size_t n = strlen(node);

		if (json_integer_value(json_object_get(entry, "vmid")) != (json_int_t)vmid)
			continue;
		if (!member_is(entry, "type", "qemu"))
			return fence_set_error(error, true,
					       "guest %" PRIu64 " is not a QEMU virtual machine",
					       vmid);
		if (n == 0 || n >= PROXMOX_NODE_SIZE || strspn(node, HOSTNAME_CHARACTERS) != n)
			return fence_set_error(error, false,
					       "Proxmox reported no valid host for guest %" PRIu64,
					       vmid);
		memcpy(ret, node, n + 1);
		return 0;
	}
	return fence_set_error(error, true,
			       "Proxmox lists no guest %" PRIu64
			       "; check plug, and the token's privilege VM.Audit",
			       vmid);
}

/* Returns whether the operation that holds this lock leaves a stopped guest without memory. */
static bool is_harmless_lock(const json_t *status)
{
	static const char *const locks[] = {"backup", "clone", "snapshot", "snapshot-delete"};

	for (size_t i = 0; i < FENCE_LENGTH(locks); i++)
		if (member_is(status, "lock", locks[i]))
			return true;
	return !json_object_get(status, "lock");
}

int proxmox_parse_power(const json_t *config, const json_t *status, uint64_t vmid,
			enum fence_power *ret_power, struct fence_error *error)
{
	const char *lock = get_text(status, "lock");
	char text[32];

	if (member_is(status, "status", "running")) {
		*ret_power = FENCE_POWER_ON;
		return 0;
	}
	if (!member_is(status, "status", "stopped") || !json_is_object(config))
		return fence_set_error(error, false,
				       "Proxmox reported no clear state of guest %" PRIu64, vmid);
	/* `qm unlock` removes the lock of a hibernated guest, but not its memory. */
	if (json_object_get(config, "vmstate") || strcmp(lock, "suspended") == 0)
		return fence_set_error(error, true,
				       "guest %" PRIu64
				       " is hibernated, and can resume. Resume it, "
				       "or remove its vmstate and its lock",
				       vmid);
	if (!is_harmless_lock(status)) {
		(void)utf8_sanitize(text, sizeof text, lock, strlen(lock));
		return fence_set_error(error, false,
				       "guest %" PRIu64
				       " is locked (%s), so it may resume or run on another host",
				       vmid, text);
	}
	*ret_power = FENCE_POWER_OFF;
	return 0;
}

bool proxmox_parse_uuid(const json_t *config, char ret[PROXMOX_UUID_SIZE])
{
	static const char key[] = "uuid=";

	for (const char *at = get_text(config, "smbios1"); *at; at += strspn(at, ",")) {
		if (strncmp(at, key, strlen(key)) == 0 &&
		    strspn(at + strlen(key), "0123456789abcdefABCDEF-") == PROXMOX_UUID_SIZE - 1) {
			(void)snprintf(ret, PROXMOX_UUID_SIZE, "%.*s", PROXMOX_UUID_SIZE - 1,
				       at + strlen(key));
			return true;
		}
		at += strcspn(at, ",");
	}
	return false;
}

int proxmox_parse_task(const json_t *task, uint64_t vmid, struct fence_error *error)
{
	const char *result = get_text(task, "exitstatus");
	char text[200];

	if (member_is(task, "status", "running"))
		return 0;
	if (strcmp(result, "OK") == 0 || strncmp(result, "WARNINGS:", strlen("WARNINGS:")) == 0)
		return 1;
	(void)utf8_sanitize(text, sizeof text, result, strlen(result));
	return fence_set_error(error, false, "the Proxmox task for guest %" PRIu64 " failed: %s",
			       vmid, text[0] ? text : "no reason was given");
}
