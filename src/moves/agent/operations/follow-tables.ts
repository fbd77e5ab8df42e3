import Type, { type Static } from 'typebox';
import type { LoggedStatement } from '../../../core/binary-log/branch-steps.ts';
import { mayDefine } from '../../core/binary-log/definitions.ts';
import { KlusterError } from '../../../core/errors/kluster-error.ts';
import { GtidSet } from '../../../core/gtid-set.ts';
import { sleep } from '../../../core/timing.ts';
import { withLargePackets } from '../../../engines/mysql/session/large-packets.ts';
import { readPosition, RowApplier } from '../../engines/mysql/row-applier.ts';
import { ShardChanges, type ChangeWriter } from '../../engines/mysql/shard-changes.ts';
import { renamingMark } from '../../../engines/mysql/table-copies.ts';
import type { TableName } from '../../../engines/mysql/user-tables.ts';
import { defineOperation, type OperationContext } from '../../../agent/operations/operation.ts';
import { addressesOf, ServerPair, Table } from './server-pair.ts';

const Request = Type.Object({
  ...ServerPair.properties,
  /** Table on the target server that stores the replicated position. */
  position: Table,
  /**
   * The position table, on the source server, of a replication in the other direction. Its changes are not copied back.
   */
  copiedBy: Type.Optional(Table),
  /** GTID set at which the replication ends, without any later changes; null: it runs until it is deleted. */
  until: Type.Union([Type.String(), Type.Null()]),
  /** In ms; interval between checks for new changes. */
  idleMs: Type.Integer({ minimum: 1 }),
});
type Request = Static<typeof Request>;

/** A table of the source with the name of its copy. */
type Followed = TableName & { readonly to: TableName };

/**
 * In ms; how often the position is stored while the tables do not change. Otherwise the source could delete
 * its logs after the stored position.
 */
const storeMs = 60_000;
/** In ms; how often the lag is reported during a long round. */
const reportMs = 50;

/** Replicates the changes of tables to tables on another server, in order, each transaction once. */
export const followTablesOperation = defineOperation({
  name: 'follow-tables',
  request: Request,
  subject: ({ to, position }) =>
    `${position.database}.${position.table} of ${to.hostaddr}:${String(to.port)}`,
  async run(context, request) {
    const { signal } = context;
    const { from, to } = addressesOf(context, request);
    const tables = request.tables.map((table): Followed => ({ ...table.from, to: table.to }));
    return withLargePackets({ ...to, severalStatements: true }, signal, async (target) => {
      const position = await readPosition(target, request.position);
      return ShardChanges.with(
        from,
        { position, tables, copiedBy: request.copiedBy },
        signal,
        async (changes) => {
          const applier = await RowApplier.begin(
            target,
            { place: request.position, position },
            changes.format,
          );
          await follow(context, request, changes, applier);
          return { gtids: applier.position.toString() };
        },
      );
    });
  },
});

async function follow(
  { signal, report }: OperationContext,
  request: Request,
  changes: ShardChanges<Followed>,
  applier: RowApplier,
): Promise<void> {
  const until = request.until === null ? null : GtidSet.parse(request.until);
  let transactions = 0;
  // At first the position is stored as soon as everything was read, so that the next operation reads little.
  let [storedAt, reportedAt] = [-Infinity, -Infinity];
  const reportLag = (lagMs: number): void => {
    reportedAt = performance.now();
    const facts = { gtids: applier.position.toString(), lagMs, transactions };
    report({ doing: 'following', done: 0, total: 0, facts });
  };
  const writer: ChangeWriter<Followed> = {
    begin({ committedAt, length }, statements) {
      for (const statement of statements) requireSameTables(statement, request);
      if (performance.now() - reportedAt > reportMs) reportLag(Math.max(0, Date.now() - committedAt / 1000));
      return applier.expect(length);
    },
    async change(all) {
      for (const rows of all) await applier.add(rows.table.to, rows);
    },
    end(gtids) {
      transactions += gtids.length;
      return applier.finish(gtids);
    },
  };
  for (;;) {
    const begun = performance.now();
    const executed = await changes.executed();
    const hasNew = await changes.readUpTo(executed.intersect(until ?? executed), writer);
    // `until` comes from a replica, which can be ahead of the commits of its primary, or have transactions of its own.
    const isLast = until !== null && (executed.contains(until) || !until.contains(executed));
    const stores = isLast || begun - storedAt > storeMs;
    await applier.commit(stores);
    if (stores) storedAt = begun;
    if (applier.isStored) changes.remember();
    reportLag(Math.round(performance.now() - begun));
    if (isLast) return;
    if (!hasNew) await sleep(request.idleMs, signal);
  }
}

/** Finds schema changes of the tables, because row events alone do not show them. */
function requireSameTables(statement: LoggedStatement, { tables }: Request): void {
  if (statement.text.includes(renamingMark)) return;
  const defined = tables.find(({ from }) => mayDefine(statement, from));
  if (defined === undefined) return;
  const { database, table } = defined.from;
  throw new KlusterError(
    'moving_table_defined',
    `${database}.${table} was changed by DDL: ${statement.text.slice(0, 200)}`,
  );
}
