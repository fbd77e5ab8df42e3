import { GtidSet } from '../../../base/core/gtid-set.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, isInUse, type StorageNode } from '../../../base/core/model.ts';
import { sleep } from '../../../base/core/timing.ts';
import { executedGtids } from '../../../base/engines/mysql/replication/gtid.ts';
import { commitBarrier, setAcknowledgements } from '../../../base/engines/mysql/replication/semi-sync.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { ShardAction } from '../diagnose/diagnosis.ts';
import { observeNode } from '../observe/observe-node.ts';
import type { ShardContext } from './shard-context.ts';
import type { ShardStep } from '../../catalog/shard-ledger.ts';

/** In ms; the next check tries again. */
const holdersWaitMs = 3000;
const holdersPollMs = 100;

type SetAcknowledgements = Extract<ShardAction, { kind: 'set_acknowledgements' }>;
type Context = Pick<ShardContext, 'access' | 'cluster' | 'ledger' | 'nodes' | 'shard'>;

/**
 * Changes the number of acknowledgements that commits wait for. The proof of a failover relies on the number
 * in the catalog, so the catalog must never name more acknowledgements than every committed transaction has
 * had:
 *
 * - lowering: first the catalog, then the primary;
 * - raising: first the primary. The catalog follows when enough replicas have everything that was committed
 *   with fewer acknowledgements. If the manager dies or the replicas are too far behind, the catalog keeps
 *   the lower number, and the next check tries again.
 */
export async function changeAcknowledgements(
  context: Context,
  action: SetAcknowledgements,
  signal: AbortSignal,
): Promise<void> {
  const { node, from, to } = action;
  if (to < from) {
    await record(context, action, signal);
    await context.access.mysql(node, signal, (session) => setAcknowledgements(session, to));
    return;
  }
  await context.access.mysql(node, signal, async (session) => {
    // Checked first, because commits would otherwise wait until the replicas have caught up.
    if (to > from) await requireHolders(context, { ...action, committed: await executed(session) }, signal);
    await setAcknowledgements(session, to);
    if (to === from) return;
    await commitBarrier(session);
    await requireHolders(context, { ...action, committed: await executed(session) }, signal);
    await record(context, action, signal);
  });
}

const executed = async (session: SqlSession): Promise<GtidSet> => GtidSet.parse(await executedGtids(session));

/** @throws KlusterError engine_sql when too few replicas receive all committed transactions in time */
async function requireHolders(
  context: Context,
  { node, to, committed }: SetAcknowledgements & { readonly committed: GtidSet },
  signal: AbortSignal,
): Promise<void> {
  const deadline = performance.now() + holdersWaitMs;
  for (;;) {
    const holders = await holdersOf(context, { primary: node, committed }, signal);
    if (holders.length >= to) return;
    if (performance.now() > deadline) {
      throw new KlusterError(
        'engine_sql',
        `${String(holders.length)} of ${String(to)} replicas have received what was committed while ${context.shard.name} was degraded`,
      );
    }
    await sleep(holdersPollMs, signal);
  }
}

async function holdersOf(
  { nodes, cluster, access }: Context,
  { primary, committed }: { readonly primary: StorageNode; readonly committed: GtidSet },
  signal: AbortSignal,
): Promise<readonly StorageNode[]> {
  const replicas = nodes.filter((node) => node.id !== primary.id && isInUse(node));
  const checks = await Promise.all(replicas.map((node) => observeNode(access, node, cluster, signal)));
  return checks.flatMap(({ node, answer }) =>
    answer !== null && GtidSet.parse(answer.gtids).contains(committed) ? [node] : [],
  );
}

function record(
  { ledger, shard }: Context,
  { node, from, to }: SetAcknowledgements,
  signal: AbortSignal,
): Promise<void> {
  const step: ShardStep = {
    switchType: 'degrade',
    task: `${String(shard.id)}-degrade-${String(Date.now())}`,
    step: to < Math.min(from, shard.fullsyncLevel) ? 'degrade' : 'restore',
    text: `commits on ${colonAddress(node)} wait for ${String(to)} instead of ${String(from)} acknowledgements`,
    old: node,
  };
  return ledger.setAcknowledgements(to, step, signal);
}
