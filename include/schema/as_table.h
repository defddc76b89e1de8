/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Makes the key declarations that are included next expand to tables of struct config_key. */
#undef TABLE
#undef MEMBER
#undef ENTRY
#undef SHARED
#undef END_TABLE
/* clang-format off */
#define TABLE(name) static const struct config_key name[] = {
#define MEMBER(declaration)
#define ENTRY(...) {__VA_ARGS__},
#define SHARED(...) __VA_ARGS__,
#define END_TABLE {.name = NULL}};
/* clang-format on */
