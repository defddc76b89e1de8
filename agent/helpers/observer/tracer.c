/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Loads bpf/writes.bpf.c, and reads the files that it has recorded. */
#include "agent/helpers/observer/bpf/layout.h"
#include "agent/helpers/observer/observer.h"
#include "lib/proc/cgroup.h"
#include "lib/util/clock.h"
#include "lib/util/hash.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <string.h>
#include <sys/sysmacros.h>

#define KERNEL_MINOR_BITS 20

#define EARLY_PATH_SIZE 256

/* The path that a file had at the first collection after its write, or "". */
struct early_path {
	struct written_file file;
	char path[EARLY_PATH_SIZE];
};

struct tracer {
	/* The descriptors of the maps with these names, and of hf_find_path(). */
	int units, skipped, cgroups, budgets, files, path;
	int find_path;
	struct early_path *early; /* of the records that are still young, sorted by `file` */
	size_t n_early;
};

static const uint32_t first_index = 0;

static int set_root_cgroup(const struct bpf_object *object)
{
	_cleanup_close_ int root = cgroup_open_root();
	uint64_t id;

	if (root < 0)
		return root;
	id = cgroup_read_id(root);
	return bpf_map_update_elem(bpf_object__find_map_fd_by_name(object, "hf_root"), &first_index,
				   &id, BPF_ANY);
}

static int attach_recorder(const struct bpf_object *object)
{
	int program = bpf_program__fd(bpf_object__find_program_by_name(object, "hf_record_write"));
	int r = bpf_raw_tracepoint_open("writeback_dirty_folio", program);

	/* That was the tracepoint's name before Linux 5.16. */
	if (r == -ENOENT)
		r = bpf_raw_tracepoint_open("writeback_dirty_page", program);
	return r;
}

static struct tracer *fail(struct bpf_object *object, const char *what, int error,
			   char ret_reason[static EVENT_TEXT_SIZE])
{
	(void)snprintf(ret_reason, EVENT_TEXT_SIZE, "%s (%s)", what, strerror(-error));
	bpf_object__close(object);
	return NULL;
}

struct tracer *tracer_start(char ret_reason[static EVENT_TEXT_SIZE])
{
	struct bpf_object *object;
	struct tracer *tracer;
	int r;

	if (access("/sys/kernel/btf/vmlinux", R_OK) < 0)
		return fail(NULL, "the kernel has no BTF", -errno, ret_reason);
	object = bpf_object__open_mem(writes_bpf_object, writes_bpf_object_bytes, NULL);
	r = object ? bpf_object__load(object) : -errno;
	if (r < 0)
		return fail(object, "the kernel refuses the eBPF program", r, ret_reason);
	r = set_root_cgroup(object);
	if (r < 0)
		return fail(object, "cgroups v2 are not available", r, ret_reason);
	r = attach_recorder(object);
	if (r < 0)
		return fail(object, "the tracepoint is not available", r, ret_reason);

	tracer = check_alloc(malloc(sizeof *tracer));
	*tracer = (struct tracer){.units = bpf_object__find_map_fd_by_name(object, "hf_units"),
				  .skipped = bpf_object__find_map_fd_by_name(object, "hf_skipped"),
				  .cgroups = bpf_object__find_map_fd_by_name(object, "hf_cgroups"),
				  .budgets = bpf_object__find_map_fd_by_name(object, "hf_budgets"),
				  .files = bpf_object__find_map_fd_by_name(object, "hf_files"),
				  .path = bpf_object__find_map_fd_by_name(object, "hf_path"),
				  .find_path = bpf_program__fd(bpf_object__find_program_by_name(
					  object, "hf_find_path"))};
	return tracer;
}

/*
 * Returns the keys of a map, which the caller frees. The kernel may add keys meanwhile, so the
 * capacity ends the walk.
 */
static void *list_keys(int map, size_t key_size, size_t capacity, size_t *ret_n)
{
	char *keys = check_alloc(malloc(key_size * capacity));
	const char *previous = NULL;
	size_t n = 0;

	while (n < capacity && bpf_map_get_next_key(map, previous, keys + n * key_size) == 0)
		previous = keys + n++ * key_size;
	*ret_n = n;
	return keys;
}

static void clear_map(int map, size_t key_size, size_t capacity)
{
	size_t n;
	_cleanup_free_ char *keys = list_keys(map, key_size, capacity, &n);

	for (size_t i = 0; i < n; i++)
		(void)bpf_map_delete_elem(map, keys + i * key_size);
}

uint64_t tracer_identify_unit(const char *unit)
{
	return (uint64_t)strlen(unit) << 32 | crc32c(0, unit, strlen(unit));
}

void tracer_set_units(struct tracer *tracer, const struct observed_service *services, size_t n)
{
	clear_map(tracer->units, WRITES_NAME_SIZE, WRITES_UNITS_MAX);
	for (size_t i = 0; i < n; i++) {
		uint64_t id = tracer_identify_unit(services[i].unit);
		char name[WRITES_NAME_SIZE] = "";

		(void)snprintf(name, sizeof name, "%s", services[i].unit);
		if (bpf_map_update_elem(tracer->units, name, &id, BPF_ANY) < 0)
			step_fail("cannot observe %s: %s", name, strerror(errno));
	}
	clear_map(tracer->cgroups, sizeof(uint64_t), WRITES_CGROUPS_MAX);
}

void tracer_skip_devices(struct tracer *tracer, const dev_t *devices, size_t n)
{
	clear_map(tracer->skipped, sizeof(uint32_t), WRITES_DEVICES_MAX);
	for (size_t i = 0; i < n; i++) {
		uint32_t device = major(devices[i]) << KERNEL_MINOR_BITS | minor(devices[i]);

		/* The map only saves work, because the observer checks each file's device too. */
		(void)bpf_map_update_elem(tracer->skipped, &device, &device, BPF_ANY);
	}
}

static bool find_path(const struct tracer *tracer, const struct written_file *file,
		      char ret[static WRITES_PATH_SIZE])
{
	const uint64_t arguments[] = {file->inode, file->number, file->generation};
	struct bpf_test_run_opts run = {
		.sz = sizeof run, .ctx_in = arguments, .ctx_size_in = sizeof arguments};
	struct reversed_path reversed;
	size_t size;

	if (bpf_prog_test_run_opts(tracer->find_path, &run) < 0 || run.retval == 0 ||
	    run.retval >= WRITES_PATH_SIZE ||
	    bpf_map_lookup_elem(tracer->path, &first_index, &reversed) < 0)
		return false;
	/* Each name has a slash before it instead of a NUL after it, so the size is the same. */
	size = run.retval;
	ret[size] = '\0';
	for (const char *name = reversed.names; size > 0; name += strlen(name) + 1) {
		size_t length = strnlen(name, size - 1);

		size -= length + 1;
		ret[size] = '/';
		memcpy(ret + size + 1, name, length);
	}
	return true;
}

static int compare_files(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct written_file));
}

static struct early_path get_early_path(const struct tracer *tracer,
					const struct written_file *file)
{
	const struct early_path *known = tracer->n_early
						 ? bsearch(file, tracer->early, tracer->n_early,
							   sizeof *known, compare_files)
						 : NULL;
	struct early_path early = {.file = *file};
	char path[WRITES_PATH_SIZE];

	if (known)
		return *known;
	if (find_path(tracer, file, path) && strlen(path) < sizeof early.path)
		memcpy(early.path, path, strlen(path) + 1);
	return early;
}

/*
 * A service that saves its state every few seconds, by renaming a new file, has no inode that gets
 * old. Unless the file was renamed, its successor under the same name therefore counts too.
 */
static bool name_file(const struct tracer *tracer, const struct early_path *early,
		      char ret_path[static WRITES_PATH_SIZE], ino_t *ret_inode)
{
	if (!find_path(tracer, &early->file, ret_path))
		memcpy(ret_path, early->path, sizeof early->path);
	*ret_inode = strcmp(ret_path, early->path) == 0 ? 0 : early->file.number;
	return *ret_path;
}

void tracer_collect(struct tracer *tracer, uint64_t age_us,
		    void (*visit)(const struct traced_file *file, void *userdata), void *userdata)
{
	size_t n, n_young = 0;
	_cleanup_free_ struct written_file *files =
		list_keys(tracer->files, sizeof *files, WRITES_FILES_MAX, &n);
	struct early_path *young = check_alloc(calloc(n + 1, sizeof *young));
	const ha_time now = clock_boottime();
	char path[WRITES_PATH_SIZE];

	qsort(files, n, sizeof *files, compare_files);
	for (size_t i = 0; i < n; i++) {
		const struct written_file *file = &files[i];
		unsigned int minor_number = file->device & ((1U << KERNEL_MINOR_BITS) - 1);
		struct first_write write;
		struct early_path early;
		ino_t inode;

		if (bpf_map_lookup_elem(tracer->files, file, &write) < 0)
			continue;
		early = get_early_path(tracer, file);
		if (write.at_ns / 1000 + age_us > now.us) {
			young[n_young++] = early;
			continue;
		}
		(void)bpf_map_delete_elem(tracer->files, file);
		if (!name_file(tracer, &early, path, &inode))
			continue;
		visit(&(struct traced_file){.unit = write.unit,
					    .device = makedev(file->device >> KERNEL_MINOR_BITS,
							      minor_number),
					    .inode = inode,
					    .path = path},
		      userdata);
	}
	free(tracer->early);
	tracer->early = young;
	tracer->n_early = n_young;
	clear_map(tracer->budgets, sizeof(struct write_budget_key), WRITES_BUDGETS_MAX);
	clear_map(tracer->cgroups, sizeof(uint64_t), WRITES_CGROUPS_MAX);
}
