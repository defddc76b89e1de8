/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_HELPERS_MONITOR_HTTPS_H
#define HF_AGENT_HELPERS_MONITOR_HTTPS_H

/*
 * The interface of holdfast-https. Its input is in environment variables, because a URL may contain
 * an access token and every user can read a command line.
 */
#define HTTPS_PROGRAM	 "holdfast-https"
#define HTTPS_URL	 "HOLDFAST_URL"
#define HTTPS_CONNECT_TO "HOLDFAST_CONNECT_TO" /* "::ADDRESS:PORT", as libcurl expects it */

#endif
