/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A DRBD resource that a program puts in use, and that was set up for Pacemaker. Looks at files. */
#include "resource/types.h"
#include "util/cleanup.h"
#include "util/file.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>

#define FILE_MAX ((size_t)1 << 20)
/* Advised start_retries: each takes 0.5 s or more, and `ping-int` of DRBD is 10 s by default. */
#define RETRIES 20

/* Whether a line of this file that is no comment calls crm-fence-peer. */
static bool calls_pacemaker(const char *path)
{
	_cleanup_free_ char *text = NULL;
	mode_t mode;
	size_t n;

	if (file_load(path, FILE_MAX, &text, &n, &mode) < 0)
		return false;
	for (const char *at = text; (at = strstr(at, "crm-fence-peer")); at++) {
		const char *line = at;

		while (line > text && line[-1] != '\n')
			line--;
		if (!memchr(line, '#', (size_t)(at - line)))
			return true;
	}
	return false;
}

static bool runs_drbdadm(const struct resource_config *r)
{
	const char words[] = "/drbdadm";
	char need[RESOURCE_NEED_SIZE];
	size_t n;

	if (r->type != &resource_exec || !resource_exec.need(r, 0, need))
		return false;
	n = strlen(need);
	return n >= sizeof words && strcmp(need + n - (sizeof words - 1), words) == 0;
}

void resource_check_drbd(const struct config *config, const char *folder,
			 struct config_report *report)
{
	struct dirent **files = NULL;
	char path[512], found[512] = "";
	int n = scandir(folder, &files, NULL, alphasort);

	for (int i = 0; i < n; i++) {
		(void)snprintf(path, sizeof path, "%.200s/%.250s", folder, files[i]->d_name);
		free(files[i]);
		if (!found[0] && calls_pacemaker(path))
			(void)snprintf(found, sizeof found, "%s", path);
	}
	free(files);
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (!runs_drbdadm(r))
			continue;
		if (r->start_retries < RETRIES)
			config_report_warning(
				report, r->line,
				"resource \"%s\": DRBD may notice only after 10 s that the other "
				"node has failed, and refuses to start until then. Add "
				"start_retries = %d",
				r->name, RETRIES);
		if (found[0])
			config_report_warning(
				report, r->line,
				"resource \"%s\": DRBD calls crm-fence-peer when a node is lost "
				"(%.200s), which fails without Pacemaker. Then DRBD stops all "
				"writes, and no failover works. Use holdfast-fence-peer instead: "
				"man holdfast-from-pacemaker. Or use a volume of Holdfast",
				r->name, found);
	}
}
