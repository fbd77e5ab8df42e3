import type { Static } from 'typebox';
import { CopyNotes } from '../../../../base/changes/copy-notes.ts';
import { runOperation } from '../../../../base/client/agent-operation.ts';
import { clusterId } from '../../../../base/core/ids.ts';
import type { Json } from '../../../../base/core/json.ts';
import { numberOf, textOf } from '../../../../base/engines/sql.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { readClusterAccounts } from '../../../../control/missions/nodes/accounts.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import type { RepartitionPrepared } from './prepared.ts';
import { onSide, servingComps } from '../../../../control/missions/clusters/database-session.ts';
import { emptyTarget } from './target-steps.ts';

/** In ms; long enough for very large tables. */
const deadlineMs = 14 * 24 * 3_600_000;
const copyKey = 'copy';
const copyPath = `repartition_tables/${copyKey}`;

export function copyTables(prepared: RepartitionPrepared): Step<Services> {
  return {
    kind: 'step',
    key: copyKey,
    title: 'copy and compare the rows',
    weight: 20,
    deadlineMs,
    run: (context) => copy(context, prepared, { name: 'copy', until: null, isClosed: false, notes: null }),
    async undo(context) {
      await end(context, prepared, 'copy');
      await emptyTarget(context, prepared);
    },
  };
}

/**
 * Replicates the changes since the copy, up to the last transaction on each shard that could change the old
 * tables.
 */
export function followToEnd(prepared: RepartitionPrepared, isClosed: boolean): Step<Services> {
  return {
    kind: 'step',
    key: 'follow',
    title: 'copy the last changes',
    weight: 2,
    deadlineMs,
    async run(context) {
      const { services, signal } = context;
      const until = await onSide(services, prepared.from, signal, async (session) => {
        const rows = await session.rows(
          'SELECT shard.id, executed[1] AS gtids FROM kluster.shards() AS shard, kluster.query_on_shard(shard.id, $1) AS executed',
          ['SELECT @@GLOBAL.gtid_executed'],
        );
        return Object.fromEntries(rows.map((row) => [String(numberOf(row, 'id')), textOf(row, 'gtids')]));
      });
      const notes = context.outputOf(copyPath, CopyNotes);
      return copy(context, prepared, { name: 'follow', until, isClosed, notes });
    },
    undo: (context) => end(context, prepared, 'follow'),
  };
}

interface Copying {
  readonly name: string;
  readonly until: Readonly<Record<string, string>> | null;
  readonly isClosed: boolean;
  readonly notes: Static<typeof CopyNotes> | null;
}

const keyOf = ({ jobId }: Context, name: string): string => `repartition-${String(jobId)}-${name}`;

async function copy(
  context: Context,
  { from, to, tables, worker }: RepartitionPrepared,
  { name, until, isClosed, notes }: Copying,
): Promise<Json> {
  const { services, signal } = context;
  const [there, here] = await Promise.all([
    readClusterAccounts(services, clusterId(from.cluster), signal),
    readClusterAccounts(services, clusterId(to.cluster), signal),
  ]);
  const accounts = { from: there.compute_superuser, to: here.compute_superuser, log: there.management };
  const compsOf = async (side: typeof from) => {
    const comps = await servingComps(services, side, signal);
    return comps.map(({ hostaddr, port }) => ({ hostaddr, port }));
  };
  const host = services.agents.of(worker);
  const request = {
    instanceId: worker.instanceId,
    from: { comps: await compsOf(from), database: from.database },
    to: { comps: await compsOf(to), database: to.database },
    sealedAccounts: host.seal('operation-passwords', JSON.stringify(accounts)),
    tables,
    until,
    isClosed,
    notes,
  };
  return runOperation(host, { key: keyOf(context, name), kind: 'copy-rows', request }, signal);
}

async function end(context: Context, { worker }: RepartitionPrepared, name: string): Promise<void> {
  const { services, signal } = context;
  await services.agents.of(worker).removeOperation(keyOf(context, name), { signal });
}
