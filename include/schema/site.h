/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of the section site. README.md explains the macros. */
/* clang-format off */
TABLE(own_site)
MEMBER(char *address)
ENTRY(KEY("address", address), AT(config, site.address), .required = true,
      .help = "Address, usually a floating IP, at which other sites reach this cluster.")
MEMBER(uint16_t port)
ENTRY(KEY("port", number16), AT(config, site.port), .min = 1, .max = UINT16_MAX,
      .default_value = "7412",
      .help = "TCP port between the sites.")
MEMBER(uint32_t buffer_mib)
ENTRY(KEY("buffer", number32), AT(config, site.buffer_mib), .min = 1, .max = 65536,
      .default_value = "256",
      .help = "MiB of memory for data not yet sent to another site.",
      MANUAL("When it is full, the connection is closed, and the data are resynchronized later."))
MEMBER(uint64_t start_wait_us)
ENTRY(KEY("start_wait", duration), AT(config, site.start_wait_us), .max = HOURS(24),
      .default_value = "1m",
      .help = "How long a paired volume waits for the other site when the cluster starts.",
      MANUAL("That site may have taken it over."))
MEMBER(bool operators_pair)
ENTRY(KEY("accept_pairing_by_operators", bool), AT(config, site.operators_pair),
      .default_value = "false",
      .help = "Lets operators pair this cluster with another, which can give them root.",
      MANUAL("Enable it only while storage management software pairs sites through the REST API. "
	     "Pairings remain afterwards. Operators can always pair volumes between paired "
	     "sites."))
MEMBER(char **etcd) /* URLs of the etcd members; NULL if etcd is not used. */
ENTRY(KEY("etcd", endpoints), AT(config, site.etcd), .min = 1, .max = ETCD_MEMBERS_MAX,
      .help = "URLs of the etcd members that decide which of two sites is active.",
      MANUAL("Without etcd, an administrator must promote the passive site. Run three members of "
	     "version 3.4 or later with `--pre-vote`, one at each site and one elsewhere. "
	     "Holdfast compacts history that is older than an hour. Host names are resolved "
	     "every minute, and their last addresses outlast a DNS failure.\nIf etcd fails, the "
	     "passive site renews the active site's lease, and a new, empty etcd cluster can "
	     "replace the old one. To replace a working one, keep `holdfast site failover off` "
	     "in force until both sites have the new configuration, or both could become active."))
MEMBER(char *etcd_ca)
ENTRY(KEY("etcd_ca_file", path), AT(config, site.etcd_ca), .local = true,
      .help = "CA certificates for etcd; the system's trust store unless set.")
MEMBER(char *etcd_certificate)
ENTRY(KEY("etcd_certificate_file", path), AT(config, site.etcd_certificate), .local = true,
      .help = "This node's client certificate, if etcd requires one.")
MEMBER(char *etcd_key)
ENTRY(KEY("etcd_key_file", path), AT(config, site.etcd_key), .local = true,
      .help = "Private key of that client certificate.")
MEMBER(char *etcd_user)
ENTRY(KEY("etcd_user", text), AT(config, site.etcd_user), .max = 63,
      .help = "User name, if etcd requires authentication.",
      MANUAL("Only this user may have access to the prefix `/holdfast/site/`, because a writer "
	     "can stop both sites. Set the key before you enable authentication."))
MEMBER(char *etcd_password_file)
ENTRY(KEY("etcd_password_file", path), AT(config, site.etcd_password_file), .local = true,
      .help = "File whose first line is the password of the etcd user.",
      MANUAL("To change the password, insert the new one above the old one on all nodes, and "
	     "then change it in etcd."))
/*
 * Duration of the site lease. This and the following fields configure the election of the active
 * site (docs/design/sites.md)./
 */
MEMBER(uint64_t lease_us)
ENTRY(KEY("lease", duration), AT(config, site.lease_us), .min = SECONDS(1), .max = SECONDS(600),
      .default_value = "15s",
      .help = "How long this site stays active after etcd or the passive site renewed that.",
      MANUAL("It must outlast an etcd leader election."))
MEMBER(bool failover_manual)
ENTRY(KEY("failover", failover), AT(config, site.failover_manual), .default_value = "manual",
      .help = "Whether this site takes over automatically, which requires etcd.")
MEMBER(uint64_t failover_after_us)
ENTRY(KEY("failover_after", duration), AT(config, site.failover_after_us), .min = SECONDS(1),
      .max = HOURS(24), .default_value = "1m",
      .help = "How long the active site must be lost before an automatic failover.")
MEMBER(uint64_t failover_hold_us)
ENTRY(KEY("failover_hold", duration), AT(config, site.failover_hold_us), .max = HOURS(24 * 7),
      .default_value = "10m",
      .help = "Least time between a change of the active site and an automatic failover.")
MEMBER(uint8_t failover_limit)
ENTRY(KEY("failover_limit", number8), AT(config, site.failover_limit), .min = 1, .max = 100,
      .default_value = "3",
      .help = "Number of consecutive automatic site failovers that are allowed.")
END_TABLE
/* clang-format on */
