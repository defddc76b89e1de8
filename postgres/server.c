/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postgres/server.h"

#include "util/clock.h"
#include "util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>

#define FILE_MAX (16 << 20)
#define ASK_US	 (20 * USEC_PER_SEC)
#define EDIT_S	 2 /* who writes a file in place is done by then */
/* From a shutdown in good order to an immediate one, which loses nothing that was acknowledged;
 * from there to SIGKILL. */
#define PRESS_US (5 * USEC_PER_SEC)
#define BEGIN	 "# Holdfast writes the next lines\n"
#define END	 "# End of the lines of Holdfast\n"

/* ---- where things are ---- */

int server_program(unsigned int version, const char *name, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "/usr/lib/postgresql/%u/bin/%s", version, name);
	if (access(ret, X_OK) < 0)
		(void)snprintf(ret, PATH_MAX, "/usr/pgsql-%u/bin/%s", version, name);
	if (access(ret, X_OK) < 0 && access("/usr/bin/postgres", X_OK) == 0)
		(void)snprintf(ret, PATH_MAX, "/usr/bin/%s", name);
	return access(ret, X_OK) < 0 ? -ENOENT : 0;
}

/* Debian keeps postgresql.conf apart from the data, by version and name. */
static void find_config(const struct place *place, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "/etc/postgresql/%u%s/postgresql.conf",
		       data_version(&place->data), strrchr(place->data.path, '/'));
	if (place->config_file)
		(void)snprintf(ret, PATH_MAX, "%s", place->config_file);
	else if (access(ret, F_OK) < 0)
		(void)snprintf(ret, PATH_MAX, "%s/postgresql.conf", place->data.path);
}

pid_t server_find(const struct place *place, char ret_sockets[static PATH_MAX])
{
	_cleanup_free_ char *text = NULL;
	char path[PATH_MAX], *line;
	struct stat here, there;
	size_t n;
	pid_t pid;

	ret_sockets[0] = '\0';
	(void)snprintf(path, sizeof path, "%s/postmaster.pid", place->data.path);
	if (file_load(path, PATH_MAX, &text, &n, NULL) < 0)
		return 0;
	pid = (pid_t)strtol(text, NULL, 10);
	(void)snprintf(path, sizeof path, "/proc/%d/cwd", (int)pid);
	if (pid <= 0 || stat(path, &there) < 0 || stat(place->data.path, &here) < 0 ||
	    here.st_dev != there.st_dev || here.st_ino != there.st_ino)
		return 0; /* its number is another program's by now */
	line = text;
	for (int i = 0; i < 4 && line; i++) /* process, directory, time, port */
		(void)strsep(&line, "\n");
	if (line)
		(void)snprintf(ret_sockets, PATH_MAX, "%.*s", (int)strcspn(line, "\n"), line);
	return pid;
}

bool server_is_ready(const struct place *place)
{
	_cleanup_free_ char *text = NULL;
	char path[PATH_MAX];
	size_t n;

	(void)snprintf(path, sizeof path, "%s/postmaster.pid", place->data.path);
	return file_load(path, PATH_MAX, &text, &n, NULL) >= 0 && strstr(text, "\nready");
}

/* ---- our settings ---- */

/* A connection that has died unnoticed must not be the one that is waited for: so any. */
void server_standby_names(const char *other, char ret[static NAME_SIZE + 32])
{
	(void)snprintf(ret, NAME_SIZE + 32, "ANY 1 (\"holdfast-%s\")", other);
}

/* Any user can listen at its port while a server is down. Without channel binding libpq would
 * take him for the primary if he asked for no password, or tell it to him if he did. */
void server_address(const struct place *place, const char *address, char *ret, size_t size)
{
	(void)snprintf(
		ret, size,
		"host=%s port=%u dbname=postgres user=" SERVER_ROLE " passfile=%s/secret "
		"application_name=holdfast-%s connect_timeout=2 tcp_user_timeout=10000 "
		"keepalives_idle=5 keepalives_interval=1 sslmode=require channel_binding=require",
		address, place->port, place->folder, place->node);
}

/* People may overrule what stands before their own file, but not what follows it. */
static char *make_settings(const struct server *server, const struct place *place,
			   const struct postgres_clearance *clearance,
			   const struct server_settings *settings)
{
	char theirs[PATH_MAX], names[NAME_SIZE + 32] = "", source[PATH_MAX] = "", *text;
	enum data_state state = place->data.note.state;
	char ssl[PATH_MAX + 128] = "";

	find_config(place, theirs);
	if (server->own_certificate)
		(void)snprintf(ssl, sizeof ssl,
			       "ssl = on\nssl_cert_file = '%s/server.crt'\n"
			       "ssl_key_file = '%s/server.key'\n",
			       place->folder, place->folder);
	if (settings->waits)
		server_standby_names(clearance->other, names);
	if (settings->source)
		server_address(place, settings->source, source, sizeof source);
	if (asprintf(&text,
		     "wal_keep_size = 1GB\nwal_sender_timeout = 10s\nwal_receiver_timeout = 10s\n"
		     "wal_receiver_status_interval = 1s\ninclude '%s'\n"
		     "synchronous_standby_names = '%s'\nprimary_conninfo = '%s'\n"
		     "holdfast.copy = '%s'\n%s",
		     theirs, names, source,
		     state == DATA_WHOLE || state == DATA_FORKED ? "whole" : "other", ssl) < 0)
		return NULL;
	return text;
}

static int put_own(const struct place *place, const char *name, const char *text)
{
	char path[PATH_MAX], next[PATH_MAX];
	_cleanup_close_ int fd = -1;
	int r;

	(void)snprintf(path, sizeof path, "%s/%s", place->folder, name);
	(void)snprintf(next, sizeof next, "%s/%s.new", place->folder, name);
	fd = open(next, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	r = fd < 0 ? -errno : file_write_all(fd, text, strlen(text));
	return r >= 0 && rename(next, path) < 0 ? -errno : r;
}

static void reload(const struct server *server)
{
	if (server->process.pid > 0)
		(void)kill(server->process.pid, SIGHUP);
}

int server_configure(struct server *server, const struct place *place,
		     const struct postgres_clearance *clearance,
		     const struct server_settings *settings)
{
	_cleanup_free_ char *text = make_settings(server, place, clearance, settings);
	int r;

	if (!text)
		return -ENOMEM;
	if (server->settings && strcmp(server->settings, text) == 0)
		return 0;
	r = put_own(place, "postgresql.conf", text);
	if (r < 0)
		return r;
	free(server->settings);
	server->settings = TAKE_PTR(text);
	reload(server);
	return 0;
}

int server_keep_secret(const struct place *place, const struct postgres_clearance *clearance)
{
	char line[64 + POSTGRES_SECRET_SIZE];

	(void)snprintf(line, sizeof line, "*:*:*:" SERVER_ROLE ":%s\n", clearance->secret);
	return put_own(place, "secret", line);
}

/* ---- its process ---- */

struct command {
	char program[PATH_MAX], file[PATH_MAX + 16], port[16];
	char *argv[24];
};

/* What stands here no file and no ALTER SYSTEM can change. `ask`: only print this setting. */
static void make_command(const struct place *place, const char *ask, struct command *ret)
{
	const char *const argv[] = {ret->program,
				    "-D",
				    place->data.path,
				    ret->file,
				    ret->port,
				    "--listen_addresses=*",
				    "--hot_standby=on",
				    "--wal_log_hints=on",
				    "--full_page_writes=on",
				    "--restart_after_crash=off",
				    "--recovery_target_timeline=latest",
				    "--recovery_target=", /* a restore leaves these behind */
				    "--recovery_target_lsn=",
				    "--recovery_target_name=",
				    "--recovery_target_time=",
				    "--recovery_target_xid=",
				    "--primary_slot_name=",
				    ask ? "-C" : NULL,
				    ask,
				    NULL};

	if (server_program(data_version(&place->data), "postgres", ret->program) < 0)
		(void)snprintf(ret->program, sizeof ret->program, "/usr/bin/postgres");
	(void)snprintf(ret->file, sizeof ret->file, "--config_file=%s/postgresql.conf",
		       place->folder);
	(void)snprintf(ret->port, sizeof ret->port, "--port=%u", place->port);
	memcpy(ret->argv, argv, sizeof argv);
}

/* A setting as people have it. "": the server finds their file wrong, and says so at its start. */
static void ask_setting(const struct place *place, const char *name, char ret[static PATH_MAX])
{
	struct proc_output output = {.data = ret, .size = PATH_MAX - 1, .errors_lost = true};
	char theirs[PATH_MAX];
	struct command command;
	struct proc_watch watch;

	make_command(place, name, &command);
	find_config(place, theirs);
	(void)snprintf(command.file, sizeof command.file, "--config_file=%s", theirs);
	proc_watch_start(&watch, &(struct proc_program){.argv = command.argv, .limit_us = ASK_US},
			 &output);
	proc_watch_wait(&watch);
	ret[proc_is_good(&watch.end) ? output.n : 0] = '\0';
	ret[strcspn(ret, "\n")] = '\0';
}

/* Nobody checks the certificate: channel binding only needs that there is one. */
int server_find_certificate(struct server *server, const struct place *place)
{
	char ssl[PATH_MAX], key[PATH_MAX], certificate[PATH_MAX];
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
	struct proc_output output = {.data = ssl, .size = sizeof ssl};

	ask_setting(place, "ssl", ssl);
	server->own_certificate = strcmp(ssl, "off") == 0;
	(void)snprintf(key, sizeof key, "%s/server.key", place->folder);
	(void)snprintf(certificate, sizeof certificate, "%s/server.crt", place->folder);
	if (!server->own_certificate || access(certificate, F_OK) == 0)
		return 0;
	return proc_run(
		       &(struct proc_program){.argv = (char **)(uintptr_t)argv, .limit_us = ASK_US},
		       &output) == 0
		       ? 0
		       : -ENOPKG;
}

/* Without its keeper nobody would know what the server does: so it quits when he ends. */
static int become_server(int, char **argv)
{
	(void)prctl(PR_SET_PDEATHSIG, SIGQUIT);
	(void)setenv("PG_OOM_ADJUST_FILE", "/proc/self/oom_score_adj", 1); /* for its children */
	(void)execv(argv[0], argv);
	perror(argv[0]);
	return EXIT_FAILURE;
}

void server_start(struct server *server, const struct place *place)
{
	struct command command;

	make_command(place, NULL, &command);
	server->end_by = HA_TIME_NEVER;
	server->signal = 0;
	proc_watch_start(&server->process,
			 &(struct proc_program){.name = "postgres",
						.argv = command.argv,
						.here = become_server,
						.ends_with_us = true},
			 NULL);
}

static void press(struct server *server, int signal)
{
	(void)kill(server->process.pid, signal);
	server->signal = signal;
	server->end_by = ha_time_add(clock_boot(), PRESS_US);
}

void server_stop(struct server *server, bool urgent)
{
	if (server->process.pid > 0 && (!server->signal || (urgent && server->signal == SIGINT)))
		press(server, urgent ? SIGQUIT : SIGINT);
}

bool server_serve(struct server *server)
{
	if (server->process.pid <= 0)
		return false;
	if (ha_time_reached(server->end_by, clock_boot()))
		press(server, server->signal == SIGINT ? SIGQUIT : SIGKILL);
	proc_watch_serve(&server->process);
	return server->process.pid <= 0;
}

/* ---- files of people ---- */

char *server_put_block(const char *text, const char *lines)
{
	const char *begin = strstr(text, BEGIN), *end = begin ? strstr(begin, END) : NULL;
	char *ret;

	if (asprintf(&ret, BEGIN "%s" END "%.*s%s", lines, end ? (int)(begin - text) : 0, text,
		     end ? end + strlen(END) : text) < 0)
		return NULL;
	return ret;
}

static void put_hosts(FILE *out, const char addresses[LINKS_MAX][INET6_ADDRSTRLEN])
{
	for (size_t i = 0; i < LINKS_MAX && addresses[i][0]; i++)
		(void)fprintf(out,
			      "hostssl replication,postgres " SERVER_ROLE " %s/%d scram-sha-256\n",
			      addresses[i], strchr(addresses[i], ':') ? 128 : 32);
}

static int compare_lines(const void *a, const void *b)
{
	return strcmp(a, b);
}

/* Lines of pg_hba.conf for both nodes, since it may be copied with the data; in a fixed order. */
static char *let_in(const struct place *place, const struct postgres_clearance *clearance,
		    const char *text)
{
	struct postgres_clearance sorted = *clearance;
	_cleanup_free_ char *lines = NULL;
	size_t size, n = 0;
	FILE *out = open_memstream(&lines, &size);

	if (!out)
		return NULL;
	while (n < LINKS_MAX && sorted.theirs[n][0])
		n++;
	qsort(sorted.theirs, n, sizeof *sorted.theirs, compare_lines);
	(void)fprintf(out, "local postgres \"%s\" peer\n", place->user);
	put_hosts(out, sorted.theirs);
	put_hosts(out, sorted.ours);
	return fclose(out) == 0 ? server_put_block(text, lines) : NULL;
}

/* ALTER SYSTEM writes a name at the start of each line. */
static char *drop_ours(const struct place *, const struct postgres_clearance *, const char *text)
{
	char *ret = calloc(1, strlen(text) + 1);

	for (size_t n; ret && *text; text += n) {
		n = strcspn(text, "\n");
		n += text[n] == '\n';
		if (strncmp(text, "synchronous_standby_names", 25) != 0 &&
		    strncmp(text, "primary_conninfo", 16) != 0)
			(void)strncat(ret, text, n);
	}
	return ret;
}

/* start.conf gets "manual": else Debian starts a server of its own at the next boot. */
static char *no_autostart(const struct place *, const struct postgres_clearance *, const char *text)
{
	bool automatic = strncmp(text, "auto", 4) == 0 || strstr(text, "\nauto");

	return strdup(automatic ? "# Holdfast starts this server\nmanual\n" : text);
}

/* 1: it was changed. A file that is not there stays so. */
static int edit(const char *path, const struct place *place,
		const struct postgres_clearance *clearance,
		char *(*change)(const struct place *, const struct postgres_clearance *,
				const char *))
{
	_cleanup_free_ char *text = NULL, *next = NULL, *real = realpath(path, NULL);
	size_t n;
	int r = real ? file_load(real, FILE_MAX, &text, &n, NULL) : -errno;

	if (r < 0 || !text)
		return r == -ENOENT ? 0 : r;
	next = n < FILE_MAX ? change(place, clearance, text) : NULL;
	if (!next)
		return -ENOMEM;
	if (strcmp(text, next) == 0)
		return 0;
	r = file_put(real, next, strlen(next), NULL);
	return r < 0 ? r : 1;
}

static time_t changed_at(const char *path)
{
	struct stat st;

	return stat(path, &st) < 0 ? 0 : st.st_ctime;
}

bool server_hba_was_edited(const struct server *server)
{
	time_t at = changed_at(server->hba);

	return at != server->hba_at && llabs(time(NULL) - at) >= EDIT_S;
}

int server_prepare(struct server *server, const struct place *place,
		   const struct postgres_clearance *clearance)
{
	char path[PATH_MAX], start[PATH_MAX + 16];
	int hba, own, autostart;

	ask_setting(place, "hba_file", server->hba);
	hba = edit(server->hba, place, clearance, let_in);
	server->hba_at = changed_at(server->hba);
	server->hba_at -= server->hba_at >= time(NULL); /* it may change again in this second */
	(void)snprintf(path, sizeof path, "%s/postgresql.auto.conf", place->data.path);
	own = edit(path, place, clearance, drop_ours);
	find_config(place, path);
	(void)snprintf(start, sizeof start, "%.*s/start.conf", (int)(strrchr(path, '/') - path),
		       path);
	autostart = edit(start, place, clearance, no_autostart);
	if (hba > 0 || own > 0)
		reload(server);
	return hba < 0 ? hba : own < 0 ? own : autostart < 0 ? autostart : 0;
}
