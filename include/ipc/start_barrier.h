/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_IPC_START_BARRIER_H
#define HF_INCLUDE_IPC_START_BARRIER_H

/*
 * This subdirectory of the run directory has an empty file for each unit that must not start on
 * this node (G39c). Drop-in files in /etc contain the name, so it must never change.
 */
#define START_BARRIER_DIRECTORY "standby"

#endif
