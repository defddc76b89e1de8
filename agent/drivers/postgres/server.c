/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/server.h"

#include "agent/drivers/postgres/files.h"
#include "agent/drivers/postgres/slots.h"
#include "agent/drivers/postgres/unlogged.h"
#include "include/ipc/postgres_rules.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>

#define FILE_MAX	  (16 << 20)
#define HELPER_TIMEOUT_US (20 * USEC_PER_SEC)
/* seconds after its last change at which a file is assumed to be completely written */
#define EDIT_S 2
/*
 * Time before a shutdown is escalated, first from fast to immediate and then to SIGKILL. An
 * immediate shutdown loses no acknowledged commit.
 */
#define ESCALATE_US (5 * USEC_PER_SEC)
/* The beginning of the title that a child of the postmaster sets when it knows its task. */
#define TITLE_PREFIX "postgres: "
/*
 * Overrides the administrator's value in postgresql.auto.conf. ALTER SYSTEM drops comments but
 * keeps this form, so the unusual value identifies the line.
 */
#define WAL_HOLD "wal_keep_size = '104857599MB'\n"

/* ---- locating programs and files ---- */

int pg_server_find_program(unsigned int version, const char *name, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "/usr/lib/postgresql/%u/bin/%s", version, name);
	if (access(ret, X_OK) < 0)
		(void)snprintf(ret, PATH_MAX, "/usr/pgsql-%u/bin/%s", version, name);
	if (access(ret, X_OK) < 0 && access("/usr/bin/postgres", X_OK) == 0)
		(void)snprintf(ret, PATH_MAX, "/usr/bin/%s", name);
	return access(ret, X_OK) < 0 ? -ENOENT : 0;
}

/* Debian keeps postgresql.conf outside the data directory, by version and cluster name. */
void pg_server_find_config_file(const struct pg_instance *instance, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "/etc/postgresql/%u%s/postgresql.conf",
		       pgdata_major_version(&instance->data), strrchr(instance->data.path, '/'));
	if (instance->config_file)
		(void)snprintf(ret, PATH_MAX, "%s", instance->config_file);
	else if (access(ret, F_OK) < 0)
		(void)snprintf(ret, PATH_MAX, "%s/postgresql.conf", instance->data.path);
}

static void find_included_config_file(const struct pg_instance *instance, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/" SERVER_FALLBACK_FILE, instance->runtime_dir);
	if (access(ret, F_OK) < 0)
		pg_server_find_config_file(instance, ret);
}

/* Every process of a PostgreSQL server has the data directory as its working directory. */
static bool is_running_in_directory(pid_t pid, const char *directory)
{
	struct stat here, there;
	char cwd[32];

	(void)snprintf(cwd, sizeof cwd, "/proc/%d/cwd", (int)pid);
	return pid > 0 && stat(cwd, &there) == 0 && stat(directory, &here) == 0 &&
	       here.st_dev == there.st_dev && here.st_ino == there.st_ino;
}

pid_t pg_server_find_postmaster(const struct pg_instance *instance,
				char ret_sockets[static PATH_MAX])
{
	_cleanup_free_ char *text = NULL;
	char path[PATH_MAX], *line;
	size_t n;
	pid_t pid;

	ret_sockets[0] = '\0';
	(void)snprintf(path, sizeof path, "%s/postmaster.pid", instance->data.path);
	if (file_load(path, PATH_MAX, &text, &n, NULL) < 0)
		return 0;
	pid = (pid_t)strtol(text, NULL, 10);
	if (!is_running_in_directory(pid, instance->data.path))
		return 0; /* the PID has been reused */
	line = text;
	for (int i = 0; i < 4 && line; i++) /* skip PID, data directory, start time and port */
		(void)strsep(&line, "\n");
	if (line)
		(void)snprintf(ret_sockets, PATH_MAX, "%.*s", (int)strcspn(line, "\n"), line);
	return pid;
}

void pg_server_ignore_stale_lock(const char *data_directory)
{
	char path[PATH_MAX], line[16];
	const char *pid = line;
	struct stat st;

	(void)snprintf(path, sizeof path, "%s/postmaster.pid", data_directory);
	/* A power cut during a start can leave the file empty. */
	if (stat(path, &st) == 0 && st.st_size == 0 && llabs(time(NULL) - st.st_mtime) >= EDIT_S)
		(void)unlink(path);
	if (!file_read_line(path, line, sizeof line))
		return;
	pid += *pid == '-'; /* A server in single-user mode negates its PID. */
	if (!is_running_in_directory((pid_t)strtol(pid, NULL, 10), data_directory))
		(void)setenv("PG_GRANDPARENT_PID", pid, 1);
}

bool pg_server_is_ready(const struct pg_instance *instance)
{
	_cleanup_free_ char *text = NULL;
	char path[PATH_MAX];
	size_t n;

	(void)snprintf(path, sizeof path, "%s/postmaster.pid", instance->data.path);
	return file_load(path, PATH_MAX, &text, &n, NULL) >= 0 && strstr(text, "\nready");
}

/* ---- the generated configuration ---- */

/*
 * The value has the form "ANY n (...)". With FIRST, commits could wait on a dead connection that
 * the server has not detected yet, even if the standby has reconnected.
 */
void pg_server_format_standby_names(const struct postgres_directive *directive,
				    struct commit_rule rule, char ret[static STANDBY_NAMES_SIZE])
{
	size_t n;

	ret[0] = '\0';
	if (!rule.acks)
		return;
	n = (size_t)snprintf(ret, STANDBY_NAMES_SIZE, "ANY %u (", rule.acks);
	for (unsigned int i = 0; i < directive->n_peers; i++)
		if (rule.standbys & 1U << i)
			n += (size_t)snprintf(ret + n, STANDBY_NAMES_SIZE - n, "%s\"holdfast-%s\"",
					      ret[n - 1] == '(' ? "" : ", ",
					      directive->peers[i].name);
	/*
	 * To block all commits, use a name that matches no standby. An empty list is not allowed.
	 */
	(void)snprintf(ret + n, STANDBY_NAMES_SIZE - n, "%s)",
		       rule.standbys ? "" : "holdfast_no_standby");
}

/*
 * Channel binding is required because any local user can listen on the port while the server is
 * down. Without channel binding, libpq would accept such an impostor as the primary, or would send
 * the impostor the password on request.
 */
void pg_server_format_conninfo(const struct pg_instance *instance, const char *address, char *ret,
			       size_t size)
{
	(void)snprintf(
		ret, size,
		"host=%s port=%u dbname=postgres user=" SERVER_ROLE " passfile=%s/secret "
		"application_name=holdfast-%s connect_timeout=2 tcp_user_timeout=10000 "
		"keepalives_idle=5 keepalives_interval=1 sslmode=require channel_binding=require",
		address, instance->port, instance->runtime_dir, instance->node);
}

/*
 * Prints the setting that makes logical replication wait for the standbys, so that consumers never
 * receive changes that a failover could undo.
 */
static void print_synchronized_slots(FILE *out, const struct postgres_directive *directive,
				     struct commit_rule rule)
{
	const char *separator = "";
	char slot[SLOT_NAME_SIZE];

	(void)fputs("synchronized_standby_slots = '", out);
	for (unsigned int i = 0; rule.acks && i < directive->n_peers; i++) {
		if (!(rule.standbys & 1U << i))
			continue;
		pg_slots_format_name(directive->peers[i].name, slot);
		(void)fprintf(out, "%s%s", separator, slot);
		separator = ",";
	}
	(void)fputs("'\n", out);
}

/* Appends the settings for slots, archiving and recovery to `base`. The caller frees the result. */
static char *append_operational_settings(const char *base, const struct pg_instance *instance,
					 const struct postgres_directive *directive,
					 const struct server_settings *settings)
{
	_cleanup_free_ char *text = NULL;
	char slot[SLOT_NAME_SIZE] = "";
	size_t size;
	FILE *out = open_memstream(&text, &size);

	if (!out)
		return NULL;
	if (settings->source && settings->use_slot)
		pg_slots_format_name(instance->node, slot);
	(void)fprintf(out, "%sprimary_slot_name = '%s'\n", base, slot);
	if (settings->failover_slots && *slot)
		(void)fputs("hot_standby_feedback = on\n", out);
	if (settings->version >= FAILOVER_SLOTS_VERSION)
		(void)fprintf(out, "sync_replication_slots = %s\n",
			      settings->failover_slots && settings->may_sync_slots && *slot
				      ? "on"
				      : "off");
	if (settings->failover_slots && settings->promoted)
		print_synchronized_slots(out, directive, settings->rule);
	/*
	 * Do not zero-fill new WAL segments right after a demotion. That is slow, and the new
	 * primary's commits are waiting for this standby.
	 */
	if (settings->just_demoted)
		(void)fputs("wal_init_zero = off\n", out);
	if (settings->hold_wal)
		(void)fputs("wal_keep_size = 100TB\n", out);
	if (settings->pause_archiving)
		(void)fputs("archive_command = ''\n", out);
	if (settings->restore_unlogged)
		(void)fprintf(out, "recovery_end_command = 'sh <\"%s/" UNLOGGED_SCRIPT "\"'\n",
			      instance->runtime_dir);
	return fclose(out) == 0 ? TAKE_PTR(text) : NULL;
}

void pg_server_format_tls_settings(const struct pg_instance *instance,
				   char ret[static TLS_SETTINGS_SIZE])
{
	(void)snprintf(
		ret, TLS_SETTINGS_SIZE,
		"ssl = on\nssl_cert_file = '%s/server.crt'\nssl_key_file = '%s/server.key'\n",
		instance->runtime_dir, instance->runtime_dir);
}

/*
 * Builds the generated postgresql.conf, which includes the administrator's file in the middle. The
 * administrator can override the settings before the include, but not the settings after it.
 */
static char *build_postgresql_conf(const struct pg_server *server,
				   const struct pg_instance *instance,
				   const struct postgres_directive *directive,
				   const struct server_settings *settings)
{
	char admin_config[PATH_MAX], names[STANDBY_NAMES_SIZE], source[PATH_MAX] = "", *text;
	enum pgdata_state state = instance->data.record.state;
	char ssl[TLS_SETTINGS_SIZE] = "";

	find_included_config_file(instance, admin_config);
	if (server->own_certificate)
		pg_server_format_tls_settings(instance, ssl);
	pg_server_format_standby_names(directive, settings->rule, names);
	if (settings->source)
		pg_server_format_conninfo(instance, settings->source, source, sizeof source);
	if (asprintf(&text,
		     "wal_keep_size = 1GB\nwal_sender_timeout = 10s\nwal_receiver_timeout = 10s\n"
		     "wal_receiver_status_interval = 1s\ninclude '%s'\n"
		     "synchronous_standby_names = '%s'\nprimary_conninfo = '%s'\n"
		     "holdfast.standby_names = '%s'\n%s"
		     "holdfast.copy = '%s'\n%s",
		     admin_config, names, source, names,
		     settings->source ? "" : "recovery_min_apply_delay = 0\n",
		     state == DATA_CONSISTENT || state == DATA_FORKED ? "whole" : "other", ssl) < 0)
		return NULL;
	return text;
}

static int write_runtime_file(const struct pg_instance *instance, const char *name,
			      const char *text)
{
	char path[PATH_MAX], next[PATH_MAX];
	_cleanup_close_ int fd = -1;
	int r;

	(void)snprintf(path, sizeof path, "%s/%s", instance->runtime_dir, name);
	(void)snprintf(next, sizeof next, "%s/%s.new", instance->runtime_dir, name);
	fd = open(next, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	r = fd < 0 ? -errno : file_write_all(fd, text, strlen(text));
	return r >= 0 && rename(next, path) < 0 ? -errno : r;
}

static void signal_config_reload(const struct pg_server *server)
{
	if (server->process.pid > 0)
		(void)kill(server->process.pid, SIGHUP);
}

int pg_server_write_config(struct pg_server *server, const struct pg_instance *instance,
			   const struct postgres_directive *directive,
			   const struct server_settings *settings)
{
	_cleanup_free_ char *base = build_postgresql_conf(server, instance, directive, settings);
	_cleanup_free_ char *text =
		base ? append_operational_settings(base, instance, directive, settings) : NULL;
	int r;

	if (!text)
		return -ENOMEM;
	if (server->settings && strcmp(server->settings, text) == 0)
		return 0;
	r = write_runtime_file(instance, "postgresql.conf", text);
	if (r < 0)
		return r;
	free(server->settings);
	server->settings = TAKE_PTR(text);
	signal_config_reload(server);
	return 0;
}

int pg_server_write_passfile(const struct pg_instance *instance,
			     const struct postgres_directive *directive)
{
	char line[64 + POSTGRES_SECRET_SIZE];

	(void)snprintf(line, sizeof line, "*:*:*:" SERVER_ROLE ":%s\n", directive->secret);
	return write_runtime_file(instance, "secret", line);
}

/* ---- the server process ---- */

struct command {
	char program[PATH_MAX], file[PATH_MAX + 16], port[16];
	char limits[PG_LIMITS][48];
	char *argv[24 + PG_LIMITS];
};

/*
 * Builds the server's command line. Neither a configuration file nor ALTER SYSTEM can override
 * options on the command line. With `query_setting`, the command only prints that setting.
 */
static void build_postgres_command(const struct pg_instance *instance, const char *query_setting,
				   struct command *ret)
{
	const char *const argv[] = {ret->program,
				    "-D",
				    instance->data.path,
				    ret->file,
				    ret->port,
				    "--listen_addresses=*",
				    "--hot_standby=on",
				    "--wal_log_hints=on",
				    "--full_page_writes=on",
				    "--restart_after_crash=off",
				    "--recovery_target_timeline=latest",
				    "--recovery_target=", /* clear any targets left by a restore */
				    "--recovery_target_lsn=",
				    "--recovery_target_name=",
				    "--recovery_target_time=",
				    "--recovery_target_xid=",
				    query_setting ? "-C" : NULL,
				    query_setting,
				    NULL};

	if (pg_server_find_program(pgdata_major_version(&instance->data), "postgres",
				   ret->program) < 0)
		(void)snprintf(ret->program, sizeof ret->program, "/usr/bin/postgres");
	(void)snprintf(ret->file, sizeof ret->file, "--config_file=%s/postgresql.conf",
		       instance->runtime_dir);
	(void)snprintf(ret->port, sizeof ret->port, "--port=%u", instance->port);
	memcpy(ret->argv, argv, sizeof argv);
}

/*
 * Reads a setting from a configuration file. The result is "" if that file is invalid,
 * which the server reports when it starts.
 */
static void query_file_setting(const struct pg_instance *instance, const char *file,
			       const char *name, char ret[static PATH_MAX])
{
	struct proc_output output = {.data = ret, .size = PATH_MAX - 1, .discard_stderr = true};
	struct command command;
	struct proc_watch watch;

	build_postgres_command(instance, name, &command);
	(void)snprintf(command.file, sizeof command.file, "--config_file=%s", file);
	proc_watch_start(
		&watch,
		&(struct proc_program){.argv = command.argv, .timeout_us = HELPER_TIMEOUT_US},
		&output);
	proc_watch_wait(&watch);
	ret[proc_succeeded(&watch.result) ? output.n : 0] = '\0';
	ret[strcspn(ret, "\n")] = '\0';
}

void pg_server_query_setting(const struct pg_instance *instance, const char *name,
			     char ret[static PATH_MAX])
{
	char file[PATH_MAX];

	find_included_config_file(instance, file);
	query_file_setting(instance, file, name, ret);
}

bool pg_server_is_config_valid(const struct pg_instance *instance, const char *file)
{
	char port[PATH_MAX];

	query_file_setting(instance, file, "port", port);
	return *port;
}

/*
 * A self-signed certificate is enough, because peers authenticate by SCRAM with channel binding and
 * do not verify it.
 */
int pg_server_create_certificate(const struct pg_instance *instance)
{
	char printed[PATH_MAX], key[PATH_MAX], certificate[PATH_MAX];
	const char *const argv[] = {"openssl",
				    "req",
				    "-x509",
				    "-newkey",
				    "ec",
				    "-pkeyopt",
				    "ec_paramgen_curve:P-256",
				    "-nodes",
				    "-subj",
				    "/CN=holdfast",
				    "-days",
				    "3650",
				    "-keyout",
				    key,
				    "-out",
				    certificate,
				    NULL};
	struct proc_output output = {.data = printed, .size = sizeof printed};

	(void)snprintf(key, sizeof key, "%s/server.key", instance->runtime_dir);
	(void)snprintf(certificate, sizeof certificate, "%s/server.crt", instance->runtime_dir);
	if (access(certificate, F_OK) == 0)
		return 0;
	return proc_run_command(&(struct proc_program){.argv = (char **)(uintptr_t)argv,
						       .timeout_us = HELPER_TIMEOUT_US},
				&output) == 0
		       ? 0
		       : -ENOPKG;
}

int pg_server_ensure_certificate(struct pg_server *server, const struct pg_instance *instance)
{
	char ssl[PATH_MAX];

	pg_server_query_setting(instance, "ssl", ssl);
	server->own_certificate = strcmp(ssl, "off") == 0;
	return server->own_certificate ? pg_server_create_certificate(instance) : 0;
}

/*
 * Executes the server. The server must not run unsupervised, so it gets SIGQUIT when the supervisor
 * exits.
 */
static int exec_postmaster(int, char **argv)
{
	(void)prctl(PR_SET_PDEATHSIG, SIGQUIT);
	/* The backends must not inherit the supervisor's protection from the OOM killer. */
	(void)setenv("PG_OOM_ADJUST_FILE", "/proc/self/oom_score_adj", 1);
	pg_server_ignore_stale_lock(argv[2]); /* the argument of -D */
	(void)execv(argv[0], argv);
	perror(argv[0]);
	return EXIT_FAILURE;
}

/*
 * Keeps the server from reading the WAL archive, to which other servers can write too (U35). The
 * exception is a restored backup that an administrator has chosen, because it needs the archive.
 */
static void append_restore_override(const struct pgdata *data, struct command *command)
{
	char **end = command->argv;

	if (data->record.state == DATA_AHEAD && pgdata_has_backup_label(data))
		return;
	while (*end)
		end++;
	end[0] = (char *)"--restore_command=";
	end[1] = NULL;
}

/*
 * Adds the overrides for limits such as max_connections to the command line. Overrides from an
 * earlier start are recomputed, because the primary may have lowered its limits.
 */
static void append_limit_overrides(struct pg_limits *overrides, const struct pg_instance *instance,
				   struct command *command)
{
	char **end = command->argv;

	if (memcmp(overrides, &(struct pg_limits){0}, sizeof *overrides) != 0)
		(void)pg_limits_update_overrides(overrides, instance);
	while (*end)
		end++;
	for (size_t i = 0; i < PG_LIMITS; i++) {
		(void)snprintf(command->limits[i], sizeof command->limits[i], "--%s=%u",
			       pg_limit_names[i], overrides->value[i]);
		if (overrides->value[i])
			*end++ = command->limits[i];
	}
	*end = NULL;
}

void pg_server_start(struct pg_server *server, const struct pg_instance *instance)
{
	struct command command;

	build_postgres_command(instance, NULL, &command);
	append_restore_override(&instance->data, &command);
	append_limit_overrides(&server->overrides, instance, &command);
	server->escalate_at = HA_TIME_NEVER;
	server->kill_children_at = HA_TIME_ZERO;
	server->signal = 0;
	proc_watch_start(&server->process,
			 &(struct proc_program){.name = "postgres",
						.argv = command.argv,
						.entry = exec_postmaster,
						.dies_with_parent = true},
			 NULL);
}

static void send_shutdown_signal(struct pg_server *server, int signal)
{
	(void)kill(server->process.pid, signal);
	server->signal = signal;
	server->escalate_at = ha_time_add(clock_boottime(), ESCALATE_US);
	server->end_silent_at = ha_time_add(clock_boottime(), SERVER_QUIT_US);
}

void pg_server_stop(struct pg_server *server, bool urgent)
{
	if (server->process.pid > 0 && (!server->signal || (urgent && server->signal == SIGINT)))
		send_shutdown_signal(server, urgent ? SIGQUIT : SIGINT);
}

/* The postmaster is spared, so that its exit still proves that all its children have exited. */
bool pg_server_kill_slow_children(struct pg_server *server)
{
	if (!server->kill_children_at.us)
		server->kill_children_at = ha_time_add(clock_boottime(), SERVER_QUIT_US);
	if (!ha_time_reached(server->kill_children_at, clock_boottime()))
		return false;
	server->kill_children_at = HA_TIME_NEVER;
	proc_kill_descendants(server->process.pid);
	return true;
}

/*
 * A stopping postmaster waits for each connection that it has accepted during the shutdown, until
 * the client has sent a startup packet. Such a process has no title yet, and exits without an error
 * on SIGTERM (U45c).
 */
static void end_silent_connections(pid_t postmaster)
{
	FILE *children =
		fopen(PG_PATH("/proc/%d/task/%d/children", (int)postmaster, (int)postmaster), "re");
	char title[sizeof TITLE_PREFIX];
	int child;

	if (!children)
		return;
	while (fscanf(children, "%d", &child) == 1) /* NOLINT(cert-err34-c) */
		if (file_read_line(PG_PATH("/proc/%d/cmdline", child), title, sizeof title) &&
		    strcmp(title, TITLE_PREFIX) != 0)
			(void)kill(child, SIGTERM);
	(void)fclose(children);
}

void pg_server_escalate(struct pg_server *server)
{
	if (server->process.pid > 0 && ha_time_reached(server->escalate_at, clock_boottime()))
		send_shutdown_signal(server, server->signal == SIGINT ? SIGQUIT : SIGKILL);
}

bool pg_server_poll_exit(struct pg_server *server)
{
	if (server->process.pid <= 0)
		return false;
	pg_server_escalate(server);
	if (server->signal == SIGINT && ha_time_reached(server->end_silent_at, clock_boottime())) {
		server->end_silent_at = ha_time_add(clock_boottime(), SERVER_QUIT_US);
		end_silent_connections(server->process.pid);
	}
	proc_watch_process_events(&server->process);
	return server->process.pid <= 0;
}

/* ---- the administrator's files ---- */

char *pg_server_replace_hba_block(const char *text, const char *lines)
{
	const char *begin = strstr(text, POSTGRES_HBA_BEGIN),
		   *end = begin ? strstr(begin, POSTGRES_HBA_END) : NULL;
	char *ret;

	if (asprintf(&ret, POSTGRES_HBA_BEGIN "%s" POSTGRES_HBA_END "%.*s%s", lines,
		     end ? (int)(begin - text) : 0, text,
		     end ? end + strlen(POSTGRES_HBA_END) : text) < 0)
		return NULL;
	return ret;
}

bool pg_server_remove_hba_block(char *text)
{
	char *begin = strstr(text, POSTGRES_HBA_BEGIN),
	     *end = begin ? strstr(begin, POSTGRES_HBA_END) : NULL;

	if (end)
		memmove(begin, end + strlen(POSTGRES_HBA_END),
			strlen(end) - strlen(POSTGRES_HBA_END) + 1);
	return end;
}

static void print_hba_host_lines(FILE *out, const char addresses[LINKS_MAX][INET6_ADDRSTRLEN])
{
	for (size_t i = 0; i < LINKS_MAX && addresses[i][0]; i++)
		(void)fprintf(out,
			      "hostssl replication,postgres " SERVER_ROLE " %s/%d scram-sha-256\n",
			      addresses[i], strchr(addresses[i], ':') ? 128 : 32);
}

/*
 * Adds the replication entries to pg_hba.conf. This node gets entries too, because the file may be
 * copied to another node with the data.
 */
static char *add_hba_entries(const struct pg_instance *instance,
			     const struct postgres_directive *directive, const char *text)
{
	_cleanup_free_ char *lines = NULL;
	size_t size;
	FILE *out = open_memstream(&lines, &size);

	if (!out)
		return NULL;
	(void)fprintf(out, "local postgres \"%s\" peer\n", instance->user);
	for (size_t i = 0; i < directive->n_peers; i++)
		print_hba_host_lines(out, directive->peers[i].addresses);
	print_hba_host_lines(out, directive->local_addresses);
	return fclose(out) == 0 ? pg_server_replace_hba_block(text, lines) : NULL;
}

/* Returns whether a line of a configuration file sets `name`. */
static bool is_line_of_setting(const char *line, const char *name)
{
	line += strspn(line, " \t");
	return strncasecmp(line, name, strlen(name)) == 0 && strspn(line + strlen(name), " \t='");
}

static size_t measure_line(const char *text)
{
	size_t n = strcspn(text, "\n");

	return n + (text[n] == '\n');
}

static char *drop_wal_hold(const struct pg_instance *, const struct postgres_directive *,
			   const char *text)
{
	char *ret = calloc(1, strlen(text) + sizeof "\n" WAL_HOLD);

	for (; ret && *text; text += measure_line(text))
		if (strncmp(text, WAL_HOLD, strlen(WAL_HOLD)) != 0)
			(void)strncat(ret, text, measure_line(text));
	return ret;
}

/* Appends WAL_HOLD if the text sets wal_keep_size. The last line of a setting takes effect. */
static char *append_wal_hold(const struct pg_instance *instance,
			     const struct postgres_directive *directive, const char *text)
{
	char *ret = drop_wal_hold(instance, directive, text); /* leaves room for WAL_HOLD */

	for (const char *line = ret; line && *line; line += measure_line(line))
		if (is_line_of_setting(line, "wal_keep_size")) {
			size_t n = strlen(ret);

			if (ret[n - 1] != '\n')
				ret[n++] = '\n';
			memcpy(ret + n, WAL_HOLD, sizeof WAL_HOLD);
			break;
		}
	return ret;
}

/* Removes the settings that Holdfast manages from postgresql.auto.conf. */
static char *drop_managed_settings(const struct pg_instance *, const struct postgres_directive *,
				   const char *text)
{
	char *ret = calloc(1, strlen(text) + 1);

	for (size_t n; ret && *text; text += n) {
		n = measure_line(text);
		if (!is_line_of_setting(text, "synchronous_standby_names") &&
		    !is_line_of_setting(text, "primary_conninfo") &&
		    !is_line_of_setting(text, "primary_slot_name") &&
		    !is_line_of_setting(text, "sync_replication_slots"))
			(void)strncat(ret, text, n);
	}
	return ret;
}

/* Sets start.conf to "manual", so that Debian does not start its own server at the next boot. */
static char *disable_autostart(const struct pg_instance *, const struct postgres_directive *,
			       const char *text)
{
	bool automatic = strncmp(text, "auto", 4) == 0 || strstr(text, "\nauto");

	return strdup(automatic ? "# Holdfast starts this server\nmanual\n" : text);
}

/* Returns 1 if the file was changed, 0 if not, or -errno. A missing file is not created. */
static int rewrite_config_file(const char *path, const struct pg_instance *instance,
			       const struct postgres_directive *directive,
			       char *(*change)(const struct pg_instance *,
					       const struct postgres_directive *, const char *))
{
	_cleanup_free_ char *text = NULL, *next = NULL, *real = realpath(path, NULL);
	size_t n;
	int r = real ? file_load(real, FILE_MAX, &text, &n, NULL) : -errno;

	if (r < 0 || !text)
		return r == -ENOENT ? 0 : r;
	next = n < FILE_MAX ? change(instance, directive, text) : NULL;
	if (!next)
		return -ENOMEM;
	if (strcmp(text, next) == 0)
		return 0;
	r = file_write_atomic(real, next, strlen(next), NULL);
	return r < 0 ? r : 1;
}

static time_t get_file_ctime(const char *path)
{
	struct stat st;

	return stat(path, &st) < 0 ? 0 : st.st_ctime;
}

bool pg_server_hba_was_edited(const struct pg_server *server)
{
	time_t at = get_file_ctime(server->hba);

	return at != server->hba_at && llabs(time(NULL) - at) >= EDIT_S;
}

int pg_server_clean_auto_conf(const struct pg_server *server, const struct pg_instance *instance)
{
	char path[PATH_MAX];
	int r;

	(void)snprintf(path, sizeof path, "%s/postgresql.auto.conf", instance->data.path);
	r = rewrite_config_file(path, instance, NULL, drop_managed_settings);
	if (r > 0)
		signal_config_reload(server);
	return r < 0 ? r : 0;
}

int pg_server_override_wal_keep_size(const struct pg_instance *instance, bool hold)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof path, "%s/postgresql.auto.conf", instance->data.path);
	return rewrite_config_file(path, instance, NULL, hold ? append_wal_hold : drop_wal_hold);
}

int pg_server_adjust_admin_files(struct pg_server *server, const struct pg_instance *instance,
				 const struct postgres_directive *directive)
{
	char path[PATH_MAX], start[PATH_MAX + 16];
	int hba, auto_conf, autostart;

	pg_server_query_setting(instance, "hba_file", server->hba);
	hba = rewrite_config_file(server->hba, instance, directive, add_hba_entries);
	server->hba_at = get_file_ctime(server->hba);
	/*
	 * If the file was changed in the current second, a further edit could have the same ctime.
	 * Store an earlier time, so that the file is checked once more.
	 */
	server->hba_at -= server->hba_at >= time(NULL);
	auto_conf = pg_server_clean_auto_conf(server, instance);
	pg_server_find_config_file(instance, path);
	(void)snprintf(start, sizeof start, "%.*s/start.conf", (int)(strrchr(path, '/') - path),
		       path);
	autostart = rewrite_config_file(start, instance, directive, disable_autostart);
	if (hba > 0)
		signal_config_reload(server);
	return hba < 0 ? hba : auto_conf < 0 ? auto_conf : autostart < 0 ? autostart : 0;
}
