/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * All messages of the `service` commands, from which message.h generates the structs and message.c
 * the conversion. message.h explains the types. A name in quotation marks is a step of the method
 * UnitStep. Nodes with different versions exchange the messages of the steps, so their fields must
 * keep their names and meanings (docs/compatibility.md).
 */
/* clang-format off */

/* ---- applications ---- */

/* The keys of a monitor (holdfast.conf(5)), or of the check in a profile. */
MESSAGE(health_check)
FIELD(health_check, TEXT, type)
FIELD(health_check, TEXT, url)
FIELD(health_check, TEXT, address)
FIELD(health_check, TEXT, protocol)
FIELD(health_check, NUMBER, port)
FIELD(health_check, TEXT, send)
FIELD(health_check, TEXT, expect)
FIELD(health_check, TEXT, quit)
FIELD(health_check, TEXT, refusal) /* the answer of a server that refuses all clients */
FIELD(health_check, STRINGS, command)
FIELD(health_check, TEXT, user)
END

/* The keys of holdfast-profile(5) that programs read. "describe-profile" returns a few of them. */
MESSAGE(profile)
FIELD(profile, STRINGS, units)
FIELD(profile, STRINGS, data)
FIELD(profile, STRINGS, data_command)
FIELD(profile, STRINGS, not_data)
FIELD(profile, STRINGS, caches)
FIELD(profile, STRINGS, configuration)
FIELD(profile, STRINGS, not_configuration)
FIELD(profile, STRINGS, content)
FIELD(profile, STRINGS, names_host)
FIELD(profile, STRINGS, packages)
FIELD(profile, STRINGS, test)
NESTED(profile, health_check, check)
FIELD(profile, TEXT, no_isolation)
FIELD(profile, TEXT, advice)
FIELD(profile, TEXT, limits)
FIELD(profile, TEXT, unsynced)
FIELD(profile, TEXT, mount_options)
FIELD(profile, TEXT, durability) /* the full path of the script */
FIELD(profile, TEXT, durability_user)
END

/* Docker and Podman have chosen these keys. */
MESSAGE(container_mount)
FIELD(container_mount, TEXT, type, .key = "Type")
FIELD(container_mount, TEXT, name, .key = "Name")
FIELD(container_mount, TEXT, source, .key = "Source")
FIELD(container_mount, TEXT, destination, .key = "Destination")
FIELD(container_mount, FLAG, writable, .key = "RW")
END

MESSAGE(port_binding)
FIELD(port_binding, TEXT, address, .key = "HostIp")
FIELD(port_binding, TEXT, port, .key = "HostPort")
END

MESSAGE(container)
FIELD(container, TEXT, name)
FIELD(container, TEXT, image)
FIELD(container, MAP, labels)
FIELD(container, TEXT, status)
FIELD(container, NUMBER, pid)
FIELD(container, NUMBER, exit_code)
FIELD(container, TEXT, restart) /* its restart policy */
LIST(container, container_mount, mounts)
FIELD(container, MAP, ports) /* an array of port_binding for each key such as "53/udp" */
END

MESSAGE(listening_socket)
FIELD(listening_socket, TEXT, address)
FIELD(listening_socket, NUMBER, port)
FIELD(listening_socket, FLAG, udp)
END

/* ---- the steps about units ---- */

/* "resolve" */
MESSAGE(resolve_request)
FIELD(resolve_request, STRINGS, units) /* as the administrator has named them */
FIELD(resolve_request, TEXT, address) /* the floating IP, without a prefix length */
END

MESSAGE(service_unit)
FIELD(service_unit, TEXT, unit)
FIELD(service_unit, STRINGS, depends) /* the units of the service that start directly before it */
FIELD(service_unit, NUMBER, argument) /* the index of the named unit to which it belongs */
FIELD(service_unit, FLAG, optional) /* a timer that the administrator has not named */
END

MESSAGE(resolution)
LIST(resolution, service_unit, units) /* those that do the work, in the order of their start */
FIELD(resolution, TEXT, main)
FIELD(resolution, STRINGS, umbrellas) /* These only start the units. */
FIELD(resolution, STRINGS, shared) /* The units require these, which keep running on every node. */
FIELD(resolution, FLAG, saw_listener) /* A running unit listens on the floating IP. */
END

MESSAGE(start_measurement)
FIELD(start_measurement, NUMBER, activation_us) /* how long systemd took to start the unit */
FIELD(start_measurement, NUMBER, cpu_wait_us) /* how long the unit has waited for a processor */
END

/* "inspect" */
MESSAGE(unit_state)
FIELD(unit_state, TEXT, load_state)
FIELD(unit_state, FLAG, running)
FIELD(unit_state, FLAG, enabled)
FIELD(unit_state, FLAG, mounted) /* the mount point of the call */
FIELD(unit_state, STRINGS, started_by) /* at boot or on demand */
FIELD(unit_state, NUMBER, start_limit_us) /* 0 if the unit is no service; at most a day */
FIELD(unit_state, NUMBER, stop_limit_us)
FIELD(unit_state, FLAG, allows_private_mounts)
FIELD(unit_state, TEXT, leak) /* a way around isolation that the unit has now (K18) */
/* one that it would have with best-effort isolation (K26) */
FIELD(unit_state, TEXT, predicted_leak)
FIELD(unit_state, TEXT, no_isolation)
FIELD(unit_state, TEXT, advice)
NESTED(unit_state, start_measurement, start)
FIELD(unit_state, FLAG, can_claim) /* always true; version 0.11.0 claims no unit without it */
END

/* "start", "stop", "enable", "disable", "claim" and "release" */
MESSAGE(unit_change)
FIELD(unit_change, FLAG, alone) /* The change must not reach other units. */
END

MESSAGE(change_result)
FIELD(change_result, FLAG, done)
FIELD(change_result, TEXT, error)
END

/* "journal" */
MESSAGE(journal_request)
FIELD(journal_request, NUMBER, seconds)
END

MESSAGE(journal_excerpt)
FIELD(journal_excerpt, TEXT, result) /* systemd's, of the last start */
FIELD(journal_excerpt, STRINGS, lines)
END

/* The input and output of "take-lock", and the output of "describe-lock". */
MESSAGE(lock_holder)
FIELD(lock_holder, TEXT, name) /* unique in the cluster; empty if the lock is free */
FIELD(lock_holder, NUMBER, pid)
FIELD(lock_holder, NUMBER, fd) /* of a memfd with that name */
END

/* "describe-version". Version 0.11.0 lacks this step. */
MESSAGE(capabilities)
FIELD(capabilities, FLAG, records_services) /* It reads the keys `service` and `service_id`. */
FIELD(capabilities, FLAG, follows_owner)    /* It reads the key `follow_owner`. */
END

/* "query-address" */
MESSAGE(address_query)
FIELD(address_query, TEXT, address)   /* without a prefix length */
FIELD(address_query, TEXT, interface) /* or "" for the one with the subnet */
END

MESSAGE(address_answer)
FIELD(address_answer, FLAG, in_use) /* Another machine has answered. */
FIELD(address_answer, FLAG, was_asked) /* The node could send the query. */
FIELD(address_answer, FLAG, is_own) /* The node itself has the address. */
FIELD(address_answer, FLAG, is_reserved) /* Its host part has only zeros, or only ones. */
FIELD(address_answer, TEXT, obstacle) /* why the node has no interface for it */
FIELD(address_answer, NUMBER, prefix) /* of the node's subnet that contains it, or 0 */
END

/* "find-check" */
MESSAGE(check_request)
FIELD(check_request, TEXT, address) /* the floating IP, without a prefix length */
NESTED(check_request, health_check, check) /* to try instead of the profile's */
FIELD(check_request, FLAG, no_trial)
FIELD(check_request, FLAG, last_resort) /* Try only the check that suits any TCP server. */
END

MESSAGE(check_report)
FIELD(check_report, TEXT, listeners) /* the unit's listening sockets, for a message */
FIELD(check_report, FLAG, reachable) /* One of them serves the floating IP. */
NESTED(check_report, health_check, check) /* one that has passed */
NESTED(check_report, health_check, alive) /* likewise for the unit's containers, if they need one */
FIELD(check_report, TEXT, error) /* why the expected check has not passed */
FIELD(check_report, FLAG, fatal) /* That error shows that clients get no answer either. */
FIELD(check_report, FLAG, misaddressed) /* That error is an answer from another address. */
FIELD(check_report, FLAG, busy) /* The unit was using the processor. */
FIELD(check_report, NUMBER, at_us) /* the boot time at which the step began */
END

/* "find-setting" */
MESSAGE(address_setting)
/* the line, or else the file, that has the server's address */
FIELD(address_setting, TEXT, setting)
END

/* ---- the steps about data ---- */

/* "find-data" */
MESSAGE(data_request)
FIELD(data_request, STRINGS, mount_points) /* The search leaves out these two lists. */
FIELD(data_request, STRINGS, local_directories)
FIELD(data_request, FLAG, keep_links) /* Report the name that was found, instead of its target. */
END

MESSAGE(data_report)
FIELD(data_report, STRINGS, data) /* The unit keeps data in these directories. */
FIELD(data_report, STRINGS, used) /* It has files there, which were not taken for data. */
FIELD(data_report, STRINGS, writable) /* further directories that one of its accounts can write */
FIELD(data_report, FLAG, runs_as_root) /* One of its processes does, or will. */
FIELD(data_report, TEXT, restart_policy) /* a phrase that names one of its containers */
END

/* The input of the remaining steps, each of which needs a few of these fields. */
MESSAGE(storage_request)
FIELD(storage_request, TEXT, directory)
FIELD(storage_request, STRINGS, directories)
FIELD(storage_request, STRINGS, paths) /* to survey */
FIELD(storage_request, STRINGS, files) /* to look for, relative to the top of the device */
FIELD(storage_request, STRINGS, accounts) /* as in "user redis" and "group redis" */
FIELD(storage_request, TEXT, device)
FIELD(storage_request, TEXT, mount_point)
FIELD(storage_request, TEXT, volume)
FIELD(storage_request, TEXT, volume_group)
FIELD(storage_request, TEXT, thin_pool)
FIELD(storage_request, NUMBER, bytes)
FIELD(storage_request, FLAG, format) /* A file system will have to be created. */
END

/* "survey-files" */
MESSAGE(file_survey)
FIELD(file_survey, STRINGS, files) /* a sample of those that the disk would hide */
/* The keys name the unit's account and the owners of its files. */
FIELD(file_survey, MAP, accounts)
END

/* "resolve-accounts" */
MESSAGE(account_ids)
FIELD(account_ids, MAP, ids) /* the number of each account that exists */
END

/* "search-disk" */
MESSAGE(disk_search)
FIELD(disk_search, FLAG, found)
END

/* "test-reservation" */
MESSAGE(reservation_request)
FIELD(reservation_request, TEXT, device)
FIELD(reservation_request, TEXT, cluster)
FIELD(reservation_request, TEXT, foreign_devices) /* that other nodes use, one on each line */
END

MESSAGE(reservation_report)
FIELD(reservation_report, FLAG, possible)
FIELD(reservation_report, TEXT, obstacle) /* which no repair of the node would remove */
FIELD(reservation_report, TEXT, error) /* otherwise, why the test has failed */
END

/* "test-durability" */
MESSAGE(durability_request)
FIELD(durability_request, TEXT, data) /* "here", "elsewhere" or "unmounted" */
END

MESSAGE(durability_report)
FIELD(durability_report, STRINGS, lines) /* the risks, each followed by its indented commands */
FIELD(durability_report, FLAG, failed) /* The script has failed, so the settings are unknown. */
FIELD(durability_report, FLAG, mandatory) /* --accept-data-loss does not cover them. */
END

/* "rehearse" */
MESSAGE(rehearsal_report)
FIELD(rehearsal_report, TEXT, obstacle) /* why the unit would not start with its files, or "" */
END

/* "inspect-directory" */
MESSAGE(directory_contents)
/* the one that holds the path, and that only root can rename */
FIELD(directory_contents, TEXT, directory)
/* that a new volume needs, with its inodes; 0: no such directory */
FIELD(directory_contents, NUMBER, bytes)
FIELD(directory_contents, NUMBER, used_bytes)
FIELD(directory_contents, NUMBER, files)
FIELD(directory_contents, NUMBER, changed_wall_us)
FIELD(directory_contents, FLAG, was_moved) /* An original was set aside earlier. */
/* A directory above keeps other accounts out. */
FIELD(directory_contents, FLAG, has_private_parent)
END

/* "inspect-storage" and "grow-file-system" */
MESSAGE(storage_state)
FIELD(storage_state, FLAG, unmounted) /* The mount point of the request has nothing. */
FIELD(storage_state, FLAG, copying) /* The copy of an earlier command still uses the device. */
FIELD(storage_state, FLAG, usable) /* Only root can change its top directory. */
FIELD(storage_state, TEXT, other_entry) /* a name there that is no copy of ours */
FIELD(storage_state, NUMBER, free_bytes)
END

/* "inspect-empty-disk", and the method StorageCheck */
MESSAGE(storage_space)
FIELD(storage_space, NUMBER, free_bytes)
FIELD(storage_space, NUMBER, sector_bytes)
FIELD(storage_space, TEXT, uuid) /* of the volume group */
FIELD(storage_space, FLAG, drbd_9)
FIELD(storage_space, TEXT, failure)
END

/* "begin-copy" and "describe-copy": one run of `holdfast-tool copy` */
MESSAGE(copy_job)
FIELD(copy_job, TEXT, directory)
FIELD(copy_job, TEXT, device)
FIELD(copy_job, TEXT, mount_point) /* where the cluster has mounted the device */
FIELD(copy_job, NUMBER, since) /* for the last pass, when the first began, in seconds */
FIELD(copy_job, FLAG, format) /* Create the file system first. */
FIELD(copy_job, FLAG, replace) /* A finished copy is from this attempt, and was never used. */
FIELD(copy_job, FLAG, discard) /* Delete the copy instead of making one. */
FIELD(copy_job, FLAG, retire) /* With `discard`: keep a finished copy under another name. */
/* Copy the mounted directory to the node's own disk. `device` is the directory that receives it. */
FIELD(copy_job, FLAG, back)
END

MESSAGE(copy_progress)
FIELD(copy_progress, NUMBER, since) /* for the last pass */
FIELD(copy_progress, NUMBER, percent)
FIELD(copy_progress, FLAG, done)
END

/* "add-guard" (agent/operations/steps/guard.c) */
MESSAGE(guard)
FIELD(guard, TEXT, directory)
FIELD(guard, TEXT, device)
FIELD(guard, TEXT, mount_point) /* of the device, if the cluster managed it at that time */
FIELD(guard, TEXT, source) /* the node whose data count */
FIELD(guard, FLAG, complete) /* Only the copy counts. */
FIELD(guard, TEXT, unit) /* Only "list-guards" returns these two. */
FIELD(guard, TEXT, path)
END

/* "list-guards": those of all units */
MESSAGE(guard_report)
LIST(guard_report, guard, guards)
END

/* "find-guard": for a volume of one directory, as version 0.10.0 has created them */
MESSAGE(volume_guard)
FIELD(volume_guard, FLAG, found)
FIELD(volume_guard, TEXT, path)
FIELD(volume_guard, TEXT, unfinished) /* the file that marks the copy as incomplete */
END

/* What the cluster's configuration stores about a volume. Operators can change it. */
MESSAGE(volume_notes)
FIELD(volume_notes, TEXT, unit)
FIELD(volume_notes, FLAG, complete)
FIELD(volume_notes, TEXT, directory) /* on which version 0.10.0 has mounted the volume */
END

/* ---- the way out (agent/operations/steps/handover.c) ---- */

MESSAGE(kept_address)
FIELD(kept_address, TEXT, address)
FIELD(kept_address, NUMBER, prefix) /* "inspect-handover" adds these two. */
FIELD(kept_address, TEXT, interface)
END

/* The input of those steps, and the record from which an interrupted command continues. */
MESSAGE(handover)
FIELD(handover, TEXT, name) /* the unit as the administrator has named it */
FIELD(handover, STRINGS, units)
FIELD(handover, TEXT, resource) /* of the main unit */
FIELD(handover, TEXT, group)
FIELD(handover, TEXT, node) /* that keeps the service */
FIELD(handover, STRINGS, nodes) /* that could run it */
LIST(handover, kept_address, addresses)
FIELD(handover, TEXT, address_unit) /* adds them at boot */
FIELD(handover, STRINGS, directories) /* whose data are copied back */
FIELD(handover, STRINGS, volumes) /* that `service add` has created for them */
FIELD(handover, FLAG, restarts)
FIELD(handover, FLAG, keeps_group)
FIELD(handover, FLAG, begins_maintenance) /* The command puts the group into maintenance mode. */
FIELD(handover, NUMBER, recorded_wall_us)
END

/* ---- the new configuration (agent/operations/service/draft.h) ---- */

MESSAGE(planned_volume)
FIELD(planned_volume, TEXT, volume)
FIELD(planned_volume, TEXT, directory) /* its mount point */
END

MESSAGE(planned_check)
FIELD(planned_check, TEXT, unit)
FIELD(planned_check, FLAG, of_containers)
NESTED(planned_check, health_check, check)
END

MESSAGE(draft_request)
FIELD(draft_request, TEXT, text) /* the active configuration */
FIELD(draft_request, TEXT, name) /* the first unit as the administrator has named it */
FIELD(draft_request, TEXT, unit) /* the main unit */
LIST(draft_request, service_unit, units)
/* A new identity, or "" unless all nodes can read the keys `service` and `service_id`. */
FIELD(draft_request, TEXT, service_id)
FIELD(draft_request, TEXT, address)
FIELD(draft_request, TEXT, disk)
FIELD(draft_request, TEXT, mount_point)
FIELD(draft_request, TEXT, not_reserved_because) /* why `disk` gets no reservation */
FIELD(draft_request, TEXT, url) /* of --check */
FIELD(draft_request, FLAG, isolate)
FIELD(draft_request, FLAG, clone)
FIELD(draft_request, FLAG, manual_mode)
FIELD(draft_request, TEXT, not_isolated_because) /* leaves out isolation that is optional (K26) */
FIELD(draft_request, FLAG, no_restart)
FIELD(draft_request, FLAG, read_only_shares)
FIELD(draft_request, NUMBER, start_limit_us) /* the longest timeouts of the units; 0: unknown */
FIELD(draft_request, NUMBER, stop_limit_us)
FIELD(draft_request, FLAG, local_data)
FIELD(draft_request, FLAG, follow_owner)
FIELD(draft_request, STRINGS, local_directories)
/* the directories that move to the storage; NULL unless data move */
FIELD(draft_request, STRINGS, binds)
FIELD(draft_request, TEXT, storage) /* the mount point that receives them, unless `disk` does */
LIST(draft_request, planned_volume, replicas)
/* Until then, the plan leaves out `replicas` and their binds. */
FIELD(draft_request, FLAG, volumes_exist)
FIELD(draft_request, TEXT, mount_options)
FIELD(draft_request, FLAG, keep_running) /* for a removal */
/* These are known when the service runs. */
FIELD(draft_request, NUMBER, start_us)
FIELD(draft_request, NUMBER, contention_us) /* the part of start_us that a busy host has caused */
FIELD(draft_request, FLAG, has_data)
LIST(draft_request, planned_check, checks)
END

MESSAGE(planned_unit)
FIELD(planned_unit, TEXT, unit)
FIELD(planned_unit, TEXT, resource)
END

MESSAGE(planned_disk)
FIELD(planned_disk, TEXT, resource)
FIELD(planned_disk, TEXT, device)
FIELD(planned_disk, TEXT, mount_point)
FIELD(planned_disk, TEXT, options)
END

MESSAGE(draft)
FIELD(draft, TEXT, text) /* the new configuration */
FIELD(draft, TEXT, group)
FIELD(draft, TEXT, resource) /* of the main unit */
LIST(draft, planned_unit, resources)
FIELD(draft, STRINGS, omitted_timers) /* optional units that get no resource */
LIST(draft, service_unit, kept_units) /* the other units of the request */
FIELD(draft, TEXT, monitor) /* of --check URL */
FIELD(draft, TEXT, stem) /* with which the names of the service's objects begin */
FIELD(draft, STRINGS, nodes) /* that can run the group */
FIELD(draft, TEXT, protection) /* isolation, watchdog, fencing, clone or none */
FIELD(draft, FLAG, isolated)
FIELD(draft, FLAG, best_effort) /* The isolation only serves parking (K26). */
FIELD(draft, FLAG, prefers_isolation) /* The watchdog or fencing could protect it instead. */
FIELD(draft, FLAG, needs_isolation) /* The cluster has no other protection. */
FIELD(draft, FLAG, needs_clone) /* The cluster allows only this plan, which needs consent. */
/* The plan has only `text`, which turns the manual mode on. The service is planned from that. */
FIELD(draft, FLAG, needs_manual_mode)
FIELD(draft, FLAG, is_manual) /* The cluster is in manual mode with this plan. */
FIELD(draft, FLAG, waits_for_watchdog)
FIELD(draft, NUMBER, failover_us)
FIELD(draft, NUMBER, failover_delay_us)
FIELD(draft, NUMBER, tolerated_pause_us)
FIELD(draft, TEXT, restarts_because) /* why the group cannot be parked */
FIELD(draft, STRINGS, mount_points) /* of the group, including the new ones */
FIELD(draft, STRINGS, foreign_mount_points) /* of the other groups */
LIST(draft, planned_disk, disks) /* that the group has already */
NESTED(draft, planned_disk, new_disk)
NESTED(draft, reservation_request, reservation) /* with `new_disk`: what each node must test */
FIELD(draft, TEXT, volume_group)
FIELD(draft, TEXT, thin_pool)
FIELD(draft, FLAG, is_protected) /* The cluster runs the service already, and its data will move. */
FIELD(draft, FLAG, only_accepts) /* Likewise, but only local_directories will change. */
FIELD(draft, STRINGS, units) /* with is_protected or for a removal, all units of the service */
FIELD(draft, FLAG, removes_group)
FIELD(draft, STRINGS, removed_addresses)
FIELD(draft, STRINGS, kept_resources) /* that stay in the group after a removal */
/* With keep_running. `mount_points` then has the directories whose data must be copied back. */
LIST(draft, kept_address, addresses)
FIELD(draft, FLAG, has_clone)
END

/* ---- the journal of an operation, from which another node continues it ---- */

/* One unit on one node. */
MESSAGE(instance)
FIELD(instance, TEXT, node)
FIELD(instance, TEXT, unit)
FIELD(instance, FLAG, launcher) /* The unit only starts others. */
FIELD(instance, FLAG, running)
FIELD(instance, FLAG, mounted) /* --mount-point is mounted on the node. */
FIELD(instance, FLAG, claim) /* These three are the steps that prepare the node. */
FIELD(instance, FLAG, disable)
FIELD(instance, FLAG, stop)
END

MESSAGE(saved_directory)
FIELD(saved_directory, TEXT, path)
FIELD(saved_directory, FLAG, attempted)
FIELD(saved_directory, FLAG, guarded)
FIELD(saved_directory, FLAG, complete)
END

/* The part of struct migration that finishes or undoes the move. */
MESSAGE(saved_migration)
FIELD(saved_migration, NUMBER, kind)
FIELD(saved_migration, TEXT, device)
FIELD(saved_migration, TEXT, mount_point)
FIELD(saved_migration, TEXT, volume)
FIELD(saved_migration, FLAG, volume_complete)
FIELD(saved_migration, STRINGS, nodes)
FIELD(saved_migration, NUMBER, source)
LIST(saved_migration, saved_directory, directories)
END

MESSAGE(service_state)
FIELD(service_state, TEXT, name) /* the first unit as the administrator has named it */
FIELD(service_state, TEXT, unit) /* the unit that does the work for that name */
NESTED(service_state, resolution, resolved)
NESTED(service_state, draft_request, request)
NESTED(service_state, draft, draft)
NESTED(service_state, health_check, check) /* the protocol and port of --check */
FIELD(service_state, FLAG, unchecked) /* --check none */
FIELD(service_state, FLAG, local_data) /* --local-data without directories */
FIELD(service_state, FLAG, has_accepted_risks)
FIELD(service_state, NUMBER, timeout_us) /* for the start */
FIELD(service_state, FLAG, joins_group) /* The address belongs to a group that already runs. */
FIELD(service_state, FLAG, had_leak) /* That group had a leak before. */
FIELD(service_state, TEXT, running_on) /* the node whose running instance is kept */
LIST(service_state, instance, instances)
FIELD(service_state, FLAG, needs_lock) /* that of `service add` */
FIELD(service_state, FLAG, enters_manual_mode)
FIELD(service_state, FLAG, stopped_group) /* A protected service was stopped to move its data. */
FIELD(service_state, FLAG, was_configured) /* The cluster has had the new resources. */
FIELD(service_state, FLAG, was_restarted)
FIELD(service_state, TEXT, returns_because) /* why the service goes back to its original data */
NESTED(service_state, saved_migration, saved_migration)
END
