import Type from 'typebox';
import type { SavedTransactions } from '../../../base/core/agent-protocol.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../base/core/gtid-set.ts';
import { colonAddress, type HostPort, sameAddress } from '../../../base/core/model.ts';
import { readChannel, stopChannel } from '../../../base/engines/mysql/replication/channel.ts';
import { leaveGroup, ownGroupState } from '../../../base/engines/mysql/replication/group.ts';
import type { StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { requireApart } from './apart.ts';
import { variablesOf } from './copy-variables.ts';
import { awaitSafeRemoval, primaryOf, type PrimaryNow } from './safe-removal.ts';
import { answerOf, transactionsOf } from './held-by-others.ts';
import { type NodePlace, type ShardNow } from './shard-now.ts';

/** Data saved from a node that will lose its data. */
export const securedTransactions = Type.Object({
  /** Transactions that the primary lacks, as a GTID set. */
  errant: Type.String(),
  /** Files on the node's machine with these transactions. */
  files: Type.Array(Type.String()),
  /** Variables that were set with set_variable; null if the server did not answer. */
  variables: Type.Union([Type.Record(Type.String(), Type.String()), Type.Null()]),
});
export type SecuredTransactions = Type.Static<typeof securedTransactions>;

interface Securing {
  readonly node: NodePlace;
  /** Part of the file names; a repeated call with the same key finds the files. */
  readonly key: string;
  /** Nodes that the same job rebuilds too; they do not count as holders of the transactions. */
  readonly except: readonly HostPort[];
  /** Continue if some of the transactions are no longer in any log. */
  readonly discardUnsaved: boolean;
}

/** In ms; large logs are read completely. */
export const secureDeadlineMs = 3_700_000;

export interface Secured {
  readonly transactions: SecuredTransactions;
  /**
   * True if too few other nodes have the transactions that this node may have acknowledged. It then still
   * counts in a failover.
   */
  readonly isAbsentHolder: boolean;
}

/**
 * Takes a node out of replication, once other replicas have the transactions that it may have acknowledged.
 * Then saves the transactions that its primary lacks to files on the node's machine, even if its server does
 * not run. A client may have seen them as committed: after a restart, an old primary commits transactions
 * that no replica had acknowledged. Can be repeated.
 * @throws KlusterError transactions_not_saved; step_deadline when the other replicas do not get the
 * transactions
 */
export async function secureErrant(
  context: StepContext<Services>,
  now: ShardNow,
  { node, key, except, discardUnsaved }: Securing,
): Promise<Secured> {
  const { signal } = context;
  const own = await takeOut(now, node, signal);
  if (own === null && now.cluster.haMode === 'rbr') await requireApart(now, node, signal);
  // Read after the node's transactions, so that it includes everything the node has received from it.
  const primary = await now.access.mysql(now.primary, signal, primaryOf);
  const giving = { node, except, canAcknowledge: canAcknowledge(now, own, primary), primary };
  const isAbsentHolder = await awaitSafeRemoval(now, giving, signal);
  const transactions = await saveErrant(
    context,
    { node, key, discardUnsaved },
    { own, known: primary.executed },
  );
  return { transactions, isAbsentHolder };
}

async function saveErrant(
  context: StepContext<Services>,
  { node, key, discardUnsaved }: Omit<Securing, 'except'>,
  { own, known }: { readonly own: TakenOut | null; readonly known: string },
): Promise<SecuredTransactions> {
  const { services, signal } = context;
  const errant = own?.gtids.subtract(GtidSet.parse(known));
  const variables = own?.variables ?? null;
  if (errant?.isEmpty === true) return { errant: '', files: [], variables };
  const agent = services.agents.of(node);
  const saved = await agent.saveTransactions(node.instanceId, { operationKey: key, known }, { signal });
  const missing = (errant ?? GtidSet.empty).subtract(GtidSet.parse(saved.gtids));
  const at = colonAddress(node);
  if (!missing.isEmpty) {
    const lost = `${String(missing.size)} transactions of ${at} are no longer in its logs: ${missing.toString()}`;
    if (!discardUnsaved) throw new KlusterError('transactions_not_saved', lost);
    await context.note(`${lost}; they are lost, because discard_unsaved is 1`);
  }
  await report(context, at, saved);
  return { errant: (errant ?? GtidSet.parse(saved.gtids)).toString(), files: [...saved.files], variables };
}

/** Whether the node could acknowledge without a rebuild. */
function canAcknowledge(now: ShardNow, own: TakenOut | null, { purged }: PrimaryNow): boolean {
  if (own === null || own.source === null || !sameAddress(own.source, now.primary)) return false;
  return GtidSet.parse(purged).subtract(own.gtids).isEmpty;
}

interface TakenOut {
  /** Its last source. */
  readonly source: HostPort | null;
  /** All executed and received transactions. */
  readonly gtids: GtidSet;
  readonly variables: Record<string, string>;
}

/** Stops the node's receiver and reads its state; null if its server does not answer. */
async function takeOut(now: ShardNow, node: NodePlace, signal: AbortSignal): Promise<TakenOut | null> {
  return answerOf(signal, () =>
    now.access.mysql(node, signal, async (session) => {
      const channel = await readChannel(session);
      if (now.cluster.haMode === 'mgr') {
        if ((await ownGroupState(session)) !== 'OFFLINE') await leaveGroup(session);
      } else if (channel !== null) {
        await stopChannel(session);
      }
      return {
        source: channel?.source ?? null,
        gtids: await transactionsOf(session),
        variables: await variablesOf(session),
      };
    }),
  );
}

async function report(context: StepContext<Services>, at: string, saved: SavedTransactions): Promise<void> {
  if (saved.files.length > 0) {
    await context.note(
      `${at} had transactions that the primary lacks (${saved.gtids}); they are saved on its machine in ${saved.files.join(', ')}`,
    );
  }
  if (saved.torn !== null)
    await context.note(`${at}: the end of a binary log could not be read: ${errorText(saved.torn)}`);
}
