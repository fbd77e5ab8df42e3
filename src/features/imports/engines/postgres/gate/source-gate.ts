import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import { sleep } from '../../../../../base/core/timing.ts';
import { quoteIdentifier, quoteText } from '../../../../../base/engines/postgres/quote.ts';
import { textArray } from '../../../../../base/engines/postgres/text-array.ts';
import {
  defaultStatementTimeoutMs,
  numberOf,
  textOf,
  type SqlSession,
} from '../../../../../base/engines/sql.ts';
import { GaveUp } from './attempts.ts';

// Lets the source refuse writes, without a superuser. Triggers on each table (source-triggers.ts) take a shared
// advisory lock, and then read the state. The state is a sequence, because no snapshot can show an old value of it.

const states = { open: 1, 'cut over': 2, sealed: 3, returned: 4, removed: 5 } as const;
export type SourceState = keyof typeof states;
const stateNames: readonly SourceState[] = ['open', 'cut over', 'sealed', 'returned', 'removed'];

/** Of the schema, and of each statement trigger. */
export const gateName = (name: string): string => `${name}_gate`;
export const gateFunction = (name: string): string => `${quoteIdentifier(gateName(name))}.refuse_write()`;
const passOf = "pg_catalog.current_setting('kluster_import.pass', true)";
/** A condition: the session is not one of this import. */
export const lacksPass = (name: string): string => `${passOf} IS DISTINCT FROM ${quoteText(name)}`;
const stateSequence = (name: string): string => `${quoteIdentifier(gateName(name))}.state`;

/** All imports of a database use the same advisory lock, so that two of them cannot cut over at the same time. */
const lockKeys = [0x6b_6c_75_73, 0x67_61_74_65] as const;

/**
 * A transaction that has an id before it passes the gate has locked rows. If it waited behind the cut-over while a writer waits
 * for such a row, the cut-over could never succeed under load. Only this one is refused before the decision.
 */
function triggerBody(name: string): string {
  const keys = lockKeys.join(', ');
  const read = `pg_catalog.pg_sequence_last_value(${quoteText(stateSequence(name))})`;
  const refuse = (reason: string, hint: string): string =>
    `RAISE EXCEPTION 'cannot execute % on table %: ${reason}', TG_OP, TG_RELID::pg_catalog.regclass
       USING ERRCODE = 'read_only_sql_transaction', HINT = ${quoteText(hint)};`;
  const moved = 'this database has moved to a Kluster cluster';
  return `
DECLARE
  state bigint := ${read};
BEGIN
  IF state = ${String(states.open)} THEN
    WHILE NOT pg_catalog.pg_try_advisory_xact_lock_shared(${keys}) LOOP
      IF pg_catalog.txid_current_if_assigned() IS NULL THEN
        PERFORM pg_catalog.pg_advisory_xact_lock_shared(${keys});
      ELSIF EXISTS (SELECT FROM pg_catalog.pg_locks AS own JOIN pg_catalog.pg_locks AS other USING (transactionid)
                     WHERE own.pid = pg_catalog.pg_backend_pid() AND NOT other.granted) THEN
        ${refuse('this database is moving to a Kluster cluster', 'Run the transaction again.')}
      ELSE
        PERFORM pg_catalog.pg_sleep(0.02);
      END IF;
    END LOOP;
    state := ${read};
  END IF;
  IF state IN (${String(states.open)}, ${String(states.returned)}, ${String(states.removed)}) THEN
    RETURN NULL;
  ELSIF state = ${String(states.sealed)} THEN
    ${refuse(moved, `Connect to the cluster. To let this old copy accept writes again: DROP SCHEMA ${gateName(name)} CASCADE`)}
  ELSIF ${passOf} = ${quoteText(name)} THEN
    RETURN NULL;
  END IF;
  ${refuse(moved, 'Connect to the cluster. "kluster import return" moves the writes back here.')}
END`;
}

/** Null: the source has no gate. */
export async function sourceState(session: SqlSession, name: string): Promise<SourceState | null> {
  const [row] = await session.rows(
    'SELECT pg_sequence_last_value(id) AS state FROM to_regclass($1) AS id WHERE id IS NOT NULL',
    [stateSequence(name)],
  );
  return stateNames.find((state) => row !== undefined && states[state] === numberOf(row, 'state')) ?? null;
}

/** The same, after the end of a switch whose session is still there. */
export async function settledSourceState(session: SqlSession, name: string): Promise<SourceState | null> {
  await session.rows('SELECT pg_advisory_xact_lock_shared($1, $2)', lockKeys);
  return sourceState(session, name);
}

/** Otherwise two clusters would accept the writes of one database. */
export async function requireNoOtherCutOver(session: SqlSession, name: string): Promise<void> {
  const [other] = await session.rows(
    `SELECT nspname FROM pg_class AS state JOIN pg_namespace AS gate ON gate.oid = relnamespace
      WHERE relname = 'state' AND nspname <> $1
        AND CASE WHEN relkind = 'S' AND nspname ~ '^kluster_import_.*_gate$' THEN pg_sequence_last_value(state.oid) IN ($2, $3) END`,
    [gateName(name), states['cut over'], states.sealed],
  );
  if (other === undefined) return;
  throw new KlusterError(
    'import_obstacles',
    `another import has taken the writes of the source. Return that import, or, if it is finished, run DROP SCHEMA ${textOf(other, 'nspname')} CASCADE there`,
  );
}

/** It takes effect at once, and no rollback undoes it. It is durable after the commit. */
export async function setSourceState(session: SqlSession, name: string, state: SourceState): Promise<void> {
  await session.rows("SELECT set_config('synchronous_commit', 'on', true), setval($1, $2)", [
    stateSequence(name),
    states[state],
  ]);
}

/** The gate is open, and has no triggers yet. The function runs with the rights of each writer. */
export async function createSourceGate(session: SqlSession, name: string): Promise<void> {
  if ((await sourceState(session, name)) !== null) return;
  const [schema, state] = [quoteIdentifier(gateName(name)), stateSequence(name)];
  await session.query(
    `CREATE SCHEMA ${schema};
     COMMENT ON SCHEMA ${schema} IS 'Lets this database refuse writes after its cut-over to a Kluster cluster.';
     CREATE SEQUENCE ${state};
     SELECT setval(${quoteText(state)}, ${String(states.open)});
     CREATE FUNCTION ${gateFunction(name)} RETURNS trigger LANGUAGE plpgsql AS ${quoteText(triggerBody(name))};
     GRANT USAGE ON SCHEMA ${schema} TO PUBLIC;
     GRANT SELECT ON ${state} TO PUBLIC`,
  );
}

/** For the sessions of the way back. They pass only between the cut-over and the end of the import. */
export async function passSourceGate(session: SqlSession, name: string): Promise<void> {
  await session.rows("SELECT set_config('kluster_import.pass', $1, false)", [name]);
}

/** At the end of an import that was cut over: the source refuses writes for good, and says how to lift that. */
export async function sealSourceGate(session: SqlSession, name: string): Promise<void> {
  if ((await sourceState(session, name)) === 'cut over') await setSourceState(session, name, 'sealed');
}

/**
 * Begins a transaction that waits for the transactions which have written, prepared ones too, and holds new writers until its
 * end. The server ends it if this process hangs for `idleMs`.
 */
export async function holdSourceWriters(
  session: SqlSession,
  { lockMs, idleMs }: { readonly lockMs: number; readonly idleMs: number },
): Promise<void> {
  await session.query(
    `BEGIN; SET LOCAL lock_timeout = ${String(Math.ceil(lockMs))};
     SET LOCAL idle_in_transaction_session_timeout = ${String(Math.ceil(idleMs))};
     SELECT pg_advisory_xact_lock(${lockKeys.join(', ')})`,
    { timeoutMs: lockMs + defaultStatementTimeoutMs },
  );
}

/** Describes the holder of a row `held` of pg_locks. Only the owner and monitoring roles see since when it runs. */
export const holderText = `
  COALESCE((SELECT format('process %s of %s', pid, usename)
                   || COALESCE(', open for ' || round(extract(epoch FROM clock_timestamp() - xact_start)) || ' s', '')
              FROM pg_stat_activity WHERE pid = held.pid),
           'a prepared transaction (see pg_prepared_xacts)')`;

/** The transactions that have passed the gate, with a text for each. */
export async function sourceWriters(
  session: SqlSession,
  among: Iterable<string> | null = null,
): Promise<ReadonlyMap<string, string>> {
  const rows = await session.rows(
    `SELECT virtualtransaction, ${holderText} AS what FROM pg_locks AS held
      WHERE locktype = 'advisory' AND classid = $1 AND objid = $2 AND objsubid = 2 AND granted AND mode = 'ShareLock'
        AND ($3::text[] IS NULL OR virtualtransaction = ANY ($3))`,
    [...lockKeys, among === null ? null : textArray([...among])],
  );
  return new Map(rows.map((row) => [textOf(row, 'virtualtransaction'), textOf(row, 'what')]));
}

export const stillWriting = (writers: ReadonlyMap<string, string>): GaveUp =>
  new GaveUp(
    `transactions that have written to the source did not end${writers.size === 0 ? '' : ': '}${[...writers.values()].slice(0, 5).join('; ')}`,
  );

const oldWritersMs = 2000;
const lookMs = 25;

/** Waits for the present writers without holding new ones, so that a long transaction causes no pause at all. */
export async function awaitSourceWriters(session: SqlSession, signal: AbortSignal): Promise<void> {
  const deadline = performance.now() + oldWritersMs;
  let writers = await sourceWriters(session);
  while (writers.size > 0) {
    if (performance.now() >= deadline) throw stillWriting(writers);
    await sleep(lookMs, signal);
    writers = await sourceWriters(session, writers.keys());
  }
}
