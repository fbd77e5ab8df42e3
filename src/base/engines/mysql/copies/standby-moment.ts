import { EngineSqlError } from '../../sql-error.ts';
import { numberOf, type SqlRow, type SqlSession } from '../../sql.ts';

/** One row on each shard of a standby. It changes in the same transaction as the rows that it describes, so a restore brings it back. */
export const positionTable = 'kunlun_sysdb.kluster_standby_position';
/** ER_BAD_DB_ERROR, ER_NO_SUCH_TABLE */
const missing: ReadonlySet<number | undefined> = new Set([1049, 1146]);

/** Undefined if the shard does not follow. */
export async function readPositionRow(session: SqlSession): Promise<SqlRow | undefined> {
  const [row] = await session
    .query(`SELECT *, COALESCE(shared ->> '$.appliedUntil', '0') AS applied_until FROM ${positionTable}`)
    .catch((error: unknown) => {
      if (error instanceof EngineSqlError && missing.has(error.errno)) return [];
      throw error;
    });
  return row;
}

/** The moment of the primary cluster up to which a follower last changed this shard, in µs since 1970; 0: unknown. */
export async function readFollowedMoment(session: SqlSession): Promise<number> {
  const row = await readPositionRow(session);
  return row === undefined ? 0 : numberOf(row, 'applied_until');
}
