/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests when a guest or a login session makes a stop fail (G33, G34, G34a). The engines, logind and
 * the cgroups are faked.
 */
#include "include/net.h"
#include "lib/resource/footprint.h"
#include "lib/resource/guest.h"
#include "lib/util/mountinfo.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

#include <systemd/sd-login.h>

#define UNIT	     "sessions=db.service"
#define GUEST	     "guest=libvirt/web"
#define GUEST_CGROUP "/machine.slice/web.scope"

static struct machine {
	bool guest_runs;
	int engine_error;
	const char *session_service; /* the PAM service of the only session; NULL: no session */
	bool untracked;		     /* No subreaper tracks the processes of the session. */
	bool populated;		     /* Every cgroup has a process. */
} machine;

FAKE(int, guest_find_running)(const char *key, struct guest **list, size_t *n)
{
	if (machine.guest_runs) {
		*list = reallocarray(*list, *n + 1, sizeof **list);
		assert_non_null(*list);
		(*list)[*n] = (struct guest){.cgroup = GUEST_CGROUP};
		(void)snprintf((*list)[(*n)++].key, GUEST_KEY_SIZE, "%s", key);
	}
	return machine.engine_error;
}

FAKE(int, sd_get_sessions)(char ***ret)
{
	*ret = calloc(2, sizeof **ret);
	assert_non_null(*ret);
	**ret = machine.session_service ? strdup("c1") : NULL;
	return **ret != NULL;
}

FAKE(int, sd_session_get_service)(const char *, char **ret)
{
	*ret = strdup(machine.session_service);
	return 0;
}

FAKE(int, sd_session_get_uid)(const char *, uid_t *ret)
{
	*ret = 500;
	return 0;
}

FAKE(bool, proc_cgroup_is_populated)(const char *, char ret_process[static PROC_NAME_SIZE])
{
	if (machine.populated)
		(void)strcpy(ret_process, "server");
	return machine.populated;
}

FAKE(bool, proc_cgroup_has_untracked)(const char *)
{
	return machine.untracked;
}

FAKE(bool, proc_session_may_descend_from)(const char *, const char *)
{
	return true;
}

/* The processes survive, as they do in uninterruptible sleep. */
FAKE(void, proc_cgroup_terminate)(const char *, uint64_t)
{
}

/* The host's mounts and addresses may change during a test, so the baseline is one address. */
FAKE(int, net_list_addresses)(struct net_local_address **ret)
{
	*ret = malloc(sizeof **ret);
	assert_non_null(*ret);
	**ret = (struct net_local_address){.family = AF_INET, .text = "127.0.0.1", .link = 1};
	return 1;
}

FAKE(bool, mountinfo_parse_line)(char *, struct mountinfo_entry *)
{
	return false;
}

FAKE(int, usleep)(useconds_t)
{
	return 0;
}

static int run_job(char **argv)
{
	int argc = 0;

	while (argv[argc])
		argc++;
	return footprint_main(argc, argv);
}

#define ARGUMENTS(action, resource, ...)                                                   \
	((char **)(const char *[]){action, scratch, resource, "group", "window=600000000", \
				   __VA_ARGS__, NULL})
#define assert_succeeds(...) assert_int_equal(run_job(ARGUMENTS(__VA_ARGS__)), 0)
#define assert_remains(...)  assert_int_equal(run_job(ARGUMENTS(__VA_ARGS__)), FOOTPRINT_PRESENT)

static int setup(void **state)
{
	machine = (struct machine){0};
	return scratch_new(state);
}

/* ---- guests ---- */

static void start_guest(const char *resource)
{
	assert_succeeds("before", resource, GUEST);
	machine.guest_runs = true;
	assert_succeeds("after", resource, GUEST);
}

TEST(guest_that_cannot_be_inspected_is_not_stopped, setup, scratch_remove)
{
	assert_succeeds("probe", "vm", "guest=libvirt/web");
	machine.engine_error = -EIO;
	/* A probe that found the guest running would cause a stop, which would fail too (G22b). */
	assert_int_equal(run_job(ARGUMENTS("probe", "vm", GUEST)), FOOTPRINT_ERROR);
	assert_remains("verify", "vm", "guest=libvirt/web");
}

TEST(silent_engine_fails_no_start_and_loses_no_record, setup, scratch_remove)
{
	machine.engine_error = -EAGAIN;
	start_guest("vm");
	machine.engine_error = 0;
	assert_remains("verify", "vm", "word=none");
}

TEST(guest_that_its_engine_has_forgotten_is_not_stopped, setup, scratch_remove)
{
	start_guest("vm");
	machine = (struct machine){.populated = true};
	assert_remains("verify", "vm", GUEST);
	machine.populated = false;
	assert_succeeds("verify", "vm", GUEST);
}

TEST(guest_that_appears_after_the_start_must_stop, setup, scratch_remove)
{
	assert_succeeds("before", "vm", GUEST);
	assert_succeeds("after", "vm", GUEST);
	machine.guest_runs = true;
	assert_remains("verify", "vm", "domain=/no/definition");
}

TEST(other_resource_does_not_excuse_a_guest, setup, scratch_remove)
{
	start_guest("vm");
	start_guest("other");
	assert_int_equal(mkdir(in_scratch("held"), 0700), 0);
	scratch_write("held/other", "", 0600);
	assert_remains("verify", "vm", GUEST);
}

TEST(guest_that_is_declared_after_the_start_must_stop, setup, scratch_remove)
{
	machine.guest_runs = true;
	assert_remains("verify", "vm", GUEST, "only_guests=true");
}

TEST(corrected_declaration_replaces_the_recorded_guests, setup, scratch_remove)
{
	start_guest("vm");
	machine = (struct machine){.populated = true};
	assert_remains("verify", "vm", GUEST, "only_guests=true");
	assert_remains("verify", "vm", "guest=libvirt/other");
	assert_succeeds("verify", "vm", "guest=libvirt/other", "only_guests=true");
}

/* Version 0.10.0 has found "web" in the script's stop branch, and "db" elsewhere in the script. */
TEST(guest_that_the_previous_version_has_recorded_must_stop, setup, scratch_remove)
{
	machine.guest_runs = true;
	scratch_write("footprint-vm", "group\n0\n4 0 1 0 0 0 - libvirt/web\n", 0600);
	assert_remains("verify", "vm", "word=stop");
	scratch_write("footprint-vm", "group\n0\n4 0 0 0 0 0 - libvirt/db\n", 0600);
	assert_succeeds("verify", "vm", "word=stop");
}

/* ---- login sessions and cgroups ---- */

static void start_with_session(const char *option, const char *service, bool untracked)
{
	machine = (struct machine){0};
	assert_succeeds("before", "db", option);
	machine = (struct machine){
		.session_service = service, .untracked = untracked, .populated = true};
	assert_succeeds("after", "db", option);
}

TEST(session_that_a_unit_has_opened_must_end, setup, scratch_remove)
{
	static const char *const services[] = {"su",	    "su-l", "runuser",
					       "runuser-l", "sudo", "sudo-i"};

	EACH (service, services) {
		start_with_session(UNIT, *service, true);
		assert_remains("verify", "db", UNIT);
		machine.populated = false;
		assert_succeeds("verify", "db", UNIT);
	}
	start_with_session(UNIT, "sshd", true);
	assert_succeeds("verify", "db", UNIT);
}

TEST(session_of_a_script_is_found_after_its_subreaper_has_died, setup, scratch_remove)
{
	start_with_session("word=start", "su", false);
	machine.untracked = true;
	assert_remains("verify", "db", "word=start");
}

/* The lease filter of the unit's cgroup does not cover the session (K18). */
TEST(session_is_an_obstacle_to_isolation, setup, scratch_remove)
{
	char evidence[PROC_TEXT_SIZE];

	start_with_session(UNIT, "su", true);
	assert_int_equal(footprint_find_recorded_item(ARGUMENTS("", "db", UNIT), evidence),
			 FOOTPRINT_PRESENT);
	assert_string_equal(evidence, "server is running in session-c1.scope");
}

TEST(process_that_survives_in_the_cgroup_of_a_unit_fails_the_stop, setup, scratch_remove)
{
	assert_succeeds("verify", "db", "cgroup=/system.slice/db.service");
	machine.populated = true;
	assert_remains("probe", "db", "cgroup=/system.slice/db.service");
	assert_remains("verify", "db", "cgroup=/system.slice/db.service");
}
