/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Builds the device filter for LVM commands. LVM reads a device only if the device passes both
 * `filter` and `global_filter`. A filter on the command line replaces the one in lvm.conf, so
 * Holdfast uses whichever setting the administrator has left unset. If both are set, Holdfast's
 * patterns are put before the administrator's.
 *
 * The patterns must not end with the catch-all "a|.*|". It would accept a hidden device under
 * another name, such as /dev/dm-3.
 */
#include "include/lvm.h"

#include "include/proc.h"

#include <stdio.h>
#include <string.h>

#define LVMCONFIG_TIMEOUT_US (10 * USEC_PER_SEC)

/*
 * Returns the patterns in a line such as filter=["a|x|","r|y|"] or filter="r|y|", or NULL if the
 * key is not set.
 */
static const char *find_filter_patterns(const char *text, const char *key, int *ret_n)
{
	const char *at = strstr(text, key);
	size_t n;

	if (!at)
		return NULL;
	at += strlen(key);
	n = strcspn(at, "\n");
	*ret_n = (int)(*at == '[' && n >= 2 ? n - 2 : n);
	return at + (*at == '[');
}

void lvm_build_filter_config(const char *minors, char ret[static LVM_FILTER_SIZE])
{
	const char *argv[] = {"lvmconfig", "devices/filter", "devices/global_filter", NULL};
	const struct proc_program program = {.argv = (char *const *)(uintptr_t)argv,
					     .timeout_us = LVMCONFIG_TIMEOUT_US};
	char text[16384] = "\n";
	struct proc_output output = {
		.discard_stderr = true, .data = text + 1, .size = sizeof text - 2};
	const char *key = "filter", *admin_patterns = NULL;
	int n = 0, n_global;

	/* lvmconfig fails if one of the two keys is unset, but still prints the other. */
	if (proc_run_command(&program, &output) >= 0)
		admin_patterns = find_filter_patterns(text, "\nfilter=", &n);
	if (admin_patterns && !find_filter_patterns(text, "\nglobal_filter=", &n_global)) {
		key = "global_filter";
		n = 0;
	}
	(void)snprintf(ret, LVM_FILTER_SIZE,
		       "devices{%s=[\"r|^/dev/drbd%s$|\",\"r|^/dev/block/147:%s$|\","
		       "\"r|^/dev/mapper/holdfast-|\",\"r|^/dev/holdfast/|\"%s%.*s]}",
		       key, minors, minors, n ? "," : "", n, n ? admin_patterns : "");
}

/*
 * Copies one component of a device-mapper name, which ends at a single "-", into `ret`, and turns
 * each "--" into "-". Returns the position of the next component.
 */
static const char *unescape_mapper_name(const char *at, char ret[static LVM_NAME_SIZE])
{
	size_t n = 0;

	for (; *at && n + 1 < LVM_NAME_SIZE; at++) {
		if (*at == '-' && *++at != '-')
			break;
		ret[n++] = *at;
	}
	ret[n] = '\0';
	return at;
}

void lvm_split_path(const char *volume, char ret_group[static LVM_NAME_SIZE],
		    char ret_name[static LVM_NAME_SIZE])
{
	static const char mapper[] = "/dev/mapper/";

	if (strncmp(volume, mapper, sizeof mapper - 1) == 0) {
		(void)unescape_mapper_name(
			unescape_mapper_name(volume + sizeof mapper - 1, ret_group), ret_name);
		return;
	}
	volume += strncmp(volume, "/dev/", 5) == 0 ? 5 : 0;
	(void)snprintf(ret_group, LVM_NAME_SIZE, "%.*s", (int)strcspn(volume, "/"), volume);
	volume += strcspn(volume, "/");
	(void)snprintf(ret_name, LVM_NAME_SIZE, "%s", volume + strspn(volume, "/"));
}
