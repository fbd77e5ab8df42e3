/** Part of the catalogue: errors of SQL statements and sessions that people run or inspect through the API. */
export const sqlErrors = {
  statement_failed: {
    code: 70002,
    status: 422,
    meaning: 'The database refused the SQL statement.',
    hint: 'Correct the statement. The message begins with the SQLSTATE.',
  },
  transaction_over: {
    code: 70002,
    status: 409,
    meaning: 'The transaction cannot be continued.',
    hint: 'Begin again. A transaction is rolled back after an error, and after 60 seconds without a statement.',
  },
  extension_outdated: {
    code: 70002,
    status: 409,
    meaning: 'The compute nodes run an extension that is too old for the request.',
    hint: 'Update Kluster on their machines, and restart the compute nodes (docs/tasks/updates.md).',
  },
  statement_not_found: {
    code: 70002,
    status: 404,
    meaning: 'No statement with this id has run in the period.',
    hint: 'Take the id from `kluster statements`, or choose a longer period.',
  },
  session_not_found: {
    code: 70002,
    status: 404,
    meaning: 'The session does not exist any more.',
    hint: 'List the sessions again with `kluster sessions`.',
  },
} as const;
