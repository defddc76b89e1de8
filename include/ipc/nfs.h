/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_IPC_NFS_H
#define HF_IPC_NFS_H

/*
 * The interface between the nfs driver (lib/resource/nfs.c) and holdfast-nfs, which controls the
 * kernel's NFS server. The program reports with the exit statuses and the reason prefix of
 * include/ipc/disk.h.
 */

#define NFS_PROGRAM "holdfast-nfs"
/* The systemd unit with the daemons that need no shared storage. It runs on all nodes. */
#define NFS_UNIT "holdfast-nfs.service"

#define NFS_NFSD_PROGRAM "/usr/sbin/rpc.nfsd"

#define NFS_EXPORTS_MAX	  64
#define NFS_ADDRESSES_MAX 16 /* floating IPs in the group of an NFS server */

#endif
