/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the key `guests`, and which resources are asked to set it (G34a, G34b). */
#include "include/resource.h"
#include "tests/unit/support.h"

#include <glob.h>

#define EXEC(stop)	 "type = \"exec\"; start = [ \"/bin/true\" ]; stop = [ " stop " ];"
#define SHELL(command)	 EXEC("\"/bin/sh\", \"-c\", \"" command "\"")
#define AGENT(name, set) "type = \"ocf\"; agent = \"none:" name "\"; parameters = { " set " };"

static struct config_report report;

/* Returns NULL if the configuration is invalid. */
static struct config *load_resource(const char *keys)
{
	struct config *config = NULL;
	const char *text =
		format_text("cluster = { name = \"c\"; };"
			    "nodes = ( { name = \"n\"; links = [ \"10.0.0.1\" ]; } );"
			    "groups = ( { name = \"g\"; resources = ( { name = \"r\"; %s } ); } );",
			    keys);

	return config_load_text("test", text, &config, &report) < 0 ? NULL : config;
}

static bool is_valid(const char *guests)
{
	struct config *config = load_resource(format_text(SHELL("true") "guests = %s;", guests));
	bool valid = config;

	(void)config_free(config);
	return valid;
}

/* Returns the warning of `config check` about the resource's guests, or "". */
static const char *check_resource(const char *keys)
{
	struct config *config = load_resource(keys);

	assert_non_null(config);
	report = (struct config_report){0};
	resource_check_on_machine(config, &report);
	(void)config_free(config);
	for (size_t i = 0; i < report.n; i++)
		if (report.problem[i].warning && strstr(report.problem[i].text, "cannot verify"))
			return report.problem[i].text;
	return "";
}

static const char *check_script(const char *text)
{
	scratch_write("script", text, 0755);
	return check_resource(format_text(EXEC("\"%s\", \"stop\""), in_scratch("script")));
}

TEST(guests_are_validated)
{
	assert_true(is_valid("\"none\""));
	assert_true(is_valid("[ \"docker/a\", \"podman/b\", \"libvirt/c d\", \"lxc/e\" ]"));
	assert_true(is_valid("[ \"machine/a\", \"project/b\", \"compose/srv/c/compose.yaml\" ]"));
	assert_true(is_valid("\"compose/srv/c/\""));
	assert_false(is_valid("\"cart\""));
	assert_false(is_valid("\"docker/\""));
	assert_false(is_valid("\"xen/a\""));
	assert_false(is_valid("\"libvirt/../../etc/a\""));
	assert_false(is_valid("\"compose/srv/c\""));
	assert_false(is_valid("[ ]"));
	assert_false(is_valid("[ \"docker/a\", \"none\" ]"));
	assert_false(is_valid("\"docker/a\"; clone = true"));
	assert_false(is_valid(format_text("\"docker/%0400d\"", 0)));
}

TEST(config_check_proposes_a_declaration)
{
	assert_has(check_resource(EXEC("\"/usr/bin/docker\", \"stop\", \"cart\"")),
		   "guests = [ \"docker/cart\" ]");
	assert_has(check_resource(EXEC("\"/usr/bin/docker\", \"stop\", \"cart\", \"-t\", \"5\"")),
		   "guests = [ \"docker/NAME\" ]");
	assert_has(check_resource(EXEC("\"/usr/bin/docker\", \"compose\", \"down\"")),
		   "guests = [ \"project/NAME\" ]");
	assert_has(check_resource(SHELL("virsh destroy $(cat id)")), "\"libvirt/NAME\"");
	assert_has(check_resource(AGENT("own", "program = \"/usr/bin/podman\";")),
		   "\"podman/NAME\"");
}

TEST(declaration_ends_the_warning)
{
	assert_string_equal(check_resource(SHELL("docker stop a") "guests = \"docker/a\";"), "");
	assert_string_equal(check_resource(SHELL("docker stop a") "guests = \"none\";"), "");
	assert_string_equal(check_resource(SHELL("docker stop a") "verify_stop = false;"), "");
	assert_string_equal(check_resource(SHELL("docker stop a") "clone = true;"), "");
	assert_string_equal(check_resource(AGENT("Xen", "") "guests = \"none\";"), "");
}

TEST(parameters_of_known_agents_are_a_declaration)
{
	assert_string_equal(check_resource(AGENT("docker", "image = \"docker\";")), "");
	assert_string_equal(check_resource(AGENT("docker-compose", "dirpath = \"/docker\";")), "");
	assert_string_equal(check_resource(AGENT("VirtualDomain", "config = \"/a\";")), "");
}

TEST(config_check_names_unsupported_engines)
{
	assert_has(check_resource(SHELL("incus stop a")), "with incus");
	assert_has(check_resource(AGENT("Xen", "")), "with Xen");
	assert_has(check_resource(
			   AGENT("VirtualDomain", "config = \"/a\"; hypervisor = \"xen:///\";")),
		   "with VirtualDomain");
}

TEST(scripts_are_searched_for_clients, scratch_new, scratch_remove)
{
	assert_has(check_script("D=${D:-docker}\n$D stop a"), "docker/NAME");
	assert_has(check_script("[ $# = 1 ] && /usr/bin/lxc-stop -n a"), "lxc/NAME");
	assert_has(check_script("kubectl get pods\nmachinectl stop a"), "machine/NAME");
	assert_has(check_resource(format_text(EXEC("\"/bin/bash\", \"%s\""), in_scratch("script"))),
		   "machine/NAME");
	assert_string_equal(check_script("#!/bin/sh\n\t# unlike docker\nkill $(cat pid)"), "");
	assert_string_equal(check_script("ls /.dockerenv /var/lib/docker/a docker0; pct=5"), "");
	/* Only the stop program is opened, because an argument may be a device. */
	scratch_write("script", "docker stop a", 0644);
	assert_string_equal(
		check_resource(format_text(EXEC("\"/bin/rm\", \"%s\""), in_scratch("script"))), "");
}

TEST(ordinary_stock_agents_need_no_declaration)
{
	glob_t agents;

	if (glob("/usr/lib/ocf/resource.d/heartbeat/*", 0, NULL, &agents) != 0)
		skip();
	for (char **path = agents.gl_pathv; *path; path++)
		if (!strstr(" docker docker-compose podman lxc VirtualDomain machine-info "
			    "NodeUtilization ManageVE Xen ",
			    format_text(" %s ", basename(*path))))
			assert_string_equal(check_resource(format_text(EXEC("\"%s\""), *path)), "");
	globfree(&agents);
}
