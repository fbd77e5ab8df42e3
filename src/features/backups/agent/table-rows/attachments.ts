/** A restored partition of an existing table gets its rows and indexes as a table of its own, and is attached then. */
import { errorText } from '../../../../base/core/errors/kluster-error.ts';
import { fixedDelay, retry } from '../../../../base/core/retry.ts';
import { isPassingFault } from '../../../../base/engines/faults.ts';
import { withTextSession } from '../../../../base/engines/postgres/text-session.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import { overAllTables, textOf, type SqlAddress, type SqlSession } from '../../../../base/engines/sql.ts';
import { attachedBy, attachedTo } from '../../core/dump-statements.ts';

/**
 * The indexes of these partitions that are attached to one of their table, or that are not. A table of its own has neither. The session
 * needs an empty search_path.
 */
export async function partitionIndexes(
  session: SqlSession,
  attachments: readonly string[],
  kind: 'inherited' | 'own',
): Promise<ReadonlySet<string>> {
  const rows = await session.rows(
    `SELECT indexrelid::regclass::text AS name
       FROM json_array_elements_text($1::json) AS given JOIN pg_class ON oid = to_regclass(given) JOIN pg_index ON indrelid = oid
      WHERE relispartition AND ($2 = 'inherited') = EXISTS (SELECT FROM pg_inherits WHERE inhrelid = indexrelid)`,
    [JSON.stringify(attachments.map((statement) => attachedBy(statement))), kind],
  );
  return new Set(rows.map((row) => textOf(row, 'name')));
}

/** Returns a complaint for each partition that its table refuses, and for each inherited index that the table no longer has. */
export async function attachPartitions(
  target: SqlAddress,
  attachments: readonly string[],
  inherited: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const complaints: string[] = [];
  for (const statement of attachments) complaints.push(...(await attach(target, statement, signal)));
  const own = await withTextSession(target, signal, (to) => partitionIndexes(to, attachments, 'own'));
  return [
    ...complaints,
    ...[...inherited.intersection(own)].map(
      (index) => `the index ${index} now belongs to its partition alone`,
    ),
  ];
}

async function attach(
  target: SqlAddress,
  statement: string,
  signal: AbortSignal,
): Promise<readonly string[]> {
  // Read once, because an attempt whose answer is lost may have replaced them.
  let keys: readonly OutdatedKey[] | undefined;
  const end = performance.now() + overAllTables.timeoutMs;
  try {
    // It locks several tables, and so can meet an application in a deadlock.
    return await retry(
      { ...fixedDelay(1000), attempts: 10, deadline: () => end, signal, when: isPassingFault },
      () =>
        withTextSession(target, signal, async (session) => {
          keys ??= await outdatedKeys(session, statement);
          return attachOnce(session, statement, keys);
        }),
    );
  } catch (error) {
    if (!(error instanceof EngineSqlError) || isPassingFault(error)) throw error;
    return [`${errorText(error)}: ${statement}`];
  }
}

/** In one transaction, so that a refused partition keeps its keys. */
async function attachOnce(
  session: SqlSession,
  statement: string,
  keys: readonly OutdatedKey[],
): Promise<readonly string[]> {
  const complaints = keys.map(({ complaint }) => complaint);
  // The answer to an earlier attempt may have been lost.
  if (await isAttached(session, statement)) return complaints;
  await session.query('SET kluster.autocommit_before_ddl = off');
  await session.query('BEGIN');
  for (const { drop } of keys) await session.query(drop, overAllTables);
  await session.query(statement, overAllTables);
  // Only now is the table locked.
  const now = await session.rows('SELECT oid::text FROM pg_constraint WHERE conrelid = to_regclass($1)', [
    attachedTo(statement),
  ]);
  const isCurrent = keys.every(({ successor }) => now.some((row) => row['oid'] === successor));
  await session.query(isCurrent ? 'COMMIT' : 'ROLLBACK', overAllTables);
  return isCurrent ? complaints : [`the primary key of the table has changed meanwhile: ${statement}`];
}

interface OutdatedKey {
  readonly drop: string;
  /** The OID of the table's key. */
  readonly successor: string;
  readonly complaint: string;
}

/** No partition, at any level, can have another primary key than its table. */
async function outdatedKeys(session: SqlSession, statement: string): Promise<readonly OutdatedKey[]> {
  const rows = await session.rows(
    `SELECT format('ALTER TABLE %s DROP CONSTRAINT %I', own.conrelid::regclass, own.conname) AS statement, parent.oid::text AS successor,
            format('%s now has the %s of its table in place of its %s, and no comment, CLUSTER or REPLICA IDENTITY on it',
                   own.conrelid::regclass, present, past) AS complaint
       FROM pg_constraint AS own, pg_get_constraintdef(own.oid) AS past,
            pg_constraint AS parent, pg_get_constraintdef(parent.oid) AS present
      WHERE own.conrelid IN (SELECT to_regclass($1) UNION SELECT relid FROM pg_partition_tree(to_regclass($1)))
        AND own.contype = 'p' AND own.conparentid = 0
        AND parent.conrelid = to_regclass($2) AND parent.contype = 'p' AND past <> present`,
    [attachedBy(statement), attachedTo(statement)],
  );
  return rows.map((row) => ({
    drop: textOf(row, 'statement'),
    successor: textOf(row, 'successor'),
    complaint: textOf(row, 'complaint'),
  }));
}

async function isAttached(session: SqlSession, statement: string): Promise<boolean> {
  const rows = await session.rows(
    'SELECT inhrelid FROM pg_inherits WHERE inhrelid = to_regclass($1) AND inhparent = to_regclass($2)',
    [attachedBy(statement), attachedTo(statement)],
  );
  return rows.length > 0;
}
