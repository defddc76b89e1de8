/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * tests/golden/cli/NAME.json is a Status object, and NAME.VIEW is the expected output of `holdfast
 * status` for it. After a deliberate change of the layout, run GOLDEN_UPDATE=1
 * build/test/test_cli_golden and review the diff line by line.
 */
#include "cli/render/render.h"
#include "tests/unit/test.h"

#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define GOLDEN_DIR "tests/golden/cli"

static const struct view {
	const char *suffix;
	bool verdict;
	void (*render)(const struct render *render, const json_t *status);
	unsigned int parts;
	bool detail;
	const char *only;
} views[] = {
	{"summary", true, render_status_summary, 0, false, NULL},
	{"groups", false, render_group_map, 0, false, NULL},
	{"heartbeats", false, render_heartbeat_map, 0, false, NULL},
	{"monitors", false, render_monitor_map, 0, false, NULL},
	{"info", false, render_config_list, 0, false, NULL},
};

/* These output layouts are checked only for the cluster states in the list that follows. */
static const struct view more_views[] = {
	{"summary-detail", true, render_status_summary, 0, true, NULL},
	{"monitors-detail", false, render_monitor_map, 0, true, NULL},
	{"info-detail", false, render_config_list, 0, true, NULL},
	{"heartbeats-detail", false, render_heartbeat_map, 0, true, NULL},
	{"cl", false, render_config_list, RENDER_CLUSTER, false, NULL},
	{"sv", false, render_config_list, RENDER_SERVERS, false, "beta"},
	{"hb", false, render_config_list, RENDER_HEARTBEATS, false, NULL},
	{"grp", false, render_config_list, RENDER_GROUPS, false, "failover2"},
	{"rsc", false, render_config_list, RENDER_RESOURCES, false, "exec1"},
	{"mon", false, render_config_list, RENDER_MONITORS, false, NULL},
	{"xcl", false, render_config_list, RENDER_EXCLUSIONS, false, NULL},
};
static const char *const states_with_more_views[] = {"monitors", "suspended", "kernel"};

/* Output layouts for the replies to the fencing methods. */
static const struct view fence_views[] = {
	{"fence", false, render_fence_status, 0, false, NULL},
	{"fence-beta", false, render_fence_status, 0, false, "beta"},
};
static const struct view history_views[] = {
	{"lines", false, render_fence_history, 0, false, NULL},
	{"detail", false, render_fence_history, 0, true, NULL},
};

static char *read_file(const char *path)
{
	FILE *f = fopen(path, "r");
	char *text = calloc(1, 1 << 20);
	size_t n;

	assert_non_null(text);
	if (!f)
		return text;
	n = fread(text, 1, (1 << 20) - 1, f);
	fclose(f);
	assert_true(n < (1 << 20) - 1);
	return text;
}

static char *render_to_string(const struct view *view, const json_t *status)
{
	char *text = NULL;
	size_t n = 0;
	const struct render render = {.out = open_memstream(&text, &n),
				      .detail = view->detail,
				      .parts = view->parts,
				      .only = view->only};

	assert_non_null(render.out);
	if (view->verdict)
		render_health_report(&render, status);
	view->render(&render, status);
	assert_int_equal(fclose(render.out), 0);
	assert_int_equal(strlen(text), n);
	return text;
}

static size_t first_differing_line(const char *a, const char *b)
{
	size_t line = 1;

	for (; *a && *a == *b; a++, b++)
		line += *a == '\n';
	return line;
}

static void update_golden_file(const char *path, const char *text)
{
	FILE *f = fopen(path, "w");

	assert_non_null(f);
	assert_true(fputs(text, f) >= 0);
	assert_int_equal(fclose(f), 0);
}

static void check_golden_view(const char *name, const json_t *status, const struct view *view)
{
	char path[256];
	char *want, *got = render_to_string(view, status);

	snprintf(path, sizeof(path), GOLDEN_DIR "/%s.%s", name, view->suffix);
	want = read_file(path);
	if (strcmp(want, got) != 0) {
		size_t line = first_differing_line(want, got);

		if (getenv("GOLDEN_UPDATE"))
			update_golden_file(path, got);
		fail_msg("%s: line %zu differs; printed was:\n%s", path, line, got);
	}
	free(want);
	free(got);
}

static json_t *load_golden_json(const char *name)
{
	char path[256];
	json_error_t error;
	json_t *status;

	snprintf(path, sizeof(path), GOLDEN_DIR "/%s.json", name);
	status = json_load_file(path, 0, &error);
	if (!status)
		fail_msg("%s: %s", path, error.text);
	return status;
}

static void check_golden(const char *name)
{
	json_t *status = load_golden_json(name);

	for (size_t i = 0; i < sizeof(views) / sizeof(*views); i++)
		check_golden_view(name, status, &views[i]);
	for (size_t i = 0; i < sizeof(states_with_more_views) / sizeof(*states_with_more_views);
	     i++)
		for (size_t k = 0; k < sizeof(more_views) / sizeof(*more_views); k++)
			if (strcmp(name, states_with_more_views[i]) == 0)
				check_golden_view(name, status, &more_views[k]);
	json_decref(status);
}

static void check_columns(const char *name, const char *suffix)
{
	char path[256], *text, *line;

	snprintf(path, sizeof(path), GOLDEN_DIR "/%s.%s", name, suffix);
	text = read_file(path);
	for (line = strtok(text, "\n"); line; line = strtok(NULL, "\n"))
		if (strlen(line) > 80 && !strchr(line, '\\'))
			fail_msg("%s: more than 80 columns: %s", path, line);
	free(text);
}

static void check_fence(const char *name)
{
	json_t *reply = load_golden_json(name);
	bool history = strcmp(name, "fence-history") == 0;
	const struct view *all = history ? history_views : fence_views;

	for (size_t i = 0; i < 2; i++) {
		check_golden_view(name, reply, &all[i]);
		check_columns(name, all[i].suffix);
	}
	json_decref(reply);
}

static void check_overview(const char *name)
{
	static const struct view view = {"overview", true, render_overview, 0, false, NULL};
	json_t *status = load_golden_json(name);

	check_golden_view(name, status, &view);
	json_decref(status);
}

static void check_disk(const char *name)
{
	static const struct view view = {"disk", false, render_quorum_disk, 0, false, NULL};
	json_t *disk = load_golden_json(name);

	check_golden_view(name, disk, &view);
	check_columns(name, view.suffix);
	json_decref(disk);
}

/* ---- how existing user scripts parse this output ---- */

#define PATTERN(group) "awk '/<" group ">/{on=1;next} /^  <|^ =/{on=0} on"

static const struct {
	const char *file, *script, *expected;
} parsers[] = {
	/* Rows of a section: a group is indented by four spaces and its contents by six. */
	{"healthy.summary", PATTERN("group") " && /^    [^ ]/{print $1, $NF}'",
	 "failover1 Online\nfailover2 Online\n"},
	{"healthy.summary", PATTERN("group") " && /^      [^ ]/{print $1 \"=\" $3}'",
	 "current=alpha\nfip1=Online\nexec1=Online\ncurrent=beta\nfip2=Online\n"},
	{"long-names.summary", PATTERN("group") " && /^    [^ ]/{print $1}'",
	 "container-recove\nexactly-sixteen1\nfifteen-letters\n"},
	{"stopped.summary",
	 PATTERN("group") " && /^    [^ ]/' | sed 's/^    \\([^ ]*\\).*: *//; s/ *$//'",
	 "Offline\nError\n"},
	{"healthy.summary",
	 "grep -A1 '^    failover1 ' | grep '^      current        :' | "
	 "awk '{print $3}'",
	 "alpha\n"},
	{"no-quorum.summary", "grep -A1 '^    failover1 ' | sed -n 's/^      current        : //p'",
	 "None\n"},
	/* The local node, the nodes that are online, and failed heartbeats. */
	{"failover.summary", "sed -n 's/^   \\*\\([^ ]*\\) \\.*: \\(.*[^ ]\\) *$/\\1 \\2/p'",
	 "beta Online\n"},
	{"failover.summary", PATTERN("server") " && /^   [ *][^ ].*: Online *$/' | wc -l", "2\n"},
	{"stopped.summary", "grep -c '^      lanhb[0-9]* *: Error  *LAN Heartbeat$'", "1\n"},
	{"node-down.summary", "sed -n '/<monitor>/,/^ =*$/p' | awk '/^    [^ ]/{print $1, $3}'",
	 "userw Caution\n"},
	/*
	 * The block ends with a horizontal rule, and the colon is in the column that scripts
	 * expect.
	 */
	{"healthy.summary", "grep -nE '^ =+$' | cut -d: -f2 | wc -c", "71\n"},
	{"healthy.summary", "tail -n 1 | grep -cE '^ =+$'", "1\n"},
	{"nodes-32.summary", "sed -n '/CLUSTER STATUS/,$p' | grep '^   ' | cut -c22 | sort -u",
	 ":\n"},
	{"healthy.summary", "grep '^    failover2 ' | cut -c24-40", "Online           \n"},
	/* Names from the configuration listing. */
	{"healthy.info", "grep Server | awk '{print $3}' | tr -d ']'", "alpha\nbeta\ngamma\n"},
	{"healthy.info", "sed -n '/\\[HB0 :/,/\\[/p' | awk -F' : ' '/Type/{print $2}'", "lanhb\n"},
	/* The heartbeat, group and monitor maps. */
	{"failover.heartbeats", "grep '\\[on server' | grep -c Online", "2\n"},
	{"failover.heartbeats", "grep '\\*server[0-9]* : ' | awk '{print $3}'", "beta\n"},
	{"failover.heartbeats",
	 "sed -n '/on server1 :/,/^$/p' | grep '^    server0 ' | grep -o '[ox-]$'", "x\n"},
	{"kernel.summary",
	 "sed -n '/^    beta /,/^    gamma /s/^      \\(l[a-z0-9]*\\) *: \\([A-Z][a-z]*\\) .*/\\1 "
	 "\\2/p'",
	 "lanhb1 Error\nlanhb2 Error\nlankhb1 Normal\nlankhb2 Normal\n"},
	{"kernel.heartbeats", "grep -A1 'on server1 :' | tail -n 1",
	 "    holdfastd has not "
	 "responded for 1.2 s\n"},
	{"kernel.heartbeats",
	 "sed -n '/on server0 :/,/^$/p' | awk '/^    server/{print $1, $5, $6}'",
	 "server0 o o\nserver1 o o\nserver2 - x\n"},
	{"fencing.summary", "sed -n 's/^      fence *: \\([A-Z][a-z]*\\) .*/\\1/p'",
	 "Error\nNormal\nCaution\n"},
	{"fence-orders.fence",
	 "sed -n '/^  <server>/,$p' | grep -E '^   [ *][a-z]' | awk '{print $1, $NF}' | head -3",
	 "*alpha Normal\nbeta Error\ngamma Caution\n"},
	{"failover.groups", "grep -oE '[a-z0-9]+\\[[oep]\\] '", "failover1[p] \nfailover2[o] \n"},
	{"stopped.monitors", "grep -A3 'Monitor0 \\[userw' | grep -c 'server0 \\[o\\] : Suspend'",
	 "1\n"},
};

TEST(scripts_can_parse_output)
{
	for (size_t i = 0; i < sizeof(parsers) / sizeof(*parsers); i++) {
		char command[512], got[4096];
		size_t n;
		FILE *f;

		snprintf(command, sizeof(command), "LC_ALL=C; cat " GOLDEN_DIR "/%s | %s",
			 parsers[i].file, parsers[i].script);
		f = popen(command, "r");
		assert_non_null(f);
		n = fread(got, 1, sizeof(got) - 1, f);
		got[n] = '\0';
		(void)pclose(f);
		if (strcmp(got, parsers[i].expected) != 0)
			fail_msg("%s\nprinted: %s\nexpected: %s", command, got,
				 parsers[i].expected);
	}
}

#define GOLDEN_TEST(what, check, name) \
	TEST(what)                     \
	{                              \
		check(name);           \
	}

GOLDEN_TEST(healthy, check_golden, "healthy")
GOLDEN_TEST(failover, check_golden, "failover")
GOLDEN_TEST(node_down, check_golden, "node-down")
GOLDEN_TEST(no_quorum, check_golden, "no-quorum")
GOLDEN_TEST(stopped, check_golden, "stopped")
GOLDEN_TEST(long_names, check_golden, "long-names")
GOLDEN_TEST(nodes_32, check_golden, "nodes-32")
GOLDEN_TEST(hostile, check_golden, "hostile")
GOLDEN_TEST(monitors, check_golden, "monitors")
GOLDEN_TEST(suspended, check_golden, "suspended")
GOLDEN_TEST(kernel, check_golden, "kernel")
GOLDEN_TEST(kernel_refused, check_golden, "kernel-refused")
GOLDEN_TEST(fencing, check_golden, "fencing")
GOLDEN_TEST(quorum_disk, check_golden, "quorum-disk")
GOLDEN_TEST(overview_healthy, check_overview, "healthy")
GOLDEN_TEST(overview_no_quorum, check_overview, "no-quorum")
GOLDEN_TEST(overview_hostile, check_overview, "hostile")
GOLDEN_TEST(fence_normal, check_fence, "fence-normal")
GOLDEN_TEST(fence_orders, check_fence, "fence-orders")
GOLDEN_TEST(fence_hostile, check_fence, "fence-hostile")
GOLDEN_TEST(fence_history, check_fence, "fence-history")
GOLDEN_TEST(disk_status, check_disk, "disk-status")
GOLDEN_TEST(disk_empty, check_disk, "disk-empty")
GOLDEN_TEST(disk_dump, check_disk, "disk-dump")

int main(void)
{
	setenv("TZ", "UTC", 1);
	return tests_run(NULL, NULL);
}
