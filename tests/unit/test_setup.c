/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the building blocks of cluster creation: join codes, link selection and the generated
 * configuration.
 */
#include "lib/varlink/internal.h"
#include "include/config.h"
#include "cli/setup/internal.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

#include <errno.h>
#include <stdarg.h>
#include <string.h>
#include <sys/socket.h>

TEST(join_code_format_and_key)
{
	char code[CODE_SIZE], again[CODE_SIZE];
	uint8_t key[PROXY_SECRET_BYTES], other[PROXY_SECRET_BYTES];

	join_code_format(0x123456789abcdefULL, code);
	assert_int_equal(strlen(code), CODE_SIZE - 1);
	assert_int_equal(join_code_parse(code, again), 0);
	assert_string_equal(code, again);
	assert_int_equal(join_code_parse(" K7QMX2VD9AHR", again), 0);
	assert_string_equal(again, "k7qm-x2vd-9ahr");
	assert_int_equal(join_code_parse("O0il-x2vd-9ahr", again), 0);
	assert_string_equal(again, "0011-x2vd-9ahr");
	assert_int_equal(join_code_parse("k7qm-x2vd-9ah", again), -EINVAL);
	assert_int_equal(join_code_parse("k7qm-x2vd-9ahrr", again), -EINVAL);
	assert_int_equal(join_code_parse("k7qm-x2vd-9ah!", again), -EINVAL);
	join_code_derive_key("k7qm-x2vd-9ahr", key);
	join_code_derive_key("k7qm-x2vd-9ahs", other);
	assert_memory_not_equal(key, other, sizeof key);
}

/*
 * Fills in a machine with its name and addresses. `addresses` has the form "eth0=10.0.0.1/24 ...".
 */
static void set_machine(struct machine *m, const char *name, const char *addresses)
{
	int n = 0;
	unsigned int prefix;

	*m = (struct machine){0};
	(void)snprintf(m->name, sizeof m->name, "%s", name);
	while (sscanf(addresses, " %15[^=]=%45[^/]/%u%n", m->address[m->n_addresses].interface,
		      m->address[m->n_addresses].text, &prefix, &n) == 3) {
		m->address[m->n_addresses++].prefix = (uint8_t)prefix;
		addresses += n;
	}
}

static struct cluster_plan plan;

static const char *plan_and_format_links(const char *first, const char *second, const char *here,
					 const char *there)
{
	static char text[256];

	plan = (struct cluster_plan){.cluster = "front", .n_nodes = 2};
	set_machine(&plan.node[0], "n1", first);
	set_machine(&plan.node[1], "n2", second);
	(void)snprintf(plan.node[1].local_address, sizeof plan.node[1].local_address, "%s", here);
	(void)snprintf(plan.node[1].remote_address, sizeof plan.node[1].remote_address, "%s",
		       there);
	text[0] = '\0';
	if (plan_choose_links(&plan) < 0)
		return "none";
	for (uint8_t k = 0; k < plan.n_links; k++)
		(void)snprintf(text + strlen(text), sizeof text - strlen(text), "%s%s-%s",
			       k ? " " : "", plan_get_link_address(&plan, 0, k),
			       plan_get_link_address(&plan, 1, k));
	return text;
}

TEST(heartbeat_link_selection)
{
	assert_string_equal(plan_and_format_links("a=10.0.0.1/24 b=10.1.0.1/24",
						  "x=10.0.0.2/24 y=10.1.0.2/24", "10.0.0.1",
						  "10.0.0.2"),
			    "10.0.0.1-10.0.0.2 10.1.0.1-10.1.0.2");
	/* The link over which the node joined comes first. */
	assert_string_equal(plan_and_format_links("a=10.0.0.1/24 b=10.1.0.1/24",
						  "x=10.0.0.2/24 y=10.1.0.2/24", "10.1.0.1",
						  "10.1.0.2"),
			    "10.1.0.1-10.1.0.2 10.0.0.1-10.0.0.2");
	/*
	 * A second address on the same interface, and a container bridge present on both nodes, are
	 * skipped.
	 */
	assert_string_equal(
		plan_and_format_links("a=10.0.0.1/24 docker0=172.17.0.1/16 a=fd00::1/64",
				      "a=10.0.0.2/24 docker0=172.17.0.1/16 a=fd00::2/64",
				      "10.0.0.1", "10.0.0.2"),
		"10.0.0.1-10.0.0.2");
	/* The nodes are in different subnets, connected by a router. */
	assert_string_equal(
		plan_and_format_links("a=10.0.0.1/32", "a=10.9.0.2/32", "10.0.0.1", "10.9.0.2"),
		"10.0.0.1-10.9.0.2");
	assert_string_equal(
		plan_and_format_links("a=10.0.0.1/24", "a=10.9.0.2/24", "10.0.0.1", "192.0.2.1"),
		"none");
	assert_string_equal(plan_and_format_links("a=10.0.0.1/24 b=10.1.0.129/25",
						  "a=10.0.0.2/24 b=10.1.0.3/25", "10.0.0.1",
						  "10.0.0.2"),
			    "10.0.0.1-10.0.0.2");
}

TEST(links_on_one_device)
{
	json_t *json;

	(void)plan_and_format_links("a=10.0.0.1/24 b=10.1.0.1/24 c=10.2.0.1/24",
				    "bond0=10.0.0.2/24 bond0.10=10.1.0.2/24 c=10.2.0.2/24",
				    "10.0.0.1", "10.0.0.2");
	assert_int_equal(plan.n_links, 3);
	assert_string_equal(plan.skipped, "");

	/*
	 * During `holdfast join`, the second machine reports that two of its addresses use the same
	 * network device.
	 */
	plan.node[1].address[0].shares = plan.node[1].address[1].shares = 0x3;
	json = machine_to_json(&plan.node[1]);
	assert_int_equal(machine_from_json(json, &plan.node[1]), 0);
	json_decref(json);
	assert_int_equal(plan_choose_links(&plan), 0);
	assert_int_equal(plan.n_links, 2);
	assert_string_equal(plan_get_link_address(&plan, 1, 1), "10.2.0.2");
	assert_non_null(strstr(plan.skipped, "bond0.10 of n2"));
}

/* The generated configuration is accepted and matches the plan. */
TEST(generated_config_is_valid)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	struct config *config = NULL;
	char *text;

	(void)plan_and_format_links("a=10.0.0.1/24 b=10.1.0.1/24", "a=10.0.0.2/24 b=10.1.0.2/24",
				    "10.0.0.1", "10.0.0.2");
	(void)snprintf(plan.address, sizeof plan.address, "10.0.0.100/24");
	(void)snprintf(plan.arbiter, sizeof plan.arbiter, "10.0.0.254");
	plan.arbiter_is_fast = true;
	text = plan_format_config(&plan);
	assert_int_equal(config_load_text("plan", text, &config, report), 0);
	assert_int_equal(report->n, 0);
	assert_true(config_has_arbiter(config));
	assert_int_equal(config->timing.detection_us, 240 * 1000);
	assert_int_equal(config->n_links, 2);
	config = config_free(config);
	free(text);

	plan_drop_link(&plan, 0);
	plan.arbiter[0] = '\0';
	plan.fence = true;
	for (uint8_t n = 0; n < 2; n++)
		plan.node[n].bmc = (struct bmc){.ip = "10.9.0.1", .username = "ha"};
	plan.node[1].bmc = (struct bmc){.ip = "10.9.0.2",
					.username = "ha",
					.protocol = "redfish",
					.system = "/s/2",
					.pin = "sha256//a"};
	text = plan_format_config(&plan);
	assert_int_equal(config_load_text("plan", text, &config, report), 0);
	assert_int_equal(config->takeover, TAKEOVER_FENCE);
	assert_int_equal(config->nodes[1].n_fence_levels, 1);
	assert_string_equal(config->fencing.devices[0].agent, "fence_holdfast_ipmi");
	assert_string_equal(config->fencing.devices[1].agent, "fence_holdfast_redfish");
	assert_non_null(strstr(text, "systems_uri = \"/s/2\";"));
	config = config_free(config);
	free(text);
}

TEST(lease_replaces_fencing_only_on_physical_machines_with_a_majority)
{
	plan = (struct cluster_plan){.fence = true, .n_nodes = 2};
	plan.node[0].is_physical = plan.node[1].is_physical = true;
	assert_true(plan_takes_over_by_fencing(&plan));
	plan.node[plan.n_nodes++].witness = true;
	assert_false(plan_takes_over_by_fencing(&plan));
	plan.node[1].is_physical = false;
	assert_true(plan_takes_over_by_fencing(&plan));
}

static int settle_second_bmc(const char *ip, const char *uuid, const char *serial)
{
	struct bmc *bmc = &plan.node[1].bmc;
	char errmsg[SETUP_ERRMSG_SIZE];

	(void)snprintf(bmc->ip, sizeof bmc->ip, "%s", ip);
	(void)snprintf(bmc->uuid, sizeof bmc->uuid, "%s", uuid);
	(void)snprintf(bmc->serial, sizeof bmc->serial, "%s", serial);
	return protection_settle_identity(&(struct setup_options){0}, &plan, 1, errmsg);
}

TEST(unattended_setup_refuses_only_a_bmc_that_is_certainly_wrong)
{
	static const char first[] = "00112233445566778899aabbccddeeff",
			  second[] = "a0a1a2a3b0b1c0c1d0d1e0e1e2e3e4e5",
			  odd[] = "31303735002590a1b2c3000000000000";

	plan = (struct cluster_plan){.n_nodes = 2, .node = {{.bmc.ip = "bmc1"}}};
	plan.node[0].identity = fence_identity_parse(first, "S-1", "");
	plan.node[1].identity = fence_identity_parse(second, "S-2", "");
	assert_int_equal(settle_second_bmc("bmc2", second, ""), 0);
	assert_int_equal(settle_second_bmc("bmc2", odd, ""), 0);
	assert_int_equal(settle_second_bmc("bmc2", first, ""), -EINVAL);
	assert_int_equal(settle_second_bmc("bmc1", "", ""), -EINVAL);
	assert_int_equal(settle_second_bmc("bmc2", odd, "S-7"), -ECANCELED);
}

TEST(machine_description_round_trip)
{
	struct machine m, again;
	json_t *json;

	set_machine(&m, "n1", "a=10.0.0.1/24 b=fd00::1/64");
	m.bmc = (struct bmc){.ip = "bmc1",
			     .username = "ha",
			     .password = "a \" b",
			     .protocol = "redfish",
			     .system = "/s",
			     .pin = "p",
			     .fingerprint = "f"};
	json = machine_to_json(&m);
	assert_int_equal(machine_from_json(json, &again), 0);
	assert_memory_equal(&m, &again, sizeof m);
	(void)json_object_set_new(json, "name", json_string("../n1"));
	assert_int_equal(machine_from_json(json, &again), -EINVAL);
	json_decref(json);
	m.bmc.username[1] = '"'; /* would terminate a string in the configuration */
	json = machine_to_json(&m);
	assert_int_equal(machine_from_json(json, &again), -EINVAL);
	json_decref(json);
	assert_int_equal(machine_from_json(NULL, &again), -EINVAL);
}

/* The client reads the greeting on a connection that another process has established. */
TEST(client_reads_greeting_of_connection)
{
	char error[VARLINK_HOST_ERROR_SIZE] = "";
	struct varlink_client *client = NULL;
	int pair[2];

	for (int good = 0; good < 2; good++) {
		const char *greeting = good ? "ok\n" : "error denied wrong join code\n";

		assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
		assert_int_equal(write(pair[1], greeting, strlen(greeting)), strlen(greeting));
		assert_int_equal(varlink_client_from_fd(pair[0], USEC_PER_SEC, error, &client),
				 good ? 0 : -EREMOTEIO);
		close(pair[1]);
	}
	assert_string_equal(error, "wrong join code");
	client = varlink_client_free(client);
}

/* The file names come from another machine, so only expected ones are accepted. */
TEST(received_file_names_are_restricted)
{
	static const char *const good[] = {"key", "holdfast.conf", "bmc1.secret", "bmc.secret",
					   "rack-2.pdu_a.secret"};
	static const char *const bad[] = {"",
					  ".secret",
					  "../bmc.secret",
					  "a/b.secret",
					  ".bmc.secret",
					  "bmc.secret2",
					  "bmc 1.secret",
					  "other.conf",
					  "a-name-that-is-much-longer-than-that-of-any-bmc.secret"};

	for (size_t i = 0; i < sizeof good / sizeof *good; i++)
		assert_true(install_is_allowed_file_name(good[i]));
	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
		assert_false(install_is_allowed_file_name(bad[i]));
}

/* pytest: root */
TEST(received_key_does_not_inherit_a_public_mode, scratch_new, scratch_remove)
{
	struct stat st;
	pid_t pid;

	shell("mkdir -p %s" SETUP_DIRECTORY, scratch);
	scratch_write(SETUP_DIRECTORY "/" SETUP_KEY, "old", 0644);
	pid = must_fork();
	if (pid == 0) {
		json_t *files = json_pack("{s:s}", SETUP_KEY, "new");
		char errmsg[SETUP_ERRMSG_SIZE];

		_exit(chroot(scratch) < 0 || chdir("/") < 0 || install_files(files, errmsg) < 0);
	}
	assert_int_equal(wait_exit_code(pid), 0);
	assert_string_equal(scratch_read(SETUP_DIRECTORY "/" SETUP_KEY), "new");
	assert_int_equal(stat(in_scratch(SETUP_DIRECTORY "/" SETUP_KEY), &st), 0);
	assert_int_equal(st.st_mode & ALLPERMS, 0600);
}

/* pytest: root */
TEST(tunnel_cannot_regain_root)
{
	pid_t pid = must_fork();

	if (pid == 0) {
		/* Without its parameters, the tunnel returns as soon as it has changed its user. */
		(void)close(STDERR_FILENO + 1);
		(void)tunnel_main();
		_exit(seteuid(0) == 0 || setegid(0) == 0 || getgroups(0, NULL) != 0);
	}
	assert_int_equal(wait_exit_code(pid), 0);
}

static char *invitation_code; /* If set, an invitation stores its code here, and then fails. */

__typeof__(join_code_derive_key) __real_join_code_derive_key;

FAKE(void, join_code_derive_key)(const char code[CODE_SIZE], uint8_t ret[PROXY_SECRET_BYTES])
{
	if (invitation_code)
		memcpy(invitation_code, code, CODE_SIZE);
	else
		__real_join_code_derive_key(code, ret);
}

FAKE(int, socket)(int, int, int)
{
	errno = EMFILE;
	return -1;
}

/* The probability that a random digit is the same in all 16 codes is 2^-75. */
TEST(every_digit_of_a_join_code_is_random)
{
	static char codes[16][CODE_SIZE];
	const struct invitation invitation = {"n2", "192.0.2.1", SETUP_PORT, false};
	char errmsg[SETUP_ERRMSG_SIZE];
	struct join_connection joiner;

	for (size_t i = 0; i < COUNT(codes); i++) {
		invitation_code = codes[i];
		assert_int_equal(join_invite_machine(&invitation, &joiner, errmsg), -EMFILE);
	}
	invitation_code = NULL;
	for (size_t at = 0; at < CODE_SIZE - 1; at++) {
		bool varies = false;

		for (size_t i = 1; i < COUNT(codes); i++)
			varies |= codes[i][at] != codes[0][at];
		assert_true(varies || codes[0][at] == '-');
	}
}
