/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a configuration needs of this machine. Looks at files. */
#include "config/internal.h"

#include "include/deciders.h"
#include "include/volume.h"

#include <errno.h>
#include <inttypes.h>
#include <linux/bpf.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

/* ---- the kernel ---- */

/* Whether this machine lets a BPF program in at all: the shortest one, which is attached to nothing
 * and gone at once. */
static int kernel_allowed(void)
{
	const struct bpf_insn program[] = {
		{.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = BPF_REG_0, .imm = 0},
		{.code = BPF_JMP | BPF_EXIT},
	};
	union bpf_attr attr = {
		.prog_type = BPF_PROG_TYPE_SCHED_CLS,
		.insn_cnt = sizeof program / sizeof *program,
		.insns = (uintptr_t)program,
		.license = (uintptr_t) "GPL",
	};
	long fd;

	if (geteuid() != 0)
		return 0; /* others are refused everywhere, which says nothing about the agent */
	fd = syscall(SYS_bpf, BPF_PROG_LOAD, &attr, sizeof attr);
	if (fd < 0)
		return -errno;
	(void)close((int)fd);
	return 0;
}

static void check_kernel(const struct config *config, struct config_report *report)
{
	bool needed = false;
	int r;

	for (uint16_t g = 0; g < config->n_groups; g++)
		needed |= config_group_needs_kernel(config, g);
	r = needed ? kernel_allowed() : 0;
	if (r < 0)
		config_report_warning(
			report, config_key_line(config, "kernel_support"),
			"cluster: this machine refuses BPF programs (%s). If it is a node, its "
			"floating IPs could be active on two nodes at once if holdfastd hangs. "
			"Allow BPF programs, or configure a watchdog",
			strerror(-r));
}

void config_check_quorum_device(const struct config *config, struct config_report *report)
{
	if (config_has_quorum_disk(config) && access(config->quorum_disk.device, F_OK) < 0)
		config_report_warning(
			report, config->quorum_disk.line,
			"quorum_disk: device = \"%.150s\" cannot be used on this machine: %s. "
			"Connect the disk. One that is connected, and was prepared on another "
			"node, gets its name when holdfastd starts",
			config->quorum_disk.device, strerror(errno));
}

/* The volume group of LVM may have been renamed. */
static bool is_in_group(const struct volume_config *volume, const char *group)
{
	char path[sizeof "/dev//hf-" + VOLUME_LVM_SIZE + 12];

	(void)snprintf(path, sizeof path, "/dev/%s/hf-%" PRIu32, group, volume->id);
	return access(path, F_OK) == 0;
}

void config_check_storage(const struct config *from, const struct config *to, uint8_t node,
			  struct config_report *report)
{
	const char *was = from->storage.volume_group, *is = to->storage.volume_group;

	if (!was || !is || strcmp(was, is) == 0)
		return;
	for (uint8_t i = 0; i < from->n_volumes; i++) {
		const struct volume_config *volume = &from->volumes[i];

		if ((node != NODE_NONE && !memchr(volume->nodes, node, volume->n_nodes)) ||
		    is_in_group(volume, is))
			continue;
		config_report_error(
			report, to->storage.line,
			"storage: volume_group = \"%s\" would hide the data of volume "
			"\"%s\", which are in volume group \"%s\". Keep that one; it can "
			"change when no volume is left",
			is, volume->name, was);
		return;
	}
}

void config_check_surroundings(const struct config *config, mode_t mode,
			       struct config_report *report)
{
	if (mode & (S_IWGRP | S_IWOTH))
		config_report_warning(
			report, 0,
			"other users can change this file, which names programs that run as root. "
			"Remove their right with chmod go-w");
	if (config->power_command)
		config_report_warning(
			report, 0,
			"agent: power_command = \"%.200s\" is run instead of power off and reboot, "
			"so the node keeps running. Remove power_command, which is only for tests",
			config->power_command);
	check_kernel(config, report);
	if (config->watchdog.device && access(config->watchdog.device, F_OK) < 0)
		config_report_warning(
			report, config->watchdog.line,
			"watchdog: device = \"%.200s\" cannot be used: %s. Load the driver of the "
			"watchdog, or softdog if the machine has none",
			config->watchdog.device, strerror(errno));
	for (enum config_section s = CONFIG_CLUSTER; s < CONFIG_SECTION_COUNT_; s++)
		config_check_fields(config, s, true, report);
	config_report_sort(report);
}
