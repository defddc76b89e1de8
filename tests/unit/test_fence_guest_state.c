/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Which states of a guest the agents for libvirt and Proxmox VE report as "off" (X28). */
#include "fence/agents/libvirt.h"
#include "fence/agents/proxmox.h"
#include "tests/unit/support.h"

#define UUID	   "6e0f4c8a-51d2-4b7e-9c3a-000000000002"
#define OTHER_UUID "6e0f4c8a-51d2-4b7e-9c3a-000000000003"

#define ON	FENCE_POWER_ON
#define OFF	FENCE_POWER_OFF
#define UNKNOWN FENCE_POWER_UNKNOWN

/* ---- libvirt ---- */

/* The output of LIBVIRT_QUERY for the guest "vm", in its three parts. */
#define DOMINFO(uuid, state, managed_save)                                                     \
	"Id:             -\nName:           vm\nUUID:           " uuid "\nOS Type:        hvm" \
	"\nState:          " state "\nPersistent:     yes\nManaged save:   " managed_save "\n\n"
#define LIST(uuid) uuid " vm\n"
#define GUEST(uuid, state, reason, managed_save) \
	DOMINFO(uuid, state, managed_save) state " (" reason ")\n\n" LIST(uuid)

#define RUNNING	  GUEST(UUID, "running", "booted", "no")
#define DESTROYED GUEST(UUID, "shut off", "destroyed", "no")
#define SAVED	  GUEST(UUID, "shut off", "saved", "yes")
#define MIGRATED  GUEST(UUID, "shut off", "migrated", "no")
#define ABSENT	  "error: failed to get domain 'vm'\n" OTHER_UUID " vm2\n"

/* `outputs` has the answer of each host, and ends with NULL. */
static enum fence_power read_libvirt_power(const char *guest, const char *const *outputs)
{
	struct libvirt_host hosts[LIBVIRT_HOSTS_MAX];
	enum fence_power power = UNKNOWN;
	struct fence_error error;
	size_t n = 0;

	for (; outputs[n]; n++) {
		hosts[n] = (struct libvirt_host){.uri = "host"};
		if (libvirt_parse_query(outputs[n], guest, &hosts[n], &error) < 0)
			return UNKNOWN;
	}
	if (libvirt_combine_states(hosts, n, guest, &power, &error) < 0)
		return UNKNOWN;
	assert_int_not_equal(power, UNKNOWN);
	return power;
}

static void expect_libvirt_power(const char *first, const char *second, enum fence_power wanted)
{
	static const char *const names[] = {"vm", UUID};

	EACH (name, names)
		if (read_libvirt_power(*name, (const char *[]){first, second, NULL}) != wanted)
			fail_msg("the power of %s is not %d with:\n%s\n%s", *name, wanted, first,
				 second ?: "");
}

TEST(libvirt_guest_with_a_process_is_on)
{
	static const char *const outputs[] = {
		RUNNING,
		GUEST(UUID, "idle", "unknown", "no"),
		GUEST(UUID, "paused", "user", "no"),
		GUEST(UUID, "paused", "migrating", "no"),
		GUEST(UUID, "paused", "saving", "no"),
		GUEST(UUID, "paused", "I/O error", "no"),
		GUEST(UUID, "in shutdown", "user", "no"),
		GUEST(UUID, "crashed", "panicked", "no"),
		GUEST(UUID, "pmsuspended", "unknown", "no"),
		GUEST(UUID, "no state", "unknown", "no"),
		GUEST(UUID, "shut off soon", "a state of a later libvirt", "no"),
	};

	EACH (output, outputs) {
		expect_libvirt_power(*output, NULL, ON);
		expect_libvirt_power(*output, DESTROYED, ON);
		expect_libvirt_power(DESTROYED, *output, ON);
		expect_libvirt_power(MIGRATED, *output, ON);
		expect_libvirt_power(*output, ABSENT, ON);
	}
}

TEST(libvirt_guest_without_process_and_memory_is_off)
{
	static const char *const outputs[] = {
		DESTROYED,
		GUEST(UUID, "shut off", "shutdown", "no"),
		GUEST(UUID, "shut off", "crashed", "no"),
		GUEST(UUID, "shut off", "unknown", "no"),
	};

	EACH (output, outputs) {
		expect_libvirt_power(*output, NULL, OFF);
		expect_libvirt_power(*output, ABSENT, OFF);
		expect_libvirt_power(MIGRATED, *output, OFF);
	}
}

TEST(saved_libvirt_guest_is_not_off)
{
	static const char *const outputs[] = {
		SAVED,
		GUEST(UUID, "shut off", "saved", "no"),	   /* virsh save FILE */
		GUEST(UUID, "shut off", "unknown", "yes"), /* libvirtd has restarted since */
		GUEST(UUID, "shut off", "migrated", "yes"),
	};

	EACH (output, outputs) {
		expect_libvirt_power(*output, NULL, UNKNOWN);
		expect_libvirt_power(*output, DESTROYED, UNKNOWN);
		expect_libvirt_power(DESTROYED, *output, UNKNOWN);
	}
}

TEST(libvirt_guest_that_no_host_accounts_for_is_not_off)
{
	expect_libvirt_power("", NULL, UNKNOWN);
	expect_libvirt_power(ABSENT, ABSENT, UNKNOWN);
	expect_libvirt_power(MIGRATED, NULL, UNKNOWN);
	expect_libvirt_power(ABSENT, MIGRATED, UNKNOWN);
}

TEST(incomplete_answer_of_a_libvirt_host_is_not_off)
{
	static const char *const outputs[] = {
		LIST(UUID),
		DOMINFO(UUID, "shut off", "no") LIST(UUID),
		DOMINFO(UUID, "shut off", "no") "running (booted)\n" LIST(UUID),
		GUEST(UUID, "shut off", "destroyed", "unknown"),
		"Name: vm\nUUID: " UUID "\nManaged save: no\nshut off (destroyed)\n" LIST(UUID),
		"Name: vm\nUUID: " UUID "\nState: shut off\nshut off (destroyed)\n" LIST(UUID),
	};

	EACH (output, outputs) {
		expect_libvirt_power(*output, NULL, UNKNOWN);
		expect_libvirt_power(DESTROYED, *output, UNKNOWN);
	}
}

TEST(state_of_another_libvirt_guest_does_not_count)
{
	const char *namesakes[] = {DESTROYED, ABSENT,
				   GUEST(OTHER_UUID, "shut off", "shutdown", "no"), NULL};
	/* virsh has taken the name "7" for the ID of the guest "vm". */
	const char *mistaken[] = {DESTROYED OTHER_UUID " 7\n", NULL};
	const char *stopped[] = {DESTROYED, NULL};

	assert_int_equal(read_libvirt_power("vm", namesakes), UNKNOWN);
	assert_int_equal(read_libvirt_power("7", mistaken), UNKNOWN);
	assert_int_equal(read_libvirt_power("v", stopped), UNKNOWN);
	assert_int_equal(read_libvirt_power("vm2", stopped), UNKNOWN);
	assert_int_equal(read_libvirt_power(OTHER_UUID, stopped), UNKNOWN);
}

TEST(libvirt_guest_starts_only_on_its_one_host)
{
	struct libvirt_host hosts[] = {{.state = LIBVIRT_MIGRATED},
				       {.state = LIBVIRT_ABSENT},
				       {.state = LIBVIRT_SHUT_OFF},
				       {.state = LIBVIRT_SHUT_OFF}};

	assert_null(libvirt_choose_start_host(hosts, 2));
	assert_ptr_equal(libvirt_choose_start_host(hosts, 3), &hosts[2]);
	assert_null(libvirt_choose_start_host(hosts, 4));
}

/* ---- Proxmox VE ---- */

/* Parses JSON with single quotes. */
static json_t *parse(const char *text)
{
	char *copy = format_text("%s", text);
	json_t *json;

	for (char *quote = copy; (quote = strchr(quote, '\''));)
		*quote = '"';
	json = json_loads(copy, JSON_DECODE_ANY, NULL);
	assert_non_null(json);
	return json;
}

TEST(proxmox_guest_is_off_only_if_it_cannot_resume)
{
	static const struct {
		const char *config, *status;
		enum fence_power power;
	} rows[] = {
		{"{}", "{'status': 'running'}", ON},
		{"{}", "{'status': 'running', 'qmpstatus': 'paused'}", ON},
		{"{}", "{'status': 'running', 'qmpstatus': 'suspended'}", ON},
		{"{}", "{'status': 'running', 'qmpstatus': 'internal-error'}", ON},
		{"{}", "{'status': 'running', 'lock': 'migrate'}", ON},
		{"{}", "{'status': 'stopped'}", OFF},
		{"{}", "{'status': 'stopped', 'lock': 'backup'}", OFF},
		{"{}", "{'status': 'stopped', 'lock': 'clone'}", OFF},
		{"{}", "{'status': 'stopped', 'lock': 'snapshot'}", OFF},
		{"{}", "{'status': 'stopped', 'lock': 'snapshot-delete'}", OFF},
		{"{'vmstate': 'local:state'}", "{'status': 'stopped'}", UNKNOWN},
		{"{'vmstate': 'local:state'}", "{'status': 'stopped', 'lock': 'backup'}", UNKNOWN},
		{"{}", "{'status': 'stopped', 'lock': 'suspended'}", UNKNOWN},
		{"{}", "{'status': 'stopped', 'lock': 'suspending'}", UNKNOWN},
		{"{}", "{'status': 'stopped', 'lock': 'migrate'}", UNKNOWN},
		{"{}", "{'status': 'stopped', 'lock': 'rollback'}", UNKNOWN},
		{"{}", "{'status': 'stopped', 'lock': 'create'}", UNKNOWN},
		{"{}", "{'status': 'stopped', 'lock': 1}", UNKNOWN},
		{"{}", "{'status': 'paused'}", UNKNOWN},
		{"{}", "{'status': 'unknown'}", UNKNOWN},
		{"{}", "{}", UNKNOWN},
		{"{}", "null", UNKNOWN},
		{"null", "{'status': 'stopped'}", UNKNOWN},
	};

	EACH (row, rows) {
		json_auto_t *config = parse(row->config), *status = parse(row->status);
		enum fence_power power = UNKNOWN;
		struct fence_error error;
		int r = proxmox_parse_power(config, status, 100, &power, &error);

		if (power != row->power || (r < 0) != (power == UNKNOWN))
			fail_msg("%s with %s: power %d, result %d", row->status, row->config, power,
				 r);
	}
}

TEST(proxmox_host_is_believed_only_with_quorum)
{
	static const struct {
		const char *status;
		bool quorate;
	} rows[] = {
		{"[{'type': 'node'}]", true},
		{"[{'type': 'node'}, {'type': 'cluster', 'quorate': 1}]", true},
		{"[{'type': 'cluster', 'quorate': true}]", true},
		{"[{'type': 'node'}, {'type': 'cluster', 'quorate': 0}]", false},
		{"[{'type': 'cluster'}]", false},
		{"[{'type': 'node'}, {'type': 'node'}]", false},
		{"[{}]", false},
		{"[]", false},
		{"null", false},
	};

	EACH (row, rows) {
		json_auto_t *status = parse(row->status);

		if (proxmox_is_quorate(status) != row->quorate)
			fail_msg("%s", row->status);
	}
}

TEST(proxmox_guest_is_found_by_its_id)
{
	json_auto_t *resources = parse("[{'vmid': 100, 'type': 'qemu', 'node': 'a'},"
				       " {'vmid': 102, 'type': 'qemu', 'node': 'b'},"
				       " {'vmid': 103, 'type': 'lxc', 'node': 'b'},"
				       " {'vmid': 104, 'type': 'qemu', 'node': 'a/b'},"
				       " {'vmid': 105, 'type': 'qemu'}]");
	static const uint64_t unusable[] = {101, 103, 104, 105};
	char node[PROXMOX_NODE_SIZE];
	struct fence_error error;

	assert_int_equal(proxmox_find_guest(resources, 102, node, &error), 0);
	assert_string_equal(node, "b");
	EACH (vmid, unusable)
		assert_true(proxmox_find_guest(resources, *vmid, node, &error) < 0);
}

TEST(proxmox_task_succeeds_only_with_ok_or_warnings)
{
	static const struct {
		const char *task;
		int result;
	} rows[] = {
		{"{'status': 'running'}", 0},
		{"{'status': 'stopped', 'exitstatus': 'OK'}", 1},
		{"{'status': 'stopped', 'exitstatus': 'WARNINGS: 1'}", 1},
		{"{'status': 'stopped', 'exitstatus': 'VM is locked (backup)'}", -EIO},
		{"{'status': 'stopped'}", -EIO},
	};

	EACH (row, rows) {
		json_auto_t *task = parse(row->task);
		struct fence_error error;

		assert_int_equal(proxmox_parse_task(task, 100, &error), row->result);
	}
}
