/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_IPC_WITNESS_H
#define HF_IPC_WITNESS_H

/* Where other programs find the witness service of this machine; see holdfast-witness(8). */

#define WITNESS_PROGRAM	  "holdfast-witness"
#define WITNESS_USER	  "holdfast-witness"
#define WITNESS_STATE_DIR "/var/lib/holdfast-witness"
/* The environment variable that names another state directory. */
#define WITNESS_STATE_DIR_VARIABLE "HOLDFAST_WITNESS_STATE_DIR"

#endif
