/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Hot restart: keeps the core in a memory-mapped file for the next daemon (K16). */
#include "lib/startup/hot_restart.h"

#include "lib/startup/btf_migrate.h"
#include "lib/startup/load_files.h"
#include "include/hb_bpf.h"
#include "include/ipc/manager.h"

#include "lib/util/clock.h"
#include "lib/util/hash.h"
#include "lib/util/log.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

/* increment whenever a field of struct state_header changes */
#define STATE_MAGIC	    0x68664d656d6f727bULL
#define STATE_HEADER_SIZE   MANAGER_CORE_OFFSET /* the core follows the header */
#define STATE_PART_SIZE_MAX (64U << 20)
#define RESTARTS_MAX	    3 /* hot restarts after a kill within RESTARTS_WINDOW_US */
#define RESTARTS_WINDOW_US  (600 * USEC_PER_SEC)
/*
 * If the daemon starts within this time after a clean stop, it assumes that only this node was
 * restarted. The daemon then also remembers whether the node was running without its peer (K16a).
 */
#define QUICK_RESTART_US (5 * USEC_PER_SEC)
/*
 * Increment this version when a field of the core changes its meaning but keeps its name. A daemon
 * never resumes from a state with another version. A new field starts as 0 after an upgrade, so 0
 * must select the behaviour from before the field was added.
 */
#define STATE_VERSION 3

/*
 * Fields and enum values of earlier builds that a hot restart may discard. Spell them as in
 * tests/golden/core-state.txt, for example "node.gap_us". List a field only if the core is safe
 * without its value. Never list a field that was merely renamed. Empty the list when STATE_VERSION
 * is raised.
 */
static const char *const dropped_fields[] = {NULL};

enum daemon_status {
	DAEMON_EXITED,	/* exited cleanly */
	DAEMON_RUNNING, /* running, or killed */
	DAEMON_CRASHED, /* crashed, so its state cannot be trusted */
};

/*
 * The header of the state file. Its layout is the same in all versions. It is followed by the
 * core's state and then by the core's type information (BTF).
 */
struct state_header {
	uint64_t magic, version, boot_id;
	uint64_t core_size, types_size, types_hash;
	uint64_t bpf_abi_hash; /* hb_bpf_map_abi() */
	uint64_t config_hash;  /* hash of the active configuration */
	uint64_t lease_number; /* sequence number of the last lease passed to the BPF datapath */
	ha_time lease_until;
	/* The times of the latest hot restarts after a kill, in any order. 0: unused. */
	ha_time restarted_at[RESTARTS_MAX];
	uint32_t n_restarts; /* all hot restarts, including the planned ones */
	pid_t pid;
	uint8_t status;	     /* enum daemon_status */
	uint8_t locked;	     /* the core's state is being modified and may be inconsistent */
	uint8_t enforced;    /* the BPF filter covers all floating IPs */
	uint8_t handed_over; /* the daemon exited on purpose, to be replaced */
	uint8_t stopped;     /* enum admin_stop_state */
	uint64_t text_hash;  /* hash_config_and_executable() of the active text; 0: unknown */
	/* When this node of a two-node cluster last ran without its peer. Zero if it never did. */
	ha_time alone_at;
	struct daemon_identity identity;
};

struct hot_restart {
	struct state_header *header;
	void *core;	 /* the core's state, which follows the header in the mapping */
	bool in_place;	 /* the daemon's core is in this mapping */
	bool persistent; /* backed by a file that the next daemon will find */
	int fd;
	/* why another build's state is unusable; see read_and_migrate_core() */
	char mismatch[HOT_RESTART_REASON_SIZE];
};

/* State for the handler of fatal signals, which takes no user data. */
static struct {
	struct state_header *header;
	/*
	 * the daemon's process ID, to tell the daemon from children that inherit the signal handler
	 */
	pid_t pid;
	struct sigaction old_action[NSIG];
} crash_handler_state;

/* ---- deciding whether a hot restart is possible ---- */

/* Returns a header with only the fields that depend on the build. */
static struct state_header header_for_this_build(void)
{
	const struct struct_layout *core = &layout_of_core;

	return (struct state_header){.magic = STATE_MAGIC,
				     .version = STATE_VERSION,
				     .core_size = core_state_size(),
				     .types_size = core->types_size,
				     .types_hash =
					     hash64(HASH64_INIT, core->types, core->types_size),
				     .bpf_abi_hash = hb_bpf_map_abi()};
}

uint64_t hot_restart_abi_hash(void)
{
	const struct state_header build = header_for_this_build();

	return hash64(HASH64_INIT, &build, offsetof(struct state_header, config_hash));
}

uint64_t hot_restart_state_version(void)
{
	return STATE_VERSION;
}

struct struct_layout hot_restart_core_layout(void)
{
	struct struct_layout layout = layout_of_core;

	layout.name = "core";
	layout.size = core_state_size();
	layout.dropped = dropped_fields;
	return layout;
}

/* Returns a hash of the kernel's boot ID, or 0 if the ID is unknown. */
static uint64_t read_boot_id_hash(void)
{
	_cleanup_close_ int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
	char text[64];
	ssize_t n = fd < 0 ? -1 : read(fd, text, sizeof text);

	return n <= 0 ? 0 : hash64(HASH64_INIT, text, (size_t)n);
}

static size_t find_oldest_restart(const struct state_header *header)
{
	size_t oldest = 0;

	for (size_t i = 1; i < RESTARTS_MAX; i++)
		if (ha_time_before(header->restarted_at[i], header->restarted_at[oldest]))
			oldest = i;
	return oldest;
}

static bool restarted_too_often(const struct state_header *header)
{
	ha_time oldest = header->restarted_at[find_oldest_restart(header)];

	return oldest.us && ha_time_since(clock_boottime(), oldest) < RESTARTS_WINDOW_US;
}

/*
 * find_restart_blocker() returns the reason why no daemon can resume from the saved state. It
 * returns NULL if a daemon can resume, and "" if no daemon was killed.
 */
static const char other_version[] = "this version of holdfastd cannot resume the saved state";

static const char *find_restart_blocker(const struct state_header *header, const char *mismatch)
{
	const struct state_header build = header_for_this_build();

	if (header->magic != STATE_MAGIC || header->status == DAEMON_EXITED ||
	    header->boot_id != read_boot_id_hash() || !header->boot_id)
		return "";
	if (header->types_hash != build.types_hash || header->core_size != build.core_size ||
	    header->version != build.version || header->bpf_abi_hash != build.bpf_abi_hash)
		return *mismatch ? mismatch : other_version;
	if (header->status == DAEMON_CRASHED)
		return "holdfastd exited because of an internal error";
	if (header->locked)
		return "holdfastd was killed while updating its state";
	if (!header->enforced)
		return "the eBPF lease filter does not protect all floating IPs";
	if (restarted_too_often(header))
		return "holdfastd was killed several times within 10 minutes";
	return NULL;
}

/*
 * Returns a hash of the configuration text and of this executable's identity, or 0 if the
 * executable cannot be identified. The executable is included because another build may validate
 * the same text differently.
 */
static uint64_t hash_config_and_executable(const char *text)
{
	uint64_t hash = hash64(HASH64_INIT, text, strlen(text));
	struct stat st;

	if (stat("/proc/self/exe", &st) < 0)
		return 0;
	return hash64_u64(hash64_u64(hash, st.st_ino), (uint64_t)st.st_mtime);
}

/* ---- the state file ---- */

static bool pread_exact(int fd, void *to, size_t n, off_t at)
{
	return pread(fd, to, n, at) == (ssize_t)n;
}

/*
 * Reads a core that another build has saved, converts it to the layout of this build, and updates
 * `header` to match. Returns the converted core. Returns NULL if no conversion is needed or if the
 * conversion fails. After a failure, `mismatch` may hold the reason.
 */
static void *read_and_migrate_core(int fd, struct state_header *header,
				   char mismatch[HOT_RESTART_REASON_SIZE])
{
	const struct state_header build = header_for_this_build();
	_cleanup_free_ uint8_t *saved = NULL, *core = NULL;
	struct struct_layout types = {
		.name = "core", .types_size = header->types_size, .size = header->core_size};
	const struct struct_layout current = hot_restart_core_layout();
	char error[LAYOUT_ERROR_SIZE];

	mismatch[0] = '\0';
	if (header->magic != STATE_MAGIC || header->types_hash == build.types_hash ||
	    header->core_size > STATE_PART_SIZE_MAX || header->types_size > STATE_PART_SIZE_MAX)
		return NULL;
	saved = malloc(header->core_size + header->types_size);
	core = calloc(1, build.core_size);
	if (!saved || !core ||
	    !pread_exact(fd, saved, header->core_size + header->types_size, STATE_HEADER_SIZE))
		return NULL;
	types.types = saved + header->core_size;
	if (hash64(HASH64_INIT, types.types, types.types_size) != header->types_hash)
		return NULL;
	if (layout_migrate_struct(&types, saved, &current, core, error) < 0) {
		(void)snprintf(mismatch, HOT_RESTART_REASON_SIZE,
			       "this version cannot convert the saved state: %s", error);
		return NULL;
	}
	header->core_size = build.core_size;
	header->types_size = build.types_size;
	header->types_hash = build.types_hash;
	return TAKE_PTR(core);
}

/*
 * Rewrites the file in the layout of this build. If the process dies meanwhile, the saved state is
 * invalid.
 */
static void migrate_state_file(int fd, char mismatch[HOT_RESTART_REASON_SIZE])
{
	struct state_header header;
	_cleanup_free_ void *core = pread_exact(fd, &header, sizeof header, 0)
					    ? read_and_migrate_core(fd, &header, mismatch)
					    : NULL;
	const struct state_header nothing = {0};

	if (core && pwrite(fd, &nothing, sizeof nothing, 0) == sizeof nothing &&
	    pwrite(fd, core, header.core_size, STATE_HEADER_SIZE) == (ssize_t)header.core_size)
		(void)!pwrite(fd, &header, sizeof header, 0);
}

static int open_state_file(const char *run_directory, int flags)
{
	_cleanup_close_ int run = -1, fd = -1;
	struct stat st;

	run = open(run_directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (run < 0)
		return -errno;
	fd = openat(run, HOT_RESTART_FILE, flags | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0 || fstat(fd, &st) < 0)
		return -errno;
	if (!S_ISREG(st.st_mode) || st.st_uid != geteuid() || st.st_mode & 077)
		return -EPERM;
	return TAKE_FD(fd);
}

/*
 * Maps the state file into memory. Takes ownership of the descriptor `file`; a negative `file` is
 * an error code and is returned as is. Returns 0 or -errno.
 */
static int map_state_file(struct hot_restart *restart, int file)
{
	const struct struct_layout *types = &layout_of_core;
	size_t size = STATE_HEADER_SIZE + core_state_size();
	_cleanup_close_ int fd = file;
	int r;
	void *at;

	if (fd < 0)
		return fd;
	migrate_state_file(fd, restart->mismatch);
	/*
	 * Allocate all pages now: a later page fault that cannot be served would kill the daemon.
	 */
	r = posix_fallocate(fd, 0, (off_t)size);
	if (r > 0)
		return -r;
	if (pwrite(fd, types->types, types->types_size, (off_t)size) != (ssize_t)types->types_size)
		return -EIO;
	at = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (at == MAP_FAILED)
		return -errno;
	(void)madvise(at, size, MADV_DONTFORK);
	restart->fd = TAKE_FD(fd);
	restart->header = at;
	restart->core = (char *)at + STATE_HEADER_SIZE;
	return 0;
}

/* ---- crashes of this process ---- */

static void on_fatal_signal(int number, siginfo_t *info, void *)
{
	if (crash_handler_state.header && getpid() == crash_handler_state.pid)
		crash_handler_state.header->status = DAEMON_CRASHED;
	(void)sigaction(number, &crash_handler_state.old_action[number], NULL);
	/*
	 * A hardware fault is triggered again when this handler returns. A signal from another
	 * process is delivered only once, so it must be raised again explicitly.
	 */
	if (info->si_code <= 0)
		(void)raise(number);
}

static void install_crash_handlers(struct state_header *header)
{
	static const int signals[] = {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT, SIGSYS, SIGTRAP};
	struct sigaction action = {.sa_sigaction = on_fatal_signal,
				   .sa_flags = SA_SIGINFO | SA_ONSTACK};

	crash_handler_state.header = header;
	crash_handler_state.pid = getpid();
	for (size_t i = 0; i < sizeof signals / sizeof *signals; i++)
		(void)sigaction(signals[i], &action, &crash_handler_state.old_action[signals[i]]);
}

static void disable_crash_marking(void)
{
	crash_handler_state.header = NULL;
}

/* ---- life cycle ---- */

struct hot_restart *hot_restart_open(const char *run_directory)
{
	_cleanup_free_ struct hot_restart *restart = calloc(1, sizeof *restart);
	int r;

	if (!restart)
		return NULL;
	r = map_state_file(restart, open_state_file(run_directory, O_RDWR | O_CREAT));
	restart->persistent = r >= 0;
	if (restart->persistent)
		return TAKE_PTR(restart);
	log_warning(
		"cannot save the state of holdfastd in %s: %s. If holdfastd is killed, the groups "
		"of this node are restarted",
		run_directory, strerror(-r));
	r = map_state_file(restart, memfd_create("holdfast-core", MFD_CLOEXEC));
	return r < 0 ? NULL : TAKE_PTR(restart);
}

int hot_restart_state_fd(const struct hot_restart *restart)
{
	return restart->fd;
}

static const char *core_resume_error_text(int r)
{
	switch (-r) {
	case EINVAL:
		return "the configuration has changed";
	case ESTALE:
		return "the state directory has changed";
	case ESHUTDOWN:
		return "the node was stopping, or had not joined the cluster";
	default:
		return "the node had lost quorum or its eBPF lease filter";
	}
}

const char *hot_restart_try_restore(struct hot_restart *restart, const struct core_config *config,
				    const struct durable_state *state,
				    struct hot_restart_lease *ret)
{
	const char *blocker = find_restart_blocker(restart->header, restart->mismatch);
	struct core_self_info self;
	int r;

	if (blocker)
		return blocker;
	core_get_self_info(restart->core, clock_boottime(), &self);
	hot_restart_begin_update(restart);
	r = core_resume_after_restart(restart->core, config, state);
	hot_restart_end_update(restart);
	if (r < 0)
		return core_resume_error_text(r);
	*ret = (struct hot_restart_lease){.incarnation = self.incarnation,
					  .number = restart->header->lease_number,
					  .until = restart->header->lease_until,
					  .handed_over = restart->header->handed_over};
	return NULL;
}

struct core *hot_restart_adopt_core(struct hot_restart *restart)
{
	struct state_header *header = restart->header;

	if (!header->handed_over)
		header->restarted_at[find_oldest_restart(header)] = clock_boottime();
	header->n_restarts++;
	header->pid = getpid();
	header->handed_over = 0;
	restart->in_place = true;
	install_crash_handlers(header);
	return restart->core;
}

static void init_header_for_cold_start(struct hot_restart *restart)
{
	*restart->header = header_for_this_build();
	restart->header->boot_id = read_boot_id_hash();
	restart->header->pid = getpid();
	restart->header->status = DAEMON_RUNNING;
	restart->in_place = true;
	install_crash_handlers(restart->header);
}

struct core *hot_restart_store_core(struct hot_restart *restart, struct core *core, uint64_t config)
{
	hot_restart_begin_update(restart);
	core = core_move_to_memory(core, restart->core);
	if (!restart->in_place)
		init_header_for_cold_start(restart);
	restart->header->config_hash = config;
	hot_restart_end_update(restart);
	return core;
}

void hot_restart_record_config(struct hot_restart *restart, const char *text)
{
	restart->header->text_hash = hash_config_and_executable(text);
}

void hot_restart_record_identity(struct hot_restart *restart,
				 const struct daemon_identity *identity)
{
	restart->header->identity = *identity;
}

bool hot_restart_is_possible(const struct hot_restart *restart)
{
	return restart->persistent && !find_restart_blocker(restart->header, "");
}

void hot_restart_exit(struct hot_restart *restart)
{
	if (!restart->persistent)
		return;
	restart->header->handed_over = 1;
	/* skip all cleanup, so that the next daemon finds the same state as after a kill */
	_exit(AGENT_EXIT_HOT_RESTART);
}

void hot_restart_record_stopped(struct hot_restart *restart, enum admin_stop_state stopped)
{
	restart->header->stopped = (uint8_t)stopped;
}

bool hot_restart_was_stopped(const struct hot_restart *restart)
{
	const struct state_header *header = restart->header;

	return header->magic == STATE_MAGIC && header->boot_id &&
	       header->boot_id == read_boot_id_hash() && header->stopped;
}

void hot_restart_record_peerless(struct hot_restart *restart, ha_time at)
{
	restart->header->alone_at = at;
}

bool hot_restart_was_peerless(const struct hot_restart *restart)
{
	const struct state_header *header = restart->header;

	return header->magic == STATE_MAGIC && header->boot_id &&
	       header->boot_id == read_boot_id_hash() && header->alone_at.us &&
	       (header->status != DAEMON_EXITED ||
		ha_time_since(clock_boottime(), header->alone_at) < QUICK_RESTART_US);
}

void hot_restart_invalidate(struct hot_restart *restart)
{
	if (restart)
		restart->header->status = DAEMON_EXITED;
}

struct hot_restart *hot_restart_free(struct hot_restart *restart)
{
	if (!restart)
		return NULL;
	disable_crash_marking();
	(void)munmap(restart->header, STATE_HEADER_SIZE + core_state_size());
	(void)close(restart->fd);
	free(restart);
	return NULL;
}

void hot_restart_begin_update(struct hot_restart *restart)
{
	__atomic_store_n(&restart->header->locked, 1, __ATOMIC_SEQ_CST);
}

void hot_restart_end_update(struct hot_restart *restart)
{
	__atomic_store_n(&restart->header->locked, 0, __ATOMIC_SEQ_CST);
}

void hot_restart_record_lease(struct hot_restart *restart, uint64_t number, ha_time until,
			      bool enforced)
{
	restart->header->lease_number = number;
	restart->header->lease_until = until;
	restart->header->enforced = enforced;
}

/* ---- inspecting the file without mapping it: start-up, --cleanup, --hand-over ---- */

/*
 * Returns whether systemd will start another daemon, as it does after a kill or a planned hot
 * restart (systemd.exec(5)). Returns false if an administrator runs --cleanup by hand, because the
 * addresses must then be removed.
 */
static bool systemd_will_restart_daemon(const struct state_header *header)
{
	const char *result = getenv("SERVICE_RESULT");

	return result && (header->handed_over || strcmp(result, "signal") == 0 ||
			  strcmp(result, "oom-kill") == 0);
}

/* Reads the header as hot_restart_open() would see it after migration. */
static bool read_state_header(int fd, struct state_header *ret,
			      char mismatch[HOT_RESTART_REASON_SIZE])
{
	if (!pread_exact(fd, ret, sizeof *ret, 0))
		return false;
	free(read_and_migrate_core(fd, ret, mismatch));
	return true;
}

bool hot_restart_is_expected(const char *run_directory)
{
	_cleanup_close_ int fd = open_state_file(run_directory, O_RDONLY);
	char mismatch[HOT_RESTART_REASON_SIZE];
	struct state_header header;

	return fd >= 0 && read_state_header(fd, &header, mismatch) &&
	       systemd_will_restart_daemon(&header) && !find_restart_blocker(&header, mismatch);
}

bool hot_restart_config_matches(const char *run_directory, const char *text)
{
	_cleanup_close_ int fd = open_state_file(run_directory, O_RDONLY);
	char mismatch[HOT_RESTART_REASON_SIZE];
	struct state_header header;

	return fd >= 0 && read_state_header(fd, &header, mismatch) &&
	       !find_restart_blocker(&header, mismatch) && header.text_hash &&
	       header.text_hash == hash_config_and_executable(text);
}

const char *hot_restart_inspect_daemon(const char *run_directory, struct running_daemon_info *ret)
{
	_cleanup_close_ int fd = open_state_file(run_directory, O_RDONLY);
	char mismatch[HOT_RESTART_REASON_SIZE];
	struct state_header header;

	if (fd < 0 || !read_state_header(fd, &header, mismatch))
		return "";
	if (header.magic != STATE_MAGIC && header.magic >> 8 == STATE_MAGIC >> 8) {
		/*
		 * only the magic's version byte differs: another version wrote a header that this
		 * build cannot read
		 */
		*ret = (struct running_daemon_info){0};
		return other_version;
	}
	/*
	 * `locked` means corruption only if the daemon has died. A running daemon will finish its
	 * update.
	 */
	header.locked = 0;
	*ret = (struct running_daemon_info){.pid = header.pid,
					    .config_hash = header.config_hash,
					    .n_restarts = header.n_restarts,
					    .identity = header.identity,
					    .stopped = header.stopped == ADMIN_STOP_DONE};
	memcpy(ret->mismatch, mismatch, strlen(mismatch) + 1);
	return find_restart_blocker(&header, ret->mismatch);
}

struct core *hot_restart_read_core(const char *run_directory)
{
	_cleanup_close_ int fd = open_state_file(run_directory, O_RDONLY);
	_cleanup_free_ struct core *core = NULL;
	char mismatch[HOT_RESTART_REASON_SIZE];
	struct state_header header;

	if (fd < 0 || !pread_exact(fd, &header, sizeof header, 0))
		return NULL;
	if (header.types_hash != header_for_this_build().types_hash)
		return read_and_migrate_core(fd, &header, mismatch);
	core = malloc(core_state_size());
	if (!core || !pread_exact(fd, core, core_state_size(), STATE_HEADER_SIZE))
		return NULL;
	return TAKE_PTR(core);
}
