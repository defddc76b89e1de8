/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Emulates a PDU with eight outlets, as a libmodbus server on TCP (127.0.0.1 by default) or RTU.
 *
 * Usage: fence_pdu tcp | fence_pdu rtu TERMINAL | fence_pdu tcp ADDRESS PORT PROGRAM
 *
 * When an outlet is switched, `PROGRAM OUTLET VALUE` runs before the reply is sent. With
 * PROGRAM, the server also keeps running without a standard input.
 *
 * Coils and holding registers 0..7 switch the outlets. Discrete inputs and input registers
 * 100..107 report the state of the relays. The server prints "ready PORT" and then accepts
 * these commands on standard input, printing one line for each:
 *     set I V    set the state of outlet I
 *     get        print the states as eight digits
 *     orders     print the writes received so far
 *     lie I      acknowledge writes to outlet I, but ignore them
 *     flip I N   turn outlet I on again after it has been read as off N times
 *     slow MS    delay each reply by MS milliseconds
 *     silent 1   do not reply at all
 *     odd I V    make outlet I read as V
 *     honest     clear all of these faults
 */
#include <modbus/modbus.h>

#include <errno.h>
#include <poll.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <arpa/inet.h>
#include <netinet/in.h>
#include <unistd.h>

#define OUTLETS	  8
#define READ_BASE 100
#define CLIENTS	  8

struct pdu {
	modbus_t *ctx;
	modbus_mapping_t *map;
	uint16_t state[OUTLETS];
	int ignored_outlets, flip_after[OUTLETS], off_reads[OUTLETS], forced_value[OUTLETS];
	int slow_ms, silent;
	char write_log[4096];
	char *program;
};

/* Runs PROGRAM, which removes or restores the power of the machine on this outlet. */
static void run_switch_hook(const struct pdu *p, int outlet)
{
	char number[16], value[16];
	char *const argv[] = {p->program, number, value, NULL};
	pid_t pid;

	(void)snprintf(number, sizeof number, "%d", outlet);
	(void)snprintf(value, sizeof value, "%u", p->state[outlet]);
	if (p->program && posix_spawn(&pid, p->program, NULL, NULL, argv, environ) == 0)
		(void)waitpid(pid, NULL, 0);
}

static void update_registers(struct pdu *p)
{
	for (int i = 0; i < OUTLETS; i++) {
		uint16_t v = p->forced_value[i] >= 0 ? (uint16_t)p->forced_value[i] : p->state[i];

		p->map->tab_bits[i] = v != 0;
		p->map->tab_registers[i] = v;
		p->map->tab_input_bits[i] = v != 0;
		p->map->tab_input_registers[i] = v;
	}
}

/* Applies a Modbus request to the outlets. Functions 5 and 6 are writes; 1 to 4 are reads. */
static void apply_modbus_request(struct pdu *p, const uint8_t *request, int offset)
{
	int function = request[offset], address = request[offset + 1] << 8 | request[offset + 2];
	int value = request[offset + 3] << 8 | request[offset + 4];
	size_t n = strlen(p->write_log);
	int outlet = address >= READ_BASE ? address - READ_BASE : address;

	if (outlet >= OUTLETS)
		return;
	if (function == 5 || function == 6) {
		value = function == 5 ? value == 0xff00 : value;
		(void)snprintf(p->write_log + n, sizeof p->write_log - n, "%d=%d ", outlet, value);
		if (!(p->ignored_outlets & 1 << outlet)) {
			p->state[outlet] = (uint16_t)value;
			run_switch_hook(p, outlet);
		}
		p->off_reads[outlet] = 0;
	} else if (p->flip_after[outlet] > 0 && p->state[outlet] == 0 &&
		   ++p->off_reads[outlet] > p->flip_after[outlet]) {
		p->state[outlet] = 1;
	}
	update_registers(p);
}

static void serve_modbus_request(struct pdu *p)
{
	uint8_t request[MODBUS_TCP_MAX_ADU_LENGTH];
	int n = modbus_receive(p->ctx, request);

	if (n <= 0) {
		if (n < 0 && modbus_get_socket(p->ctx) >= 0 && errno == ECONNRESET)
			modbus_close(p->ctx);
		return;
	}
	if (p->slow_ms > 0)
		(void)usleep((useconds_t)p->slow_ms * 1000);
	if (p->silent)
		return;
	apply_modbus_request(p, request, modbus_get_header_length(p->ctx));
	(void)modbus_reply(p->ctx, request, n, p->map);
}

static void clear_faults(struct pdu *p)
{
	p->ignored_outlets = p->slow_ms = p->silent = 0;
	p->write_log[0] = '\0';
	for (int i = 0; i < OUTLETS; i++) {
		p->flip_after[i] = p->off_reads[i] = 0;
		p->forced_value[i] = -1;
	}
}

static void run_control_command(struct pdu *p, const char *line)
{
	char name[16] = "";
	int a = 0, b = 0;

	(void)sscanf(line, "%15s %d %d", name, &a, &b);
	a = a < 0 || (a >= OUTLETS && strcmp(name, "slow") != 0) ? 0 : a;
	if (strcmp(name, "set") == 0)
		p->state[a] = (uint16_t)b;
	else if (strcmp(name, "lie") == 0)
		p->ignored_outlets |= 1 << a;
	else if (strcmp(name, "flip") == 0)
		p->flip_after[a] = b;
	else if (strcmp(name, "odd") == 0)
		p->forced_value[a] = b;
	else if (strcmp(name, "slow") == 0)
		p->slow_ms = a;
	else if (strcmp(name, "silent") == 0)
		p->silent = a;
	else if (strcmp(name, "honest") == 0)
		clear_faults(p);
	update_registers(p);
	if (strcmp(name, "orders") == 0) {
		(void)puts(p->write_log);
		return;
	}
	for (int i = 0; i < OUTLETS; i++)
		(void)printf("%u", p->state[i] > 9 ? 9 : p->state[i]);
	(void)putchar('\n');
}

static int listen_tcp(const char *address, int *ret_port)
{
	struct sockaddr_in a = {.sin_family = AF_INET, .sin_port = htons((uint16_t)*ret_port)};
	socklen_t n = sizeof a;
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (fd < 0 || inet_pton(AF_INET, address, &a.sin_addr) != 1 ||
	    bind(fd, (struct sockaddr *)&a, sizeof a) < 0 || listen(fd, CLIENTS) < 0 ||
	    getsockname(fd, (struct sockaddr *)&a, &n) < 0)
		exit(1);
	*ret_port = ntohs(a.sin_port);
	return fd;
}

/* Polls standard input, the listener, and the TCP clients or the serial terminal. */
static void run_poll_loop(struct pdu *p, int listener, int terminal)
{
	struct pollfd f[2 + CLIENTS] = {{.fd = STDIN_FILENO, .events = POLLIN},
					{.fd = listener, .events = POLLIN}};
	char line[128];

	for (int i = 2; i < 2 + CLIENTS; i++)
		f[i] = (struct pollfd){.fd = -1, .events = POLLIN};
	f[2].fd = terminal;
	while (poll(f, 2 + CLIENTS, -1) > 0) {
		if (f[0].revents && !fgets(line, sizeof line, stdin)) {
			if (!p->program)
				return;
			f[0].fd = -1;
		} else if (f[0].revents) {
			run_control_command(p, line);
		}
		for (int i = 2; i < 2 + CLIENTS; i++) {
			if (f[i].fd < 0 || !f[i].revents)
				continue;
			modbus_set_socket(p->ctx, f[i].fd);
			serve_modbus_request(p);
			if (terminal < 0 && modbus_get_socket(p->ctx) < 0)
				f[i].fd = -1;
		}
		if (listener >= 0 && f[1].revents) {
			int fd = accept(listener, NULL, NULL), i = 2;

			while (i < 2 + CLIENTS - 1 && f[i].fd >= 0)
				i++;
			if (f[i].fd >= 0)
				(void)close(f[i].fd);
			f[i].fd = fd;
		}
	}
}

int main(int argc, char **argv)
{
	struct pdu p = {0};
	int listener = -1, terminal = -1, port = 0;

	setvbuf(stdout, NULL, _IOLBF, 0);
	setvbuf(stdin, NULL, _IONBF, 0);
	p.program = argc == 5 ? argv[4] : NULL;
	p.map = modbus_mapping_new_start_address(0, OUTLETS, READ_BASE, OUTLETS, 0, OUTLETS,
						 READ_BASE, OUTLETS);
	if (argc == 3)
		p.ctx = modbus_new_rtu(argv[2], 19200, 'E', 8, 1);
	else
		p.ctx = modbus_new_tcp("127.0.0.1", 502);
	if (!p.map || !p.ctx || modbus_set_slave(p.ctx, 1) < 0)
		return 1;
	if (argc == 3) {
		if (modbus_connect(p.ctx) < 0)
			return 1;
		terminal = modbus_get_socket(p.ctx);
	} else {
		if (argc == 5)
			port = atoi(argv[3]);
		listener = listen_tcp(argc == 5 ? argv[2] : "127.0.0.1", &port);
	}
	clear_faults(&p);
	for (int i = 0; i < OUTLETS; i++)
		p.state[i] = 1;
	update_registers(&p);
	(void)printf("ready %d\n", port);
	run_poll_loop(&p, listener, terminal);
	return 0;
}
