/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a new cluster is made of: codes, links, the configuration. */
#include "ctl/internal.h"
#include "include/config.h"
#include "setup/internal.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <stdarg.h>
#include <string.h>
#include <sys/socket.h>

TEST(code)
{
	char code[CODE_SIZE], again[CODE_SIZE];
	uint8_t key[CHANNEL_SECRET_BYTES], other[CHANNEL_SECRET_BYTES];

	code_write(0x123456789abcdefULL, code);
	assert_int_equal(strlen(code), CODE_SIZE - 1);
	assert_int_equal(code_read(code, again), 0);
	assert_string_equal(code, again);
	assert_int_equal(code_read(" K7QMX2VD9AHR", again), 0);
	assert_string_equal(again, "k7qm-x2vd-9ahr");
	assert_int_equal(code_read("O0il-x2vd-9ahr", again), 0);
	assert_string_equal(again, "0011-x2vd-9ahr");
	assert_int_equal(code_read("k7qm-x2vd-9ah", again), -EINVAL);
	assert_int_equal(code_read("k7qm-x2vd-9ahrr", again), -EINVAL);
	assert_int_equal(code_read("k7qm-x2vd-9ah!", again), -EINVAL);
	code_key("k7qm-x2vd-9ahr", key);
	code_key("k7qm-x2vd-9ahs", other);
	assert_memory_not_equal(key, other, sizeof key);
}

/* "eth0=10.0.0.1/24 ..." */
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

static struct plan plan;

static const char *links(const char *first, const char *second, const char *here, const char *there)
{
	static char text[256];

	plan = (struct plan){.cluster = "front", .n_nodes = 2};
	set_machine(&plan.node[0], "n1", first);
	set_machine(&plan.node[1], "n2", second);
	(void)snprintf(plan.node[1].here, sizeof plan.node[1].here, "%s", here);
	(void)snprintf(plan.node[1].there, sizeof plan.node[1].there, "%s", there);
	text[0] = '\0';
	if (plan_links(&plan) < 0)
		return "none";
	for (uint8_t k = 0; k < plan.n_links; k++)
		(void)snprintf(text + strlen(text), sizeof text - strlen(text), "%s%s-%s",
			       k ? " " : "", plan_link(&plan, 0, k), plan_link(&plan, 1, k));
	return text;
}

TEST(links)
{
	assert_string_equal(links("a=10.0.0.1/24 b=10.1.0.1/24", "x=10.0.0.2/24 y=10.1.0.2/24",
				  "10.0.0.1", "10.0.0.2"),
			    "10.0.0.1-10.0.0.2 10.1.0.1-10.1.0.2");
	/* that by which it came is the first */
	assert_string_equal(links("a=10.0.0.1/24 b=10.1.0.1/24", "x=10.0.0.2/24 y=10.1.0.2/24",
				  "10.1.0.1", "10.1.0.2"),
			    "10.1.0.1-10.1.0.2 10.0.0.1-10.0.0.2");
	/* two addresses of one interface; the same bridge for containers on both */
	assert_string_equal(links("a=10.0.0.1/24 docker0=172.17.0.1/16 a=fd00::1/64",
				  "a=10.0.0.2/24 docker0=172.17.0.1/16 a=fd00::2/64", "10.0.0.1",
				  "10.0.0.2"),
			    "10.0.0.1-10.0.0.2");
	/* routed */
	assert_string_equal(links("a=10.0.0.1/32", "a=10.9.0.2/32", "10.0.0.1", "10.9.0.2"),
			    "10.0.0.1-10.9.0.2");
	assert_string_equal(links("a=10.0.0.1/24", "a=10.9.0.2/24", "10.0.0.1", "192.0.2.1"),
			    "none");
	assert_string_equal(links("a=10.0.0.1/24 b=10.1.0.129/25", "a=10.0.0.2/24 b=10.1.0.3/25",
				  "10.0.0.1", "10.0.0.2"),
			    "10.0.0.1-10.0.0.2");
}

TEST(links_on_one_device)
{
	json_t *json;

	(void)links("a=10.0.0.1/24 b=10.1.0.1/24 c=10.2.0.1/24",
		    "bond0=10.0.0.2/24 bond0.10=10.1.0.2/24 c=10.2.0.2/24", "10.0.0.1", "10.0.0.2");
	assert_int_equal(plan.n_links, 3);
	assert_string_equal(plan.skipped, "");

	/* The second machine reports it through the protocol of `holdfast join`. */
	plan.node[1].address[0].shares = plan.node[1].address[1].shares = 0x3;
	json = machine_print(&plan.node[1]);
	assert_int_equal(machine_parse(json, &plan.node[1]), 0);
	json_decref(json);
	assert_int_equal(plan_links(&plan), 0);
	assert_int_equal(plan.n_links, 2);
	assert_string_equal(plan_link(&plan, 1, 1), "10.2.0.2");
	assert_non_null(strstr(plan.skipped, "bond0.10 of n2"));
}

/* What is written is accepted, and says what was planned. */
TEST(config)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	struct config *config = NULL;
	char *text;

	(void)links("a=10.0.0.1/24 b=10.1.0.1/24", "a=10.0.0.2/24 b=10.1.0.2/24", "10.0.0.1",
		    "10.0.0.2");
	(void)snprintf(plan.address, sizeof plan.address, "10.0.0.100/24");
	(void)snprintf(plan.arbiter, sizeof plan.arbiter, "10.0.0.254");
	plan.arbiter_is_quick = true;
	text = plan_print(&plan);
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
	text = plan_print(&plan);
	assert_int_equal(config_load_text("plan", text, &config, report), 0);
	assert_int_equal(config->takeover, TAKEOVER_FENCE);
	assert_int_equal(config->nodes[1].n_fence_levels, 1);
	assert_string_equal(config->fencing.devices[0].agent, "fence_holdfast_ipmi");
	assert_string_equal(config->fencing.devices[1].agent, "fence_holdfast_redfish");
	assert_non_null(strstr(text, "systems_uri = \"/s/2\";"));
	config = config_free(config);
	free(text);
}

TEST(machine)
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
	json = machine_print(&m);
	assert_int_equal(machine_parse(json, &again), 0);
	assert_memory_equal(&m, &again, sizeof m);
	(void)json_object_set_new(json, "name", json_string("../n1"));
	assert_int_equal(machine_parse(json, &again), -EINVAL);
	json_decref(json);
	m.bmc.username[1] = '"'; /* it would end a string of the configuration */
	json = machine_print(&m);
	assert_int_equal(machine_parse(json, &again), -EINVAL);
	json_decref(json);
	assert_int_equal(machine_parse(NULL, &again), -EINVAL);
}

/* The first words of a connection that somebody else has made. */
TEST(take)
{
	char error[CTL_HOST_ERROR_SIZE] = "";
	struct ctl_client *client = NULL;
	int pair[2];

	for (int good = 0; good < 2; good++) {
		const char *word = good ? "ok\n" : "error denied it has another code\n";

		assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
		assert_int_equal(write(pair[1], word, strlen(word)), strlen(word));
		assert_int_equal(ctl_client_take(pair[0], USEC_PER_SEC, error, &client),
				 good ? 0 : -EREMOTEIO);
		close(pair[1]);
	}
	assert_string_equal(error, "it has another code");
	client = ctl_client_free(client);
}

/* Another machine names them. */
TEST(files)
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
		assert_true(install_takes(good[i]));
	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
		assert_false(install_takes(bad[i]));
}
