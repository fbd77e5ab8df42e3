import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import { textOf, textOrNull, type SqlSession } from '../../../../../base/engines/sql.ts';

// The gate of the cluster's database: compute/src/definitions/write_gate/write_gate.h. Sessions are those of a superuser.

/** Who has the writes: the source, the cluster, or the source again. */
export type Stage = 'following' | 'cut over' | 'returned';

const gates: Readonly<Record<Stage, readonly [refuses: string, reason: string, hint: string]>> = {
  following: [
    'writes',
    'it is being imported',
    'Write to the source until the cut-over (kluster import cut-over), or cancel the import.',
  ],
  'cut over': [
    'ddl',
    'the database from which it was imported follows its rows, and would not get this change',
    'End the way back first (kluster import finish). A new partition can be created in the old database instead; the cluster then gets it too.',
  ],
  returned: [
    'writes',
    'its import has returned to the old database',
    'Write to the old database. After kluster import finish, a superuser can open this copy: SELECT kluster.set_write_gate(NULL).',
  ],
};
const stages: readonly Stage[] = ['following', 'cut over', 'returned'];

/** The others go on without a silent compute node when the manager has ended its prepared transactions. */
const preparationMs = 90_000;

/** The value of kluster.write_pass. It passes only in its stage, so a forgotten session cannot write later. */
export const clusterPass = (name: string, stage: Stage): string => `import ${name} ${stage}`;

export async function passClusterGate(session: SqlSession, name: string, stage: Stage): Promise<void> {
  await session.rows("SELECT set_config('kluster.write_pass', $1, false)", [clusterPass(name, stage)]);
}

/**
 * Begins a transaction in which nobody else changes the gate. Writers do not notice it. It waits for an earlier one, also if
 * its compute node has died.
 * @returns null if the gate is open; `other` if somebody else has set it
 */
export async function beginClusterChange(session: SqlSession, name: string): Promise<Stage | 'other' | null> {
  const [known] = await session.rows("SELECT to_regclass('kluster.write_gate') IS NOT NULL AS has_gate");
  if (known?.['has_gate'] !== true) {
    throw new KlusterError(
      'import_obstacles',
      'the compute node has an extension before 1.7, and cannot refuse writes: update and restart the compute nodes',
    );
  }
  await session.query(
    `BEGIN; SET LOCAL lock_timeout = '30s'; SET LOCAL idle_in_transaction_session_timeout = '20s';
     SELECT kluster.prepare_write_gate()`,
    { timeoutMs: preparationMs },
  );
  const [gate = {}] = await session.rows('SELECT refuses, pass FROM kluster.write_gate');
  if (textOrNull(gate, 'refuses') === null) return null;
  return stages.find((stage) => clusterPass(name, stage) === gate['pass']) ?? 'other';
}

/** In such a transaction. It waits for the transactions that have written, and holds new writers until its own end. */
export async function setClusterStage(
  session: SqlSession,
  name: string,
  stage: Stage,
  writersMs = 0,
): Promise<void> {
  const [refuses, reason, hint] = gates[stage];
  await session.rows(
    'SELECT kluster.set_write_gate($1, $2, $3, $4)',
    [refuses, clusterPass(name, stage), reason, hint],
    { timeoutMs: writersMs + preparationMs },
  );
}

/** The commit waits for a job that keeps DDL out, and for the other compute nodes. */
export async function commitClusterChange(session: SqlSession): Promise<void> {
  await session.query('COMMIT', { timeoutMs: preparationMs });
}

/** Lets the database refuse writes until the cut-over. After an error the session must be closed. */
export async function closeCluster(session: SqlSession, name: string): Promise<void> {
  const stage = await beginClusterChange(session, name);
  if (stage === 'other') {
    throw new KlusterError(
      'import_under_way',
      'the database of the cluster refuses changes for another reason: see its view kluster.write_gate',
    );
  }
  if (stage === null) await setClusterStage(session, name, 'following');
  await commitClusterChange(session);
}

/** Removes the gate of this import. After an error the session must be closed. */
export async function openCluster(session: SqlSession, name: string): Promise<void> {
  const stage = await beginClusterChange(session, name);
  if (stage !== null && stage !== 'other') await session.query('SELECT kluster.set_write_gate(NULL)');
  await commitClusterChange(session);
}

/** For a message: the oldest transactions of the database, on all compute nodes. */
export async function oldClusterTransactions(session: SqlSession, ageMs: number): Promise<readonly string[]> {
  const rows = await session.rows(
    `(SELECT format('session %s of %s, open for %s s', session, role, round(extract(epoch FROM now() - transaction_start))) AS what
        FROM kluster.sessions
       WHERE database = current_database() AND application <> 'kluster' AND transaction_start < now() - $1 * interval '1 ms'
       ORDER BY transaction_start LIMIT 5)
     UNION ALL
     (SELECT format('the prepared transaction %L', gid) FROM pg_prepared_xacts WHERE database = current_database() LIMIT 5)`,
    [ageMs],
  );
  return rows.map((row) => textOf(row, 'what'));
}
