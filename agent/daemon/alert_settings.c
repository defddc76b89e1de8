/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/daemon/alert_settings.h"

#include "lib/util/log.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

static json_t *list_to_json(char *const *list)
{
	json_t *array = list && *list ? json_array() : NULL;

	for (; array && *list; list++)
		(void)json_array_append_new(array, json_string(*list));
	return array;
}

/* Only root may read the community. The directory is in memory, so nothing needs a sync. */
static int replace_file(const char *path, const json_t *settings)
{
	char temporary[PATH_MAX + sizeof ".new"];

	(void)snprintf(temporary, sizeof temporary, "%s.new", path);
	_cleanup_close_ int fd =
		open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);

	return fd < 0 || json_dumpfd(settings, fd, JSON_COMPACT) < 0 || rename(temporary, path) < 0
		       ? -errno
		       : 0;
}

void alert_settings_publish(const struct config *config)
{
	const char *socket = config->socket_path;
	json_auto_t *settings =
		json_pack("{s:o*, s:o*, s:s*}", "mail", list_to_json(config->alerts.mail), "snmp",
			  list_to_json(config->alerts.snmp), "community", config->alerts.community);
	char path[PATH_MAX];
	int r = 0;

	(void)snprintf(path, sizeof path, "%.*salerts", (int)(basename(socket) - socket), socket);
	if (json_object_get(settings, "mail") || json_object_get(settings, "snmp"))
		r = replace_file(path, settings);
	else
		(void)unlink(path);
	if (r < 0)
		log_warning("cannot write %s: %s; this node may send no alerts", path,
			    strerror(-r));
}
