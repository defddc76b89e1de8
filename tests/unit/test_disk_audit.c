/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the audit of the storage stack against a fake sysfs tree and fake tools. The output of the
 * tools is that of multipath-tools 0.9.4 and LVM 2.03.16.
 */
#include "disk/scsi/audit.h"
#include "disk/scsi/sysfs.h"
#include "include/disk_audit.h"
#include "tests/unit/test.h"
#include "lib/util/address.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SECOND 1000000ULL

static char root[32], findings[8192];
static unsigned int proposed_s;

/* Map "lun" (dm-0) has the iSCSI paths sda and sdb, and holds the logical volume dm-2. Map "fc"
 * (dm-1) has the Fibre Channel paths sdc and sdd. vda is a local disk. */
static const char tree[] =
	"mkdir -p bin dev/mapper dev/san sys/class/block; cd sys\n"
	"put() { mkdir -p ${1%/*}; echo $2 >$1; }\n"
	"block() { mkdir -p devices/$1; ln -s ../../devices/$1 class/block/\n"
	"  : >../dev/${1##*/}; }\n"
	"path() { block $1/block/$2; ln -s ../.. devices/$1/block/$2/device\n"
	"  put devices/$1/timeout 30; put devices/$1/wwid naa.$3\n"
	"  put class/block/$2/holders/$3; put class/block/$3/slaves/$2; }\n"
	"dm() { block virtual/$1; put class/block/$1/dm/uuid $2; put class/block/$1/dm/name $3\n"
	"  ln -s ../$1 ../dev/mapper/$3; }\n"
	"dm dm-0 mpath-36001 lun; dm dm-1 mpath-36002 fc; dm dm-2 LVM-x san-data\n"
	"put class/block/dm-2/slaves/dm-0; ln -s ../dm-2 ../dev/san/data; block virtual/vda\n"
	"path host0/session1/0 sda dm-0; path host1/session2/0 sdb dm-0\n"
	"path host2/rport-2:0-1/0 sdc dm-1; path host2/rport-2:0-2/0 sdd dm-1\n"
	"block host1/session2/0/block/sdb/sdb1; put class/block/sdb1/partition 1\n"
	"for i in 1 2; do put class/iscsi_session/session$i/recovery_tmo 5\n"
	"  put class/iscsi_connection/connection$i:0/recv_tmo 5\n"
	"  put class/iscsi_connection/connection$i:0/ping_tmo 5\n"
	"  put class/fc_remote_ports/rport-2:0-$i/fast_io_fail_tmo 5\n"
	"  put class/fc_remote_ports/rport-2:0-$i/dev_loss_tmo 600; done; cd ..\n"
	"tool() { printf '#!/bin/sh\\ncd %s\\n%s\\n' $PWD \"$2\" >bin/$1; chmod +x bin/$1; }\n"
	"tool multipathd 'exec cat multipathd.$2'; tool multipath 'exec cat files'\n"
	"tool lvmconfig 'exec cat list'; tool vgs '[ $1 = --readonly ] && exec cat vgs'\n"
	"tool lvs '[ $1 = --readonly ] && exec cat lvs.$6'\n"
	"printf 'dm-0|12 chk\\ndm-1|12 chk\\n' >multipathd.maps\n"
	"printf 'defaults {\\n\\tpolling_interval 5\\n\\treservation_key \"file\"\\n}\\n' >files\n"
	"cp files multipathd.config; echo '  /dev/mapper/lun' >vgs\n"
	"echo '  data|enabled|' >lvs.lv_name,lv_autoactivation,vg_autoactivation\n";

static void run_script(const char *script)
{
	char command[4096];

	(void)snprintf(command, sizeof command, "set -e; cd %s\n%s", root, script);
	assert_int_equal(system(command), 0);
}

static int setup(void **)
{
	char path[64];

	strcpy(root, "/tmp/hf-audit-XXXXXX");
	assert_non_null(mkdtemp(root));
	(void)snprintf(path, sizeof path, "%s/bin:/usr/bin:/bin", root);
	assert_int_equal(setenv("PATH", path, 1), 0);
	run_script(tree);
	return 0;
}

static int teardown(void **)
{
	run_script("rm -r \"$PWD\"");
	return 0;
}

static void collect_finding(enum disk_finding kind, const char *text, void *)
{
	size_t n = strlen(findings);

	/* Together with its prefixes, the finding must fit into a problem text of 400 bytes. */
	assert_in_range(strlen(text), 1, 325);
	(void)snprintf(findings + n, sizeof findings - n, "%c %s\n", (char)kind, text);
}

static void run_audit(struct audit a)
{
	sysfs_root = root;
	a.report = collect_finding;
	a.tool_limit_us = a.tool_limit_us ?: 120 * SECOND;
	findings[0] = '\0';
	proposed_s = audit_storage_stack(&a);
}

#define AUDIT(...) run_audit((struct audit){.device = __VA_ARGS__})

/* Checks that there is exactly one finding, and that it has this kind and contains both texts. */
static void expect_single_finding(enum disk_finding kind, const char *problem, const char *fix)
{
	if (findings[0] != (char)kind || !strstr(findings, problem) || !strstr(findings, fix) ||
	    strchr(findings, '\n')[1])
		fail_msg("expected %c, \"%s\" and \"%s\", but found:\n%s", kind, problem, fix,
			 findings);
}

TEST(device_name_findings, setup, teardown)
{
	AUDIT("/dev/mapper/lun", .reservation = true);
	assert_string_equal(findings, "");
	AUDIT("/dev/vda", .quorum = true, .timeout_us = SECOND);
	assert_string_equal(findings, "");
	assert_int_equal(proposed_s, 5);
	AUDIT("/dev/sda");
	expect_single_finding(DISK_FINDING_UNUSABLE, "only one path", "Use /dev/mapper/lun");
	run_script("ln -s sdb1 dev/by-path");
	AUDIT("/dev/by-path");
	expect_single_finding(DISK_FINDING_UNUSABLE, "/dev/by-path uses sdb",
			      "Use /dev/mapper/lun");
	AUDIT("/dev/sdc", .quorum = true);
	expect_single_finding(DISK_FINDING_UNUSABLE, "only one path", "Use /dev/mapper/fc");
	AUDIT("/dev/sdz");
	expect_single_finding(DISK_FINDING_MISSING, "/dev/sdz does not exist", "Correct the name");
	AUDIT("/dev/mapper");
	expect_single_finding(DISK_FINDING_UNUSABLE, "not a block device", "lsblk");
	AUDIT("/dev/dm-0");
	expect_single_finding(DISK_FINDING_ADVICE, "different LUN", "dm-uuid-mpath-36001");
	run_script("rm sys/class/block/dm-0/slaves/sdb sys/class/block/sdb/holders/dm-0");
	AUDIT("/dev/mapper/lun");
	expect_single_finding(DISK_FINDING_ADVICE, "map lun has only one path",
			      "multipath -ll lun");
	AUDIT("/dev/sdb");
	expect_single_finding(DISK_FINDING_ADVICE, "one of 2 paths", "multipath -a /dev/sdb");
}

TEST(path_timeout_findings, setup, teardown)
{
	AUDIT("/dev/mapper/lun", .quorum = true, .timeout_us = 49 * SECOND);
	expect_single_finding(DISK_FINDING_ADVICE, "stalls I/O for 15 s", "Set timeout = \"60s\"");
	AUDIT("/dev/mapper/lun", .quorum = true, .timeout_us = 50 * SECOND);
	assert_string_equal(findings, "");
	assert_int_equal(proposed_s, 60);
	AUDIT("/dev/mapper/fc", .quorum = true, .timeout_us = 5 * SECOND);
	expect_single_finding(DISK_FINDING_ADVICE, "stalls I/O for 5 s", "Set timeout = \"25s\"");

	run_script("echo off >sys/class/fc_remote_ports/rport-2:0-2/fast_io_fail_tmo");
	AUDIT("/dev/mapper/fc");
	expect_single_finding(DISK_FINDING_ADVICE,
			      "Fibre Channel path sdd of map fc fails, I/O stalls for 600 s",
			      "fast_io_fail_tmo 5");
	run_script("echo 2147483647 >sys/class/fc_remote_ports/rport-2:0-2/dev_loss_tmo");
	AUDIT("/dev/mapper/fc", .quorum = true, .timeout_us = 600 * SECOND);
	assert_non_null(strstr(findings, "indefinitely, and the last remaining node"));
	assert_int_equal(proposed_s, 600);

	run_script("echo 120 >sys/class/iscsi_session/session1/recovery_tmo");
	AUDIT("/dev/mapper/lun");
	expect_single_finding(DISK_FINDING_ADVICE,
			      "iSCSI path sda of map lun fails, I/O stalls for 130 s",
			      "fast_io_fail_tmo 5");
	run_script("echo 5 >sys/class/iscsi_session/session1/recovery_tmo\n"
		   "echo 0 >sys/class/iscsi_connection/connection2:0/recv_tmo");
	AUDIT("/dev/mapper/lun");
	expect_single_finding(DISK_FINDING_ADVICE, "path sdb of map lun fails, I/O stalls for 35 s",
			      "noop_out_interval");
}

TEST(multipath_settings, setup, teardown)
{
	run_script("printf 'dm-10|off\\ndm-0|on\\ndm-1|off\\n' >multipathd.maps");
	AUDIT("/dev/mapper/lun");
	expect_single_finding(DISK_FINDING_ADVICE, "map lun queues I/O without limit",
			      "no_path_retry 12");
	AUDIT("/dev/mapper/fc");
	expect_single_finding(DISK_FINDING_ADVICE, "map fc fails I/O as soon as",
			      "no_path_retry 12");
	run_script("echo 'dm-0|12 chk' >multipathd.maps");
	AUDIT("/dev/mapper/lun", .timeout_us = 30 * SECOND);
	expect_single_finding(DISK_FINDING_ADVICE, "for 60 s when it has no path",
			      "no_path_retry 3");
	AUDIT("/dev/mapper/fc", .reservation = true);
	expect_single_finding(DISK_FINDING_NOT_READY, "does not manage map fc",
			      "multipath -a 36002");

	run_script(
		"printf 'multipaths {\\n multipath {\\n reservation_key 0x1\\n wwid \"36002\"\\n "
		"}\\n"
		"}\\n' >>files");
	AUDIT("/dev/mapper/lun", .reservation = true);
	assert_string_equal(findings, "");
	run_script("sed -i s/36002/36001/ files");
	AUDIT("/dev/mapper/lun", .reservation = true);
	expect_single_finding(DISK_FINDING_NOT_READY, "a fixed reservation_key",
			      "multipaths section");
	run_script("cp multipathd.config files; sed -i 's/reservation_key/# &/' multipathd.config");
	AUDIT("/dev/mapper/lun", .reservation = true);
	expect_single_finding(DISK_FINDING_NOT_READY, "has not loaded", "multipathd reconfigure");
	run_script("cp files good; cp multipathd.config files");
	AUDIT("/dev/mapper/lun", .reservation = true);
	expect_single_finding(DISK_FINDING_NOT_READY, "no reservation_key", "defaults section");
	AUDIT("/dev/mapper/lun");
	assert_string_equal(findings, "");

	run_script("cp good files; rm multipathd.maps");
	AUDIT("/dev/mapper/lun", .reservation = true);
	expect_single_finding(DISK_FINDING_NOT_READY, "multipathd is not responding", "systemctl");
}

#define LVS "lvs.lv_name,lv_autoactivation,vg_autoactivation"

TEST(logical_volumes, setup, teardown)
{
	AUDIT("/dev/san/data", .lvm = true);
	assert_string_equal(findings, "");
	AUDIT("/dev/san/data");
	expect_single_finding(DISK_FINDING_ADVICE, "stays active on every node", "lvm = true");
	AUDIT("/dev/san/dat", .lvm = true);
	expect_single_finding(DISK_FINDING_MISSING, "no logical volume dat", "lvs san");
	run_script("printf '  a-b|enabled|enabled\\n  data|enabled|enabled\\n' >" LVS);
	AUDIT("/dev/mapper/my--san-a--b", .lvm = true);
	expect_single_finding(DISK_FINDING_ADVICE, "autoactivation",
			      "vgchange --setautoactivation n my-san");
	run_script("echo 'auto_activation_volume_list=[\"root\",\"san2\"]' >list");
	AUDIT("/dev/san/data", .lvm = true);
	assert_string_equal(findings, "");
	run_script("echo 'auto_activation_volume_list=\"san/data\"' >list; rm " LVS
		   "; echo '  data' >lvs.lv_name");
	AUDIT("/dev/san/data", .lvm = true);
	expect_single_finding(DISK_FINDING_ADVICE, "autoactivation", "lvm.conf");

	run_script("echo 'auto_activation_volume_list=[]' >list; echo '  /dev/sdc' >>vgs");
	AUDIT("/dev/san/data", .lvm = true);
	expect_single_finding(DISK_FINDING_UNUSABLE, "uses sdc", "/dev/mapper/fc");
	run_script("echo '  [unknown]' >vgs");
	AUDIT("/dev/san/data", .lvm = true);
	expect_single_finding(DISK_FINDING_NOT_READY, "physical volume of volume group san", "pvs");
	run_script("rm vgs");
	AUDIT("/dev/san/data", .lvm = true);
	expect_single_finding(DISK_FINDING_MISSING, "volume group san", "vgs");
}

TEST(lvm_refusals_are_explained, setup, teardown)
{
	/* On the node whose system ID the volume group has, LVM does not complain. */
	run_script("echo '  n1       ' >id; sed -i '2a [ $2 = --foreign ] && exec cat id' bin/vgs");
	AUDIT("/dev/san/data", .lvm = true);
	expect_single_finding(DISK_FINDING_ADVICE, "system ID n1", "vgchange --systemid '' san");

	run_script("sed -i '3a [ ! -e refusal ] || { cat refusal >&2; exit 5; }' bin/vgs\n"
		   "echo '  Cannot access VG san with system ID n1 with local system ID n2.' "
		   ">refusal");
	AUDIT("/dev/san/data", .lvm = true);
	expect_single_finding(DISK_FINDING_NOT_READY, "system ID n1", "vgchange --systemid '' san");

	run_script("rm id; printf '  WARNING: x\\n  Cannot access VG san with lock type dlm.\\n' "
		   ">refusal");
	AUDIT("/dev/san/data", .lvm = true);
	expect_single_finding(DISK_FINDING_MISSING,
			      "(LVM: Cannot access VG san with lock type dlm.)", "vgs");

	run_script("rm refusal; sed -i '2a echo \"  Volume group san is exported\" >&2; exit 5' "
		   "bin/lvs");
	AUDIT("/dev/san/data", .lvm = true);
	expect_single_finding(DISK_FINDING_UNKNOWN, "Volume group san is exported", "lvs san");
}

/*
 * The audit times out if the tools never return, as happens when LVM reads a multipath map that
 * queues I/O.
 */
TEST(hanging_tools_time_out, setup, teardown)
{
	run_script("rm vgs multipathd.maps; mkfifo vgs multipathd.maps");
	AUDIT("/dev/san/data", .lvm = true, .tool_limit_us = SECOND / 10);
	expect_single_finding(DISK_FINDING_UNKNOWN, "LVM is not responding", "multipath -ll");
	AUDIT("/dev/mapper/lun", .tool_limit_us = SECOND / 10);
	expect_single_finding(DISK_FINDING_ADVICE, "multipathd is not responding", "systemctl");
}

static struct config *load_disk_config(const char *nodes, const char *keys)
{
	static struct config_report report;
	struct config *config = NULL;
	char text[1024];

	(void)snprintf(
		text, sizeof text,
		"cluster = { name = \"node-c\"; };\n"
		"nodes = ( { name = \"node-a\"; links = [ \"203.0.113.1\" ]; },\n"
		"  { name = \"node-b\"; links = [ \"203.0.113.2\" ]; },\n"
		"  { name = \"node-c\"; links = [ \"203.0.113.3\" ]; } );\n"
		"groups = ( { name = \"g\"; nodes = [ %s ]; accept_split_brain_risk = true;\n"
		"  resources = ( { type = \"disk\"; name = \"d\"; mount_point = \"/srv/d\";\n"
		"    %s } ); } );\n",
		nodes, keys);
	assert_int_equal(config_load_text("test", text, &config, &report), 0);
	return config;
}

/* A node whose storage is broken must not block a change that does not concern that storage. */
TEST(apply_checks_only_changed_disks)
{
	static const struct {
		const char *nodes, *keys, *node, *list;
	} cases[] = {
		{"\"node-a\", \"node-b\"", "device = \"/dev/v/x\"; stop_timeout = \"1m\";",
		 "node-a", ""},
		{"\"node-a\", \"node-b\"", "device = \"/dev/v/y\";", "node-a", ",0"},
		{"\"node-a\", \"node-b\"", "device = \"/dev/v/y\";", "node-c", ""},
		{"\"node-a\", \"node-b\"", "device = \"/dev/v/x\"; reservation = true;", "node-b",
		 ",0"},
		{"\"node-a\", \"node-b\"", "device = \"/dev/v/x\"; lvm = true;", "node-b", ",0"},
		{"\"node-a\", \"node-c\"", "device = \"/dev/v/x\";", "node-c", ",0"},
		{"\"node-a\", \"node-c\"", "device = \"/dev/v/x\";", "node-a", ""},
	};
	struct config *from = load_disk_config("\"node-a\", \"node-b\"", "device = \"/dev/v/x\";");
	char list[DISK_AUDIT_LIST_SIZE];

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct config *to = load_disk_config(cases[i].nodes, cases[i].keys);

		disk_audit_list_changes(from, to, cases[i].node, list);
		assert_string_equal(list, cases[i].list);
		(void)config_free(to);
	}
	(void)config_free(from);
}

TEST(disk_is_checked_again_when_it_loses_its_protection)
{
	static const char nodes[] = "\"node-a\", \"node-b\"";
	struct config *from = load_disk_config(nodes, "device = \"/dev/x\"; reservation = true;");
	struct config *to = load_disk_config(nodes, "device = \"/dev/x\";");
	char list[DISK_AUDIT_LIST_SIZE];

	from->takeover = to->takeover = TAKEOVER_LEASE;
	from->groups[0].accept_split_brain_risk = to->groups[0].accept_split_brain_risk = false;
	assert_false(config_is_disk_exposed(from, from->resources));
	assert_true(config_is_disk_exposed(to, to->resources));
	disk_audit_list_changes(from, to, "node-a", list);
	assert_string_equal(list, ",0");
	disk_audit_list_changes(to, to, "node-a", list);
	assert_string_equal(list, "");
	to->takeover = TAKEOVER_FENCE;
	assert_false(config_is_disk_exposed(to, to->resources));
	(void)config_free(from);
	(void)config_free(to);
}

/*
 * Each kind of finding gets the right severity. The auditor program is looked up next to the
 * running program, so this test runs a copy of itself next to a fake auditor, which reports one
 * finding of each kind.
 */
TEST(severities, setup, teardown)
{
	static struct config_report report;
	struct config *config;
	char command[1024];

	if (!getenv("HF_AUDIT_COPY")) {
		(void)snprintf(
			command, sizeof command,
			"cp '%s' bin/copy\n"
			"printf '#!/bin/sh\\nprintf \"%%%%s text\\\\n\" a \"?\" n m u' "
			">bin/holdfast-disk\n"
			"chmod +x bin/holdfast-disk\n"
			"HF_AUDIT_COPY=1 bin/copy '*severities' >log 2>&1 || { cat log; false; }",
			tests_program_path());
		run_script(command);
		return;
	}
	config = load_disk_config("\"node-a\", \"node-b\"", "device = \"/dev/x\";");
	disk_audit_changes(config, "4", &report);
	assert_int_equal(report.n, 0);
	disk_audit_changes(config, "4,0", &report);
	assert_int_equal(report.n, 5);
	assert_int_equal(report.errors, 4);
	assert_true(report.problem[0].warning);

	report = (struct config_report){0};
	/* Audit as on a machine that is not a cluster node. */
	disk_audit_all(config, true, &report);
	assert_int_equal(report.n, 5);
	assert_int_equal(report.errors, 0);

	report = (struct config_report){0};
	assert_true(address_parse("127.0.0.1", &config->nodes[1].link[0]) >= 0);
	disk_audit_all(config, true, &report);
	assert_int_equal(report.errors, 2);
	assert_false(report.problem[3].warning || report.problem[4].warning);

	report = (struct config_report){0};
	disk_audit_all(config, false, &report); /* an unusable device is still an error */
	assert_int_equal(report.errors, 1);
	(void)config_free(config);
}
