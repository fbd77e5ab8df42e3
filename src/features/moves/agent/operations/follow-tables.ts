import Type from 'typebox';
import { defineOperation } from '../../../../agent/operations/operation.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { withLargePackets } from '../../../../base/engines/mysql/session/large-packets.ts';
import { Follower } from '../../../../base/changes/pipeline/follow.ts';
import { readPosition, RowApplier } from '../../engines/mysql/row-applier.ts';
import { ShardChanges } from '../../../../base/changes/shard-changes.ts';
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

/** Replicates the changes of tables to tables on another server, in order, each transaction once. */
export const followTablesOperation = defineOperation({
  name: 'follow-tables',
  request: Request,
  subject: ({ to, position }) =>
    `${position.database}.${position.table} of ${to.hostaddr}:${String(to.port)}`,
  async run(context, request) {
    const { signal, report } = context;
    const { position: place, copiedBy, idleMs } = request;
    const { from, to } = addressesOf(context, request);
    const tables = request.tables.map((table) => ({ ...table.from, to: table.to }));
    const until = request.until === null ? null : GtidSet.parse(request.until);
    return withLargePackets({ ...to, severalStatements: true }, signal, async (session) => {
      const position = await readPosition(session, place);
      return ShardChanges.with(from, { position, tables, copiedBy, until }, signal, async (source) => {
        const target = await RowApplier.open(session, { tables, place, position }, source.format);
        await new Follower(source, target, signal).toEnd(idleMs, (lagMs) => {
          const facts = { gtids: target.position.toString(), lagMs, transactions: target.transactions };
          report({ doing: 'following', done: 0, total: 0, facts });
        });
        return { gtids: target.position.toString() };
      });
    });
  },
});
