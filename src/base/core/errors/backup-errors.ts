/** Part of the catalogue: errors of backups and backup storages. */
export const backupErrors = {
  backup_storage_exists: {
    code: 70201,
    status: 409,
    meaning: 'Another backup storage has this name.',
    hint: 'Choose another name, or change the storage with update_backup_storage.',
  },
  backup_storage_not_found: {
    code: 70202,
    status: 404,
    meaning: 'There is no backup storage with this name.',
    hint: 'List the backup storages with get_backup_storage.',
  },
  vault_unreachable: {
    code: 70204,
    status: 503,
    meaning: 'A backup storage does not answer.',
    hint: 'Check the address, the network and the free space of the storage that the message names.',
  },
  vault_refused: {
    code: 70204,
    status: 502,
    meaning: 'A backup storage refused a request.',
    hint: 'Check the account, the path and the permissions on the storage that the message names.',
  },
  backup_damaged: {
    code: 70204,
    status: 502,
    meaning: 'A file of a backup is missing or damaged.',
    hint: 'Restore from another backup, create a new one, and check the disks of the backup storage.',
  },
  backup_key_wrong: {
    code: 70204,
    status: 409,
    meaning: 'The key does not match the backup.',
    hint: 'Give the key that was shown when encryption was turned on for the cluster.',
  },
  backups_not_found: {
    code: 70202,
    status: 404,
    meaning: 'The backup storage has no usable backups, or some are missing.',
    hint: 'Check the address and path of the backup storage, and the key of the backups; find_backups lists what is there.',
  },
  backup_storage_in_use: {
    code: 70203,
    status: 409,
    meaning: 'The backup storage still has backups of clusters.',
    hint: 'Keep the storage, or delete the clusters and wait until their backups have expired.',
  },
  restore_time_unreachable: {
    code: 70516,
    status: 409,
    meaning: 'Binary logs between the last backup and the requested time are missing.',
    hint: 'Choose a time before or after the gap that the message names, and create a new backup.',
  },
  backup_too_new: {
    code: 70516,
    status: 409,
    meaning: 'The backup was made by a newer version of MySQL than that of the cluster that gets the data.',
    hint: 'Install the newer version with `kluster setup --mysql VERSION` on the machines of this cluster, and run `kluster update-cluster`. Or create a cluster with this version.',
  },
  program_failed: {
    code: 70516,
    status: 500,
    meaning: 'A program that copies tables has failed.',
    hint: 'The message has its error. Remove the cause, and retry the job.',
  },
  tables_not_found: {
    code: 70516,
    status: 404,
    meaning: 'The cluster has no table with this name.',
    hint: 'Write the name as in postgres_$$_public.orders, with upper and lower case as in the database.',
  },
  restored_table_exists: {
    code: 70516,
    status: 409,
    meaning: 'A table with this name exists. A restore never overwrites tables.',
    hint: 'Give another name with new_db_table, or rename the existing table.',
  },
  no_backup_storage: {
    code: 70202,
    status: 409,
    meaning: 'There is no backup storage.',
    hint: 'Register one with create_backup_storage, such as a directory on another disk or an S3 bucket.',
  },
  no_room_for_trial: {
    code: 70516,
    status: 507,
    meaning: 'No machine has enough free disk space for the test restore of a backup.',
    hint: 'Free space in the directory named in the message, or add a storage machine.',
  },
  no_room_for_copy: {
    code: 70516,
    status: 507,
    meaning: 'A machine has too little free disk space for the copy with which a backup begins.',
    hint: 'Free space in the directory named in the message: the copy is as large as the data of the server.',
  },
  no_room_for_restore: {
    code: 70516,
    status: 507,
    meaning:
      'A machine has too little free disk space for the copy of the old metadata that a restore reads.',
    hint: 'Free space in the directory named in the message: the copy is as large as the metadata in the backup.',
  },
  backup_under_way: {
    code: 70522,
    status: 409,
    meaning: 'A backup that a user has requested is already running.',
    hint: 'Wait for the job that the message names, or cancel it.',
  },
  log_replay_failed: {
    code: 70001,
    status: 500,
    meaning: 'A server could not execute the binary logs up to the requested time.',
    hint: 'Read the reason in the message. Choose an earlier time, or restore from another backup.',
  },
  binary_log_unreadable: {
    code: 70001,
    status: 500,
    meaning: 'A binary log of a storage node cannot be read.',
    hint: 'Create a new full backup. The cause may be a damaged log, or that binlog_encryption was turned off.',
  },
} as const;
