/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests which containers and virtual machines are attributed to a resource (G34a). */
#include "lib/resource/guest.h"

#include "lib/resource/driver.h"
#include "tests/unit/support.h"

#include <glob.h>

/* Lists the keys. "?" follows a guest that is only mentioned, and "!" precedes a warning. */
static const char *describe(const struct guest_claims *claims)
{
	const char *text = "";

	for (size_t i = 0; i < claims->n; i++)
		text = format_text("%s %s%s", text, claims->list[i].key,
				   claims->list[i].evidence == GUEST_MENTIONED ? "?" : "");
	if (*claims->unverifiable)
		text = format_text("%s !%s", text, claims->unverifiable);
	return text + (*text == ' ');
}

#define ON_STOP(commands) "case $1 in\nstart) true ;;\nstop)\n" commands "\n;;\nesac\n"

TEST(stop_commands_of_scripts)
{
	static const char *const table[][2] = {
		{ON_STOP("/usr/bin/docker stop -t 30 a b >/dev/null 2>&1"), "docker/a docker/b"},
		{ON_STOP("timeout 9 podman container rm -f \\\n a || true"), "podman/a"},
		{ON_STOP("if ! virsh -c qemu:///system destroy $2; then :; fi"), "libvirt/second"},
		{ON_STOP("lxc-stop -n a -t 9; machinectl terminate b"), "lxc/a machine/b"},
		{"app_stop() {\n$D stop \"${N}-1\"\n}\nD=docker\nN=$2", "docker/second-1"},
		{ON_STOP("cd /srv/a/ && docker compose down -t 5"), "compose/srv/a/"},
		{ON_STOP("docker-compose -f /srv/a/b.yml down"), "compose/srv/a/b.yml"},
		{ON_STOP("docker compose --project-name=p -f x.yml stop"), "project/p"},
		/* These commands may not be part of the stop. */
		{"case $1 in\nbackup) docker stop db ;;\nstop) ;;\nesac", "docker/db?"},
		{"if [ $1 = backup ]; then docker stop db; fi", "docker/db?"},
		{ON_STOP("case $2 in\na) docker stop a ;;\nesac"), "docker/a?"},
		{ON_STOP("docker stop proxy a; docker start proxy"), "docker/proxy? docker/a"},
		{ON_STOP("docker rm -f proxy\ndocker run --name=proxy nginx"), "docker/proxy?"},
		/* These commands stop no guest on this node. */
		{ON_STOP("# docker stop a\necho docker stop a 'x; docker stop b'"), ""},
		{ON_STOP("docker exec db stop; docker kill -s HUP proxy; docker rm old"), ""},
		{ON_STOP("ssh other docker stop a; docker run --rm --link db tool"), ""},
		/* The guests of these commands are unknown. */
		{ON_STOP("docker stop $(cat /run/id)"), "!docker"},
		{ON_STOP("docker stop `cat /run/id`"), "!docker"},
		{ON_STOP("docker ps -q | xargs docker stop"), "!docker"},
		{"N=a\nN=b\n" ON_STOP("docker stop $N"), "!docker"},
		{"N=a\n" ON_STOP("for N in b c; do docker stop $N; done"), "!docker"},
		{"N=a\n. /etc/default/a\n" ON_STOP("docker stop $N"), "!docker"},
		{"N=a\nN+=b\n" ON_STOP("docker stop $N"), "!docker"},
		{"N=$N\n" ON_STOP("docker stop $N"), "!docker"},
		{"stop() { docker stop $2; }", "!docker"},
		{ON_STOP("shift; docker stop $1"), "!docker"},
		{ON_STOP("docker -H tcp://other stop a"), "!docker"},
		{ON_STOP("virsh -c qemu+ssh://other/system destroy a"), "!virsh"},
		{ON_STOP("docker compose down"), "!docker"},
		{ON_STOP("docker compose -p p stop web"), "!docker"},
		{ON_STOP("podman pod stop a"), "!podman"},
		{ON_STOP("incus stop a"), "!incus"},
	};
	char *arguments[] = {strdupa("stop"), strdupa("second"), NULL};

	for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
		struct guest_claims claims = {0};

		guest_claim_from_script(table[i][0], arguments, &claims);
		if (strcmp(describe(&claims), table[i][1]) != 0)
			fail_msg("\"%s\" from:\n%s", describe(&claims), table[i][0]);
	}
}

static const char *describe_stop(const char *const *options)
{
	struct guest_claims claims = {0};

	guest_claim_stopped((char **)(uintptr_t)options, "shop", &claims);
	return describe(&claims);
}
#define assert_stop(expected, ...) \
	assert_string_equal(describe_stop((const char *const[]){__VA_ARGS__, NULL}), expected)

TEST(stop_command_of_a_resource, scratch_new, scratch_remove)
{
	assert_stop("docker/a", "stop=/usr/bin/docker", "stop=stop", "stop=a");
	assert_stop("podman/a", "stop=/bin/sh", "stop=-ec", "stop=sync; podman stop a");
	scratch_write("agent", ON_STOP("machinectl stop $OCF_RESKEY_vm $OCF_RESOURCE_INSTANCE"),
		      0755);
	assert_stop("machine/a machine/shop", format_text("stop=%s", in_scratch("agent")),
		    "stop=stop", "word=vm=a");
}

/* Only the agents for guests may be affected by the rule. */
TEST(stock_agents_name_no_guests)
{
	glob_t agents;

	if (glob("/usr/lib/ocf/resource.d/heartbeat/*", 0, NULL, &agents) != 0)
		skip();
	for (char **path = agents.gl_pathv; *path; path++)
		if (!strstr(" docker docker-compose podman lxc VirtualDomain Xen ManageVE rkt "
			    "vmware ",
			    format_text(" %s ", basename(*path))))
			assert_stop("", format_text("stop=%s", *path), "stop=stop");
	globfree(&agents);
}

static const char *check_resource(const char *keys)
{
	static struct config_report report;
	struct config *config = NULL;
	const char *text =
		format_text("cluster = { name = \"c\"; };"
			    "nodes = ( { name = \"n\"; links = [ \"10.0.0.1\" ]; } );"
			    "groups = ( { name = \"g\"; resources = ( { name = \"r\"; %s } ); } );",
			    keys);

	assert_int_equal(config_load_text("test", text, &config, &report), 0);
	report = (struct config_report){0};
	resource_check_on_machine(config, &report);
	(void)config_free(config);
	for (size_t i = 0; i < report.n; i++)
		if (report.problem[i].warning && strstr(report.problem[i].text, "cannot verify"))
			return report.problem[i].text;
	return "";
}

#define EXEC_STOP(command)                                                                     \
	"type = \"exec\"; start = [ \"/bin/true\" ]; stop = [ \"/bin/sh\", \"-c\", \"" command \
	"\" ];"

TEST(config_check_names_unverifiable_stops)
{
	assert_has(check_resource(EXEC_STOP("docker stop $(cat id)")), "\"r\": Holdfast cannot");
	assert_string_equal(check_resource(EXEC_STOP("docker stop a")), "");
	assert_string_equal(check_resource(EXEC_STOP("incus stop a") "verify_stop = false;"), "");
	assert_has(check_resource("type = \"ocf\"; agent = \"none:Xen\";"), "with Xen");
	assert_has(check_resource("type = \"ocf\"; agent = \"none:VirtualDomain\"; parameters = "
				  "{ config = \"/a\"; hypervisor = \"xen:///\"; };"),
		   "with VirtualDomain");
}
