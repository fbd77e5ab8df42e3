import { sourceRowColumn } from '../../../../base/changes/copy-notes.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { quoteIdentifier as quoteMysql } from '../../../../base/engines/mysql/session/quote.ts';
import { quoteIdentifier } from '../../../../base/engines/postgres/quote.ts';
import { readTableShape } from '../../../../base/engines/postgres/table-shape.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import type { RepartitionPrepared } from './prepared.ts';
import { onSide } from '../../../../control/missions/clusters/database-session.ts';
import { shardsOf } from './source-steps.ts';
import { quoted, tableViolations } from './table-rules.ts';

const deadlineMs = 600_000;
/** In ms; a schema change waits for the other compute nodes. */
const alterMs = 120_000;

const indexOf = ({ jobId }: Context, index: number): string =>
  `kluster_copy_${String(jobId)}_${String(index)}`;

/**
 * Prepares the new tables so that each source row can be found in them again: adds an index, and a number
 * column where the source has no key.
 */
export function openTarget(prepared: RepartitionPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'open_target',
    title: 'prepare the new tables',
    deadlineMs,
    async run(context) {
      const { services, signal } = context;
      const { from, to, tables } = prepared;
      await onSide(services, from, signal, (source) =>
        onSide(services, to, signal, async (target) => {
          // A repeated step may find its own column.
          await closeTables(context, target, prepared);
          const violations = await tableViolations(source, target, tables);
          const [first] = violations;
          if (first !== undefined)
            throw new KlusterError('copied_table_changed', `${first.value ?? ''}: ${first.rule}`);
          for (const [index, table] of tables.entries()) {
            const key = (await readTableShape(source, table.from))?.key ?? [];
            const name = quoted(table.to);
            if (key.length === 0)
              await target.query(
                `ALTER TABLE ${name} ADD COLUMN ${quoteIdentifier(sourceRowColumn.name)} ${sourceRowColumn.type}`,
                { timeoutMs: alterMs },
              );
            const own = (await readTableShape(target, table.to))?.key ?? [];
            const columns = key.length === 0 ? [sourceRowColumn.name] : key;
            // The table's own key is sufficient if it begins with these columns.
            if (own.slice(0, columns.length).toSorted().join() === columns.toSorted().join()) continue;
            await target.query(
              `CREATE INDEX ${quoteIdentifier(indexOf(context, index))} ON ${name} (${columns.map(quoteIdentifier).join(', ')})`,
              { timeoutMs: alterMs },
            );
          }
        }),
      );
      return null;
    },
    async undo(context) {
      const { services, signal } = context;
      await onSide(services, prepared.to, signal, (target) => closeTables(context, target, prepared));
    },
  };
}

/** Removes the additional columns and indexes from the new tables. */
export function closeTarget(prepared: RepartitionPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'close_target',
    title: 'clean up the new tables',
    deadlineMs,
    async run(context) {
      const { services, signal } = context;
      await onSide(services, prepared.to, signal, (target) => closeTables(context, target, prepared));
      return null;
    },
  };
}

/** Can be repeated, in any state of the tables. */
async function closeTables(
  context: Context,
  target: SqlSession,
  { tables }: RepartitionPrepared,
): Promise<void> {
  for (const [index, { to }] of tables.entries()) {
    const shape = await readTableShape(target, to);
    if (shape === null) continue;
    // The index first: then the column can be dropped without rebuilding the table.
    const name = `${quoteIdentifier(to.schema)}.${quoteIdentifier(indexOf(context, index))}`;
    await target.query(`DROP INDEX IF EXISTS ${name}`, { timeoutMs: alterMs });
    if (shape.columns.some((column) => column.name === sourceRowColumn.name))
      await target.query(`ALTER TABLE ${quoted(to)} DROP COLUMN ${quoteIdentifier(sourceRowColumn.name)}`, {
        timeoutMs: alterMs,
      });
  }
}

/**
 * Empties the new tables directly on their shards, because a compute node would delete all rows in one long
 * transaction.
 */
export async function emptyTarget(context: Context, { to, tables }: RepartitionPrepared): Promise<void> {
  const { services, signal } = context;
  const parts = await onSide(services, to, signal, async (session) => {
    const shapes = [];
    for (const table of tables) shapes.push(await readTableShape(session, table.to));
    return shapes.flatMap((shape) => shape?.parts ?? []);
  });
  for (const now of await shardsOf(context, to.cluster)) {
    const here = parts.filter(({ shard }) => shard === 'all' || shard === now.shard.id);
    if (here.length === 0) continue;
    await now.access.mysql(now.primary, signal, async (session) => {
      await session.query('SET SESSION foreign_key_checks = OFF, lock_wait_timeout = 10');
      for (const part of here)
        await session.query(`TRUNCATE TABLE ${quoteMysql(part.database)}.${quoteMysql(part.table)}`, {
          timeoutMs: alterMs,
        });
    });
  }
}
