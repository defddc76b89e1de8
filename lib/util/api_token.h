/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_API_TOKEN_H
#define HF_LIB_UTIL_API_TOKEN_H

/* The form of an API token (docs/design/delegation.md). */

/* The prefix lets secret scanners find a token. The rest is random, in hexadecimal. */
#define API_TOKEN_PREFIX "holdfast_"
#define API_TOKEN_BYTES	 32
/* Events name the holder of a token with this prefix, which no login name can have. */
#define API_TOKEN_USER_PREFIX "token:"
#define API_TOKEN_NAME_MAX    26

#endif
