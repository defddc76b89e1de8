/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_RESOURCE_EXEC_H
#define HF_LIB_CONFIG_RESOURCE_EXEC_H

#include "include/resource_type.h"

struct exec_priv {
	char **start, **stop;
	char **status;		  /* NULL: the resource has no probe */
	char **promote, **demote; /* either both commands are set or neither is */
	char *user;		  /* the account that runs the commands; NULL: root */
	char **guests;		  /* see include/config_guests.h; NULL: not declared */
	bool watch_processes;
};

#endif
