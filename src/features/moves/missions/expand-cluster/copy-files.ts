import Type from 'typebox';
import Value, { Check } from 'typebox/value';
import { isInUse, underscoreAddress } from '../../../../base/core/model.ts';
import { executedGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import { filesOfTables, holdStill } from '../../../../base/engines/mysql/table-copies.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { chooseSource } from '../../../../control/missions/nodes/clone-source.ts';
import { fileOf, keyAt, onceAt, requireGtids } from './define-copies.ts';
import { shardsOf, type Move } from './move.ts';
import type { Copied } from './prepared.ts';

const deadlineMs = 24 * 3_600_000;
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
export async function copyFiles(context: Context, move: Move): Promise<Copied> {
  const { services, signal } = context;
  const { prepared } = move;
  const { source, target } = await shardsOf(context, move);
  const written = await source.access.mysql(source.primary, signal, executedGtids);
  const wish = { except: [], allowPrimary: source.cluster.haMode === 'no_rep', maximumDelay };
  const from = await chooseSource(source, wish, signal);
  const lags = new Map<number, number>();
  const total = prepared.tables.reduce((sum, { bytes }) => sum + bytes, 0);
  return source.access.mysql(from, signal, async (session) => {
    await requireGtids(session, from, written, followSeconds);
    const files = await filesOfTables(session, move.tables);
    const release = await holdStill(session, move.tables);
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
    const pass = services.agents.of(from).permitTableFiles(from.instanceId, deadlineMs);
    const taken = await Promise.all(
      target.nodes.filter(isInUse).map((node) =>
        onceAt(context, node, {
          kind,
          request: {
            instanceId: node.instanceId,
            sealedPass: services.agents.of(node).seal('table-pass', JSON.stringify(pass)),
            ...request,
          },
          // All nodes copy the same files at about the same speed, so one of them is enough for the
          // progress.
          onProgress({ doing, done, facts }) {
            lags.set(node.id, Check(Slowness, facts) ? facts.lagMs : 0);
            context.work({ doing, done, total, lagMs: Math.max(...lags.values()) });
          },
        }),
      ),
    );
    // Fails if the server has released the tables in the meantime; the copy is not consistent then.
    await release();
    const bytes = taken.reduce((sum: number, one) => sum + Value.Parse(Taken, one).bytes, 0);
    return { bytes, gtids, from: underscoreAddress(from) };
  });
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
