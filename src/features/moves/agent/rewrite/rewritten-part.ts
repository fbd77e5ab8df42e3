import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import type { FollowedTable } from '../../../../base/changes/rows/changed-keys.ts';
import type { ColumnKind } from '../../../../base/changes/rows/column-text.ts';
import type { RowSource } from '../../../../base/changes/pipeline/copy.ts';
import { violatedLogRules } from '../../../../base/engines/mysql/move-obstacles.ts';
import { logsActions, logSettings } from '../../../../base/changes/postgres/log-settings.ts';
import { placesOf } from '../../../../base/changes/postgres/source-part.ts';
import type { WaitingStatement } from './waiting-statement.ts';

/** A table that a statement rewrites: the one that it names, or a partition. */
export interface RewrittenPart extends FollowedTable {
  /** In the orders. */
  readonly number: number;
  /** For a mirrored table the first one. */
  readonly shard: number;
}

/** As literals, which only the statement reads. */
type Key = readonly string[];

/** A range of rows, in the words of an order. */
export type Range = readonly (string | number)[];

const kinds: readonly ColumnKind[] = ['unsigned', 'bytea', 'uuid', 'with time zone'];

/** @throws KlusterError binary_log_unreadable if the binary logs would not name all changed rows */
export async function readParts(
  session: SqlSession,
  statement: WaitingStatement,
): Promise<readonly RewrittenPart[]> {
  const [count] = (await statement.order(['parts'])).words;
  const parts: RewrittenPart[] = [];
  for (let number = 0; number < Number(count); number += 1) {
    const [at, database = '', table = '', hasActions, ...columns] = (await statement.order(['part', number]))
      .words;
    const shard = Number(at);
    const settings = await logSettings(session, shard);
    const rules = [...violatedLogRules(settings)];
    if (hasActions === 'true' && !logsActions(settings))
      rules.push(`MySQL does not log the rows of ${table} that its foreign keys change`);
    if (rules.length > 0)
      throw new KlusterError('binary_log_unreadable', `on shard ${String(shard)}, ${rules.join(', and ')}`);
    const places = await placesOf(session, { database, table, at: shard });
    const key = Array.from({ length: columns.length / 2 }, (_, index) => {
      const [name = '', kind] = columns.slice(index * 2);
      const place = places.get(name);
      if (place === undefined)
        throw new KlusterError(
          'copied_table_changed',
          `${database}.${table} no longer has the column ${name}`,
        );
      return { place, kind: kinds.find((one) => one === kind) ?? 'plain' };
    });
    parts.push({ number, shard, database, table, key });
  }
  return parts;
}

export const rangesOfPart = (
  statement: WaitingStatement,
  { number }: RewrittenPart,
): RowSource<Key, Range> => ({
  async next(after, count) {
    const start = after ?? [];
    const { words: end } = await statement.order(['next', number, count, ...start]);
    return { rows: [number, start.length, ...start, ...end], upTo: end.length === 0 ? null : end };
  },
});
