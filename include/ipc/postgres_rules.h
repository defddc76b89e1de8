/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_IPC_POSTGRES_RULES_H
#define HF_INCLUDE_IPC_POSTGRES_RULES_H

/* These lines enclose the rules that each node's driver keeps at the top of pg_hba.conf. */
#define POSTGRES_HBA_BEGIN "# Holdfast writes the next lines\n"
#define POSTGRES_HBA_END   "# End of the lines of Holdfast\n"

#endif
