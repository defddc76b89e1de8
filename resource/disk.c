/* SPDX-License-Identifier: GPL-3.0-or-later */
/* File systems on disks that several nodes reach: on one of them at a time. The work is done by a
 * program of its own (disk/), since a disk may hang. */
#include "include/disk.h"
#include "include/reserve.h"
#include "resource/disk.h"
#include "resource/env.h"
#include "resource/types.h"
#include "resource/unblock.h"
#include "util/program.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static const struct {
	const char *tag, *folder;
} tags[] = {{"UUID=", "by-uuid"},
	    {"LABEL=", "by-label"},
	    {"PARTUUID=", "by-partuuid"},
	    {"PARTLABEL=", "by-partlabel"}};

/* ---- configuration ---- */

static int parse_device(const struct config_slot *slot, const char *text, struct config_why *why)
{
	for (size_t i = 0; i < sizeof tags / sizeof *tags; i++)
		if (strncmp(text, tags[i].tag, strlen(tags[i].tag)) == 0 &&
		    text[strlen(tags[i].tag)])
			return config_set_text(slot, text);
	if (strncmp(text, "/dev/", 5) != 0 || !text[5])
		return config_why_set(why,
				      "must be a device such as \"/dev/disk/by-id/wwn-0x5000\" "
				      "or \"UUID=...\"");
	return config_set_text(slot, text);
}

/* Types and options of mount(8): lists with commas, without spaces. */
static int parse_word(const struct config_slot *slot, const char *text, struct config_why *why)
{
	if (!*text || strpbrk(text, " \t\n\"'\\"))
		return config_why_set(why,
				      "must be one word, such as \"ext4\" or \"noatime,nodev\"");
	return config_set_text(slot, text);
}

/* "/srv//db/" is "/srv/db", also for who compares them. */
static int parse_mount_point(const struct config_slot *slot, const char *text,
			     struct config_why *why)
{
	char path[PATH_MAX] = "";
	size_t n = 0;

	if (text[0] != '/' || strlen(text) >= sizeof path)
		return config_why_set(why, "must be a full path, beginning with /");
	for (const char *at = text; *at;) {
		size_t part = strcspn(at += strspn(at, "/"), "/");

		if ((part == 1 && at[0] == '.') || (part == 2 && strncmp(at, "..", 2) == 0))
			return config_why_set(why, "must be a path without \".\" and \"..\"");
		if (part)
			n += (size_t)snprintf(path + n, sizeof path - n, "/%.*s", (int)part, at);
		at += part;
	}
	return config_set_text(slot, n ? path : "/");
}

static const struct config_type mount_point = {.expect = "a path in quotes",
					       .kinds = KIND_STRING,
					       .parse = parse_mount_point,
					       .print = config_print_text,
					       .free = config_free_text};

static const struct config_type word = {.expect = "a word in quotes",
					.kinds = KIND_STRING,
					.parse = parse_word,
					.print = config_print_text,
					.free = config_free_text};

static const struct config_type device = {.expect = "a device in quotes",
					  .kinds = KIND_STRING,
					  .parse = parse_device,
					  .print = config_print_text,
					  .free = config_free_text};

/* clang-format off */
static const struct config_key keys[] = {
	{.name = "device", .type = &device, OWN(disk_own, device), .required = true,
	 .help = "device with the file system, such as /dev/vg1/data or UUID=..."},
	{.name = "mount_point", .type = &mount_point, OWN(disk_own, mount_point), .required = true,
	 .help = "directory where it is mounted"},
	{.name = "filesystem", .type = &word, OWN(disk_own, filesystem)},
	{.name = "options", .type = &word, OWN(disk_own, options)},
	{KEY("lvm", bool), OWN(disk_own, lvm), .fallback = "false"},
	{KEY("reservation", bool), OWN(disk_own, reservation), .fallback = "false"},
	{KEY("check", bool), OWN(disk_own, check), .live = true, .fallback = "true"},
	RESOURCE_LIMITS(SECONDS(5), HOURS(24), "5m"),
	{.name = NULL},
};
/* clang-format on */

/* Rule E2: a key tells 16 bits of a name. */
static void check_names(const struct config *config, const struct resource_config *r,
			struct config_report *report)
{
	for (uint8_t i = 0; i < config->n_nodes; i++)
		for (uint8_t k = 0; k < i; k++)
			if (reserve_name_bits(config->nodes[i].name) ==
			    reserve_name_bits(config->nodes[k].name))
				config_error(report, CONFIG_RESOURCE, r,
					     "reservation: a disk cannot tell the names of nodes "
					     "\"%s\" and \"%s\" apart. Rename one of them",
					     config->nodes[k].name, config->nodes[i].name);
}

/* Both are logical volumes of one volume group, "/dev/GROUP/". */
static bool share_disks(const struct disk_own *a, const struct disk_own *b)
{
	size_t n = a->lvm && b->lvm ? strcspn(a->device + 5, "/") : 0;

	return n && a->device[5 + n] && strncmp(a->device, b->device, 5 + n + 1) == 0;
}

/* A mount point must not hide a folder that the node needs at any time. */
static void check_hidden(const struct config *config, const struct resource_config *r,
			 struct config_report *report)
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
	const char *path = ((const struct disk_own *)r->own)->mount_point;
	size_t n = strcmp(path, "/") == 0 ? 0 : strlen(path);

	for (size_t i = 0; i < sizeof needed / sizeof *needed; i++) {
		if (strncmp(needed[i], path, n) != 0 || (needed[i][n] && needed[i][n] != '/'))
			continue;
		config_error(report, CONFIG_RESOURCE, r,
			     "mount_point \"%.100s\" would hide %.100s, which the node needs. Use "
			     "a directory of its own, such as \"/srv/%s\"",
			     path, needed[i], r->name);
		return;
	}
}

static void check(const struct config *config, uint16_t index, struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];
	const struct disk_own *own = r->own;

	check_hidden(config, r, report);
	if (own->lvm &&
	    (strncmp(own->device, "/dev/", 5) != 0 || strncmp(own->device, "/dev/disk/", 10) == 0))
		config_error(report, CONFIG_RESOURCE, r,
			     "lvm: device must be the path of the logical volume, such as "
			     "\"/dev/vg1/data\": it has no other name before it is active");
	if (own->reservation)
		check_names(config, r, report);
	for (uint16_t i = 0; i < index; i++) {
		const struct resource_config *other = &config->resources[i];
		const struct disk_own *its = other->own;

		if (other->type != r->type)
			continue;
		if (strcmp(own->device, its->device) == 0)
			config_error(report, CONFIG_RESOURCE, r,
				     "resource \"%s\" has the same device", other->name);
		if ((own->reservation || its->reservation) && other->group != r->group &&
		    share_disks(own, its))
			config_error(report, CONFIG_RESOURCE, r,
				     "reservation: resource \"%s\" of another group uses the same "
				     "volume group, whose disks only one node can have",
				     other->name);
	}
}

/* As udev writes labels in names of links: LABEL=my data is /dev/disk/by-label/my\x20data. */
static void print_label(const char *label, char *ret, size_t size)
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

/* Rules E5 and U10: who has lost a volume writes to it no more. */
static bool lets_go(const struct resource_config *r)
{
	const struct disk_own *own = r->own;

	return own->reservation || disk_on_volume(own);
}

static bool reserves(const struct resource_config *r)
{
	const struct disk_own *own = r->own;

	return own->reservation;
}

static bool shared_disk(const struct resource_config *r, struct shared_disk *ret)
{
	const struct disk_own *own = r->own;

	*ret = (struct shared_disk){.lvm = own->lvm, .reservation = own->reservation};
	(void)snprintf(ret->device, sizeof ret->device, "%s", own->device);
	for (size_t k = 0; k < sizeof tags / sizeof *tags; k++) {
		size_t n = strlen(tags[k].tag);

		if (strncmp(own->device, tags[k].tag, n) != 0)
			continue;
		n = (size_t)snprintf(ret->device, sizeof ret->device, "/dev/disk/%s/",
				     tags[k].folder);
		print_label(own->device + strlen(tags[k].tag), ret->device + n,
			    sizeof ret->device - n);
	}
	return !disk_on_volume(own);
}

/* A node needs the device; but not a logical volume, which shows only where it is active. */
static bool need(const struct resource_config *r, unsigned int i,
		 char ret[static RESOURCE_NEED_SIZE])
{
	struct shared_disk disk;

	if (i > 0 || !shared_disk(r, &disk) || disk.lvm)
		return false;
	(void)snprintf(ret, RESOURCE_NEED_SIZE, "device %.290s", disk.device);
	return true;
}

/* ---- work ---- */

static void add_nodes(struct env_builder *b, const char *key, const struct config *config,
		      uint32_t mask)
{
	char names[NODES_MAX * NAME_SIZE] = "";
	size_t n = 0;

	for (uint8_t i = 0; i < config->n_nodes; i++)
		if (mask & 1U << i)
			n += (size_t)snprintf(names + n, sizeof names - n, "%s%s", n ? "," : "",
					      config->nodes[i].name);
	env_add(b, "%s=%s", key, names);
}

static void add_order(struct env_builder *b, const struct config *config,
		      const struct resource_order *order)
{
	const struct exec_context *context = &order->context;

	if (context->urgent)
		env_add(b, "urgent=true");
	if (!context->priority)
		env_add(b, "guest=true");
	/* these nodes have no power, or had none since: they write no more to what they mounted */
	add_nodes(b, "off", config, context->off);
	if (!((const struct disk_own *)order->own)->reservation)
		return;
	env_add(b, "cluster=%s", config->cluster_name);
	env_add(b, "node=%s", config->nodes[context->node].name);
	add_nodes(b, "nodes", config, UINT32_MAX);
	env_add(b, "epoch=%" PRIu64, context->epoch);
	if (context->unconfirmed) /* a start may have to stop a dead mount first */
		add_nodes(b, "unconfirmed", config, context->unconfirmed);
	if (config->quorum_disk.device)
		env_add(b, "quorum=%s", config->quorum_disk.device);
}

char **disk_arguments(const struct resource_config *r, const char *action,
		      const struct config *config, const struct resource_order *order)
{
	const struct disk_own *own = r->own;
	struct env_builder b = env_begin(NULL);
	char path[PATH_MAX] = DISK_PROGRAM;

	if (program_find(DISK_PROGRAM, path) < 0)
		b.failed = true;
	env_add(&b, "%s", path);
	env_add(&b, "%s", action);
	env_add(&b, "device=%s", own->device);
	env_add(&b, "mount_point=%s", own->mount_point);
	env_add(&b, "filesystem=%s", own->filesystem ? own->filesystem : "");
	env_add(&b, "options=%s", own->options ? own->options : "");
	env_add(&b, "lvm=%s", own->lvm ? "true" : "false");
	env_add(&b, "check=%s", own->check ? "true" : "false");
	env_add(&b, "note=" DISK_NOTE_FORMAT, config->run_directory, r->name);
	if (order)
		add_order(&b, config, order);
	return env_end(&b);
}

int resources_run_disk(const struct resource_order *order, char **argv)
{
	char **env = exec_env_new(&order->context);
	struct proc_program program = {.argv = argv, .env = env, .mark = DISK_REASON, .says = true};
	int r = argv ? resources_run_program(order, &program) : -ENOENT;

	(void)exec_env_free(env);
	(void)exec_env_free(argv);
	return r;
}

static int act(const struct resource_order *order, const char *action)
{
	const struct config *config = resources_host(order->resources)->config;

	return resources_run_disk(order, disk_arguments(order->config, action, config, order));
}

static int run(const struct resource_order *order)
{
	return act(order, order->stop ? "stop" : "start");
}

/* The name stands for the same disk on each node: others may have another /dev/sdb. */
static bool names_one_disk(const struct resource_config *r)
{
	static const char *const names[] = {"UUID=", "PARTUUID=", "/dev/disk/by-id/",
					    "/dev/disk/by-uuid/", "/dev/disk/by-partuuid/"};
	const struct disk_own *own = r->own;

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (strncmp(own->device, names[i], strlen(names[i])) == 0)
			return true;
	return false;
}

/* Looks also where the disk does not belong: no other node may mount it then (rules G22, G30). */
static int look(const struct resource_order *order)
{
	return act(order, "find");
}

enum resource_found resources_judge_disk(const struct proc_end *end)
{
	if (end->how != PROC_EXITED || end->cut)
		return RESOURCE_UNSURE;
	return end->code == 0		  ? RESOURCE_RUNS
	       : end->code == DISK_GONE	  ? RESOURCE_GONE
	       : end->code == DISK_IN_USE ? RESOURCE_IN_USE
					  : RESOURCE_UNSURE;
}

const struct resource_type resource_disk = {
	.name = "disk",
	.keys = keys,
	.own_size = sizeof(struct disk_own),
	.check = check,
	.lets_go = lets_go,
	.reserves = reserves,
	.need = need,
	.shared_disk = shared_disk,
	.begin = unblock_begin,
	.end = unblock_end,
	.stop_begins = unblock_wake,
	.run = run,
	.cannot = {"cannot run " DISK_PROGRAM, "cannot run " DISK_PROGRAM},
	.kill = resources_end_program,
	.look = look,
	.unheard = true,
	.mounts = true,
	.anywhere = names_one_disk,
	.judge = resources_judge_disk,
	.asked = true,
};
