/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The value of the key `guests`, which the types exec and ocf share (G34a). */
#include "include/config_guests.h"

#include <fnmatch.h>
#include <string.h>

static int parse_guest(const struct config_slot *slot, const char *text, struct config_errmsg *err)
{
	const char *named = "@(docker|podman|libvirt|lxc|machine|project)/+([!/])";

	if (strlen(text) >= GUEST_KEY_SIZE)
		return config_set_errmsg(err, "must be shorter than %d bytes", GUEST_KEY_SIZE);
	if (strcmp(text, GUESTS_NONE) != 0 && fnmatch(named, text, FNM_EXTMATCH) != 0 &&
	    fnmatch("compose/*@(/|.yml|.yaml)", text, FNM_EXTMATCH) != 0)
		return config_set_errmsg(
			err, "must be \"none\", \"compose/DIRECTORY/FILE.yml\" or \"ENGINE/NAME\", "
			     "where ENGINE is docker, podman, libvirt, lxc, machine or project");
	return config_append_string(slot, text);
}

static void check_guests(const struct config_slot *slot, struct config_report *report)
{
	const struct resource_config *r = slot->object;
	char *const *guests = *(char ***)slot->field;

	if (!guests)
		return;
	if (r->everywhere)
		config_error(report, CONFIG_RESOURCE, r,
			     "the guests of a clone are not verified. Remove guests");
	for (size_t i = 0; guests[i]; i++)
		if (guests[1] && strcmp(guests[i], GUESTS_NONE) == 0)
			config_error(report, CONFIG_RESOURCE, r,
				     "guests: \"none\" must be the only entry");
}

const struct config_type config_type_guests = {
	.expect = "\"none\" or a list such as [ \"docker/shop\" ]",
	.kinds = KIND_STRING | KIND_LIST,
	.parse = parse_guest,
	.check = check_guests,
	.print = config_print_string_list,
	.free = config_free_string_list};
