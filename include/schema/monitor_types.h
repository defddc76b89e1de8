/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of each type of monitor. README.md explains the macros. */
/* clang-format off */
TABLE(fip_keys)
ENTRY(KEY("resource", watched), .required = true,
      .help = "Name of the floating IP resource that must be on its interface.")
MEMBER(bool check_link)
ENTRY(KEY("check_link", bool), AT(monitor_config, check_link), .default_value = "true",
      .help = "Also checks that the interface has a carrier.")
END_TABLE

TABLE(ping_keys)
MEMBER(char **addresses)
ENTRY(KEY("addresses", addresses), AT(monitor_config, addresses), .min = 1,
      .max = CONFIG_ADDRESSES_MAX, .required = true,
      .help = "Addresses to ping, of which at least one must answer.")
END_TABLE

TABLE(link_keys)
MEMBER(char *interface)
ENTRY(KEY("interface", interface), AT(monitor_config, interface), .required = true,
      .help = "Name or alternative name of the interface that must have a carrier.")
END_TABLE

TABLE(script_keys)
MEMBER(char **command)
ENTRY(KEY("command", command), AT(monitor_config, command), AUX_AT(monitor_config, user), .min = 1,
      .max = CONFIG_ARGV_MAX, .required = true,
      .help = "Health check program, whose exit code 0 means healthy.",
      MANUAL("Administrators see its last line of output as the reason. Children that remain are "
	     "killed."))
MEMBER(char *user)
ENTRY(KEY("user", account), AT(monitor_config, user),
      .help = "Account that runs the program; root unless set.")
END_TABLE

TABLE(pid_keys)
MEMBER(char *pid_file)
ENTRY(KEY("pid_file", path), AT(monitor_config, pid_file), .required = true,
      .help = "File with the PID of a process that must be running.",
      MANUAL("An exit is noticed at once."))
END_TABLE

TABLE(process_keys)
MEMBER(char *process)
ENTRY(KEY("process", process), AT(monitor_config, process), .required = true,
      .help = "Name or full path of a program that must be running.",
      MANUAL("A name of more than 15 bytes needs the path, which may have symbolic links."))
MEMBER(uint32_t minimum)
ENTRY(KEY("minimum", number32), AT(monitor_config, minimum), .min = 1, .max = 100000,
      .default_value = "1",
      .help = "Number of its processes that must be running.")
END_TABLE

TABLE(userspace_keys)
MEMBER(char *watchdog) /* the watchdog device to feed, or NULL */
ENTRY(KEY("watchdog", path), AT(monitor_config, watchdog),
      .help = "A second watchdog device, which resets the node if the check hangs.",
      MANUAL("`timeout` must then exceed `interval` by a second."))
END_TABLE

TABLE(systemd_keys)
MEMBER(char *unit)
ENTRY(KEY("unit", unit_watched), AT(monitor_config, unit), .required = true,
      .help = "Unit that must be active, such as nginx.service.",
      MANUAL("During a `daemon-reexec`, the check waits until its `timeout`."))
END_TABLE

TABLE(tcp_keys)
MEMBER(char *address)
ENTRY(KEY("address", address), AT(monitor_config, address), .required = true,
      .help = "IP address, not a host name, that must accept connections.")
MEMBER(uint16_t port)
ENTRY(KEY("port", number16), AT(monitor_config, port), .min = 1, .max = 65535, .required = true,
      .help = "TCP port of the server.")
MEMBER(char *protocol) /* the name of a dialog (lib/util/dialog.h), or NULL */
ENTRY(KEY("protocol", protocol), AT(monitor_config, protocol),
      .help = "Protocol in which the server is asked, without credentials or TLS.",
      MANUAL("One of amqp, any, ftp, http, imap, ldap, mqtt, pop3, redis, smb and smtp. A refusal "
	     "for lack of credentials is an answer, and so is any HTTP status. It excludes the "
	     "next three keys. With any, the check passes when the server greets or closes."))
MEMBER(char *send)
ENTRY(KEY("send", request), AT(monitor_config, send),
      .help = "Text to send first, in which %XX is one byte.",
      MANUAL("At most 512 bytes; only administrators can see it."))
MEMBER(char *expect)
ENTRY(KEY("expect", pattern), AT(monitor_config, expect),
      .help = "Text with which the answer must begin; ? matches a byte and * any number.",
      MANUAL("The first 4096 bytes are compared. An unexpected answer goes to the journal."))
MEMBER(char *quit)
ENTRY(KEY("quit", request), AT(monitor_config, quit),
      .help = "Text to send after the answer, so that the server logs no error.")
END_TABLE

TABLE(udp_keys)
ENTRY(KEY("address", address), AT(monitor_config, address), .required = true,
      .help = "IP address that must answer a datagram.")
ENTRY(KEY("port", number16), AT(monitor_config, port), .min = 1, .max = 65535, .required = true,
      .help = "UDP port of the server.")
ENTRY(KEY("protocol", protocol), AT(monitor_config, protocol),
      .help = "With dns, sends a query that the server answers without asking another.")
ENTRY(KEY("send", request), AT(monitor_config, send),
      .help = "The request, unless protocol is set; %XX is one byte.")
ENTRY(KEY("expect", pattern), AT(monitor_config, expect),
      .help = "The beginning of the answer, unless protocol is set.")
END_TABLE

TABLE(http_keys)
MEMBER(char *url)
ENTRY(KEY("url", url), AT(monitor_config, url), .required = true,
      .help = "URL with an IP address, such as http://10.0.0.9:8080/health.",
      MANUAL("With https, the certificate is not verified."))
MEMBER(char *http_host) /* the virtual host, or NULL */
ENTRY(KEY("host", host_name), AT(monitor_config, http_host),
      .help = "Virtual host for the Host header and the TLS server name.")
MEMBER(uint16_t http_status) /* the expected status; 0 accepts any below 400 */
ENTRY(KEY("status", number16), AT(monitor_config, http_status), .max = 599, .default_value = "0",
      .help = "Expected HTTP status; 0 accepts any below 400.")
END_TABLE

TABLE(disk_keys)
MEMBER(char *path)
ENTRY(KEY("path", path), AT(monitor_config, path), .required = true,
      .help = "Mount point, file or block device to check.")
MEMBER(enum disk_method method)
ENTRY(KEY("method", method), AT(monitor_config, method), .default_value = "space",
      .help = "Whether to check the used space, read the path, or write a file below it.")
MEMBER(uint8_t limit_percent)
ENTRY(KEY("limit", percent8), AT(monitor_config, limit_percent), .min = 1, .max = 100,
      .default_value = "90%",
      .help = "Used space above which the method space fails.")
END_TABLE
/* clang-format on */
