/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Makes the key declarations that are included next expand to struct members. */
#undef TABLE
#undef MEMBER
#undef ENTRY
#undef SHARED
#undef END_TABLE
#define TABLE(name)
#define MEMBER(declaration) declaration;
#define ENTRY(...)
#define SHARED(...)
#define END_TABLE
