/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What follows from fencing and watchdog of a configuration: for the core, between nodes, and when
 * another one is applied. What is refused: tests/golden/config. */

#include "include/config.h"
#include "config/internal.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FENCE "cluster = { name = \"c\"; takeover = \"fence\"; };\n"
#define LEASE "cluster = { name = \"c\"; };\n"
#define DEVICES                                                            \
	"fencing = { action = \"off\"; retries = 3; retry_wait = \"7s\"; " \
	"priority_delay = \"9s\"; devices = ( "                            \
	"{ name = \"a\"; agent = \"fence_x\"; timeout = \"11s\"; "         \
	"parameters = { ip = \"1\"; }; }, "                                \
	"{ name = \"b\"; agent = \"fence_x\"; parameters = { ip = \"2\"; }; } ); };\n"
#define STORAGE(word)                                                            \
	"fencing = { priority_delay = \"9s\"; devices = ( "                      \
	"{ name = \"a\"; agent = \"fence_x\"; parameters = { ip = \"1\"; }; }, " \
	"{ name = \"b\"; agent = \"fence_x\"; parameters = { ip = \"2\"; }; }, " \
	"{ name = \"s\"; agent = \"fence_y\"; cuts = \"" word "\"; } ); };\n"
#define NODES(fence1, fence2)                                                                \
	"nodes = ( { name = \"n1\"; links = [ \"10.0.0.1\" ]; fence_delay = \"2s\"; " fence1 \
	" }, { name = \"n2\"; links = [ \"10.0.0.2\" ]; " fence2 " } );\n"
#define N1	 "nodes = ( { name = \"n1\"; links = [ \"10.0.0.1\" ]; "
#define N2	 " }, { name = \"n2\"; links = [ \"10.0.0.2\" ]; "
#define N3	 " }, { name = \"n3\"; links = [ \"10.0.0.3\" ]; witness = true; } );\n"
#define LEVEL(d) "fence = ( { devices = \"" d "\"; } );"
#define THREE                                                      \
	"nodes = ( { name = \"n1\"; links = [ \"10.0.0.1\" ]; }, " \
	"{ name = \"n2\"; links = [ \"10.0.0.2\" ]; }, "           \
	"{ name = \"n3\"; links = [ \"10.0.0.3\" ]; } );\n"
#define PROGRAM(more)                                                           \
	"groups = ( { name = \"g\"; " more " resources = ( { type = \"exec\"; " \
	"name = \"r\"; start = [ \"/a\" ]; stop = [ \"/b\" ]; } ); } );\n"
#define ACCEPTED "accept_split_brain_risk = true;"
#define WATCHDOG(t) \
	"agent = { watchdog = { device = \"/dev/watchdog\"; timeout = \"" t "\"; }; };\n"
/* n3 holds nothing that others could take over */
#define ALONE(fence3)                                                                  \
	"nodes = ( { name = \"n1\"; links = [ \"10.0.0.1\" ]; " LEVEL(                 \
		"a") " }, "                                                            \
		     "{ name = \"n2\"; links = [ \"10.0.0.2\" ]; " LEVEL(              \
			     "b") " }, "                                               \
				  "{ name = \"n3\"; links = [ \"10.0.0.3\" ]; " fence3 \
				  " } );\n" PROGRAM("nodes = [ \"n1\", \"n2\" ];")
#define TIE FENCE DEVICES NODES(LEVEL("a"), LEVEL("b")) PROGRAM("")

static struct config_report report;

static struct config *load(const char *text)
{
	struct config *config = NULL;
	int r = config_load_text("test", text, &config, &report);

	if (r < 0)
		config_report_write(&report, "test", stderr);
	assert_int_equal(r, 0);
	return config;
}

static bool reported(const char *text)
{
	for (size_t i = 0; i < report.n; i++)
		if (strstr(report.problem[i].text, text))
			return true;
	return false;
}

TEST(core)
{
	struct core_config *core = calloc(1, sizeof *core);
	struct config *config = load(TIE);

	assert_non_null(core);
	config_to_core(config, 0, core);
	assert_true(core->fence_tie);
	assert_false(core->fence_reboot);
	assert_int_equal(core->takeover, TAKEOVER_FENCE);
	assert_int_equal(core->fence_retries, 3);
	assert_int_equal(core->fence_retry_wait_us, 7000000);
	assert_int_equal(core->fence_priority_us, 9000000);
	assert_int_equal(core->quorum_loss, FINAL_STOP_GROUP);
	assert_int_equal(core->nodes[0].n_fence_levels, 1);
	assert_int_equal(core->nodes[0].fence_timeout_us[0], 11000000);
	assert_int_equal(core->nodes[0].fence_delay_us, 2000000);
	assert_int_equal(core->nodes[1].fence_timeout_us[0], 20000000);
	config_free(config);
	/* a lease decides: no tie is broken, whatever there is */
	config = load("cluster = { name = \"c\"; on_quorum_loss = \"panic\"; };\n" DEVICES N1 LEVEL(
		"a") N2 LEVEL("b") N3);
	config_to_core(config, 0, core);
	assert_false(core->fence_tie);
	assert_int_equal(core->quorum_loss, FINAL_PANIC);
	config_free(config);
	free(core);
}

/* Rule X8 asks every node that hosts; one that nobody inherits from may go without a level. */
TEST(tie_needs_all)
{
	struct config *config;

	assert_int_equal(config_load_text("test", FENCE DEVICES NODES(LEVEL("a"), "") PROGRAM(""),
					  &config, &report),
			 -EINVAL);
	assert_true(reported("node \"n2\": without a fencing device"));
	assert_true(reported("two nodes have no majority"));
	config = load(FENCE DEVICES "nodes = ( { name = \"n1\"; links = [ \"10.0.0.1\" ]; " LEVEL(
		"a") " }, "
		     "{ name = \"n2\"; links = [ \"10.0.0.2\" ]; " LEVEL(
			     "b") " }, "
				  "{ name = \"n3\"; links = [ \"10.0.0.3\" ]; } );\n" PROGRAM(
					  "nodes = [ \"n1\", \"n2\" ];"));
	assert_false(config_fence_tie(config));
	config_free(config);
}

TEST(ties)
{
	struct config *config = load(TIE);

	assert_true(config_tie_possible(config));
	config->nodes[1].votes = 2;
	assert_false(config_tie_possible(config)); /* 1 + 2 */
	config->nodes[1].votes = 3;
	assert_false(config_tie_possible(config)); /* 1 + 3: even, and no halves */
	config->n_nodes = 3;
	config->nodes[2].votes = 2;
	assert_true(config_tie_possible(config)); /* 1 + 2 against 3 */
	config->n_nodes = 2;
	config_free(config);
}

/* Rule C3: what nodes must agree on, and what they may differ in. */
TEST(hashes)
{
	struct config *base = load(TIE), *other;

	other = load(FENCE "fencing = { devices = ( { name = \"a\"; agent = \"fence_y\"; }, "
			   "{ name = \"b\"; agent = \"fence_y\"; } ); };\n" NODES(
				   LEVEL("a:1"), LEVEL("b:2")) PROGRAM(""));
	assert_true(base->safety_hash == other->safety_hash);
	assert_true(base->hash != other->hash);
	config_free(other);
	config_free(base);
	/* the device of a watchdog is a node's own */
	base = load(LEASE WATCHDOG("2s") THREE PROGRAM(""));
	other = load("cluster = { name = \"c\"; lease_margin = \"4004ms\"; };\n"
		     "agent = { watchdog = { device = \"/dev/watchdog1\"; "
		     "timeout = \"1s\"; }; };\n" THREE PROGRAM(""));
	assert_true(base->hash == other->hash);
	assert_true(base->safety_hash == other->safety_hash);
	config_free(other);
	/* rule W3: the wait for those of others is not */
	other = load(LEASE WATCHDOG("3s") THREE PROGRAM(""));
	assert_true(base->safety_hash != other->safety_hash);
	config_free(other);
	config_free(base);
	base = load(LEASE WATCHDOG("2s") THREE PROGRAM(ACCEPTED));
	other = load(LEASE WATCHDOG("3s") THREE PROGRAM(ACCEPTED));
	assert_true(base->safety_hash == other->safety_hash);
	config_free(other);
	config_free(base);
}

TEST(margin)
{
	struct config *config = load(LEASE WATCHDOG("4s") THREE PROGRAM(""));

	assert_int_equal(config->timing.lease_margin_us, 8008000);
	assert_true(config_watchdog_enforces(config));
	assert_true(config_relies_on_watchdogs(config));
	assert_false(config_group_unenforced(config, 0));
	assert_true(config_group_needs_watchdog(config, 0));
	config->timing.lease_margin_us = 8007999;
	assert_false(config_watchdog_enforces(config));
	assert_true(config_group_unenforced(config, 0));
	config_free(config);
	config = load(FENCE WATCHDOG("4s") DEVICES NODES(LEVEL("a"), LEVEL("b")) PROGRAM(""));
	assert_int_equal(config->timing.lease_margin_us, 60000); /* nothing waits for it */
	assert_false(config_relies_on_watchdogs(config));
	assert_string_equal(config->fencing.devices[config_find(config, CONFIG_DEVICE, "b")].name,
			    "b");
	assert_int_equal(config_find(config, CONFIG_DEVICE, "z"), -ENOENT);
	config_free(config);
}

TEST(restart)
{
	static const struct {
		const char *from, *to, *expected;
	} rows[] = {
		{TIE, TIE, ""},
		{TIE,
		 FENCE "fencing = { action = \"reboot\"; priority_delay = \"5s\"; devices = ( "
		       "{ name = \"c\"; agent = \"fence_y\"; } ); };\n" NODES(
			       LEVEL("c:1"), LEVEL("c:2")) PROGRAM(""),
		 ""},
		{FENCE DEVICES ALONE(""), FENCE DEVICES ALONE(LEVEL("b:9")),
		 "fencing of equal halves: a node now has fencing devices, or has none\n"},
		{FENCE STORAGE("power") ALONE(LEVEL("s")),
		 FENCE STORAGE("storage") ALONE(LEVEL("s")),
		 "fencing of equal halves: a node now has fencing devices, or has none\n"
		 "fence of node n3: which levels cut off storage alone\n"},
		{LEASE WATCHDOG("2s") THREE PROGRAM(""), LEASE WATCHDOG("3s") THREE PROGRAM(""),
		 "lease_margin, which depends on the watchdogs\n"},
		{LEASE WATCHDOG("2s") THREE PROGRAM(ACCEPTED),
		 LEASE WATCHDOG("3s") THREE PROGRAM(ACCEPTED), ""},
		{LEASE WATCHDOG("2s") THREE PROGRAM(ACCEPTED),
		 LEASE WATCHDOG("2s") THREE PROGRAM(""),
		 "lease_margin, which depends on the watchdogs\n"},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct config *from, *to;
		char *text;

		from = load(rows[i].from);
		to = load(rows[i].to);
		text = config_restart_reasons(from, to, false);
		assert_string_equal(text, rows[i].expected);
		free(text);
		config_free(from);
		config_free(to);
	}
}

/* A process that goes on where the former one was can take it, with the devices and the margin
 * that come or go with it. */
TEST(other_takeover)
{
	struct config *fence = load(FENCE WATCHDOG("4s") DEVICES ALONE(""));
	struct config *lease = load(LEASE WATCHDOG("4s") THREE PROGRAM(""));
	struct config *storage = load(FENCE STORAGE("storage") ALONE(LEVEL("s")));
	const struct {
		const struct config *from, *to;
		bool regroups;
		const char *expected;
	} rows[] = {
		{lease, fence, false, "takeover of cluster\n"},
		{lease, fence, true, ""},
		{fence, lease, true, ""},
		{lease, storage, true, "fence of node n3: which levels cut off storage alone\n"},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		char *text = config_restart_reasons(rows[i].from, rows[i].to, rows[i].regroups);

		assert_string_equal(text, rows[i].expected);
		free(text);
	}
	config_free(fence);
	config_free(lease);
	config_free(storage);
}

TEST(differences)
{
	struct config *from = load(TIE);
	struct config *to = load(
		FENCE
		"fencing = { action = \"off\"; retries = 3; retry_wait = \"7s\"; devices = ( "
		"{ name = \"a\"; agent = \"fence_x\"; timeout = \"12s\"; "
		"parameters = { ip = \"1\"; }; }, "
		"{ name = \"c\"; agent = \"fence_x\"; } ); };\n" NODES(LEVEL("a"), LEVEL("c:4"))
			PROGRAM(""));
	char *text = config_differences(from, to);

	assert_string_equal(text, "fencing: priority_delay: \"9s\" -> \"5s\"\n"
				  "device a: timeout: \"11s\" -> \"12s\"\n"
				  "device b removed\n"
				  "device c added: agent = \"fence_x\"; cuts = \"power\"; "
				  "timeout = \"20s\"\n"
				  "fence level 1 of node n2: devices: [ \"b\" ] -> [ \"c:4\" ]\n");
	free(text);
	config_free(from);
	config_free(to);
}

/* X13: the addresses of whom only storage is taken from are ended by its lease. */
TEST(storage)
{
	struct config *power = load(FENCE STORAGE("power") ALONE(LEVEL("s")));
	struct config *storage = load(FENCE STORAGE("storage") ALONE(LEVEL("s")));

	assert_int_equal(config_storage_levels(power, 2), 0);
	assert_false(config_relies_on_leases(power));
	assert_int_equal(config_storage_levels(storage, 0), 0);
	assert_int_equal(config_storage_levels(storage, 2), 1);
	assert_true(config_relies_on_leases(storage));
	assert_true(config_fence_tie(power) && !config_fence_tie(storage));
	config_free(power);
	config_free(storage);
}

/* A server that is given a configuration keeps its watchdog, and says if the two do not fit. */
TEST(own_watchdog)
{
	struct config *own = load(LEASE WATCHDOG("4s") THREE PROGRAM(""));
	struct config *to = load(LEASE WATCHDOG("2s") THREE PROGRAM(""));
	struct config *bare = load(LEASE THREE PROGRAM(ACCEPTED));

	memset(&report, 0, sizeof report);
	config_check_own_watchdog(to, own, &report);
	assert_int_equal(report.errors, 1);
	assert_true(reported("lease_margin = \"4004ms\" must be at least \"8008ms\""));
	memset(&report, 0, sizeof report);
	config_check_own_watchdog(own, to, &report);
	assert_int_equal(report.errors, 0);
	config_check_own_watchdog(bare, bare, &report);
	assert_int_equal(report.errors, 0);
	config_check_own_watchdog(to, bare, &report);
	assert_int_equal(report.errors, 1);
	assert_true(reported("this node has none"));
	assert_int_equal(config_keep_own(to, own), 1);
	assert_int_equal(config_keep_own(to, own), 0);
	assert_int_equal(to->watchdog.timeout_us, 4000000);
	assert_int_equal(config_keep_own(to, bare), 1);
	assert_null(to->watchdog.device);
	config_free(own);
	config_free(to);
	config_free(bare);
}

#define UNIT(more, beside)                                                               \
	"groups = ( { name = \"db\"; resources = ( { type = \"systemd\"; name = \"u\"; " \
	"unit = \"u.service\"; isolate_on_quorum_loss = " more "; } ); } " beside " );\n"
#define OTHER(more, resource) ", { name = \"b\"; " more " resources = ( { " resource " } ); }"
#define SCRIPT		      "type = \"exec\"; name = \"s\"; start = [\"/a\"]; stop = [\"/b\"];"
#define MOUNT(device) \
	"type = \"disk\"; name = \"d\"; device = \"" device "\"; mount_point = \"/srv\";"
/* two nodes that may both have a lease */
#define ARBITER                                                                             \
	"cluster = { name = \"c\"; arbiter = \"10.0.0.9\"; };\nnodes = ( { name = \"n1\"; " \
	"links = [ \"10.0.0.1\" ]; }, { name = \"n2\"; links = [ \"10.0.0.2\" ]; } );\n"    \
	"groups = ( { name = \"db\"; accept_split_brain_risk = true; resources = ( "        \
	"{ type = \"systemd\"; name = \"u\"; unit = \"u.service\"; "                        \
	"isolate_on_quorum_loss = true; }, "                                                \
	"{ type = \"fip\"; name = \"ip\"; address = \"10.0.0.7/24\"; } ); } );\n"

/* Rule K18: nobody waits for a watchdog that no group needs. */
TEST(isolated)
{
	static const struct {
		const char *text;
		bool waits, needs; /* for watchdogs; the one of this node for group "db" */
	} cases[] = {
		{LEASE WATCHDOG("4s") THREE UNIT("true", ""), false, false},
		{LEASE WATCHDOG("4s") THREE UNIT("false", ""), true, true},
		{LEASE WATCHDOG("4s") THREE UNIT("true", OTHER("", SCRIPT)), true, false},
		/* whose risk is accepted has none with a watchdog */
		{LEASE WATCHDOG("4s") THREE UNIT("true", OTHER(ACCEPTED, SCRIPT)), true, false},
		{LEASE WATCHDOG("4s") THREE UNIT("true", OTHER("nodes = \"n1\";", SCRIPT)), false,
		 false},
		{LEASE WATCHDOG("4s")
			 THREE UNIT("true", OTHER("", MOUNT("/dev/holdfast/volume/v"))),
		 false, false},
		{LEASE WATCHDOG("4s") THREE UNIT("true", OTHER("", MOUNT("/dev/sdb1"))), true,
		 false},
		{WATCHDOG("4s") ARBITER, true, false},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct config *config = load(cases[i].text);

		if (config_waits_for_watchdogs(config) != cases[i].waits ||
		    config_group_needs_watchdog(config, 0) != cases[i].needs)
			fail_msg("case %zu", i);
		assert_int_equal(config->timing.lease_margin_us > 8000000, cases[i].waits);
		assert_int_equal(config_watchdog_enforces(config), cases[i].waits);
		config_free(config);
	}
}

TEST(secret_names)
{
	static const char *const secret[] = {
		"password", "passwd",	  "snmp_priv_passwd", "passphrase", "Community", "api_key",
		"apikey",   "secret_key", "hexadecimal_kg",   "k_g",	    "apitoken"};
	static const char *const plain[] = {
		"ip",	      "key",	       "key_value", "password_file", "plug",
		"token_file", "passwd_script", "username",  "identity_file"};

	for (size_t i = 0; i < sizeof secret / sizeof *secret; i++)
		assert_true(config_names_secret(secret[i], strlen(secret[i])));
	for (size_t i = 0; i < sizeof plain / sizeof *plain; i++)
		assert_false(config_names_secret(plain[i], strlen(plain[i])));
}

/* What is missing or open on this machine is said, and does not stop it. */
TEST(here)
{
	char file[] = "/tmp/test_config_fence.XXXXXX", text[512];
	int fd = mkstemp(file);
	struct config *config;

	assert_true(fd >= 0);
	(void)close(fd);
	(void)snprintf(text, sizeof text,
		       LEASE THREE
		       "fencing = { devices = ( { name = \"a\"; agent = \"/bin/true\"; "
		       "secrets = { password = \"%s\"; x = \"/none/such\"; y = \"/\"; }; }, "
		       "{ name = \"b\"; agent = \"fence_none_such\"; } ); };\n",
		       file);
	config = load(text);
	assert_int_equal(chmod(file, 0640), 0);
	memset(&report, 0, sizeof report);
	config_check_surroundings(config, 0600, &report);
	assert_int_equal(report.errors, 0);
	assert_int_equal(report.n, 4);
	assert_true(reported("other users can read"));
	assert_true(reported("/none/such: No such file"));
	assert_true(reported("not a regular file"));
	assert_true(reported("agent = \"fence_none_such\" cannot be executed on this machine"));
	assert_int_equal(chmod(file, 0600), 0);
	memset(&report, 0, sizeof report);
	config_check_surroundings(config, 0600, &report);
	assert_int_equal(reported("other users can read"), geteuid() != 0);
	config_free(config);
	(void)unlink(file);
}
