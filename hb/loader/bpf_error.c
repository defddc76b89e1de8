/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Error messages that explain why the BPF programs could not be loaded or attached. */
#include "hb/loader/bpf_load.h"
#include "lib/util/file.h"
#include "lib/util/errmsg.h"

#include <errno.h>
#include <linux/capability.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/utsname.h>

#define CAUSE_SIZE	    160
#define LIBBPF_MESSAGE_SIZE 160

#define OLDEST_MAJOR 5
#define OLDEST_MINOR 14

/* libbpf's print callback has no user argument, so its last message is stored here. */
static _Thread_local char libbpf_message[LIBBPF_MESSAGE_SIZE];

/*
 * Returns whether a line of libbpf's log is empty or generic text that merely surrounds the actual
 * error.
 */
static bool is_boilerplate_line(const char *line)
{
	static const char *const frames[] = {
		"processed ",	     "-- END PROG", "failed to load", "failed to perform",
		"verification time", "stack depth", "max_states"};

	if (!*line)
		return true;
	for (size_t i = 0; i < sizeof frames / sizeof *frames; i++) {
		if (strstr(line, frames[i]))
			return true;
	}
	return false;
}

static void keep_last_useful_line(char *text)
{
	char *rest = text, *line;

	while ((line = strsep(&rest, "\n"))) {
		if (strncmp(line, "libbpf: ", 8) == 0)
			line += 8;
		if (!is_boilerplate_line(line))
			(void)snprintf(libbpf_message, sizeof libbpf_message, "%s", line);
	}
}

static int capture_libbpf_message(enum libbpf_print_level level, const char *format, va_list args)
{
	char *text;
	int n;

	if (level != LIBBPF_WARN)
		return 0;
	n = vasprintf(&text, format, args);
	if (n < 0)
		return 0;
	keep_last_useful_line(text);
	free(text);
	return n;
}

void loader_reset_libbpf_log(void)
{
	libbpf_message[0] = '\0';
	(void)libbpf_set_print(capture_libbpf_message);
}

static bool has_capability(unsigned int capability)
{
	struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3] = {};

	if (syscall(SYS_capget, &header, data) < 0)
		/*
		 * If the capabilities cannot be read, assume that the process has this capability.
		 */
		return true;
	return data[capability / 32].effective >> capability % 32 & 1;
}

/*
 * Returns a message that names the first required capability that this process lacks, or NULL if it
 * has them all.
 */
static const char *find_missing_capability(void)
{
	if (!has_capability(CAP_NET_ADMIN))
		return "CAP_NET_ADMIN is missing";
	if (has_capability(CAP_SYS_ADMIN))
		return NULL;
	if (!has_capability(CAP_BPF))
		return "CAP_BPF is missing";
	if (!has_capability(CAP_PERFMON))
		return "CAP_PERFMON is missing";
	return "reusing the existing BPF maps requires CAP_SYS_ADMIN";
}

static void explain_permission_error(char ret[CAUSE_SIZE])
{
	char lockdown[64] = "", setting[16] = "?";

	if (file_read_line("/sys/kernel/security/lockdown", lockdown, sizeof lockdown) &&
	    !strstr(lockdown, "[none]")) {
		(void)snprintf(ret, CAUSE_SIZE, "the kernel is locked down: %s", lockdown);
		return;
	}
	(void)file_read_line("/proc/sys/kernel/unprivileged_bpf_disabled", setting, sizeof setting);
	(void)snprintf(ret, CAUSE_SIZE,
		       "not permitted in this container or by a security module "
		       "(kernel.unprivileged_bpf_disabled is %s)",
		       setting);
}

static void explain_kernel_version(char ret[CAUSE_SIZE])
{
	unsigned long major, minor;
	struct utsname name;
	char *rest;

	if (uname(&name) < 0)
		return;
	major = strtoul(name.release, &rest, 10);
	minor = *rest == '.' ? strtoul(rest + 1, NULL, 10) : 0;
	if (major > OLDEST_MAJOR || (major == OLDEST_MAJOR && minor >= OLDEST_MINOR))
		(void)snprintf(ret, CAUSE_SIZE, "kernel %s does not support this operation",
			       name.release);
	else
		(void)snprintf(ret, CAUSE_SIZE, "kernel %s is older than %d.%d", name.release,
			       OLDEST_MAJOR, OLDEST_MINOR);
}

int loader_format_error(char error[HB_ERROR_SIZE], int r, const char *step)
{
	const char *missing = r == -EPERM || r == -EACCES ? find_missing_capability() : NULL;
	char cause[CAUSE_SIZE] = "";

	if (missing) { /* The missing capability fully explains the error. */
		return set_errmsg(error, HB_ERROR_SIZE, -EPERM, "%s: %s", step, missing);
	}
	/*
	 * When a program is loaded, EACCES means that the verifier has rejected it, not that
	 * permission is missing.
	 */
	if (r == -EACCES)
		r = -EINVAL;
	switch (-r) {
	case EPERM:
		explain_permission_error(cause);
		break;
	case ENOSYS:
	case EOPNOTSUPP:
	case EINVAL:
	case E2BIG:
		explain_kernel_version(cause);
		break;
	default:
		break;
	}
	(void)snprintf(error, HB_ERROR_SIZE, "%s: %s%s%.100s%s%.70s", step, strerror(-r),
		       cause[0] ? "; " : "", cause, libbpf_message[0] ? "; " : "", libbpf_message);
	return r;
}
