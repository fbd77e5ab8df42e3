/** Part of the catalogue: errors of importing a running PostgreSQL database. */
export const importErrors = {
  import_source_unreachable: {
    code: 70001,
    status: 502,
    meaning: 'The database that is imported cannot be reached.',
    hint: 'Check the host and port in the URL, and that the machines of Kluster can reach them.',
  },
  import_source_refused: {
    code: 70001,
    status: 409,
    meaning: 'The database that is imported refuses the login, or its certificate is not accepted.',
    hint: 'Check the role, the database and sslmode in the URL, the password file, the CA file, and pg_hba.conf.',
  },
  import_obstacles: {
    code: 70001,
    status: 409,
    meaning: 'The database cannot be imported as it is. Nothing was changed.',
    hint: 'Do what the message says for each obstacle. --dry-run repeats the check.',
  },
  import_target_not_empty: {
    code: 70001,
    status: 409,
    meaning: 'The database of the cluster is not empty. Nothing was changed.',
    hint: 'Name a new database with --database, or drop the objects that the message names.',
  },
  import_definition_refused: {
    code: 70001,
    status: 409,
    meaning: 'The cluster refuses a definition of the database that is imported.',
    hint: 'Cancel the import. Change the definition on the source or name it with --leave-out, and start the import again.',
  },
  import_value_refused: {
    code: 70001,
    status: 409,
    meaning: 'The cluster cannot store a value of the database that is imported.',
    hint: 'Change the value that the message names on the source, cancel the import, and start it again.',
  },
  import_source_changed: {
    code: 70001,
    status: 409,
    meaning: 'A definition of the source was changed in a way that the import cannot follow.',
    hint: 'If the import has stopped, cancel it and start it again. Otherwise take the change back, or try again later.',
  },
  import_slot_lost: {
    code: 70001,
    status: 409,
    meaning: 'The replication slot of the import is gone, or it kept more WAL than its limit allows.',
    hint: 'Cancel the import. Start it again with a higher --slot-limit, or when the source writes less.',
  },
  import_rows_unreadable: {
    code: 70001,
    status: 409,
    meaning: 'The source does not let the import read or publish the rows of a table.',
    hint: "The import's role must own the table, and needs BYPASSRLS if row level security is forced. Cancel the import, and start it again.",
  },
  import_rows_differ: {
    code: 70001,
    status: 500,
    meaning: 'A table has different rows in the source and in the cluster.',
    hint: 'Do not cut over. Cancel the import, and report the message with the output of `kluster diagnostics`.',
  },
  import_way_back_stopped: {
    code: 70001,
    status: 409,
    meaning: 'Changes of the cluster cannot be written to the old database. The cluster is not affected.',
    hint: 'Remove the cause that the message names. The way back then continues, and loses nothing.',
  },
  import_way_back_ended: {
    code: 70001,
    status: 409,
    meaning: 'The way back has ended, or another agent has taken it over.',
    hint: '`kluster import status` shows the phase of the import.',
  },
  import_switch_gave_up: {
    code: 70001,
    status: 409,
    meaning:
      'The cut-over or the return could not be done within the limit for its pause. Writes go on where they were.',
    hint: 'End the transactions that the message names, or wait until the lag is small, and try again.',
  },
  import_not_flowing: {
    code: 70001,
    status: 503,
    meaning:
      'The writes cannot be switched, because the other side gets no changes. They stay where they are.',
    hint: 'Remove the cause that the message names, and send the request again.',
  },
  import_not_found: {
    code: 70001,
    status: 404,
    meaning: 'The cluster has no such import.',
    hint: '`kluster import status` lists the imports.',
  },
  import_wrong_phase: {
    code: 70001,
    status: 409,
    meaning: 'The request does not fit the present phase of the import.',
    hint: '`kluster import status` shows the phase, and what can be done in it.',
  },
  import_under_way: {
    code: 70001,
    status: 409,
    meaning: 'The job cannot run while a database is imported into the cluster.',
    hint: 'End the import first, with `kluster import finish` or `kluster import cancel`.',
  },
} as const;
