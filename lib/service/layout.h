/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_SERVICE_LAYOUT_H
#define HF_LIB_SERVICE_LAYOUT_H

/* Where `holdfast service add` puts the data of a service (docs/design/applications.md). */

/* New disks and volumes are mounted below this directory. */
#define STORAGE_MOUNT_POINTS "/var/lib/holdfast-data"
/* At the top of a file system, this directory has a subdirectory for each bind mount. */
#define COPIES_DIRECTORY ".holdfast"
/* `service remove --keep-running` collects the copy of DIR in DIR.from-holdfast. */
#define RETURN_SUFFIX ".from-holdfast"
/* The name of the copy in that directory, once it is complete. */
#define RETURNED_COPY "complete"

#endif
