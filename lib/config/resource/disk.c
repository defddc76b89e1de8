/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The resource type disk: a file system that only one node at a time may mount. */
#include "lib/config/resource/disk.h"

#include "include/scsi_pr.h"
#include "lib/util/redact.h"

#include <ctype.h>
#include <limits.h>

static const struct {
	const char *tag, *directory;
} tags[] = {{"UUID=", "by-uuid"},
	    {"LABEL=", "by-label"},
	    {"PARTUUID=", "by-partuuid"},
	    {"PARTLABEL=", "by-partlabel"}};

static int parse_device(const struct config_slot *slot, const char *text, struct config_errmsg *err)
{
	for (size_t i = 0; i < sizeof tags / sizeof *tags; i++)
		if (strncmp(text, tags[i].tag, strlen(tags[i].tag)) == 0 &&
		    text[strlen(tags[i].tag)])
			return config_set_text(slot, text);
	if (strncmp(text, "/dev/", 5) != 0 || !text[5])
		return config_set_errmsg(err,
					 "must be a device such as \"/dev/disk/by-id/wwn-0x5000\" "
					 "or \"UUID=...\"");
	return config_set_text(slot, text);
}

/* Parses a file system type or options for mount(8): a comma-separated list without spaces. */
static int parse_mount_option(const struct config_slot *slot, const char *text,
			      struct config_errmsg *err)
{
	if (!*text || strpbrk(text, " \t\n\"'\\"))
		return config_set_errmsg(err,
					 "must be one word, such as \"ext4\" or \"noatime,nodev\"");
	return config_set_text(slot, text);
}

/* Normalizes the path, so that "/srv//db/" and "/srv/db" compare equal. */
static int parse_mount_point(const struct config_slot *slot, const char *text,
			     struct config_errmsg *err)
{
	char path[PATH_MAX] = "";
	size_t n = 0;

	if (text[0] != '/' || strlen(text) >= sizeof path)
		return config_set_errmsg(err, "must be a full path, beginning with /");
	for (const char *at = text; *at;) {
		size_t part = strcspn(at += strspn(at, "/"), "/");

		if ((part == 1 && at[0] == '.') || (part == 2 && strncmp(at, "..", 2) == 0))
			return config_set_errmsg(err, "must be a path without \".\" and \"..\"");
		if (part)
			n += (size_t)snprintf(path + n, sizeof path - n, "/%.*s", (int)part, at);
		at += part;
	}
	return config_set_text(slot, n ? path : "/");
}

const struct config_type disk_path_type = {.expect = "a path in quotes",
					   .kinds = KIND_STRING,
					   .parse = parse_mount_point,
					   .print = config_print_text,
					   .free = config_free_text};

/* An option with a value may be a passphrase (BK11). */
static void print_mount_options(struct config_slot *slot)
{
	const char *options = *(char *const *)slot->field;

	config_put_text(slot,
			slot->hide_secrets && options && strchr(options, '=') ? REDACTED : options);
}

static const struct config_type option_word = {.expect = "a word in quotes",
					       .kinds = KIND_STRING,
					       .parse = parse_mount_option,
					       .print = print_mount_options,
					       .free = config_free_text};

static const struct config_type device = {.expect = "a device in quotes",
					  .kinds = KIND_STRING,
					  .parse = parse_device,
					  .print = config_print_text,
					  .free = config_free_text};

#include "include/schema/as_table.h"
#include "include/schema/resource_disk.h"

/*
 * Reports an error if two node names have the same 16-bit hash. A SCSI reservation key identifies a
 * node only by that hash (E2).
 */
static void check_node_key_collisions(const struct config *config, const struct resource_config *r,
				      struct config_report *report)
{
	for (uint8_t i = 0; i < config->n_nodes; i++)
		for (uint8_t k = 0; k < i; k++)
			if (scsi_pr_hash_name(config->nodes[i].name) ==
			    scsi_pr_hash_name(config->nodes[k].name))
				config_error(report, CONFIG_RESOURCE, r,
					     "reservation: the names of nodes \"%s\" and \"%s\" "
					     "map to the same reservation key. Rename one of them",
					     config->nodes[k].name, config->nodes[i].name);
}

/*
 * Returns whether both devices are logical volumes in the same LVM volume group, judging by the
 * path prefix "/dev/GROUP/".
 */
static bool in_same_volume_group(const struct disk_priv *a, const struct disk_priv *b)
{
	size_t n = a->lvm && b->lvm ? strcspn(a->device + 5, "/") : 0;

	return n && a->device[5 + n] && strncmp(a->device, b->device, 5 + n + 1) == 0;
}

void disk_check_mount_point(const struct config *config, const struct resource_config *r,
			    const char *path, struct config_report *report)
{
	const char *const needed[] = {"/bin",
				      "/boot",
				      "/dev",
				      "/etc",
				      "/lib",
				      "/lib64",
				      "/proc",
				      "/root",
				      "/run",
				      "/sbin",
				      "/sys",
				      "/tmp",
				      "/usr/bin",
				      "/usr/lib",
				      "/var/lib/systemd",
				      "/var/log",
				      config->state_directory,
				      config->run_directory};
	size_t n = strcmp(path, "/") == 0 ? 0 : strlen(path);

	for (size_t i = 0; i < sizeof needed / sizeof *needed; i++) {
		if (strncmp(needed[i], path, n) != 0 || (needed[i][n] && needed[i][n] != '/'))
			continue;
		config_error(
			report, CONFIG_RESOURCE, r,
			"mount_point \"%.100s\" would hide %.100s, which the node needs. Use a "
			"dedicated directory, such as \"/srv/%s\"",
			path, needed[i], r->name);
		return;
	}
}

static void check_disk_config(const struct config *config, uint16_t index,
			      struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];
	const struct disk_priv *priv = r->priv;

	disk_check_mount_point(config, r, disk_get_mount_point(r), report);
	if (priv->lvm && (strncmp(priv->device, "/dev/", 5) != 0 ||
			  strncmp(priv->device, "/dev/disk/", 10) == 0))
		config_error(report, CONFIG_RESOURCE, r,
			     "lvm: device must be the path of the logical volume, such as "
			     "\"/dev/vg1/data\", because its other device names exist only while "
			     "it is active");
	if (priv->reservation)
		check_node_key_collisions(config, r, report);
	for (uint16_t i = 0; i < index; i++) {
		const struct resource_config *other = &config->resources[i];
		const struct disk_priv *other_priv = other->priv;

		if (other->type != r->type)
			continue;
		if (strcmp(priv->device, other_priv->device) == 0)
			config_error(report, CONFIG_RESOURCE, r,
				     "resource \"%s\" has the same device", other->name);
		if ((priv->reservation || other_priv->reservation) && other->group != r->group &&
		    in_same_volume_group(priv, other_priv))
			config_error(
				report, CONFIG_RESOURCE, r,
				"reservation: resource \"%s\" of another group uses the same "
				"LVM volume group, but only one node at a time can reserve its "
				"disks",
				other->name);
	}
}

/* Escapes a label as udev does in link names: LABEL=my data is /dev/disk/by-label/my\x20data. */
static void escape_udev_label(const char *label, char *ret, size_t size)
{
	size_t n = 0;

	for (; *label && n + 5 < size; label++) {
		unsigned char c = (unsigned char)*label;

		if (c >= 0x80 || isalnum(c) || strchr("#+-.:=@_", c))
			ret[n++] = (char)c;
		else
			n += (size_t)snprintf(ret + n, size - n, "\\x%02x", c);
	}
	ret[n] = '\0';
}

/*
 * Returns whether the storage itself prevents writes by a former owner. This is the case if the
 * disk uses a SCSI reservation or is a replicated volume (E5, U10).
 */
static bool is_self_fencing(const struct resource_config *r)
{
	const struct disk_priv *priv = r->priv;

	return priv->reservation || disk_is_on_volume(priv);
}

static bool uses_reservation(const struct resource_config *r)
{
	const struct disk_priv *priv = r->priv;

	return priv->reservation;
}

static bool get_shared_disk(const struct resource_config *r, struct shared_disk *ret)
{
	const struct disk_priv *priv = r->priv;

	*ret = (struct shared_disk){.lvm = priv->lvm, .reservation = priv->reservation};
	(void)snprintf(ret->device, sizeof ret->device, "%s", priv->device);
	for (size_t k = 0; k < sizeof tags / sizeof *tags; k++) {
		size_t n = strlen(tags[k].tag);

		if (strncmp(priv->device, tags[k].tag, n) != 0)
			continue;
		n = (size_t)snprintf(ret->device, sizeof ret->device, "/dev/disk/%s/",
				     tags[k].directory);
		escape_udev_label(priv->device + strlen(tags[k].tag), ret->device + n,
				  sizeof ret->device - n);
	}
	return !disk_is_on_volume(priv);
}

char *disk_list_foreign_devices(const struct config *config, uint16_t group)
{
	char *list = NULL;
	size_t size;
	FILE *out = open_memstream(&list, &size);
	struct shared_disk disk;

	if (!out)
		return NULL;
	if (config->quorum_disk.device)
		(void)fprintf(out, "%s\n", config->quorum_disk.device);
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (r->group != group && r->type == &resource_disk &&
		    r->type->shared_disk(r, &disk))
			(void)fprintf(out, "%s\n", disk.device);
	}
	if (fclose(out) == 0)
		return list;
	free(list);
	return NULL;
}

/*
 * Names the disk's device as a prerequisite that must exist on the node. A logical volume is
 * exempt, because its device appears only on the node where it is active.
 */
static bool get_required_device(const struct resource_config *r, unsigned int i,
				char ret[static RESOURCE_PREREQ_SIZE])
{
	struct shared_disk disk;

	if (i > 0 || !get_shared_disk(r, &disk) || disk.lvm)
		return false;
	(void)snprintf(ret, RESOURCE_PREREQ_SIZE, "device %.290s", disk.device);
	return true;
}

static void describe_resource(const struct config *, const struct resource_config *r,
			      char ret[static RESOURCE_DESCRIPTION_SIZE])
{
	const struct disk_priv *priv = r->priv;

	(void)snprintf(ret, RESOURCE_DESCRIPTION_SIZE, "%s", priv->mount_point);
}

const struct resource_type resource_disk = {
	.name = "disk",
	.purpose = PURPOSE_STORAGE,
	.describe = describe_resource,
	.keys = keys,
	.priv_size = sizeof(struct disk_priv),
	.check = check_disk_config,
	.is_self_fencing = is_self_fencing,
	.is_contained = is_self_fencing,
	.uses_reservation = uses_reservation,
	.get_prerequisite = get_required_device,
	.shared_disk = get_shared_disk,
	.has_monitor = true,
	.has_probe = true,
};
