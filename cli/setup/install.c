/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Installs the files of the new cluster and starts the service, once all machines have passed the
 * checks.
 */
#include "cli/setup/internal.h"

#include "include/config.h"
#include "include/net.h"
#include "include/proc.h"
#include "lib/util/address.h"
#include "lib/util/file.h"
#include "lib/util/log.h"
#include "lib/util/errmsg.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

#define PROGRAM_US	 (90 * USEC_PER_SEC)
#define INSTALL_NAME_MAX 48

/* ---- files ---- */

bool install_is_allowed_file_name(const char *name)
{
	size_t n =
		strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.");

	return strcmp(name, SETUP_KEY) == 0 || strcmp(name, SETUP_CONFIG) == 0 ||
	       (*name != '.' && !name[n] && n > strlen(SETUP_SECRET) && n < INSTALL_NAME_MAX &&
		strcmp(name + n - strlen(SETUP_SECRET), SETUP_SECRET) == 0);
}

static int install_one_file(const char *name, const char *text, char errmsg[SETUP_ERRMSG_SIZE])
{
	char path[64];
	int r;

	if (!install_is_allowed_file_name(name) || !text)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
				  "the other machine sent an invalid file");
	(void)snprintf(path, sizeof path, SETUP_DIRECTORY "/%s", name);
	/* The new file gets the mode of the old one, or 0600 if there is none. */
	if (chmod(path, 0600) < 0 && errno != ENOENT)
		r = -errno;
	else
		r = file_replace_with_backup(path, text, strlen(text));
	return r < 0 ? set_errmsg(errmsg, SETUP_ERRMSG_SIZE, r, "cannot write %s: %s", path,
				  strerror(-r))
		     : 0;
}

static void restore_previous_file(const char *name)
{
	char path[64], previous[80];

	(void)snprintf(path, sizeof path, SETUP_DIRECTORY "/%s", name);
	(void)snprintf(previous, sizeof previous, "%s.previous", path);
	if (install_is_allowed_file_name(name) && rename(previous, path) < 0)
		(void)unlink(path);
}

void install_undo_files(const json_t *files)
{
	/* Casting away const is safe: iterating does not modify the object. */
	json_t *all = (json_t *)files;

	for (void *i = json_object_iter(all); i; i = json_object_iter_next(all, i))
		restore_previous_file(json_object_iter_key(i));
}

static bool is_link_address(const struct config *config, const char *address)
{
	char text[INET6_ADDRSTRLEN];

	for (uint8_t n = 0; n < config->n_nodes; n++)
		for (uint8_t k = 0; k < config->n_links; k++)
			if (strcmp(address_format(&config->nodes[n].link[k], text), address) == 0)
				return true;
	return false;
}

/* The configuration names each link by its address, so the link ends with the lease. */
static void warn_about_leased_links(const char *text)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ struct net_local_address *local = NULL;
	struct config *config = NULL;
	int n = net_list_addresses(&local);

	if (!text || !report || config_load_text(SETUP_CONFIG, text, &config, report) < 0)
		return;
	for (int i = 0; i < n; i++)
		if (!local[i].permanent && is_link_address(config, local[i].text))
			log_warning("the heartbeat address %s of this machine is leased (DHCP or "
				    "SLAAC). The link fails if the address changes or expires. "
				    "Configure it as a static address",
				    local[i].text);
	(void)config_free(config);
}

int install_files(const json_t *files, char errmsg[SETUP_ERRMSG_SIZE])
{
	json_t *all = (json_t *)files, *done = json_object();
	int r = 0;

	if (mkdir(SETUP_DIRECTORY, 0755) < 0 && errno != EEXIST)
		r = set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -errno,
			       "cannot create " SETUP_DIRECTORY ": %s", strerror(errno));
	for (void *i = json_object_iter(all); i && r >= 0; i = json_object_iter_next(all, i)) {
		const char *name = json_object_iter_key(i);
		json_t *text = json_object_iter_value(i);

		r = install_one_file(name, json_string_value(text), errmsg);
		if (r >= 0)
			(void)json_object_set(done, name, text);
	}
	if (r < 0)
		install_undo_files(done);
	else
		warn_about_leased_links(json_string_value(json_object_get(files, SETUP_CONFIG)));
	json_decref(done);
	return r;
}

/* ---- System commands ---- */

/*
 * Runs a command and returns its exit status or -errno. Stores the first line of its output in
 * `captured`. `input` is a descriptor for its standard input, or 0.
 */
static int run_system_command(char *const argv[], int input, char captured[SETUP_ERRMSG_SIZE])
{
	struct proc_program program = {
		.name = argv[0], .argv = argv, .input = input, .timeout_us = PROGRAM_US};
	struct proc_output output = {.data = captured, .size = SETUP_ERRMSG_SIZE / 2};
	int r = proc_run_command(&program, &output);

	captured[output.n] = '\0';
	captured[strcspn(captured, "\n")] = '\0';
	return r;
}

#define RUN(said, ...) run_system_command((char *[]){__VA_ARGS__, NULL}, 0, said)

/* ---- firewalld ---- */

static char *get_firewall_service(const struct machine *machine)
{
	return machine->witness ? (char *)"holdfast-witness" : (char *)"holdfast";
}

static bool add_firewall_service(char *zone_option, char *service, char captured[SETUP_ERRMSG_SIZE])
{
	char option[48];

	(void)snprintf(option, sizeof option, "--add-service=%s", service);
	return RUN(captured, "firewall-cmd", "--permanent", zone_option, option) == 0;
}

/* Returns whether the zone was changed. */
static bool open_firewall_zone(const struct setup_options *options, char *service, const char *zone,
			       const char *interface)
{
	char captured[SETUP_ERRMSG_SIZE] = "", line[SETUP_ANSWER_SIZE] = "", option[64], query[48],
	     prompt[160];

	(void)snprintf(option, sizeof option, "--zone=%.50s", zone);
	(void)snprintf(query, sizeof query, "--query-service=%s", service);
	if (RUN(captured, "firewall-cmd", "--quiet", option, query) == 0)
		return false;
	(void)snprintf(prompt, sizeof prompt,
		       "Open the cluster ports in the firewalld zone %.50s (%.15s)? [Y/n]", zone,
		       interface);
	if (options->interactive && prompt_read_line(prompt, false, line) >= 0 &&
	    (line[0] == 'n' || line[0] == 'N'))
		return false;
	/* Without a reload, firewalld needs some seconds to notice a newly installed service. */
	if (add_firewall_service(option, service, captured) ||
	    (RUN(captured, "firewall-cmd", "--reload") == 0 &&
	     add_firewall_service(option, service, captured))) {
		(void)printf("enabled the firewalld service %s in the zone %s\n", service, zone);
		return true;
	}
	log_warning("cannot enable the firewalld service %s in the zone %s: %s. Open its ports "
		    "manually. To list them: firewall-cmd --info-service=%s",
		    service, zone, captured, service);
	return false;
}

void install_firewall_service(const struct setup_options *options, const struct machine *machine)
{
	char zone[SETUP_ERRMSG_SIZE] = "", option[32 + IF_NAMESIZE];
	json_auto_t *asked = json_object();
	bool changed = false;

	if (RUN(zone, "firewall-cmd", "--state") != 0)
		return;
	for (uint8_t i = 0; i < machine->n_addresses; i++) {
		const char *interface = machine->address[i].interface;

		(void)snprintf(option, sizeof option, "--get-zone-of-interface=%s", interface);
		if ((RUN(zone, "firewall-cmd", option) != 0 &&
		     RUN(zone, "firewall-cmd", "--get-default-zone") != 0) ||
		    json_object_get(asked, zone))
			continue;
		(void)json_object_set_new(asked, zone, json_true());
		changed |=
			open_firewall_zone(options, get_firewall_service(machine), zone, interface);
	}
	if (changed && RUN(zone, "firewall-cmd", "--reload") != 0)
		log_warning("cannot reload firewalld: %s", zone);
}

/* ---- holdfastd ---- */

int install_start_service(char errmsg[SETUP_ERRMSG_SIZE])
{
	char captured[SETUP_ERRMSG_SIZE] = "";
	int r;

	if (access("/run/systemd/system", F_OK) < 0) {
		(void)printf("systemd is not running. Start holdfastd on this machine manually\n");
		return 0;
	}
	r = RUN(captured, "systemctl", "enable", "--quiet", "--now", "holdfast");
	if (r == 0)
		return 0;
	return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EIO,
			  "holdfastd did not start: %.300s. For the reason: journalctl -u holdfast",
			  *captured ? captured : "systemctl failed");
}

void install_stop_service(void)
{
	char captured[SETUP_ERRMSG_SIZE] = "";

	if (access("/run/systemd/system", F_OK) == 0 &&
	    RUN(captured, "systemctl", "disable", "--quiet", "--now", "holdfast") != 0)
		log_warning("cannot stop holdfastd: %s", captured);
}

/* ---- holdfast-witness ---- */

static int start_witness_service(char errmsg[SETUP_ERRMSG_SIZE])
{
	char captured[SETUP_ERRMSG_SIZE] = "";

	/* Without systemd, the administrator has to run the service. */
	if (access("/run/systemd/system", F_OK) < 0 ||
	    RUN(captured, "systemctl", "enable", "--quiet", "--now", "holdfast-witness") == 0)
		return 0;
	return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EIO,
			  "holdfast-witness did not start: %.300s. For the reason: journalctl -u "
			  "holdfast-witness",
			  *captured ? captured : "systemctl failed");
}

/* The ticket has a key, so it must not be an argument, which every user could read. */
static int run_witness_add(const char *ticket, char captured[SETUP_ERRMSG_SIZE])
{
	char *const argv[] = {(char *)"holdfast-witness", (char *)"add", (char *)"--json", NULL};
	_cleanup_close_ int input = memfd_create("ticket", MFD_CLOEXEC);

	if (input < 0 || pwrite(input, ticket, strlen(ticket), 0) < 0)
		return -errno;
	return run_system_command(argv, input, captured);
}

int install_add_ticket(const char *ticket, char ret_id[WITNESS_ID_TEXT_SIZE],
		       char errmsg[SETUP_ERRMSG_SIZE])
{
	char captured[SETUP_ERRMSG_SIZE] = "";
	json_auto_t *result = NULL;
	int r, is_new, running;
	const char *id;

	*ret_id = '\0';
	r = start_witness_service(errmsg);
	if (r < 0)
		return r;
	r = run_witness_add(ticket, captured);
	if (r == 0)
		result = json_loads(captured, 0, NULL);
	if (json_unpack(result, "{s:s, s:b, s:b}", "id", &id, "changed", &is_new, "running",
			&running) < 0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EIO,
				  "holdfast-witness did not accept the cluster: %.300s",
				  r < 0 ? strerror(-r) : captured);
	if (is_new)
		(void)snprintf(ret_id, WITNESS_ID_TEXT_SIZE, "%s", id);
	if (!running)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -ESRCH,
				  "holdfast-witness is not running. Start it, and join again");
	return 0;
}

void install_remove_ticket(const char *id)
{
	char captured[SETUP_ERRMSG_SIZE] = "";

	if (RUN(captured, "holdfast-witness", "remove", "--", (char *)id) != 0)
		log_warning("%s. To repeat this: holdfast-witness remove %s", captured, id);
}
