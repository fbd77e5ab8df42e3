import Type from 'typebox';
import Value, { Check } from 'typebox/value';
import { isInUse, underscoreAddress, colonAddress, type StorageNode } from '../../../../base/core/model.ts';
import { executedGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import { filesOfTables, holdStill } from '../../../../base/engines/mysql/table-copies.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { chooseSource } from '../../../../control/missions/nodes/clone-source.ts';
import { awaitReplicas } from './await-replicas.ts';
import { prepareReceivers, fileOf, keyAt, onceAt, requireGtids } from './define-copies.ts';
import { sharingBeforeImage, shardsOf, type Move } from './move.ts';
import type { Copied } from './prepared.ts';
import { whileWatching } from '../../../../base/core/abort.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { bytesOf } from './way.ts';
import { untilAlone } from '../../../../control/missions/shared-locks.ts';
import { sleep } from '../../../../base/core/timing.ts';

const shortestPassMs = 24 * 3_600_000;
/** The permission to read the files lasts for a copy at this speed, which is half of the lowest limit. */
const slowestBytesPerMs = 500;
const lookMs = 5000;
const answerMs = 600_000;
const kind = 'take-tables';
const followSeconds = 60;
const maximumDelay = 60;
const Taken = Type.Object({ bytes: Type.Integer() });
/** Agents of earlier versions do not report it. */
const Slowness = Type.Object({ lagMs: Type.Number() });

/**
 * Locks the tables on a replica while the nodes of the new shard copy their files. If somebody writes to the
 * tables meanwhile, the applier of the replica waits, but the replica still receives and acknowledges.
 */
export async function copyFiles(context: Context, move: Move): Promise<CopiedFiles> {
  await awaitStoppedNodes(context, move);
  await prepareReceivers(context, move);
  const share = (): void => void context.share(sharingBeforeImage(move.prepared));
  try {
    // The locks would hold up a running clone of the replica. Later clones avoid it.
    await untilAlone(context);
    return await lockAndCopy(context, move, share);
  } finally {
    share();
  }
}

type CopiedFiles = Copied & { readonly receivers: Receivers };

const isStopped = ({ status }: StorageNode): boolean => status === 'manual_stop';

/** A node without the files could not execute their import, and would need a rebuild. */
async function awaitStoppedNodes(context: Context, move: Move): Promise<void> {
  for (let noted: number | undefined; ; await sleep(lookMs, context.signal)) {
    const node = (await shardsOf(context, move)).target.nodes.find(isStopped);
    if (node === undefined) return;
    if (node.id !== noted)
      await context.note(`${colonAddress(node)} is stopped, and needs the files: start it, or delete it`);
    noted = node.id;
  }
}

async function lockAndCopy(context: Context, move: Move, onLocked: () => void): Promise<CopiedFiles> {
  const { services, signal } = context;
  const { prepared } = move;
  const { source, target } = await shardsOf(context, move);
  // Asked again, now that no repair runs. These nodes get no files, and their rebuild lets the copy begin again.
  const stuck = await awaitReplicas(context, target);
  const written = await source.access.mysql(source.primary, signal, executedGtids);
  const wish = { except: [], allowPrimary: source.cluster.haMode === 'no_rep', maximumDelay };
  const from = await chooseSource(source, wish, signal);
  const inUse = target.nodes.filter(isInUse);
  const receivers = new Set(await Promise.all(inUse.map((node) => dataOf(context, node))));
  const nodes = inUse.filter((node) => !stuck.some(({ id }) => id === node.id));
  const seen = new Map<number, { readonly done: number; readonly lagMs: number }>();
  const total = bytesOf(move.tables);
  return source.access.mysql(from, signal, async (session) => {
    await requireGtids(session, from, written, followSeconds);
    const files = await filesOfTables(session, move.tables);
    const release = await holdStill(session, move.tables);
    onLocked();
    const gtids = await executedGtids(session);
    const request = {
      from: { hostaddr: from.hostaddr, agentPort: from.agentPort, instanceId: from.instanceId },
      files: move.tables.flatMap(({ copy }, index) =>
        (['ibd', 'cfg'] as const).map((ending) => ({
          from: (files[index] ?? '').replace(/ibd$/, ending),
          to: fileOf(copy, ending),
        })),
      ),
      bytesPerSecond: prepared.bytesPerSecond,
    };
    const pass = services.agents
      .of(from)
      .permitTableFiles(from.instanceId, shortestPassMs + Math.ceil(total / slowestBytesPerMs));
    const look = async (watching: AbortSignal): Promise<void> => {
      // The server would end an idle session after eight hours, and with it the locks.
      await session.query('DO 1', { timeoutMs: answerMs });
      await requireReceivers({ ...context, signal: watching }, move, receivers).catch((error: unknown) => {
        // A long copy must survive a restart of an agent or of the metadata server.
        if (error instanceof NewReceiver) throw error;
      });
    };
    const take = (working: AbortSignal) =>
      Promise.all(
        nodes.map((node) =>
          onceAt({ ...context, signal: working }, node, {
            kind,
            request: {
              instanceId: node.instanceId,
              sealedPass: services.agents.of(node).seal('table-pass', JSON.stringify(pass)),
              ...request,
            },
            onProgress({ doing, done, facts }) {
              seen.set(node.id, { done, lagMs: Check(Slowness, facts) ? facts.lagMs : 0 });
              const all = [...seen.values()];
              const lagMs = Math.max(...all.map((one) => one.lagMs));
              context.work({ doing, done: Math.min(...all.map((one) => one.done)), total, lagMs });
            },
          }),
        ),
      );
    const taken = await whileWatching({ signal, everyMs: lookMs, look }, take).catch(
      async (error: unknown) => {
        // The next attempt may be hours away, and ends what cannot be ended now.
        if (!signal.aborted) await Promise.allSettled([endCopyOfFiles(context, move)]);
        throw error;
      },
    );
    // Fails if the server has released the tables in the meantime; the copy is not consistent then.
    await release();
    const bytes = taken.reduce((sum: number, one) => sum + Value.Parse(Taken, one).bytes, 0);
    return { bytes, gtids, from: underscoreAddress(from), receivers };
  });
}

/** The nodes that have got the files: see `dataOf`. */
type Receivers = ReadonlySet<string>;

class NewReceiver extends KlusterError {}

/** Differs after a rebuild, and after a restart, which may set the files aside (`hide-copies.ts`). */
async function dataOf({ services, signal }: Context, node: StorageNode): Promise<string> {
  const { pid, remadeBy } = await services.agents.of(node).instance(node.instanceId, { signal });
  return [node.id, pid, remadeBy].join();
}

/** @throws KlusterError metadata (temporary) if a node of the new shard may lack the files */
export async function requireReceivers(context: Context, move: Move, receivers: Receivers): Promise<void> {
  const { target } = await shardsOf(context, move);
  for (const node of target.nodes)
    if (isStopped(node) || (isInUse(node) && !receivers.has(await dataOf(context, node))))
      throw new NewReceiver(
        'metadata',
        `${colonAddress(node)} was added, rebuilt, stopped or restarted while the files were copied`,
      );
}

/** Ends copies that still run, because the agents delete the files only after them. */
export async function endCopyOfFiles(context: Context, move: Move): Promise<void> {
  const { services, signal } = context;
  const { target } = await shardsOf(context, move);
  await Promise.all(
    target.nodes
      .filter(isInUse)
      .map((node) => services.agents.of(node).removeOperation(keyAt(context, node, kind), { signal })),
  );
}
