/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Property test with random configurations from fixed seeds. The printed form of any accepted
 * configuration must load, have the same hashes, and print identically. Resources must be sorted
 * after their dependencies.
 */

#include "tests/unit/config_text.h"

#define SEEDS 300

static uint64_t seed;

static unsigned int random_below(unsigned int n)
{
	seed ^= seed << 13;
	seed ^= seed >> 7;
	seed ^= seed << 17;
	return (unsigned int)(seed >> 20) % n;
}

static bool random_bool(void)
{
	return random_below(2) != 0;
}

static void write_string(FILE *out, const char *key)
{
	static const char *const bits[] = {
		"a",  "\\\\", "\\\"", "\xc3\xa9", " ", "#",  "/*",
		"//", "{",    "}",    "=",	  ";", "%s", "\xf0\x9f\x98\x80"};

	fprintf(out, "%s = \"", key);
	for (unsigned int n = random_below(20); n > 0; n--)
		fputs(bits[random_below(sizeof bits / sizeof *bits)], out);
	fputs("\";\n", out);
}

static void write_command(FILE *out, const char *key)
{
	static const char *const words[] = {"",		 "-x",	 "two words",	"line\\nbreak\\t",
					    "\\\"q\\\"", "$(x)", "\xe2\x82\xac"};

	fprintf(out, "%s = [ \"/bin/p%u\"", key, random_below(9));
	for (unsigned int n = random_below(6); n > 0; n--)
		fprintf(out, ", \"%s\"", words[random_below(sizeof words / sizeof *words)]);
	fputs(" ];\n", out);
}

static void write_cluster(FILE *out)
{
	unsigned int d = 30 + random_below(5000);

	fprintf(out, "cluster = { name = \"c%u\"; detection_time = \"%ums\";\n", random_below(99),
		d);
	if (random_bool())
		fprintf(out, "port = %u; flap_limit = 2; late_warning = \"%u%%\";\n",
			1 + random_below(65535), 50 + random_below(49));
	if (random_bool())
		fprintf(out, "lease = \"%u.%03us\"; drift = %u;\n", 2 * d / 1000, 2 * d % 1000,
			10 + random_below(5000));
	fputs("};\n", out);
	if (random_bool())
		fprintf(out, "agent = { run_directory = \"/r%u\"; realtime = %s; };\n",
			random_below(9), random_bool() ? "true" : "FALSE");
}

/*
 * Writes a random node list. Returns the number of nodes that can host groups, which come first in
 * the list.
 */
static unsigned int write_nodes(FILE *out)
{
	unsigned int hosts = 3 + random_below(6), n = hosts + random_below(3),
		     links = 1 + random_below(4);

	fputs("nodes = (\n", out);
	for (unsigned int i = 0; i < n; i++) {
		fprintf(out, "%s{ name = \"n%u\"; links = ( ", i ? "," : "", i);
		for (unsigned int k = 0; k < links; k++)
			fprintf(out, k % 2 ? "%s\"fd00:0:%u::%x\"" : "%s\"10.%u.0.%u\"",
				k ? ", " : "", k, i + 1);
		fprintf(out, " ); witness = %s; }\n", i < hosts ? "false" : "true");
	}
	fputs(");\n", out);
	return hosts;
}

/*
 * Writes random dependencies for a resource. Each resource has a random rank and depends only on
 * resources of lower rank. The dependencies are therefore free of cycles and independent of the
 * order in the file.
 */
static void write_depends(FILE *out, unsigned int group, const unsigned int *rank, unsigned int n,
			  unsigned int i)
{
	unsigned int written = 0;

	fputs("depends = [ ", out);
	for (unsigned int k = 0; k < n && written < DEPS_MAX; k++)
		if (rank[k] < rank[i] && random_below(3) == 0)
			fprintf(out, "%s\"r%u-%u\"", written++ ? ", " : "", group, k);
	fputs(" ];\n", out);
}

/* Writes a systemd or an OCF resource. */
static void write_systemd_or_ocf(FILE *out, unsigned int group, unsigned int i)
{
	if (random_bool()) {
		fprintf(out, "type = \"systemd\"; unit = \"u%u@%u.service\"; }\n", group, i);
		return;
	}
	fputs("type = \"ocf\"; agent = \"heartbeat:Dummy\"; parameters = {\n", out);
	for (unsigned int n = random_below(4); n > 0; n--) {
		char key[16];

		snprintf(key, sizeof key, "p%u", n);
		write_string(out, key);
	}
	fprintf(out, "}; start_timeout = \"%us\"; }\n", 1 + random_below(600));
}

static void write_resource(FILE *out, unsigned int group, const unsigned int *rank, unsigned int n,
			   unsigned int i)
{
	fprintf(out, "%s{ name = \"r%u-%u\"; start_retries = %u;\n", i ? "," : "", group, i,
		random_below(4));
	write_depends(out, group, rank, n, i);
	if (random_bool())
		write_string(out, "comment");
	if (random_bool())
		fprintf(out, "stop_retries = %u; failovers = %u; on_stop_failure = \"reboot\";\n",
			random_below(101), random_below(101));
	if (random_below(4) == 0) {
		write_systemd_or_ocf(out, group, i);
		return;
	}
	if (random_bool()) {
		fprintf(out, "type = \"fip\"; address = \"10.9.%u.%u%s\"; check = \"%ums\"; }\n",
			group, i + 1, random_bool() ? "/16" : "", random_below(5000));
		return;
	}
	fputs("type = \"exec\";\n", out);
	write_command(out, "start");
	write_command(out, "stop");
	fprintf(out, "start_timeout = \"%us\"; %s }\n", 1 + random_below(86400),
		random_bool() ? "user = \"www\";" : "");
}

static void write_group(FILE *out, unsigned int group, unsigned int hosts)
{
	unsigned int rank[12], n = random_below(13);

	for (unsigned int i = 0; i < n; i++)
		rank[i] = i;
	for (unsigned int i = n; i > 1; i--) {
		unsigned int k = random_below(i), other = rank[k];

		rank[k] = rank[i - 1];
		rank[i - 1] = other;
	}
	fprintf(out, "%s{ name = \"g%u\"; accept_split_brain_risk = true;\n", group ? "," : "",
		group);
	write_string(out, "comment");
	if (random_bool())
		fprintf(out, "nodes = [ \"n%u\", \"n%u\" ];\n", hosts - 1, random_below(hosts - 1));
	/* A group depends only on earlier groups, so that there is no cycle. */
	if (group > 0 && random_bool())
		fprintf(out,
			"start_after = \"g%u\"; stop_after = ( \"g%u\" ); start_wait = \"%us\";\n",
			random_below(group), random_below(group), 1 + random_below(999));
	if (random_bool())
		fprintf(out, "failover = \"%s\"; failback = \"%s\"; failover_limit = %u;\n",
			random_bool() ? "auto" : "manual", random_bool() ? "auto" : "manual",
			random_below(101));
	if (random_bool())
		fputs("stop_wait_on = [ \"node\", \"cluster\" ];\n", out);
	fputs("resources = (\n", out);
	for (unsigned int i = 0; i < n; i++)
		write_resource(out, group, rank, n, i);
	fputs("); }\n", out);
}

static void write_monitor(FILE *out, unsigned int i, unsigned int groups)
{
	static const char *const kinds[] = {
		"type = \"userspace\";",
		"type = \"ping\"; addresses = ( \"10.0.0.1\", \"FD00::00a\" );",
		"type = \"link\"; interface = \"eth0.5\";",
		"type = \"pid\"; pid_file = \"/run/a b\";",
		"type = \"process\"; process = \"x\"; minimum = 7;",
		"type = \"systemd\"; unit = \"a.timer\";",
		"type = \"tcp\"; address = \"10.1.1.1\"; port = 9;",
		"type = \"http\"; url = \"http://[fd00:0::1]:81/x?%20\"; status = 404;",
		"type = \"disk\"; path = \"/\"; method = \"write\"; limit = 5;",
	};
	static const char *const finals[] = {"none", "reboot", "panic", "shutdown", "bmc-nmi"};

	fprintf(out, "%s{ name = \"m%u\"; %s\n", i ? "," : "", i,
		kinds[random_below(sizeof kinds / sizeof *kinds)]);
	write_string(out, "comment");
	if (random_bool())
		write_command(out, "before_final");
	if (groups && random_bool())
		fprintf(out, "target = \"g%u\"; timing = \"%s\";\n", random_below(groups),
			random_bool() ? "active" : "always");
	if (random_bool())
		fprintf(out, "recovery = \"%s\"; final_action = \"%s\";\n",
			random_bool() ? "node" : "none",
			finals[random_below(sizeof finals / sizeof *finals)]);
	fprintf(out, "interval = \"%ums\"; critical = %s; restarts = %u; }\n",
		100 + random_below(9999), random_bool() ? "true" : "false", random_below(101));
}

static char *random_text(void)
{
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);
	unsigned int hosts, n = random_below(6);

	assert_non_null(out);
	write_cluster(out);
	hosts = write_nodes(out);
	fputs("groups = (\n", out);
	for (unsigned int i = 0; i < n; i++)
		write_group(out, i, hosts);
	fputs(");\n", out);
	if (n > 1)
		fputs("exclusions = ( { name = \"x\"; groups = ( \"g1\", \"g0\" ); } );\n", out);
	fputs("monitors = (\n", out);
	for (unsigned int i = 0, monitors = random_below(9); i < monitors; i++)
		write_monitor(out, i, n);
	fputs(");\n", out);
	fclose(out);
	return text;
}

static void check_dependency_order(const struct config *config)
{
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *resource = &config->resources[i];

		if (i > 0)
			assert_true(config->resources[i - 1].group <= resource->group);
		for (uint8_t k = 0; k < resource->n_deps; k++) {
			assert_true(resource->deps[k] < i);
			assert_true(config->resources[resource->deps[k]].group == resource->group);
		}
	}
}

TEST(printed_config_round_trips)
{
	for (unsigned int i = 1; i <= SEEDS; i++) {
		struct config *first, *second;
		char *text, *print, *again;

		seed = i * 0x9e3779b97f4a7c15ULL;
		text = random_text();
		first = load_valid_config(text);
		check_dependency_order(first);
		print = config_print(first);
		assert_non_null(print);
		second = load_valid_config(print);
		check_dependency_order(second);
		again = config_print(second);
		assert_non_null(again);
		assert_string_equal(print, again);
		assert_true(first->hash == second->hash);
		assert_true(first->safety_hash == second->safety_hash);
		free(text);
		free(print);
		free(again);
		config_free(first);
		config_free(second);
	}
}
