/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Keeps the BPF programs attached to all interfaces. Checking one interface costs several system
 * calls, and there may be hundreds of interfaces. Each scan therefore checks only the new and
 * changed ones, plus a few others in rotation.
 */
#include "hb/loader/bpf_load.h"
#include "lib/util/clock.h"
#include "lib/util/errmsg.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define ROTATION_BATCH 4 /* The number of unchanged interfaces that each scan checks. */
/*
 * The maximum number of times per MOVES_WINDOW_US that our BPF program is moved ahead of other
 * programs on an interface. Other software may also insist on running first. Without a limit, the
 * two programs would displace each other forever.
 */
#define MOVES_MAX	5
#define MOVES_WINDOW_US (10 * 60 * USEC_PER_SEC)

struct attach_context {
	struct hb_bpf *kernel;
	bool may_move_first;
	unsigned int attached, moved_first;
};

int loader_attach_program(struct hb_bpf *kernel, const struct iface_hook *hook, bool may_move_first,
			  char error[HB_ERROR_SIZE])
{
	enum kernel_program l2 = hook->egress ? PROGRAM_EGRESS : PROGRAM_INGRESS;
	enum kernel_program l3 = hook->egress ? PROGRAM_EGRESS_L3 : PROGRAM_INGRESS_L3;
	enum kernel_program p = hook->link_layer ? l2 : l3,
			    placeholder = hook->link_layer ? l3 : l2;

	return loader_attach_hook(
		hook,
		&(struct hook_programs){.id = kernel->program[p].id,
					.fd = kernel->program_fd[p],
					.placeholder_fd = kernel->program_fd[placeholder],
					.may_move_first = may_move_first},
		error);
}

static int attach_hook_and_count(const struct iface_hook *hook, void *arg,
				 char error[HB_ERROR_SIZE])
{
	struct attach_context *context = arg;
	int r = loader_attach_program(context->kernel, hook, context->may_move_first, error);

	context->attached += r == KERNEL_HOOK_ATTACHED;
	context->moved_first += r == KERNEL_HOOK_MOVED_FIRST;
	return r;
}

static void record_move_to_front(struct kernel_interface *i, ha_time now)
{
	if (ha_time_since(now, i->moves_since) >= MOVES_WINDOW_US) {
		i->moves_since = now;
		i->n_moves = 0;
	}
	i->n_moves++;
	i->moved_first = true;
}

/*
 * Attaches the BPF programs to an interface. A port of a bridge or bond needs no programs, so they
 * are detached from such an interface instead. Returns true if a program had to be attached.
 */
static bool attach_or_detach_on_interface(struct hb_bpf *kernel, const struct kernel_link *link,
					  struct kernel_interface *i)
{
	ha_time now = clock_boottime();
	struct attach_context s = {.kernel = kernel,
				   .may_move_first =
					   i->n_moves < MOVES_MAX ||
					   ha_time_since(now, i->moves_since) >= MOVES_WINDOW_US};
	char error[HB_ERROR_SIZE] = "";
	int r = loader_for_both_hooks(
		link, link->is_port ? loader_detach_hook : attach_hook_and_count, &s, error);

	if (s.moved_first)
		record_move_to_front(i, now);
	i->failure = r < 0 ? r : 0;
	(void)snprintf(i->problem, sizeof i->problem, "%.*s", HB_PROBLEM_SIZE - 1,
		       r < 0 ? error : "");
	return s.attached > 0;
}

/* ---- scanning ---- */

/*
 * Returns the entry for `link` from the last scan, or NULL if it is new. The search starts at
 * `position`.
 */
static const struct kernel_interface *find_known_interface(const struct kernel_interfaces *was,
							   unsigned int position,
							   const struct kernel_link *link)
{
	for (unsigned int k = 0; k < was->n; k++) {
		const struct kernel_interface *i = &was->at[(position + k) % was->n];

		if (i->index == link->index)
			return strcmp(i->name, link->name) == 0 ? i : NULL;
	}
	return NULL;
}

static bool is_interface_changed(const struct hb_bpf *kernel, int index)
{
	for (unsigned int i = 0; i < kernel->n_touched; i++)
		if (kernel->touched[i] == index)
			return true;
	return kernel->touched_more;
}

static bool is_interface_recheck_due(const struct hb_bpf *kernel, unsigned int position, int index)
{
	return (position >= kernel->rotation && position - kernel->rotation < ROTATION_BATCH) ||
	       is_interface_changed(kernel, index);
}

void hb_bpf_defer_container_ports(struct hb_bpf *kernel, const struct hb_bpf_deferral *deferral)
{
	kernel->deferral = *deferral;
}

/*
 * Returns whether the interface is a newly created veth of a container, to which the BPF programs
 * must not be attached yet. The container runtime may still move the interface to another
 * namespace. It may also add an ingress qdisc, which would conflict with our clsact qdisc (rule
 * K13a).
 */
static bool is_new_container_port(const struct hb_bpf *kernel, const struct kernel_link *link,
				  const struct kernel_interface *i)
{
	for (unsigned int k = 0; k < kernel->deferral.n_except; k++)
		if (kernel->deferral.except[k] == link->index)
			return false;
	return link->container_port && !link->is_port &&
	       ha_time_since(clock_boottime(), i->seen_at) < kernel->deferral.us;
}

/*
 * Lists the interfaces and attaches the BPF programs where they are missing. Unless `all` is set,
 * only the interfaces that are due for a check are examined. Returns the number of interfaces that
 * needed attaching, or -errno if listing failed.
 */
static int scan_interfaces(struct hb_bpf *kernel, bool all, char error[HB_ERROR_SIZE])
{
	struct kernel_interfaces now = {};
	struct kernel_links links;
	int r = loader_list_links(&links), attached = 0;

	if (r >= 0 && !(now.at = calloc(links.n + 1U, sizeof *now.at)))
		r = -ENOMEM;
	if (r < 0)
		return loader_format_error(error, r, "cannot list the interfaces");
	for (unsigned int k = 0; k < links.n; k++) {
		const struct kernel_link *link = &links.link[k];
		const struct kernel_interface *was =
			find_known_interface(&kernel->interfaces, k, link);
		struct kernel_interface *i = &now.at[now.n++];
		bool is_new = !was || was->deferred;

		*i = was ? *was : (struct kernel_interface){.seen_at = clock_boottime()};
		i->index = link->index;
		memcpy(i->name, link->name, sizeof i->name);
		i->deferred = !all && is_new && is_new_container_port(kernel, link, i);
		if (!i->deferred && (all || is_new || i->is_port != link->is_port ||
				     is_interface_recheck_due(kernel, k, link->index)))
			attached += attach_or_detach_on_interface(kernel, link, i);
		i->is_port = link->is_port;
	}
	loader_free_links(&links);
	free(kernel->interfaces.at);
	kernel->interfaces = now;
	kernel->n_touched = 0;
	kernel->touched_more = false;
	return attached;
}

static int get_first_attach_error(const struct hb_bpf *kernel, char error[HB_ERROR_SIZE])
{
	for (unsigned int k = 0; k < kernel->interfaces.n; k++) {
		const struct kernel_interface *i = &kernel->interfaces.at[k];

		if (i->failure >= 0)
			continue;
		return set_errmsg(error, HB_ERROR_SIZE, i->failure, "%s", i->problem);
	}
	return 0;
}

int hb_bpf_attach_all(struct hb_bpf *kernel, char error[HB_ERROR_SIZE])
{
	int r;

	loader_reset_libbpf_log();
	r = scan_interfaces(kernel, true, error);
	if (r >= 0)
		r = get_first_attach_error(kernel, error);
	return r < 0 ? r : (int)hb_bpf_count_attached(kernel);
}

int hb_bpf_recheck_interfaces(struct hb_bpf *kernel, char error[HB_ERROR_SIZE])
{
	int r;

	loader_reset_libbpf_log();
	(void)hb_bpf_read_iface_changes(kernel);
	r = scan_interfaces(kernel, false, error);
	kernel->rotation += ROTATION_BATCH;
	if (kernel->rotation >= kernel->interfaces.n)
		kernel->rotation = 0;
	return r;
}

void hb_bpf_get_attach_fds(const struct hb_bpf *kernel, int ret[HB_BPF_ATTACH_FDS])
{
	_Static_assert(PROGRAM_COUNT_ + 1 == HB_BPF_ATTACH_FDS, "the programs and netlink");
	memcpy(ret, kernel->program_fd, sizeof kernel->program_fd);
	ret[PROGRAM_COUNT_] = kernel->notify_fd;
}

/* ---- results of the last scan ---- */

static bool has_programs_attached(const struct kernel_interface *i)
{
	return !i->is_port && !i->deferred && i->failure >= 0;
}

unsigned int hb_bpf_list_attached(const struct hb_bpf *kernel, int *ret, unsigned int max)
{
	unsigned int n = 0;

	for (unsigned int k = 0; k < kernel->interfaces.n && n < max; k++)
		if (has_programs_attached(&kernel->interfaces.at[k]))
			ret[n++] = kernel->interfaces.at[k].index;
	return n;
}

unsigned int hb_bpf_count_attached(const struct hb_bpf *kernel)
{
	unsigned int n = 0;

	for (unsigned int k = 0; k < kernel->interfaces.n; k++)
		n += has_programs_attached(&kernel->interfaces.at[k]);
	return n;
}

int hb_bpf_get_attach_problem(const struct hb_bpf *kernel, unsigned int nth,
			      struct hb_bpf_problem *ret)
{
	for (unsigned int k = 0; k < kernel->interfaces.n; k++) {
		const struct kernel_interface *i = &kernel->interfaces.at[k];

		if (i->failure >= 0 || nth-- > 0)
			continue;
		*ret = (struct hb_bpf_problem){.index = i->index, .error = i->failure};
		memcpy(ret->interface, i->name, sizeof ret->interface);
		memcpy(ret->text, i->problem, sizeof ret->text);
		return 1;
	}
	return 0;
}

int hb_bpf_next_attach_change(struct hb_bpf *kernel, struct hb_bpf_problem *ret)
{
	for (unsigned int k = 0; k < kernel->interfaces.n; k++) {
		struct kernel_interface *i = &kernel->interfaces.at[k];

		if (!i->moved_first && i->failure == i->reported_failure)
			continue;
		*ret = (struct hb_bpf_problem){.index = i->index, .moved_first = i->moved_first};
		memcpy(ret->interface, i->name, sizeof ret->interface);
		if (!i->moved_first) {
			i->reported_failure = ret->error = i->failure;
			memcpy(ret->text, i->problem, sizeof ret->text);
		}
		i->moved_first = false;
		return 1;
	}
	return 0;
}
