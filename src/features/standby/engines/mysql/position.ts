import Type, { type Static } from 'typebox';
import Value from 'typebox/value';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { numberOf, textOf, textOrNull, type SqlSession } from '../../../../base/engines/sql.ts';
import { MetadataPosition } from '../../core/metadata-log.ts';
import { endFollowerSessions } from '../../../../base/engines/mysql/replication/follower-locks.ts';
import {
  positionTable as table,
  readPositionRow,
} from '../../../../base/engines/mysql/copies/standby-moment.ts';

/** What concerns all shards. Each transaction of the follower stores it on the shards that it changes. */
export const SharedState = Type.Object({
  /** The highest one is valid. */
  serial: Type.Integer(),
  /** In µs since 1970, by the clocks of the primary cluster; 0: unknown. */
  appliedUntil: Type.Number(),
  metadata: MetadataPosition,
  /** The spool of the metadata log, and the stamp of its last item that is applied. */
  spool: Type.String(),
  through: Type.Number(),
  /** Deleted shards of the primary cluster whose last changes have not arrived. */
  broken: Type.Array(Type.Integer()),
});
export type SharedState = Static<typeof SharedState>;

export const firstState = (metadata: MetadataPosition): SharedState => ({
  serial: 0,
  appliedUntil: 0,
  metadata,
  spool: '',
  through: 0,
  broken: [],
});

export interface Position {
  readonly start: string;
  readonly turn: number;
  /** Rises whenever a follower begins to work. */
  readonly claim: number;
  /** The transactions of the source that the shard has. */
  readonly gtids: GtidSet;
  /** Whether the other shards have come up to its copy. */
  readonly hasJoined: boolean;
  /** The number of DDL statements that were begun, and the GTID that the last one has in the source. */
  readonly statements: number;
  readonly lastStatement: string;
  readonly shared: SharedState | null;
}

export interface Start {
  /** Never used before, such as a UUID. Only followers whose request has it change the shard. */
  readonly start: string;
  readonly gtids: string;
  /** Whether all shards of the standby show the same moment. False for a copy. */
  readonly isConsistent: boolean;
  /** For a standby that has all definitions up to this position. */
  readonly metadata?: MetadataPosition;
}

/** Tells a shard where it begins to follow. A repeated call with the same `start` changes nothing. */
export async function storeStart(session: SqlSession, first: Start): Promise<void> {
  await session.query('CREATE DATABASE IF NOT EXISTS kunlun_sysdb');
  await session.query(
    `CREATE TABLE IF NOT EXISTS ${table} (
       only_row TINYINT NOT NULL PRIMARY KEY, start VARCHAR(100) NOT NULL, turn BIGINT NOT NULL, claim BIGINT NOT NULL,
       gtids LONGTEXT NOT NULL, has_joined BOOLEAN NOT NULL, statements BIGINT NOT NULL,
       last_statement VARCHAR(100) NOT NULL, shared LONGTEXT NULL)`,
  );
  if ((await readPosition(session))?.start === first.start) return;
  await session.execute(`REPLACE INTO ${table} VALUES (1, ?, 0, 0, ?, ?, 0, '', ?)`, [
    first.start,
    GtidSet.parse(first.gtids).toString(),
    first.isConsistent,
    first.metadata === undefined ? null : JSON.stringify(firstState(first.metadata)),
  ]);
}

/** For a shard that follows no longer: no follower can change it afterwards, not even one that was thought to be dead. */
export async function shutOutFollowers(session: SqlSession): Promise<void> {
  if ((await readPosition(session)) !== null) {
    // Its open transaction has locked the row.
    await endFollowerSessions(session);
    await session.execute(`DELETE FROM ${table}`);
  }
  // It may have begun a DDL statement before the row was gone.
  await endFollowerSessions(session);
}

/** Null if the shard does not follow. */
export async function readPosition(session: SqlSession): Promise<Position | null> {
  const row = await readPositionRow(session);
  if (row === undefined) return null;
  const shared = textOrNull(row, 'shared');
  return {
    start: textOf(row, 'start'),
    turn: numberOf(row, 'turn'),
    claim: numberOf(row, 'claim'),
    gtids: GtidSet.parse(textOf(row, 'gtids')),
    hasJoined: numberOf(row, 'has_joined') === 1,
    statements: numberOf(row, 'statements'),
    lastStatement: textOf(row, 'last_statement'),
    shared: shared === null ? null : Value.Parse(SharedState, JSON.parse(shared)),
  };
}

/**
 * Shuts out all other followers. It is a write, so it also waits until the replicas have all that an earlier follower has committed.
 * @returns null if the shard has another start, or a follower with a higher turn
 */
export async function claimPosition(
  session: SqlSession,
  { start, turn }: Pick<Position, 'start' | 'turn'>,
): Promise<Position | null> {
  await session.query('START TRANSACTION');
  const { affectedRows } = await session.execute(
    `UPDATE ${table} SET turn = ?, claim = claim + 1 WHERE start = ? AND turn <= ?`,
    [turn, start, turn],
  );
  const position = affectedRows === 1 ? await readPosition(session) : null;
  await session.query('COMMIT');
  return position;
}

/** @returns false if another follower has claimed the shard since */
export async function updatePosition(session: SqlSession, position: Position): Promise<boolean> {
  const { start, claim, gtids, hasJoined, statements, lastStatement, shared } = position;
  const { affectedRows } = await session.execute(
    `UPDATE ${table} SET gtids = ?, has_joined = ?, statements = ?, last_statement = ?, shared = ?
      WHERE start = ? AND claim = ?`,
    [gtids.toString(), hasJoined, statements, lastStatement, shared && JSON.stringify(shared), start, claim],
  );
  return affectedRows === 1;
}
