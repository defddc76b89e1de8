/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Finds the keys and certificates that a package generates on each node, and that no client relies
 * on. They differ between all nodes, so a warning about them would hide the real ones (G16c).
 */
#include "agent/operations/steps/standby.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <string.h>
#include <sys/stat.h>

/* The self-signed certificates of Debian and RHEL, which many stock configurations name. */
#define PLACEHOLDERS "@(/etc/ssl/*/ssl-cert-snakeoil.*|/etc/pki/tls/*/localhost.*)"
/* A package's script runs at most this long after the package was unpacked. */
#define INSTALLATION_S 600

bool generated_is_placeholder(const char *path)
{
	return fnmatch(PLACEHOLDERS, path, FNM_EXTMATCH | FNM_PATHNAME) == 0;
}

/* Most clients of STARTTLS accept any certificate, but those of these ports remember theirs. */
static bool has_tls_port(const char *unit)
{
	static const int ports[] = {443, 465, 636, 853, 990, 993, 995, 5061, 5671, 8443, 8883};
	const struct listening_socket_list listeners = application_list_listeners(unit);

	each_item (listener, listeners)
		for (size_t k = 0; k < sizeof ports / sizeof *ports; k++)
			if (listener->port == ports[k])
				return true;
	return false;
}

static bool is_placeholder_served(const struct standby *s, const struct file_list *list)
{
	for (size_t i = 0; i < list->n; i++)
		if (list->files[i]->has_key && !generated_is_placeholder(list->files[i]->path) &&
		    !list->files[i]->generated)
			return false;
	return has_tls_port(s->unit);
}

/* Returns whether the file is directly in /etc/NAME, and was written along with that directory. */
static bool is_from_installation(const struct standby *s, const struct file *file)
{
	_cleanup_(place_close) struct place p = {.directory = -1};
	struct statx directory;
	struct stat st;

	if (fnmatch("/etc/*/*", file->path, FNM_PATHNAME) != 0 ||
	    place_open(s->mounts, file->path, &p) < 0 ||
	    statx(p.directory, "", AT_EMPTY_PATH, STATX_BTIME, &directory) < 0 ||
	    fstatat(p.directory, p.name, &st, AT_SYMLINK_NOFOLLOW) < 0)
		return false;
	return directory.stx_mask & STATX_BTIME && st.st_mtime >= directory.stx_btime.tv_sec &&
	       st.st_mtime <= directory.stx_btime.tv_sec + INSTALLATION_S;
}

static void look_for_name(const struct manifest_line *line, void *userdata)
{
	struct file *file = userdata;

	if (!line->is_comment && strstr(line->text, basename(file->path)))
		file->generated = false;
}

void generated_mark_files(const struct standby *s, const struct file_list *list)
{
	for (size_t i = 0; i < list->n; i++) {
		struct file *file = list->files[i];

		file->generated = file->is_pem && !file->named && is_from_installation(s, file);
		if (file->generated)
			manifest_for_each_line(s, list, look_for_name, file);
	}
	for (size_t i = 0; i < list->n; i++)
		if (generated_is_placeholder(list->files[i]->path) && list->files[i]->referenced)
			list->files[i]->generated = !is_placeholder_served(s, list);
}
