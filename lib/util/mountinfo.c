/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/util/mountinfo.h"

#include "lib/util/parse.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/sysmacros.h>

enum { FIELD_ID, FIELD_PARENT, FIELD_DEVICE, FIELD_ROOT, FIELD_TARGET, FIELD_OPTIONS, FIELDS };

bool mountinfo_is_user_mount(const char *type, const char *super_options)
{
	return (strcmp(type, "fuse") == 0 || strncmp(type, "fuse.", strlen("fuse.")) == 0) &&
	       !strstr(super_options, ",user_id=0,");
}

static bool parse_device_number(char *text, dev_t *ret)
{
	uint64_t high, low;

	if (parse_u64(strsep(&text, ":"), 0, UINT32_MAX, &high) < 0 || !text ||
	    parse_u64(text, 0, UINT32_MAX, &low) < 0)
		return false;
	*ret = makedev((unsigned int)high, (unsigned int)low);
	return true;
}

bool mountinfo_parse_line(char *line, struct mountinfo_entry *ret)
{
	char *tail = strstr(line, " - "), *field[FIELDS];

	if (!tail)
		return false;
	*tail = '\0';
	tail += strlen(" - ");
	for (size_t i = 0; i < FIELDS; i++)
		field[i] = strsep(&line, " ");
	ret->type = strsep(&tail, " ");
	ret->source = strsep(&tail, " ");
	if (!tail || !field[FIELD_OPTIONS] || field[FIELD_TARGET][0] != '/')
		return false;
	ret->private_to = 0;
	if (mountinfo_is_user_mount(ret->type, tail)) {
		const char *user = strstr(tail, ",user_id=");

		ret->source = MOUNTINFO_USER_SOURCE;
		if (user && !strstr(tail, ",allow_other"))
			ret->private_to = (uid_t)strtoul(user + strlen(",user_id="), NULL, 10);
	}
	ret->id = strtoul(field[FIELD_ID], NULL, 10);
	ret->root = field[FIELD_ROOT];
	ret->target = field[FIELD_TARGET];
	ret->writable = strncmp(field[FIELD_OPTIONS], "rw", 2) == 0;
	return parse_device_number(field[FIELD_DEVICE], &ret->device);
}

struct mountinfo mountinfo_open(int dir, const char *path)
{
	_cleanup_close_ int fd = openat(dir, path, O_RDONLY | O_CLOEXEC);
	FILE *file = fd < 0 ? NULL : fdopen(fd, "r");

	if (!file)
		return (struct mountinfo){.error = -errno};
	(void)TAKE_FD(fd);
	return (struct mountinfo){.file = file};
}

const struct mountinfo_entry *mountinfo_next(struct mountinfo *table)
{
	if (!table->file)
		return NULL;
	while (getline(&table->line, &table->size, table->file) > 0)
		if (mountinfo_parse_line(table->line, &table->entry))
			return &table->entry;
	if (!feof(table->file))
		table->error = -errno;
	return NULL;
}

void mountinfo_close(const struct mountinfo *table)
{
	if (table->file)
		(void)fclose(table->file);
	free(table->line);
}

const char *mountinfo_unescape(const char *text, char ret[static PATH_MAX])
{
	size_t n = 0;

	for (; *text && n < PATH_MAX - 1; text++) {
		if (*text == '\\' && strspn(text + 1, "01234567") >= 3) {
			ret[n++] = (char)((text[1] - '0') << 6 | (text[2] - '0') << 3 |
					  (text[3] - '0'));
			text += 3;
		} else {
			ret[n++] = *text;
		}
	}
	ret[n] = '\0';
	return ret;
}
