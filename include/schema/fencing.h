/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of the section fencing. README.md explains the macros. */
/* clang-format off */
TABLE(fencing)
/*
 * The value of the setting `action`: 0 for "reboot", 1 for "off". With "reboot", the node is
 * powered on again after it is confirmed off./
 */
MEMBER(uint8_t off)
ENTRY(KEY("action", fence_action), AT(config, fencing.off), .default_value = "reboot",
      .help = "Whether a fenced node is powered on again, or stays off.",
      MANUAL("With `reboot`, Holdfast also powers on a node that has lost power and is needed, "
	     "for example for the newest replica, unless an administrator has stopped it."))
MEMBER(uint8_t retries)
ENTRY(KEY("retries", number8), AT(config, fencing.retries), .max = 100, .default_value = "1",
      .help = "How many times a failed level is retried before the next is used.")
MEMBER(uint64_t retry_wait_us)
ENTRY(KEY("retry_wait", duration), AT(config, fencing.retry_wait_us), .min = SECONDS(1),
      .max = HOURS(1), .default_value = "10s",
      .help = "Pause after all levels have failed; it doubles, up to tenfold.")
MEMBER(uint64_t priority_us)
MEMBER(bool priority_is_auto)
ENTRY(KEY("priority_delay", priority_delay), AT(config, fencing.priority_us),
      AUX_AT(config, fencing.priority_is_auto), .max = SECONDS(600), .default_value = "auto",
      .help = "In an even split, how much longer the half with fewer groups waits to fence.",
      MANUAL("It must exceed the time that a device needs, or both halves can be powered off; "
	     "the status warns if a power-off has taken longer. A half that is cut off from the "
	     "clients waits twice as long. There is no wait for a node that reads off. `auto` is "
	     "30 seconds, or 5 while a node runs version 0.11.0. That version's default, "
	     "exactly `5s`, means `auto`."))
MEMBER(uint64_t check_interval_us)
ENTRY(KEY("check_interval", duration), AT(config, fencing.check_interval_us), .min = SECONDS(5),
      .max = HOURS(24), .default_value = "1m",
      .help = "How often each node checks the fence devices of the others.",
      MANUAL("A node reads its own BMC's sensors half as often, but at least every 10 minutes."))
ENTRY(.name = "devices", .section = CONFIG_DEVICE, .max = FENCE_DEVICES_MAX,
      .help = "The fence devices, each with the keys of the next section.")
END_TABLE
/* clang-format on */
