/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Derives the state of a guest from the output of virsh. This file does no I/O. */
#include "fence/agents/libvirt.h"

#include <string.h>
#include <strings.h>

#define UUID_LENGTH (LIBVIRT_UUID_SIZE - 1)

static const char *next_line(const char *line)
{
	line += strcspn(line, "\n");
	return line + (*line == '\n');
}

/* Returns whether the rest of the line at `at` is `text`. `at` may be NULL. */
static bool line_is(const char *at, const char *text)
{
	return at && strcspn(at, "\n") == strlen(text) && strncmp(at, text, strlen(text)) == 0;
}

/* Returns what follows `label` and any blanks in the first line that begins with it, or NULL. */
static const char *find_value(const char *output, const char *label)
{
	for (const char *line = output; *line; line = next_line(line))
		if (strncmp(line, label, strlen(label)) == 0)
			return line + strlen(label) + strspn(line + strlen(label), " ");
	return NULL;
}

static bool begins_with_uuid(const char *at)
{
	return at && strspn(at, "0123456789abcdef-") == UUID_LENGTH;
}

static bool is_same_uuid(const char *at, const char *guest)
{
	return strlen(guest) == UUID_LENGTH && strncasecmp(at, guest, UUID_LENGTH) == 0;
}

/* Returns whether a line of the form "UUID NAME" has the guest. */
static bool is_listed(const char *output, const char *guest)
{
	for (const char *line = output; *line; line = next_line(line))
		if (begins_with_uuid(line) && line[UUID_LENGTH] == ' ' &&
		    (is_same_uuid(line, guest) || line_is(line + UUID_LENGTH + 1, guest)))
			return true;
	return false;
}

/* `reason` is what follows "shut off (" in the output of domstate. */
static enum libvirt_state classify_shut_off(const char *reason, const char *managed_save)
{
	if (line_is(reason, "saved)") || !line_is(managed_save, "no"))
		return LIBVIRT_SAVED;
	return line_is(reason, "migrated)") ? LIBVIRT_MIGRATED : LIBVIRT_SHUT_OFF;
}

int libvirt_parse_query(const char *output, const char *guest, struct libvirt_host *host,
			struct fence_error *error)
{
	const char *uuid = find_value(output, "UUID:"), *state = find_value(output, "State:");
	const char *managed_save = find_value(output, "Managed save:");
	const char *reason = find_value(output, "shut off (");
	bool described = begins_with_uuid(uuid) &&
			 (is_same_uuid(uuid, guest) || line_is(find_value(output, "Name:"), guest));

	host->state = LIBVIRT_ABSENT;
	host->uuid[0] = '\0';
	if (!described && !is_listed(output, guest))
		return 0;
	/* virsh takes a number for the ID of a running guest, before it tries it as a name. */
	if (!described && uuid)
		return fence_set_error(error, true,
				       "%.100s takes \"%.100s\" for another guest; set plug to the "
				       "UUID of the guest",
				       host->uri, guest);
	if (!described || !state ||
	    (line_is(state, "shut off") &&
	     (!reason || !(line_is(managed_save, "yes") || line_is(managed_save, "no")))))
		return fence_set_error(error, false,
				       "%.100s reported no clear state of guest %.100s", host->uri,
				       guest);
	(void)snprintf(host->uuid, sizeof host->uuid, "%.*s", UUID_LENGTH, uuid);
	host->state = line_is(state, "shut off") ? classify_shut_off(reason, managed_save)
						 : LIBVIRT_ACTIVE;
	return 0;
}

/* A guest that is not persistent disappears from its host when it is destroyed. */
static bool accounts_for_guest(const struct libvirt_host *host)
{
	return host->state == LIBVIRT_SHUT_OFF ||
	       (host->state == LIBVIRT_ABSENT && host->destroyed);
}

int libvirt_combine_states(const struct libvirt_host *hosts, size_t n, const char *guest,
			   enum fence_power *ret_power, struct fence_error *error)
{
	const struct libvirt_host *known = NULL;
	bool active = false, accounted = false;

	for (const struct libvirt_host *host = hosts; host < hosts + n; host++) {
		if (host->state == LIBVIRT_SAVED)
			return fence_set_error(
				error, true,
				"guest %.64s is saved on %.100s, and can resume. Resume it, or "
				"discard its saved memory and use 'holdfast fence confirm'",
				guest, host->uri);
		if (known && host->uuid[0] && strcmp(known->uuid, host->uuid) != 0)
			return fence_set_error(error, true,
					       "%.100s and %.100s have different guests named "
					       "%.64s; set plug to the UUID of the guest",
					       known->uri, host->uri, guest);
		known = host->uuid[0] ? host : known;
		active = active || host->state == LIBVIRT_ACTIVE;
		accounted = accounted || accounts_for_guest(host);
	}
	if (!active && !accounted && known)
		return fence_set_error(
			error, false,
			"guest %.64s has migrated from %.100s, and no other host has "
			"it; list all hosts in uri",
			guest, known->uri);
	if (!active && !accounted)
		return fence_set_error(error, false,
				       "no host has a guest %.64s; check plug, and list all hosts "
				       "in uri",
				       guest);
	*ret_power = active ? FENCE_POWER_ON : FENCE_POWER_OFF;
	return 0;
}

/* Another host may have an old copy of the guest's disk, so the choice is never a guess. */
const struct libvirt_host *libvirt_choose_start_host(const struct libvirt_host *hosts, size_t n)
{
	const struct libvirt_host *found = NULL;

	for (size_t i = 0; i < n; i++) {
		if (hosts[i].state != LIBVIRT_SHUT_OFF)
			continue;
		if (found)
			return NULL;
		found = &hosts[i];
	}
	return found;
}
