/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of a resource of type postgres. README.md explains the macros. */
/* clang-format off */
TABLE(keys)
MEMBER(char *data_directory)
ENTRY(KEY("data_directory", path), PRIV_AT(postgres_priv, data_directory), .required = true,
      .help = "Data directory of PostgreSQL, the same on all nodes.")
MEMBER(char *config_file)
ENTRY(KEY("config_file", path), PRIV_AT(postgres_priv, config_file),
      .help = "Path of postgresql.conf, if it is not where Debian or initdb puts it.")
MEMBER(uint16_t port)
ENTRY(KEY("port", number16), PRIV_AT(postgres_priv, port), .min = 1, .max = UINT16_MAX,
      .default_value = "5432",
      .help = "TCP port of the server.")
MEMBER(char *user)
ENTRY(KEY("user", account), PRIV_AT(postgres_priv, user), .default_value = "postgres",
      .help = "Account that owns the data, and name of the database superuser.")
MEMBER(uint32_t id)
ENTRY(KEY("id", number32), PRIV_AT(postgres_priv, id), .max = INT32_MAX, .default_value = "0",
      .help = "Number that tells this database from an earlier one with the same name.")
MEMBER(uint64_t standby_timeout_us)
ENTRY(KEY("standby_timeout", duration), PRIV_AT(postgres_priv, standby_timeout_us), .live = true,
      .min = MS(500), .max = HOURS(1), .default_value = "3s",
      .help = "How long a standby may accept no WAL before commits stop waiting for it.")
MEMBER(bool strict)
ENTRY(KEY("synchronous_strict", bool), PRIV_AT(postgres_priv, strict), .live = true,
      .default_value = "false",
      .help = "Lets commits wait while no standby can store them.")
MEMBER(uint8_t following)
ENTRY(KEY("follow_owner", following), PRIV_AT(postgres_priv, following), .live = true,
      .help = "Standbys copy pg_hba.conf and pg_ident.conf from the primary, and reload them.",
      MANUAL("`postgres create` sets it."))
SHARED(RESOURCE_TIMEOUT_KEYS(SECONDS(15), HOURS(24), "30m"))
END_TABLE
/* clang-format on */
