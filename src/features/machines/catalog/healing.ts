import { firstRow, numberOf, type Sql } from '../../../control/catalog/database/sql.ts';

export interface Healing {
  /** How long a machine must have been dead. */
  readonly afterSeconds: number;
  readonly atOnce: number;
  /** 0: no limit. */
  readonly limitMbPerSecond: number;
}

/** Undefined if healing is off. */
export const readHealing = (sql: Sql): Promise<Healing | undefined> =>
  firstRow(sql, 'SELECT * FROM kluster_healing', [], (row) => ({
    afterSeconds: numberOf(row, 'after_seconds'),
    atOnce: numberOf(row, 'at_once'),
    limitMbPerSecond: numberOf(row, 'pv_limit'),
  }));

export async function writeHealing(sql: Sql, healing: Healing | undefined): Promise<void> {
  if (healing === undefined) await sql.execute('DELETE FROM kluster_healing', []);
  else
    await sql.execute(
      'REPLACE INTO kluster_healing (id, after_seconds, at_once, pv_limit) VALUES (1, ?, ?, ?)',
      [healing.afterSeconds, healing.atOnce, healing.limitMbPerSecond],
    );
}
