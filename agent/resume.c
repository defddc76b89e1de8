/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/resume.h"

#include "agent/layout.h"
#include "agent/load.h"
#include "include/kernel.h"
#include "include/manager.h"

#include "util/clock.h"
#include "util/hash.h"
#include "util/log.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

#define MAGIC	  0x68664d656d6f727bULL /* grows whenever a field of struct head changes */
#define HEAD_SIZE MANAGER_CORE_AT	/* the core begins behind it */
#define FORM_MAX  (64U << 20)
#define TIMES_MAX 3 /* so many successors in a row */
#define TIMES_US  (600 * USEC_PER_SEC)
/* A start so soon after a clean stop is a restart of this node, not one of the whole cluster. */
#define RESTART_US (5 * USEC_PER_SEC)
/* The version of what the core's fields mean, where their names do not tell: no agent goes on with
 * a core of another version. A new field must mean with 0 what was so without it. */
#define MEANING 2

/*
 * Fields and enum values of earlier builds that a hot restart may discard, spelled as in
 * tests/golden/core-state.txt, for example "node.gap_us". List one only if the core is safe
 * without its value; a renamed field never is. Empty the list when MEANING is raised.
 */
static const char *const dropped[] = {NULL};

enum life {
	LIFE_ENDED,	/* by itself */
	LIFE_RUNS,	/* or it was killed */
	LIFE_DEFECTIVE, /* by a fault of its own: what it wrote is not to be trusted */
};

/* The beginning of the file, in every version. Behind it the core, then its types. */
struct head {
	uint64_t magic, meaning, boot;
	uint64_t core_size, types_size, types; /* the last one is a hash */
	uint64_t kernel;		       /* hb_kernel_form() */
	uint64_t config;		       /* hash of the configuration in force */
	uint64_t lease_number;		       /* of the lease that the kernel was told of */
	ha_time lease_until;
	ha_time times[TIMES_MAX]; /* when successors went on; the oldest is next */
	uint32_t next;
	pid_t pid;
	uint8_t life;	  /* enum life */
	uint8_t locked;	  /* the core is being changed */
	uint8_t enforced; /* the kernel keeps the floating IPs */
	uint8_t handed;	  /* its agent has ended for the next one */
	uint8_t stopped;  /* enum resume_stopped */
	uint64_t text;	  /* text_hash() of the configuration in force; 0: not known */
	ha_time alone_at; /* last seen without the peer of a pair; ZERO: not, or an older build */
};

struct resume {
	struct head *head;
	void *core;    /* behind it */
	bool in_place; /* the agent's core is there */
	bool lasts;    /* it is a file, which the next agent finds */
	int fd;
	char mismatch[RESUME_REASON_SIZE]; /* see read_other() */
};

/* For the handler of faults, which knows nothing else. */
static struct {
	struct head *head;
	pid_t pid; /* children inherit the handler */
	struct sigaction former[NSIG];
} on_fault;

/* ---- who may go on ---- */

/* The fields of the head that depend on the build. */
static struct head head_of_build(void)
{
	const struct layout *core = &layout_of_core;

	return (struct head){.magic = MAGIC,
			     .meaning = MEANING,
			     .core_size = core_size(),
			     .types_size = core->bytes,
			     .types = hash64(HASH64_INIT, core->types, core->bytes),
			     .kernel = hb_kernel_form()};
}

uint64_t resume_form(void)
{
	const struct head build = head_of_build();

	return hash64(HASH64_INIT, &build, offsetof(struct head, config));
}

uint64_t resume_meaning(void)
{
	return MEANING;
}

struct layout resume_layout(void)
{
	struct layout layout = layout_of_core;

	layout.name = "core";
	layout.size = core_size();
	layout.dropped = dropped;
	return layout;
}

/* 0: not known. */
static uint64_t boot_id(void)
{
	_cleanup_close_ int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
	char text[64];
	ssize_t n = fd < 0 ? -1 : read(fd, text, sizeof text);

	return n <= 0 ? 0 : hash64(HASH64_INIT, text, (size_t)n);
}

static bool too_often(const struct head *head)
{
	ha_time oldest = head->times[head->next % TIMES_MAX];

	return oldest.us && ha_time_since(clock_boot(), oldest) < TIMES_US;
}

/* refusal(): why no agent can go on with this memory. NULL: one can; "": nobody was killed. */
static const char other_version[] =
	"this version of holdfastd cannot go on where the former one was";

static const char *refusal(const struct head *head, const char *mismatch)
{
	const struct head build = head_of_build();

	if (head->magic != MAGIC || head->life == LIFE_ENDED || head->boot != boot_id() ||
	    !head->boot)
		return "";
	if (head->types != build.types || head->core_size != build.core_size ||
	    head->meaning != build.meaning || head->kernel != build.kernel)
		return *mismatch ? mismatch : other_version;
	if (head->life == LIFE_DEFECTIVE)
		return "holdfastd ended because of an internal error";
	if (head->locked)
		return "holdfastd was killed in the middle of a decision";
	if (!head->enforced)
		return "kernel support does not protect all floating IPs";
	if (too_often(head))
		return "holdfastd was killed several times within 10 minutes";
	return NULL;
}

/* With the file of this program: another build may have other checks. 0: that is not known. */
static uint64_t text_hash(const char *text)
{
	uint64_t hash = hash64(HASH64_INIT, text, strlen(text));
	struct stat st;

	if (stat("/proc/self/exe", &st) < 0)
		return 0;
	return hash64_u64(hash64_u64(hash, st.st_ino), (uint64_t)st.st_mtime);
}

/* ---- the file ---- */

static bool read_all(int fd, void *to, size_t n, off_t at)
{
	return pread(fd, to, n, at) == (ssize_t)n;
}

/*
 * Returns the core of another build in the layout of this one, and updates `head` to match. NULL:
 * the core is of this build or cannot be mapped; in the latter case `mismatch` may say why.
 */
static void *read_other(int fd, struct head *head, char mismatch[RESUME_REASON_SIZE])
{
	const struct head build = head_of_build();
	_cleanup_free_ uint8_t *former = NULL, *core = NULL;
	struct layout types = {.name = "core", .bytes = head->types_size, .size = head->core_size};
	const struct layout own = resume_layout();
	char error[LAYOUT_ERROR_SIZE];

	mismatch[0] = '\0';
	if (head->magic != MAGIC || head->types == build.types || head->core_size > FORM_MAX ||
	    head->types_size > FORM_MAX)
		return NULL;
	former = malloc(head->core_size + head->types_size);
	core = calloc(1, build.core_size);
	if (!former || !core ||
	    !read_all(fd, former, head->core_size + head->types_size, HEAD_SIZE))
		return NULL;
	types.types = former + head->core_size;
	if (hash64(HASH64_INIT, types.types, types.bytes) != head->types)
		return NULL;
	if (layout_copy(&types, former, &own, core, error) < 0) {
		(void)snprintf(mismatch, RESUME_REASON_SIZE,
			       "this version cannot map the saved state: %s", error);
		return NULL;
	}
	head->core_size = build.core_size;
	head->types_size = build.types_size;
	head->types = build.types;
	return TAKE_PTR(core);
}

/* Makes the memory as if this build had left it. Who dies within that leaves a damaged core. */
static void translate(int fd, char mismatch[RESUME_REASON_SIZE])
{
	struct head head;
	_cleanup_free_ void *core =
		read_all(fd, &head, sizeof head, 0) ? read_other(fd, &head, mismatch) : NULL;
	const struct head nothing = {0};

	if (core && pwrite(fd, &nothing, sizeof nothing, 0) == sizeof nothing &&
	    pwrite(fd, core, head.core_size, HEAD_SIZE) == (ssize_t)head.core_size)
		(void)!pwrite(fd, &head, sizeof head, 0);
}

static int open_file(const char *run_directory, int flags)
{
	_cleanup_close_ int run = -1, fd = -1;
	struct stat st;

	run = open(run_directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (run < 0)
		return -errno;
	fd = openat(run, RESUME_FILE, flags | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0 || fstat(fd, &st) < 0)
		return -errno;
	if (!S_ISREG(st.st_mode) || st.st_uid != geteuid() || st.st_mode & 077)
		return -EPERM;
	return TAKE_FD(fd);
}

/* Takes over `file`, which may be -errno. */
static int map_file(struct resume *resume, int file)
{
	const struct layout *types = &layout_of_core;
	size_t size = HEAD_SIZE + core_size();
	_cleanup_close_ int fd = file;
	int r;
	void *at;

	if (fd < 0)
		return fd;
	translate(fd, resume->mismatch);
	/* all of it now: a page that cannot be had later would kill the agent */
	r = posix_fallocate(fd, 0, (off_t)size);
	if (r > 0)
		return -r;
	if (pwrite(fd, types->types, types->bytes, (off_t)size) != (ssize_t)types->bytes)
		return -EIO;
	at = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (at == MAP_FAILED)
		return -errno;
	(void)madvise(at, size, MADV_DONTFORK);
	resume->fd = TAKE_FD(fd);
	resume->head = at;
	resume->core = (char *)at + HEAD_SIZE;
	return 0;
}

/* ---- faults of this process ---- */

static void fault(int number, siginfo_t *info, void *)
{
	if (on_fault.head && getpid() == on_fault.pid)
		on_fault.head->life = LIFE_DEFECTIVE;
	(void)sigaction(number, &on_fault.former[number], NULL);
	if (info->si_code <= 0) /* sent, not raised by an instruction that is now repeated */
		(void)raise(number);
}

static void watch_faults(struct head *head)
{
	static const int signals[] = {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT, SIGSYS, SIGTRAP};
	struct sigaction action = {.sa_sigaction = fault, .sa_flags = SA_SIGINFO | SA_ONSTACK};

	on_fault.head = head;
	on_fault.pid = getpid();
	for (size_t i = 0; i < sizeof signals / sizeof *signals; i++)
		(void)sigaction(signals[i], &action, &on_fault.former[signals[i]]);
}

static void ignore_faults(void)
{
	on_fault.head = NULL;
}

/* ---- life cycle ---- */

struct resume *resume_open(const char *run_directory)
{
	_cleanup_free_ struct resume *resume = calloc(1, sizeof *resume);
	int r;

	if (!resume)
		return NULL;
	r = map_file(resume, open_file(run_directory, O_RDWR | O_CREAT));
	resume->lasts = r >= 0;
	if (resume->lasts)
		return TAKE_PTR(resume);
	log_warning(
		"cannot save the state of holdfastd in %s: %s. If holdfastd is killed, the groups "
		"of this node are restarted",
		run_directory, strerror(-r));
	r = map_file(resume, memfd_create("holdfast-core", MFD_CLOEXEC));
	return r < 0 ? NULL : TAKE_PTR(resume);
}

int resume_fd(const struct resume *resume)
{
	return resume->fd;
}

static const char *core_refusal(int r)
{
	switch (-r) {
	case EINVAL:
		return "the configuration has changed";
	case ESTALE:
		return "the state directory has changed";
	case ESHUTDOWN:
		return "the node was stopping, or had not joined the cluster";
	default:
		return "the node had lost quorum, or its kernel support";
	}
}

const char *resume_begin(struct resume *resume, const struct core_config *config,
			 const struct durable_state *state, struct resume_lease *ret)
{
	const char *refused = refusal(resume->head, resume->mismatch);
	struct core_self_info self;
	int r;

	if (refused)
		return refused;
	core_self_info(resume->core, clock_boot(), &self);
	resume_lock(resume);
	r = core_resume(resume->core, config, state);
	resume_unlock(resume);
	if (r < 0)
		return core_refusal(r);
	*ret = (struct resume_lease){.incarnation = self.incarnation,
				     .number = resume->head->lease_number,
				     .until = resume->head->lease_until,
				     .handed_over = resume->head->handed};
	return NULL;
}

struct core *resume_go_on(struct resume *resume)
{
	struct head *head = resume->head;

	head->times[head->next++ % TIMES_MAX] = head->handed ? HA_TIME_ZERO : clock_boot();
	head->pid = getpid();
	head->handed = 0;
	resume->in_place = true;
	watch_faults(head);
	return resume->core;
}

static void begin_anew(struct resume *resume)
{
	*resume->head = head_of_build();
	resume->head->boot = boot_id();
	resume->head->pid = getpid();
	resume->head->life = LIFE_RUNS;
	resume->in_place = true;
	watch_faults(resume->head);
}

struct core *resume_place(struct resume *resume, struct core *core, uint64_t config)
{
	resume_lock(resume);
	core = core_place(core, resume->core);
	if (!resume->in_place)
		begin_anew(resume);
	resume->head->config = config;
	resume_unlock(resume);
	return core;
}

void resume_note_text(struct resume *resume, const char *text)
{
	resume->head->text = text_hash(text);
}

void resume_hand_over(struct resume *resume)
{
	if (!resume->lasts)
		return;
	resume->head->handed = 1;
	_exit(AGENT_EXIT_HOT_RESTART); /* no cleanup: everything stays as after a kill */
}

void resume_note_stopped(struct resume *resume, enum resume_stopped stopped)
{
	resume->head->stopped = (uint8_t)stopped;
}

bool resume_was_stopped(const struct resume *resume)
{
	const struct head *head = resume->head;

	return head->magic == MAGIC && head->boot && head->boot == boot_id() && head->stopped;
}

void resume_note_alone(struct resume *resume, ha_time at)
{
	resume->head->alone_at = at;
}

bool resume_was_alone(const struct resume *resume)
{
	const struct head *head = resume->head;

	return head->magic == MAGIC && head->boot && head->boot == boot_id() && head->alone_at.us &&
	       (head->life != LIFE_ENDED ||
		ha_time_since(clock_boot(), head->alone_at) < RESTART_US);
}

void resume_end(struct resume *resume)
{
	if (resume)
		resume->head->life = LIFE_ENDED;
}

struct resume *resume_free(struct resume *resume)
{
	if (!resume)
		return NULL;
	ignore_faults();
	(void)munmap(resume->head, HEAD_SIZE + core_size());
	(void)close(resume->fd);
	free(resume);
	return NULL;
}

void resume_lock(struct resume *resume)
{
	__atomic_store_n(&resume->head->locked, 1, __ATOMIC_SEQ_CST);
}

void resume_unlock(struct resume *resume)
{
	__atomic_store_n(&resume->head->locked, 0, __ATOMIC_SEQ_CST);
}

void resume_note_lease(struct resume *resume, uint64_t number, ha_time until, bool enforced)
{
	resume->head->lease_number = number;
	resume->head->lease_until = until;
	resume->head->enforced = enforced;
}

/* ---- a look without a mapping: before a start, --cleanup, --hand-over ---- */

/* systemd starts a daemon that can resume after a kill or a planned hot restart (systemd.exec(5)).
 * An administrator who runs --cleanup by hand wants the addresses removed. */
static bool successor_follows(const struct head *head)
{
	const char *result = getenv("SERVICE_RESULT");

	return result &&
	       (head->handed || strcmp(result, "signal") == 0 || strcmp(result, "oom-kill") == 0);
}

/* Reads the head as resume_open() would find it. */
static bool look(int fd, struct head *ret, char mismatch[RESUME_REASON_SIZE])
{
	if (!read_all(fd, ret, sizeof *ret, 0))
		return false;
	free(read_other(fd, ret, mismatch));
	return true;
}

bool resume_is_due(const char *run_directory)
{
	_cleanup_close_ int fd = open_file(run_directory, O_RDONLY);
	char mismatch[RESUME_REASON_SIZE];
	struct head head;

	return fd >= 0 && look(fd, &head, mismatch) && successor_follows(&head) &&
	       !refusal(&head, mismatch);
}

bool resume_has_text(const char *run_directory, const char *text)
{
	_cleanup_close_ int fd = open_file(run_directory, O_RDONLY);
	char mismatch[RESUME_REASON_SIZE];
	struct head head;

	return fd >= 0 && look(fd, &head, mismatch) && !refusal(&head, mismatch) && head.text &&
	       head.text == text_hash(text);
}

const char *resume_look(const char *run_directory, struct resume_left *ret)
{
	_cleanup_close_ int fd = open_file(run_directory, O_RDONLY);
	char mismatch[RESUME_REASON_SIZE];
	struct head head;

	if (fd < 0 || !look(fd, &head, mismatch))
		return "";
	if (head.magic != MAGIC && head.magic >> 8 == MAGIC >> 8) {
		*ret = (struct resume_left){0}; /* nobody knows where its numbers are */
		return other_version;
	}
	head.locked = 0; /* that agent lives: its lock is no damage */
	*ret = (struct resume_left){.pid = head.pid,
				    .config = head.config,
				    .successors = head.next,
				    .stopped = head.stopped == RESUME_STOPPED};
	memcpy(ret->mismatch, mismatch, strlen(mismatch) + 1);
	return refusal(&head, ret->mismatch);
}

bool resume_needs_daemon(const char *run_directory)
{
	_cleanup_close_ int fd = open_file(run_directory, O_RDONLY);
	_cleanup_free_ struct core *core = NULL;
	char mismatch[RESUME_REASON_SIZE];
	struct head head;

	if (fd < 0 || !read_all(fd, &head, sizeof head, 0))
		return false;
	if (head.types != head_of_build().types) {
		core = read_other(fd, &head, mismatch);
		return core && core_lease_needs_daemon(core);
	}
	core = malloc(core_size());
	return core && read_all(fd, core, core_size(), HEAD_SIZE) && core_lease_needs_daemon(core);
}
