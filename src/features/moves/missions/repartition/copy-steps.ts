import type { Static } from 'typebox';
import { Check } from 'typebox/value';
import { CopyNotes } from '../../../../base/changes/copy-notes.ts';
import { runOperation } from '../../../../base/client/agent-operation.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../../base/core/ids.ts';
import type { Json } from '../../../../base/core/json.ts';
import { numberOf, textOf } from '../../../../base/engines/sql.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { readClusterAccounts } from '../../../../control/missions/nodes/accounts.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import type { RepartitionPrepared } from './prepared.ts';
import { onSide, servingComps } from '../../../../control/missions/clusters/database-session.ts';
import { closeAddedParts } from './source-steps.ts';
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

/** Each further one is for partitions that were added during the one before. */
const passes = ['follow', ...Array.from({ length: 9 }, (_, index) => `follow-${String(index + 2)}`)];

/**
 * Replicates the changes since the copy, up to the last transaction on each shard that could change the old
 * tables.
 *
 * A partition that a pass finds may have been added after the others were closed. So only a pass that finds none is the
 * last. The agent keeps the result of each pass, so a repeated step decides in the same way.
 */
export function followToEnd(prepared: RepartitionPrepared, isClosed: boolean): Step<Services> {
  return {
    kind: 'step',
    key: 'follow',
    title: 'copy the last changes',
    weight: 2,
    deadlineMs,
    async run(context) {
      let notes = context.outputOf(copyPath, CopyNotes);
      for (const name of passes) {
        const until = await positionsOf(context, prepared);
        const result = await copy(context, prepared, { name, until, isClosed, notes });
        if (!Check(CopyNotes, result)) throw new TypeError('a copy has ended without notes');
        if (!isClosed || result.parts.length === notes.parts.length) return result;
        notes = result;
        await closeAddedParts(context, prepared);
      }
      throw new KlusterError('copied_table_changed', 'the old tables get new partitions again and again');
    },
    async undo(context) {
      for (const name of passes) await end(context, prepared, name);
    },
  };
}

/** The transactions that have ended on each shard. */
function positionsOf(
  { services, signal }: Context,
  { from }: RepartitionPrepared,
): Promise<Readonly<Record<string, string>>> {
  return onSide(services, from, signal, async (session) => {
    const rows = await session.rows(
      'SELECT shard.id, executed[1] AS gtids FROM kluster.shards() AS shard, kluster.query_on_shard(shard.id, $1) AS executed',
      ['SELECT @@GLOBAL.gtid_executed'],
    );
    return Object.fromEntries(rows.map((row) => [String(numberOf(row, 'id')), textOf(row, 'gtids')]));
  });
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
