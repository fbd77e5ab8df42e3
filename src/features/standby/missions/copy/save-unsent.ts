import Type, { type Static } from 'typebox';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import type { ShardId } from '../../../../base/core/ids.ts';
import type { StorageNode } from '../../../../base/core/model.ts';
import { parallel, type Group, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { secureDeadlineMs } from '../../../../control/missions/nodes/errant-transactions.ts';
import { answerOf, transactionsOf } from '../../../../control/missions/nodes/held-by-others.ts';
import { restartRetry } from '../../../../control/missions/nodes/instances.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';

interface DeposedShard {
  readonly own: ShardId;
  readonly name: string;
  /** Its transactions that the other side had applied at its promotion; null if that side has never had this shard. */
  readonly known: string | null;
}

export interface UnsentOrder {
  readonly shards: readonly DeposedShard[];
  /** Go on if some transactions are in no binary log any more. */
  readonly discardUnsaved: boolean;
}

/** The output of the step of a shard. */
export const SavedUnsent = Type.Object({
  /** As MySQL counts them: a transaction over several shards has two on each. */
  transactions: Type.Integer(),
  gtids: Type.String(),
  files: Type.Array(Type.Object({ hostaddr: Type.String(), path: Type.String() })),
});
export type SavedUnsent = Static<typeof SavedUnsent>;

/** Writes the transactions of a deposed primary that never reached the other side to files. The cluster must be closed. */
export function saveUnsentSteps({ shards, discardUnsaved }: UnsentOrder): Group<Services> {
  const step = (shard: DeposedShard): Step<Services> => ({
    kind: 'step',
    key: shard.name,
    title: `save the transactions of ${shard.name} that never arrived`,
    deadlineMs: secureDeadlineMs,
    retry: restartRetry,
    run: (context) => saveUnsent(context, shard, discardUnsaved),
  });
  return parallel('save', 'save the transactions that never arrived', shards.map(step));
}

async function saveUnsent(
  context: Context,
  shard: DeposedShard,
  discardUnsaved: boolean,
): Promise<SavedUnsent> {
  const { services, signal, jobId } = context;
  const { access, primary, nodes } = await readShard(services, shard.own, signal);
  const known = GtidSet.parse(shard.known ?? '');
  const executedOn = (node: StorageNode): Promise<GtidSet | null> =>
    answerOf(signal, () => access.mysql(node, signal, transactionsOf));
  let [unsent, saved] = [GtidSet.empty, GtidSet.empty];
  const files: SavedUnsent['files'] = [];
  // A replica may have logs that the primary has deleted, or transactions that it has lost.
  for (const node of [primary, ...nodes.filter(({ id }) => id !== primary.id)]) {
    const own = (await executedOn(node))?.subtract(known);
    unsent = unsent.union(own ?? GtidSet.empty);
    if (own !== undefined && saved.contains(own)) continue;
    const request = {
      operationKey: `job${String(jobId)}-unsent`,
      known: known.union(saved).toString(),
      // The standby commits a branch as soon as any shard's log shows the decision.
      hasEndedBranches: saved.isEmpty,
    };
    const written = await services.agents.of(node).saveTransactions(node.instanceId, request, { signal });
    saved = saved.union(GtidSet.parse(written.gtids));
    files.push(...written.files.map((path) => ({ hostaddr: node.hostaddr, path })));
    if (written.torn !== null)
      await context.note(`${node.instanceId}: the end of a binary log could not be read: ${written.torn}`);
  }
  const missing = unsent.subtract(saved);
  if (!missing.isEmpty) {
    const lost = `${String(missing.size)} transactions of ${shard.name} are in none of its binary logs: ${missing.toString()}`;
    // A shard that was split off has the transactions of the old shard, and no logs of them.
    if (!discardUnsaved && shard.known !== null) throw new KlusterError('transactions_not_saved', lost);
    await context.note(`${lost}; they are not saved`);
  }
  if (files.length > 0) {
    const places = files.map(({ hostaddr, path }) => `${path} on ${hostaddr}`).join(', ');
    await context.note(`the transactions of ${shard.name} that never arrived are saved in ${places}`);
  }
  return { transactions: saved.size, gtids: saved.toString(), files };
}
