/** Part of the catalogue: errors of table moves between shards. */
export const moveErrors = {
  tables_in_use: {
    code: 70001,
    status: 409,
    meaning: 'The tables cannot be moved, because a transaction has used them for too long.',
    hint: 'End the transactions that the message names, or retry the job when there is less load.',
  },
  moving_table_defined: {
    code: 70001,
    status: 409,
    meaning:
      'A table was altered, renamed or dropped while it was copied to another shard. It stays on its old shard.',
    hint: 'Retry the job after the DDL statement has ended.',
  },
  move_interrupted: {
    code: 70001,
    status: 503,
    meaning:
      'The copy of a table cannot be continued, for example after a failover. The table stays on its old shard.',
    hint: 'Retry the job when the shards are healthy.',
  },
  moved_rows_differ: {
    code: 70001,
    status: 500,
    meaning: 'A table that was copied to another shard has different rows there. It stays on its old shard.',
    hint: 'Retry the job. If it happens again, report it with the log of the manager and of the agents.',
  },
  shard_keeps_old_tables: {
    code: 70504,
    status: 409,
    meaning: 'The shard keeps old copies of tables that were moved to other shards.',
    hint: 'To end reverse replication now and give up the old copies, repeat delete_shard with drop_old_tables 1. The moved tables stay as they are.',
  },
} as const;

/** Part of the catalogue: errors of copying tables while they are used. */
export const copyErrors = {
  copied_table_changed: {
    code: 70517,
    status: 409,
    meaning: 'A table was altered or dropped while its rows were copied.',
    hint: 'Finish all changes of the table, and send the request again.',
  },
  copied_rows_refused: {
    code: 70517,
    status: 409,
    meaning: 'The new table refuses some of the rows.',
    hint: 'Change the constraint that the message names, or the rows.',
  },
  copied_rows_differ: {
    code: 70517,
    status: 500,
    meaning: 'The old and the new table have different rows.',
    hint: 'Let nobody write to the new table before the job is done, and send the request again.',
  },
  table_change_failed: {
    code: 70517,
    status: 409,
    meaning:
      'The DDL statement that the job has followed has failed or was cancelled. The table is as it was.',
    hint: 'The client of the statement and the log of its compute node have the error. Run the statement again.',
  },
  no_room_for_indexes: {
    code: 70517,
    status: 409,
    meaning: 'A disk has no room for the copy of a table whose indexes are rebuilt. The table is as it was.',
    hint: 'Free disk space, or move the table to another shard. The manager tries again by itself.',
  },
  indexes_not_rebuilt: {
    code: 70517,
    status: 409,
    meaning: 'Indexes keep their form while a compute node of the cluster has an earlier extension.',
    hint: 'Update and restart all compute nodes, also stopped ones. The manager then rebuilds the indexes.',
  },
  index_duplicates: {
    code: 70517,
    status: 409,
    meaning:
      'A program has stored rows on a shard that violate a unique index. All other differences are repaired.',
    hint: 'Find the rows with GROUP BY … HAVING count(*) > 1, delete or change them, and send the request again.',
  },
  copied_table_busy: {
    code: 70517,
    status: 409,
    meaning: 'A table cannot be closed for writes, because transactions on it do not end.',
    hint: 'End the sessions that the message names, or send the request again at another time.',
  },
} as const;
