import Value from 'typebox/value';
import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import { sleep } from '../../../../../base/core/timing.ts';
import { numberOf, textOf, textOrNull, type SqlSession } from '../../../../../base/engines/sql.ts';
import { SourceShards } from '../../../../../base/changes/postgres/source-shards.ts';
import { Layouts, WayBackPosition, WayBackScope } from '../../../core/way-back.ts';
import { backName, openState, schemaOf } from './state-tables.ts';
import { lockSilenced, restoreTriggers } from './triggers.ts';

/** The way back keeps its state in the old database, so that any agent can continue it. */

export interface Sides {
  /** The old database. */
  readonly source: SqlSession;
  /** A superuser's session with the database in the cluster. */
  readonly cluster: SqlSession;
}

/** One run of the operation. */
export interface Writer {
  readonly name: string;
  readonly turn: number;
}

export interface Stored {
  readonly position: WayBackPosition;
  readonly layouts: Layouts;
  readonly scope: WayBackScope;
}

const askMs = 3;
/** In ms; after this time the answer is not imminent. */
const imminentMs = 1000;

const ended = (): KlusterError =>
  new KlusterError('import_way_back_ended', 'the way back has ended, or another agent has taken it over');

/** Notes where the way back begins. The cluster must have all changes of the source, and accept no writes. */
export async function markStart({ source, cluster }: Sides, name: string): Promise<void> {
  const shards = new SourceShards(cluster);
  const position: WayBackPosition = { read: {}, stale: [], currentAt: Date.now() };
  for (const shard of await shards.ids()) position.read[shard] = (await shards.executed(shard)).toString();
  await openState(source, name);
  await source.execute(`UPDATE ${schemaOf(name)}.state SET position = $1 WHERE turn = 0`, [
    JSON.stringify(position),
  ]);
}

/** The session of a machine that is gone would keep its locks for a while. */
async function endWriters(source: SqlSession, name: string): Promise<void> {
  await source.rows(
    `SELECT pg_terminate_backend(pid) FROM pg_stat_activity
      WHERE application_name = $1 AND datname = current_database() AND usename = session_user AND pid <> pg_backend_pid()`,
    [backName(name)],
  );
}

/**
 * The number of the last call of `awaitWayBack`.
 * @throws KlusterError import_way_back_ended
 */
export async function lastAsked(source: SqlSession, { name, turn }: Writer): Promise<number> {
  const [row] = await source.rows(
    `SELECT last_value FROM ${schemaOf(name)}.asked, ${schemaOf(name)}.state WHERE turn <= $1 AND NOT has_ended`,
    [turn],
  );
  if (row === undefined) throw ended();
  return numberOf(row, 'last_value');
}

/**
 * Shuts out all earlier writers.
 * @throws KlusterError import_way_back_ended, import_way_back_stopped
 */
export async function takeOver(source: SqlSession, writer: Writer): Promise<Stored> {
  const { name, turn } = writer;
  if (!(await openState(source, name))) throw ended();
  await lastAsked(source, writer);
  await endWriters(source, name);
  const [row] = await source.rows(
    `UPDATE ${schemaOf(name)}.state SET turn = $1 WHERE turn <= $1 AND NOT has_ended RETURNING position, layouts, scope`,
    [turn],
  );
  if (row === undefined) throw ended();
  const position = textOrNull(row, 'position');
  if (position === null) throw new KlusterError('import_way_back_stopped', 'no cut-over has noted its start');
  return {
    position: Value.Parse(WayBackPosition, JSON.parse(position)),
    layouts: Value.Parse(Layouts, JSON.parse(textOf(row, 'layouts'))),
    scope: Value.Parse(WayBackScope, JSON.parse(textOf(row, 'scope'))),
  };
}

/**
 * Begins a transaction during which nobody can take over.
 * @throws KlusterError import_way_back_ended
 */
export async function beginAsWriter(source: SqlSession, { name, turn }: Writer): Promise<void> {
  await source.query('BEGIN');
  const lock = `SELECT FROM ${schemaOf(name)}.state WHERE turn = $1 AND NOT has_ended FOR UPDATE`;
  if ((await source.rows(lock, [turn])).length === 0) throw ended();
}

/** @param layouts null: as before */
export async function commitPosition(
  source: SqlSession,
  name: string,
  state: { readonly position: WayBackPosition; readonly layouts: Layouts | null; readonly answered: number },
): Promise<void> {
  await source.execute(
    `UPDATE ${schemaOf(name)}.state SET position = $1, layouts = COALESCE($2, layouts), answered = $3`,
    [
      JSON.stringify(state.position),
      state.layouts === null ? null : JSON.stringify(state.layouts),
      state.answered,
    ],
  );
  await source.query('COMMIT');
}

/**
 * Resolves when the old database has everything that was committed in the cluster before the call. Only the signal limits
 * the wait. The session must not be in a transaction.
 */
export async function awaitWayBack(source: SqlSession, name: string, signal: AbortSignal): Promise<void> {
  await openState(source, name);
  const [asked] = await source.rows('SELECT nextval($1) AS number, pg_notify($2, NULL)', [
    `${schemaOf(name)}.asked`,
    backName(name),
  ]);
  // After the end nothing is missing, so a return can be repeated.
  const answer = `SELECT FROM ${schemaOf(name)}.state WHERE answered >= $1 OR has_ended`;
  const begun = performance.now();
  while ((await source.rows(answer, [asked?.['number'] ?? null])).length === 0)
    await sleep(performance.now() - begun < imminentMs ? askMs : 10 * askMs, signal);
}

/** Keeps autovacuum from delaying `endWayBack` in the same transaction. The way back goes on. */
export async function lockForEnd(source: SqlSession, name: string): Promise<void> {
  if (await openState(source, name)) await lockSilenced(source, schemaOf(name));
}

/** Shuts the writer out for good, and sets triggers and rules back. The session must be in a transaction. */
export async function endWayBack(source: SqlSession, name: string): Promise<void> {
  if (!(await openState(source, name))) return;
  await endWriters(source, name);
  await source.query(`UPDATE ${schemaOf(name)}.state SET has_ended = true`);
  await restoreTriggers(source, schemaOf(name));
}
