/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * LD_PRELOAD library that emulates the kernel's IPMI driver. It handles the ioctls of linux/ipmi.h
 * on the file $HOLDFAST_TEST_BMC/ipmi0 and keeps the machine's state in the same files as
 * tests/fence/bmc-power. Only the chassis status and chassis control commands are implemented. The
 * code of each chassis control command is appended to the file `orders`.
 */
#include <linux/ipmi.h>

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <unistd.h>

int open(const char *path, int flags, ...);
int open64(const char *path, int flags, ...);
int ioctl(int fd, unsigned long request, ...);

static int device = -1;
static unsigned char reply[64];
static unsigned short reply_len;
static unsigned char reply_netfn, reply_cmd;
static long reply_id;

static FILE *open_state_file(const char *name, const char *mode)
{
	char path[512];

	snprintf(path, sizeof path, "%s/%s", getenv("HOLDFAST_TEST_BMC"), name);
	return fopen(path, mode);
}

static int is_power_on(void)
{
	FILE *f = open_state_file("power", "r");
	int c = f ? fgetc(f) : '1';

	if (f)
		fclose(f);
	return c != '0';
}

static void apply_chassis_control(unsigned int action)
{
	FILE *f = open_state_file("orders", "a");

	if (f) {
		fprintf(f, "control %u\n", action);
		fclose(f);
	}
	if (action > 1)
		return;
	f = open_state_file("power", "w");
	if (f) {
		fprintf(f, "%u\n", action);
		fclose(f);
	}
}

static int handle_send_command(const struct ipmi_req *req)
{
	uint64_t one = 1;

	reply_netfn = req->msg.netfn | 1;
	reply_cmd = req->msg.cmd;
	reply_id = req->msgid;
	reply[0] = 0;
	reply_len = 1;
	if (req->msg.netfn == 0 && req->msg.cmd == 1) {
		reply[1] = (unsigned char)is_power_on();
		reply[2] = reply[3] = 0;
		reply_len = 4;
	} else if (req->msg.netfn == 0 && req->msg.cmd == 2 && req->msg.data_len == 1) {
		apply_chassis_control(req->msg.data[0]);
	} else {
		reply[0] = 0xc1;
	}
	return write(device, &one, sizeof one) < 0 ? -1 : 0;
}

static int handle_receive_msg(struct ipmi_recv *recv)
{
	uint64_t n;

	if (read(device, &n, sizeof n) < 0)
		return -1;
	recv->recv_type = IPMI_RESPONSE_RECV_TYPE;
	recv->msgid = reply_id;
	recv->msg.netfn = reply_netfn;
	recv->msg.cmd = reply_cmd;
	if (recv->msg.data_len < reply_len)
		reply_len = recv->msg.data_len;
	memcpy(recv->msg.data, reply, reply_len);
	recv->msg.data_len = reply_len;
	return 0;
}

int open(const char *path, int flags, ...)
{
	static int (*real)(const char *, int, ...);
	const char *base = strrchr(path, '/'), *dir = getenv("HOLDFAST_TEST_BMC");
	va_list ap;
	int mode;

	va_start(ap, flags);
	mode = flags & (O_CREAT | __O_TMPFILE) ? va_arg(ap, int) : 0;
	va_end(ap);
	if (dir && base && strcmp(base, "/ipmi0") == 0 && strncmp(path, dir, strlen(dir)) == 0) {
		device = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
		return device;
	}
	if (!real)
		real = (int (*)(const char *, int, ...))dlsym(RTLD_NEXT, "open");
	return real(path, flags, mode);
}

int open64(const char *path, int flags, ...)
{
	va_list ap;
	int mode;

	va_start(ap, flags);
	mode = flags & (O_CREAT | __O_TMPFILE) ? va_arg(ap, int) : 0;
	va_end(ap);
	return open(path, flags, mode);
}

int ioctl(int fd, unsigned long request, ...)
{
	static int (*real)(int, unsigned long, void *);
	va_list ap;
	void *arg;

	va_start(ap, request);
	arg = va_arg(ap, void *);
	va_end(ap);
	if (fd < 0 || fd != device) {
		if (!real)
			real = (int (*)(int, unsigned long, void *))dlsym(RTLD_NEXT, "ioctl");
		return real(fd, request, arg);
	}
	switch (request) {
	case IPMICTL_SEND_COMMAND:
		return handle_send_command(arg);
	case IPMICTL_RECEIVE_MSG:
	case IPMICTL_RECEIVE_MSG_TRUNC:
		return handle_receive_msg(arg);
	case IPMICTL_SET_MY_ADDRESS_CMD:
		return 0;
	default:
		errno = ENOTTY;
		return -1;
	}
}
