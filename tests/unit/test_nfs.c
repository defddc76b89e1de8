/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the exports, the recovery state and the RPC codec of the NFS server, without a server. */
#include "agent/drivers/nfs/rpc.h"
#include "agent/drivers/nfs/state.h"
#include "lib/config/resource/nfs_export.h"
#include "lib/util/address.h"
#include "tests/unit/as_root.h"
#include "tests/unit/fake.h"
#include "tests/unit/test.h"

#include <errno.h>

static char directory[64];

static const char *print_export(const char *text)
{
	static char line[2048];
	struct nfs_export export;
	FILE *out;

	if (nfs_export_parse(text, &export, line) < 0)
		return line;
	out = fmemopen(line, sizeof line, "w");
	nfs_export_print(&export, "/srv", out);
	assert_int_equal(fclose(out), 0);
	return line;
}

/* Clients keep file handles across an upgrade, so this fsid must never change (NF4). */
TEST(export_gets_a_stable_fsid_unless_it_has_one)
{
	assert_string_equal(print_export("/srv/a  192.0.2.0/24(rw) *(fsid=7) ::1"),
			    "/srv/a 192.0.2.0/24(no_subtree_check,mountpoint=/srv,"
			    "fsid=39aff565700eaeb7-d7eea6ca57e18125,rw) "
			    "*(no_subtree_check,mountpoint=/srv,fsid=7) "
			    "::1(no_subtree_check,mountpoint=/srv,"
			    "fsid=39aff565700eaeb7-d7eea6ca57e18125)\n");
}

TEST(invalid_exports_are_refused_with_a_reason)
{
	static const char *const cases[][2] = {
		{"/srv/a host (rw)", "every host"},
		{"/srv/a ", "clients are missing"},
		{"/srv/a/ *", "full path"},
		{"/srv/../etc *", "full path"},
		{"/ *", "full path"},
		{"/srv/a *(rw", "not CLIENT(OPTIONS)"},
		{"/srv/a -rw *", "not CLIENT(OPTIONS)"},
		{"/srv/a *\n/etc *", "not CLIENT(OPTIONS)"},
		{"/srv/a 10.0.0/24", "not a network"},
		{"/srv/a *(rw,)", "not a supported option"},
		{"/srv/a *(r)", "not a supported option"},
		{"/srv/a *(fsid=)", "invalid value"},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		if (!strstr(print_export(cases[i][0]), cases[i][1]))
			fail_msg("%s: %s", cases[i][0], print_export(cases[i][0]));
}

static void check_entries(const char *text, const char *table, unsigned int own,
			  unsigned int foreign)
{
	char errmsg[NFS_EXPORT_ERRMSG_SIZE];
	struct nfs_export_entries found;
	struct nfs_export export;

	assert_int_equal(nfs_export_parse(text, &export, errmsg), 0);
	found = nfs_export_count_entries(&export, table);
	if (found.own != own || found.foreign != foreign)
		fail_msg("%s: %u own and %u foreign entries", table, found.own, found.foreign);
}

#define ENTRY(path, fsid) path "\thost.example(rw,fsid=" fsid ",mountpoint=/srv,sec=sys)\n"

TEST(live_exports_need_the_configured_options)
{
	check_entries("/srv/a host", ENTRY("/srv/a", "39aff565700eaeb7-d7eea6ca57e18125"), 1, 0);
	check_entries("/srv/a host", ENTRY("/srv/a", "1") "/srv/a\t*(rw)\n", 0, 2);
	check_entries("/srv/a host(fsid=1)", "/srv/a\thost(ro,fsid=1)\n", 0, 1);
	check_entries("/srv/a host(fsid=1)", ENTRY("/srv/ab", "1") ENTRY("/srv", "1"), 0, 0);
	check_entries("/srv/a a(fsid=0x10) b(fsid=root)",
		      ENTRY("/srv/a", "16") ENTRY("/srv/a", "0") ENTRY("/srv/a", "1"), 2, 1);
	check_entries("/srv/\303\244 host(fsid=1)", ENTRY("/srv/\\303\\244", "1"), 1, 0);
}

static int create_directory(void **)
{
	strcpy(directory, "/tmp/hf-nfs-XXXXXX");
	return mkdtemp(directory) ? 0 : -1;
}

static int run_in_directory(const char *script)
{
	char command[1024];

	(void)snprintf(command, sizeof command, "cd %s && %s", directory, script);
	return system(command);
}

static int remove_directory(void **)
{
	return run_in_directory("rm -r \"$PWD\"");
}

static int count_clients(unsigned int expected_invalid)
{
	_cleanup_free_ struct sockaddr_storage *clients = NULL;
	unsigned int invalid;
	int n = nfs_state_load_clients(directory, &clients, &invalid);

	assert_int_equal(invalid, expected_invalid);
	return n;
}

#define RECORD(host) "echo 0100007f 000186b5 00000003 00000010 00ff " host " n1"

TEST(scope_is_created_once, create_directory, remove_directory)
{
	char first[NFS_SCOPE_SIZE], second[NFS_SCOPE_SIZE];

	assert_int_equal(nfs_state_prepare(directory, first), 0);
	assert_int_equal(nfs_state_prepare(directory, second), 0);
	assert_string_equal(first, second);
	assert_int_equal(run_in_directory("echo old-server >scope"), 0);
	assert_int_equal(nfs_state_prepare(directory, second), 0);
	assert_string_equal(second, "old-server");
}

/* S_IFREG or S_IFDIR: syncing a file of this type fails. 0: every sync succeeds. */
static mode_t failing_type;

FAKE(int, fsync)(int fd)
{
	struct stat st;

	assert_int_equal(fstat(fd, &st), 0);
	errno = EIO;
	return (st.st_mode & S_IFMT) == failing_type ? -1 : 0;
}

/* Clients cannot reclaim their locks from a server with another scope (NF2). */
TEST(scope_is_synced_before_it_is_used, create_directory, remove_directory)
{
	char scope[NFS_SCOPE_SIZE];
	int without_file, without_directory;

	failing_type = S_IFREG;
	without_file = nfs_state_prepare(directory, scope);
	failing_type = S_IFDIR;
	without_directory = nfs_state_prepare(directory, scope);
	failing_type = 0;
	assert_int_equal(without_file, -EIO);
	assert_int_equal(without_directory, -EIO);
}

TEST(records_survive_restarts_until_they_are_forgotten, create_directory, remove_directory)
{
	char scope[NFS_SCOPE_SIZE];

	assert_int_equal(nfs_state_prepare(directory, scope), 0);
	assert_int_equal(run_in_directory(RECORD("192.0.2.7") " >statd/sm/a"), 0);
	assert_int_equal(run_in_directory(RECORD("2001:db8::7") " >statd/sm/b.new"), 0);
	assert_int_equal(nfs_state_prepare(directory, scope), 0);
	assert_int_equal(run_in_directory("test -z \"$(ls statd/sm)\""), 0);
	assert_int_equal(count_clients(0), 2);

	/* One client has reclaimed, and another has the name of an earlier record. */
	assert_int_equal(run_in_directory(RECORD("2001:db8::7") " >statd/sm/b"), 0);
	assert_int_equal(run_in_directory(RECORD("192.0.2.8") " >statd/sm/a"), 0);
	assert_int_equal(run_in_directory("echo damaged >statd/sm/c; ln -s a statd/sm/d"), 0);
	assert_int_equal(nfs_state_prepare(directory, scope), 0);
	assert_int_equal(count_clients(2), 3);

	nfs_state_forget_clients(directory);
	assert_int_equal(count_clients(0), 0);
}

TEST(symbolic_link_in_the_state_is_refused, create_directory, remove_directory)
{
	char scope[NFS_SCOPE_SIZE];

	assert_int_equal(run_in_directory("mkdir statd other && ln -s ../other statd/sm"), 0);
	assert_true(nfs_state_prepare(directory, scope) < 0);
}

static int prepare_below(const char *name)
{
	char path[128], scope[NFS_SCOPE_SIZE];

	(void)snprintf(path, sizeof path, "%s/%s", directory, name);
	return nfs_state_prepare(path, scope);
}

TEST(directory_that_others_can_write_is_refused, create_directory, remove_directory)
{
	char path[128], errmsg[NFS_STATE_ERRMSG_SIZE];

	(void)snprintf(path, sizeof path, "%s/a", directory);
	assert_int_equal(run_in_directory("mkdir -m 775 a && mkdir -m 755 a/b"), 0);
	assert_false(nfs_state_is_exposed(path, true, errmsg));
	assert_true(nfs_state_is_exposed(path, false, errmsg));
	assert_non_null(strstr(errmsg, "chmod go-w /tmp/"));
	assert_int_equal(prepare_below("a/state"), -EPERM);
	assert_int_equal(prepare_below("a/b/state"), -EPERM);
	assert_int_equal(run_in_directory("test ! -e a/state && test ! -e a/b/state"), 0);
	assert_int_equal(run_in_directory("chmod 1777 a"), 0);
	assert_int_equal(prepare_below("a/state"), 0);
	assert_int_equal(prepare_below("a"), -EPERM);
}

/* pytest: root */
TEST(parent_of_another_user_is_refused, create_directory, remove_directory)
{
	if (run_in_directory("mkdir -m 755 a && chown 4242 a 2>/dev/null") != 0)
		skip();
	assert_int_equal(prepare_below("a/state"), -EPERM);
}

TEST(symbolic_links_are_not_followed, create_directory, remove_directory)
{
	char scope[NFS_SCOPE_SIZE];

	assert_int_equal(run_in_directory("mkdir -m 755 other && echo text >other/file"), 0);
	assert_int_equal(run_in_directory("ln -s other notify"), 0);
	nfs_state_forget_clients(directory);
	assert_int_equal(run_in_directory("test -e other/file"), 0);
	assert_true(prepare_below("notify/state") < 0);
	assert_int_equal(run_in_directory("rm notify && ln -s other/file scope"), 0);
	assert_true(nfs_state_prepare(directory, scope) < 0);
}

TEST(state_number_is_odd_and_advances, create_directory, remove_directory)
{
	uint32_t first, second;

	assert_int_equal(nfs_state_advance_number(directory, &first), 0);
	assert_int_equal(nfs_state_advance_number(directory, &second), 0);
	assert_int_equal(first % 2, 1);
	assert_int_equal(second, first + 2);
}

/* Returns the port in a successful reply with these results, or the error. */
static int decode_port(int family, const char *results, size_t n, uint32_t xid)
{
	struct rpc_message reply = {.data = {[3] = 7, [7] = 1}, .n = 24 + n};
	struct codec c;
	int r;

	memcpy(reply.data + 24, results, n);
	r = rpc_decode_reply(&reply, xid, &c);
	return r < 0 ? r : rpc_decode_port(&c, family);
}

TEST(port_replies)
{
	assert_int_equal(decode_port(AF_INET, "\0\0\3\21", 4, 7), 785);
	assert_int_equal(decode_port(AF_INET, "\0\0\3\21", 4, 8), -EBADMSG);
	assert_int_equal(decode_port(AF_INET, "\0\1\3\21", 4, 7), 0);
	assert_int_equal(decode_port(AF_INET6, "\0\0\0\10::1.3.17", 12, 7), 785);
	assert_int_equal(decode_port(AF_INET6, "\0\0\0\10::.3.256", 12, 7), 0);
	assert_int_equal(decode_port(AF_INET6, "\0\0\1\10::1.3.17", 12, 7), 0);
}
