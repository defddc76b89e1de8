/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of a resource of type probe_port. README.md explains the macros. */
/* clang-format off */
TABLE(keys)
MEMBER(uint16_t port)
ENTRY(KEY("port", number16), PRIV_AT(probe_port_priv, port), .required = true, .min = 1,
      .max = UINT16_MAX, .help = "TCP port that the load balancer checks.",
      MANUAL("Choose one below 32768, because outgoing connections can occupy the others."))
SHARED(RESOURCE_TIMEOUT_KEYS(SECONDS(1), HOURS(1), "15s"))
END_TABLE
/* clang-format on */
