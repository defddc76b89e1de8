/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/*
 * Tests the footprint of a resource (its mounts and addresses) against the real kernel, in private
 * namespaces.
 */
#include "include/net.h"
#include "lib/resource/footprint.h"
#include "tests/unit/loop_device.h"
#include "tests/unit/support.h"

#include <sched.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>

static char *evidence;

/*
 * Runs an action for a resource. The first letter of the resource's name is used as the group name.
 */
static int run_action(const char *action, const char *resource, const char *const *options)
{
	const char *argv[16] = {action, scratch, resource, format_text("%.1s", resource),
				"window=600000000"};
	int argc = 5, status;
	pid_t pid;

	while (*options)
		argv[argc++] = *options++;
	pid = must_fork();
	if (pid == 0) {
		dup2(open(in_scratch("stderr"), O_WRONLY | O_CREAT | O_TRUNC, 0600), STDERR_FILENO);
		_exit(footprint_main(argc, (char **)argv));
	}
	status = wait_exit_code(pid);
	evidence = scratch_read("stderr");
	return status;
}
#define run_footprint(action, resource, ...) \
	run_action(action, resource, (const char *const[]){__VA_ARGS__ __VA_OPT__(, ) NULL})
#define assert_no_footprint(...) assert_int_equal(run_footprint(__VA_ARGS__), 0)
#define assert_footprint_found(text, ...)                                        \
	do {                                                                     \
		assert_int_equal(run_footprint(__VA_ARGS__), FOOTPRINT_PRESENT); \
		assert_has(evidence, text);                                      \
	} while (0)

/* Replaces usleep(), so that the retries of a failed verification take no time. */
int usleep(useconds_t)
{
	return 0;
}

static int setup(void **state)
{
	assert_int_equal(unshare(CLONE_NEWNS | CLONE_NEWNET), 0);
	assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
	scratch_new(state);
	assert_int_equal(mount("scratch", scratch, "tmpfs", 0, NULL), 0);
	assert_int_equal(chdir(scratch), 0);
	shell("mkdir held a b 'my data' && ln -s 'my data' link && ip link set lo up && "
	      "ip link add eth0 up type veth peer name eth1 && ip addr add 10.0.0.1/24 dev eth0");
	return 0;
}

/* Unmounts the test directory, which also releases the loop devices. */
static int teardown(void **state)
{
	assert_int_equal(chdir("/"), 0);
	assert_int_equal(umount2(scratch, MNT_DETACH), 0);
	return scratch_remove(state);
}

static void mount_disk(const char *directory)
{
	shell("truncate -s 2M %s.img && mkfs.ext4 -qF -O ^has_journal %s.img && "
	      "loop=$($ATTACH %s.img) && mount $loop %s && losetup -d $loop",
	      directory, directory, directory, directory);
}

/*
 * A declared mount point is recognized even if its path is a symbolic link, ends with a slash, and
 * needs escapes in the mount table.
 */
TEST(declared_mount, setup, teardown)
{
	char *declared = strdupa(format_text("mount=%s/link/", scratch));

	assert_no_footprint("probe", "fs", declared);
	shell("mount -t tmpfs data 'my data'");
	assert_footprint_found("reported as stopped, but data is mounted on", "probe", "fs",
			       declared);
	assert_footprint_found("/my data\n", "verify", "fs", declared, "device=server:/export");
	shell("umount 'my data'");
	assert_no_footprint("verify", "fs", declared);
}

TEST(another_disk_on_the_declared_mount_point, setup, teardown)
{
	char *declared = strdupa(format_text("mount=%s/a", scratch));

	mount_disk("a");
	mount_disk("b");
	shell("for d in a b; do printf device=%%s $(findmnt -no SOURCE $PWD/$d) >$d.device; done");
	assert_footprint_found("is mounted on", "verify", "fs", declared, scratch_read("a.device"));
	assert_no_footprint("verify", "fs", declared, scratch_read("b.device"));
}

TEST(mount_of_a_user_is_not_attributed_by_its_source, setup, teardown)
{
	if (access("/dev/fuse", W_OK) < 0)
		skip();
	mount_disk("a");
	assert_no_footprint("before", "app");
	shell(MOUNT_AS_USER "$(findmnt -no SOURCE $PWD/a) b");
	assert_no_footprint("after", "app");
	assert_no_footprint("verify", "app");
}

TEST(declared_address, setup, teardown)
{
	struct net_local_address *list = NULL;

	shell("ip addr add fd00::9/64 dev eth0 nodad && ip addr add 10.0.0.9/32 dev lo");
	assert_footprint_found("address fd00::9 is assigned", "verify", "ip",
			       "address=FD00:0::0009/64");
	assert_no_footprint("verify", "ip", "address=10.0.0.9");
	assert_footprint_found("address 10.0.0.9", "probe", "ip", "address=10.0.0.9", "nic=lo");
	assert_true(net_list_addresses(&list) >= 4);
	free(list);
}

/*
 * A disk that was mounted during the resource's start is reported as a leftover as long as it is
 * still mounted. This holds for any mount point, and even if no mount table lists the disk.
 */
TEST(observed_disk, setup, teardown)
{
	int user;

	assert_no_footprint("before", "app");
	mount_disk("a");
	assert_no_footprint("after", "app");
	assert_footprint_found("reported success, but /dev/loop", "verify", "app");
	shell("mount --bind a b && umount a");
	assert_footprint_found("/b\n", "verify", "app");
	user = open("b", O_RDONLY | O_CLOEXEC);
	shell("umount -l b");
	assert_footprint_found("is in use (lazy unmount, or a mount in another namespace)",
			       "verify", "app");
	close(user);
	UNTIL (run_footprint("verify", "app") == 0)
		;
	assert_int_equal(access("footprint-app", F_OK), -1);
}

/* Covers a start that failed or whose daemon was killed, so that the "after" action never ran. */
TEST(unfinished_start, setup, teardown)
{
	assert_no_footprint("before", "app");
	shell("ip addr add 10.0.0.7/24 dev eth0");
	assert_footprint_found("address 10.0.0.7", "verify", "app");
	shell("ip addr add 10.0.0.8/24 dev eth0 && ip addr del 10.0.0.7/24 dev eth0");
	assert_no_footprint("verify", "app");
}

TEST(named_mount, setup, teardown)
{
	char *word = strdupa(format_text("word=path=%s/a", scratch));
	char *script = strdupa(format_text("script=%s/script", scratch));

	scratch_write("script", format_text("mount -t tmpfs x %s/b\n", scratch), 0700);
	assert_no_footprint("before", "app");
	shell("mount -t tmpfs first a && mount -t tmpfs second b");
	assert_no_footprint("after", "app", word, script);
	assert_footprint_found("first is mounted", "verify", "app");
	shell("umount a");
	assert_footprint_found("second is mounted", "verify", "app");
	assert_no_footprint("forget", "app");
	assert_no_footprint("verify", "app");
}

/*
 * Unrelated mounts and addresses are not attributed to the resource, although they all appear
 * during its start.
 */
TEST(unrelated_changes_are_ignored, setup, teardown)
{
	scratch_write("fstab", format_text("LABEL=local %s/b ext4 nofail 0 0\n", scratch), 0600);
	shell("[ ! -e /etc/fstab ] || mount --bind fstab /etc/fstab");
	assert_no_footprint("before", "app");
	mount_disk("a");
	if (access("/etc/fstab", F_OK) == 0)
		mount_disk("b");
	shell("mount -t tmpfs session 'my data' && ip addr add 10.88.0.1/16 dev eth1 && "
	      "ip addr add 10.0.0.50/24 dev eth0 valid_lft 600 preferred_lft 600 && "
	      "ip addr add 10.0.0.99/24 dev eth0");
	assert_no_footprint("after", "app", format_text("word=%s/my datas", scratch),
			    "word=10.0.0.500");
	shell("ip addr add 10.0.0.51/24 dev eth0");
	assert_no_footprint("verify", "app", format_text("others=10.0.0.99\n%s/a\n", scratch));
	shell("[ ! -e /etc/fstab ] || umount /etc/fstab");
}

TEST(concurrent_starts, setup, teardown)
{
	static const char *const all[] = {"owner", "bystander", "last"};

	EACH (name, all) {
		scratch_write(format_text("held/%s", *name), "", 0600);
		assert_no_footprint("before", *name);
	}
	shell("ip addr add 10.0.0.7/24 dev eth0");
	assert_no_footprint("after", "owner", "word=10.0.0.7");
	assert_no_footprint("after", "bystander");
	assert_no_footprint("after", "last");
	assert_footprint_found("10.0.0.7", "verify", "owner");
	assert_no_footprint("verify", "bystander");
	shell("rm held/bystander held/owner");
	assert_footprint_found("10.0.0.7", "verify", "last");
}

/*
 * A mount or address that one resource left behind is not attributed to a second resource, even if
 * the second resource's stop is being verified or has failed.
 */
TEST(concurrent_stops, setup, teardown)
{
	scratch_write("held/app", "", 0600);
	assert_no_footprint("before", "app");
	assert_no_footprint("before", "addon");
	shell("ip addr add 10.0.0.7/24 dev eth0");
	assert_no_footprint("after", "app");
	assert_no_footprint("after", "addon");
	assert_footprint_found("10.0.0.7", "verify", "app");
	scratch_write("held/addon", "", 0600);
	assert_footprint_found("10.0.0.7", "verify", "addon");
}

TEST(unreadable_footprint_file_is_an_error, setup, teardown)
{
	static const char *const actions[] = {"before", "after", "verify"};

	/* A loop of links cannot be read, but can be replaced and deleted. */
	assert_int_equal(symlink("footprint-app", "footprint-app"), 0);
	EACH (action, actions)
		assert_int_equal(run_footprint(*action, "app"), FOOTPRINT_ERROR);
}

TEST(leftover_needs_a_valid_claim_of_another_resource, setup, teardown)
{
	assert_no_footprint("before", "app");
	shell("ip addr add 10.0.0.7/24 dev eth0");
	assert_no_footprint("after", "app");
	/* The address is only in the baseline of a resource that starts later. */
	scratch_write("held/other", "", 0600);
	assert_no_footprint("before", "other");
	assert_footprint_found("10.0.0.7", "verify", "app");
	assert_int_equal(unlink("footprint-other"), 0);
	assert_int_equal(symlink("footprint-other", "footprint-other"), 0);
	assert_footprint_found("10.0.0.7", "verify", "app");
}

TEST(malformed_lines)
{
	static const char *const mounts[] = {"", "1 2 3:4 / /a - ext4 /dev/x rw",
					     "1 2 34 / /a rw - ext4 /dev/x rw",
					     "1 2 3:4 / /a rw - x"};
	static const char *const records[] = {"", "0 0 0 1 1 1 /a", "9 0 0 1 1 1 /a /dev/x"};
	struct footprint_item item;

	EACH (line, mounts)
		assert_false(footprint_parse_mount(strdupa(*line), &item));
	EACH (line, records)
		assert_false(footprint_parse_record(strdupa(*line), &item));
}

/* ---- guests (G34a) ---- */

static int setup_guests(void **state)
{
	setup(state);
	assert_int_equal(mount("run", "/run", "tmpfs", 0, NULL), 0);
	shell("mkdir -p /run/libvirt/qemu && cp /bin/sh conmon && cp /bin/sh dockerd && "
	      "cp /bin/sh containerd-shim");
	return 0;
}

/* Runs a shell under the name `program`, and waits for the first output of `script`. */
static pid_t spawn_script(uid_t user, const char *program, const char *script,
			  const char *arguments)
{
	int ready[2];
	pid_t pid;

	assert_int_equal(pipe(ready), 0);
	pid = must_fork();
	if (pid == 0) {
		if (dup2(ready[1], STDOUT_FILENO) >= 0 && setuid(user) == 0 &&
		    prctl(PR_SET_PDEATHSIG, SIGKILL) == 0)
			execl("/bin/sh", "sh", "-c",
			      format_text("exec %s -ec '%s; kill -STOP $$' %s", program, script,
					  arguments),
			      NULL);
		_exit(1);
	}
	assert_true(readable(ready[0], 5000));
	close(ready[0]);
	close(ready[1]);
	return pid;
}

static pid_t spawn_idle(uid_t user, const char *program, const char *arguments)
{
	return spawn_script(user, program, "echo", arguments);
}

static pid_t start_domain(const char *name)
{
	pid_t pid = spawn_idle(0, "sh", format_text("-name guest=%s,debug-threads=on", name));

	shell("printf %d >/run/libvirt/qemu/%s.pid", (int)pid, name);
	return pid;
}

TEST(domain_is_remembered_without_its_definition, setup_guests, teardown)
{
	pid_t other = start_domain("web2"), guest;

	scratch_write("vm.xml", "<domain><!-- <name>web2</name> -->\n<name>web</name>", 0644);
	assert_no_footprint("probe", "vm", "domain=vm.xml");
	assert_no_footprint("before", "vm", "domain=vm.xml");
	guest = start_domain("web");
	assert_no_footprint("after", "vm", "domain=vm.xml");
	assert_string_equal(evidence, "");
	assert_footprint_found("reported as stopped, but libvirt guest web is", "probe", "vm",
			       "domain=vm.xml");
	shell("rm vm.xml");
	kill_child(guest);
	guest = start_domain("web");
	assert_footprint_found("libvirt guest web is still running", "verify", "vm",
			       "domain=vm.xml");
	kill_child(guest);
	/* The PID file remains, and another process may get the number. */
	shell("printf %d >/run/libvirt/qemu/web.pid", (int)getpid());
	assert_no_footprint("verify", "vm", "domain=vm.xml");
	kill_child(other);
}

TEST(start_reports_a_declared_guest_that_is_missing, setup_guests, teardown)
{
	assert_no_footprint("before", "shop", "guest=lxc/missing");
	assert_no_footprint("after", "shop", "guest=lxc/missing");
	assert_has(evidence, "its stop cannot be verified");
}

TEST(only_declared_guests_count, setup_guests, teardown)
{
	pid_t adopted = start_domain("adopted"), new, unrelated;

	assert_no_footprint("before", "vm", "guest=libvirt/adopted", "guest=libvirt/new");
	new = start_domain("new");
	unrelated = start_domain("unrelated");
	assert_no_footprint("after", "vm", "guest=libvirt/adopted", "guest=libvirt/new");
	assert_footprint_found("guest adopted is", "verify", "vm");
	kill_child(adopted);
	assert_footprint_found("guest new is", "probe", "vm", "guest=libvirt/adopted",
			       "guest=libvirt/new");
	assert_footprint_found("guest new is", "verify", "vm");
	kill_child(new);
	assert_no_footprint("verify", "vm");
	kill_child(unrelated);
}

/* Answers every request on Docker's socket with `body`, and then creates the file "asked". */
static pid_t serve_docker_api(const char *body)
{
	const struct sockaddr_un address = {AF_UNIX, "/run/docker.sock"};
	int listener = socket(AF_UNIX, SOCK_STREAM, 0), client;
	char request[256];
	pid_t pid;

	(void)unlink(address.sun_path);
	assert_int_equal(bind(listener, (const struct sockaddr *)&address, sizeof address), 0);
	assert_int_equal(listen(listener, 8), 0);
	pid = must_fork();
	while (pid == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0) {
		client = accept(listener, NULL, NULL);
		if (read(client, request, sizeof request) > 0 && close(creat("asked", 0600)) == 0)
			dprintf(client, "HTTP/1.0 200 OK\r\nServer: Docker\r\n\r\n%s\n", body);
		close(client);
	}
	close(listener);
	return pid;
}

/* The container "abc" runs until kill_docker_container(), and its shim outlives it. */
static pid_t start_docker_container(void)
{
	if (system("pgrep --ns $$ --nslist pid containerd-shim") == 0)
		skip(); /* The containers of this machine would count. */
	return spawn_script(0, "./containerd-shim",
			    "setpriv --pdeathsig KILL sleep infinity 2>&- & "
			    "echo $! >init; echo; wait",
			    "-namespace moby -id abc");
}

static void kill_docker_container(pid_t shim)
{
	shell("kill $(cat init)");
	assert_int_equal(waitpid(shim, NULL, WUNTRACED), shim);
}

TEST(docker_names_the_running_containers, setup_guests, teardown)
{
	static const char *const running[] = {"guest=docker/shop-web-1", "guest=project/shop",
					      "guest=compose/srv/shop/",
					      "guest=compose/srv/shop/compose.yaml"};
	static const char *const stopped[] = {"guest=docker/shop", "guest=docker/exited",
					      "guest=project/other", "guest=compose/srv/other/",
					      "guest=compose/srv/shop/other.yaml"};
	pid_t shim = start_docker_container(), engine = spawn_idle(0, "./dockerd", "");
	pid_t api = serve_docker_api(
		"[{\"Id\": \"def\", \"Names\": [\"/exited\"], \"State\": \"running\"},"
		"{\"Id\": \"abc\", \"Names\": [\"/a/link\", \"/shop-web-1\"], \"Labels\": {"
		"\"com.docker.compose.oneoff\": \"False\","
		"\"com.docker.compose.project\": \"shop\","
		"\"com.docker.compose.project.working_dir\": \"/srv/shop\","
		"\"com.docker.compose.project.config_files\": \"/srv/shop/compose.yaml\"}}]");

	EACH (option, running)
		assert_footprint_found("docker guest shop-web-1 is still", "probe", "r", *option);
	EACH (option, stopped)
		assert_no_footprint("probe", "r", *option);
	kill_docker_container(shim);
	assert_no_footprint("verify", "r", *running);
	kill_child(api);
	kill_child(engine);
	kill_child(shim);
}

TEST(container_is_not_stopped_while_docker_is_silent, setup_guests, teardown)
{
	pid_t shim = start_docker_container(), api = serve_docker_api("[]"), engine;

	/* A request would make systemd start the engine. */
	assert_footprint_found("cannot be inspected", "verify", "r", "guest=docker/a");
	assert_int_equal(access("asked", F_OK), -1);
	engine = spawn_idle(0, "./dockerd", "");
	assert_no_footprint("verify", "r", "guest=docker/a");
	assert_int_equal(kill(api, SIGSTOP), 0);
	assert_int_equal(run_footprint("probe", "r", "guest=docker/a"), FOOTPRINT_ERROR);
	kill_child(api);
	api = serve_docker_api("{\"message\": \"error\"}");
	assert_footprint_found("cannot be inspected", "verify", "r", "guest=docker/a");
	kill_child(api);
	assert_footprint_found("cannot be inspected", "verify", "r", "guest=docker/a");
	kill_docker_container(shim);
	assert_no_footprint("verify", "r", "guest=docker/a");
	kill_child(engine);
	kill_child(shim);
}

TEST(container_of_another_user_does_not_count, setup_guests, teardown)
{
	const char *arguments = strdupa(format_text("-c 0123abcd -n shop -p %s/pid", scratch));
	pid_t monitor = spawn_idle(65534, "./conmon", arguments);

	scratch_write("pid", format_text("%d", (int)getpid()), 0644);
	assert_no_footprint("verify", "shop", "guest=podman/shop");
	kill_child(monitor);
	monitor = spawn_idle(0, "./conmon", arguments);
	assert_footprint_found("podman guest shop is", "verify", "shop", "guest=podman/shop");
	kill_child(monitor);
}
