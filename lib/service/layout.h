/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_SERVICE_LAYOUT_H
#define HF_LIB_SERVICE_LAYOUT_H

/* Where `holdfast service add` puts the data of a service (docs/design/applications.md). */

#include <stdbool.h>

/* New disks and volumes are mounted below this directory. */
#define STORAGE_MOUNT_POINTS "/var/lib/holdfast-data"
/* At the top of a file system, this directory has a subdirectory for each bind mount. */
#define COPIES_DIRECTORY ".holdfast"
/* `service remove --keep-running` collects the copy of DIR in DIR.from-holdfast. */
#define RETURN_SUFFIX ".from-holdfast"
/* The name of the copy in that directory, once it is complete. */
#define RETURNED_COPY "complete"

#define COPY_NAME_SIZE 240

/*
 * Stores the name of a directory's copy in COPIES_DIRECTORY, such as "var-lib-mysql". No two
 * directories get the same name, and none has a dot. Returns false if it would be too long.
 */
bool layout_name_copy(const char *directory, char ret[static COPY_NAME_SIZE]);

#endif
