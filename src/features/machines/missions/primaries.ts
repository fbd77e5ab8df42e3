import Type from 'typebox';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { metadataShardId, shardId } from '../../../base/core/ids.ts';
import type { JsonObject } from '../../../base/core/json.ts';
import { underscoreAddress, type StorageNode } from '../../../base/core/model.ts';
import { serial, type PlanNode, type Step } from '../../../control/jobs/plan.ts';
import type { Liveness, Services } from '../../../control/jobs/services.ts';
import { runJobIfNeeded, type Child } from '../../../control/missions/child-job.ts';
import type { Context } from '../../../control/missions/clusters/orders.ts';
import { faultAmong } from '../../../control/missions/restarts/storage-node.ts';
import { balancedPrimaries } from '../core/primaries.ts';
import { primaryOf, shardName, type Fleet, type FleetShard } from '../queries/fleet.ts';
import { parentStep } from './steps.ts';

export const primaryMove = Type.Object({
  shardId: Type.Integer(),
  name: Type.String(),
  /** Addresses of machines. */
  from: Type.String(),
  to: Type.String(),
});

type PrimaryMove = Type.Static<typeof primaryMove>;

/**
 * The switchovers that give all machines about equally many primaries.
 * @param mayMove whether the primary of a shard may move
 * @param leaving a machine that must keep none
 */
export function primaryMoves(
  liveness: Pick<Liveness, 'isSilent'>,
  { shards, machines }: Fleet,
  mayMove: (shard: FleetShard) => boolean,
  leaving?: string,
): PrimaryMove[] {
  const absent = new Set(
    machines.filter(({ absence }) => absence !== undefined).map(({ hostaddr }) => hostaddr),
  );
  const isPossible = ({ hostaddr, status }: StorageNode): boolean =>
    status === 'active' && hostaddr !== leaving && !absent.has(hostaddr) && !liveness.isSilent(hostaddr);
  const led = shards.flatMap((one) => {
    const present = primaryOf(one)?.hostaddr;
    const possible = mayMove(one) ? one.nodes.filter(isPossible).map(({ hostaddr }) => hostaddr) : [];
    return present === undefined ? [] : [{ one, present, possible }];
  });
  const chosen = balancedPrimaries(led);
  return led.flatMap(({ one, present: from }, index) => {
    const to = chosen[index] ?? from;
    return to === from ? [] : [{ shardId: one.shard.id, name: shardName(one), from, to }];
  });
}

/** The switchover to the planned node, and the one that follows if that is refused. */
export function switchChildren(
  { jobId }: Context,
  move: Pick<PrimaryMove, 'shardId'>,
): readonly [Child, Child] {
  const child = (name: string): Child => ({
    jobType: 'manual_switch',
    key: `job${String(jobId)}:${name}:${String(move.shardId)}`,
  });
  return [child('planned_switch'), child('other_switch')];
}

/** What happens if no node on the planned machine can take over: one on any other machine does, or none. */
type Fallback = 'anywhere' | 'only there';

/** Moves the primary of a shard, if it is still on the machine `from`. */
export async function movePrimary(
  context: Context,
  move: Omit<PrimaryMove, 'name'>,
  fallback: Fallback,
): Promise<void> {
  const [planned, other] = switchChildren(context, move);
  try {
    await runJobIfNeeded(context, planned, () => switchParas(context, move, move.to));
  } catch (error) {
    if (fallback !== 'anywhere' || !(error instanceof KlusterError) || context.signal.aborted) throw error;
    await runJobIfNeeded(context, other, () => switchParas(context, move, null));
  }
}

/** @param to null: the switchover takes the least delayed replica */
async function switchParas(
  { services, signal }: Context,
  move: Omit<PrimaryMove, 'name'>,
  to: string | null,
): Promise<JsonObject | null> {
  const record = await services.catalog.shardRecords.find(shardId(move.shardId), signal);
  const primary = record && primaryOf(record);
  if (record === undefined || primary?.hostaddr !== move.from) return null;
  const paras = {
    cluster_id: String(record.cluster.id),
    shard_id: String(move.shardId),
    master_hostaddr: underscoreAddress(primary),
  };
  if (to === null) return paras;
  let fault: string | null = `it has no node on ${to}`;
  for (const node of record.nodes.filter(({ hostaddr }) => hostaddr === to)) {
    fault = await faultAmong({ ...record, primary }, [node], signal);
    if (fault === null) return { ...paras, assign_hostaddr: underscoreAddress(node) };
  }
  throw new KlusterError(
    'switchover_refused',
    `the primary of ${shardName(record)} cannot move to ${to}: ${fault}`,
  );
}

export const moveStep = (move: PrimaryMove, fallback: Fallback): Step<Services> =>
  parentStep({
    key: `shard_${String(move.shardId)}`,
    title: `move the primary of ${move.name} to ${move.to}`,
    children: (context) => switchChildren(context, move),
    run: (context) => movePrimary(context, move, fallback),
  });

/**
 * A switchover records its new primary while writes wait. So none runs beside that of the metadata, or in the moments after it,
 * when connections to the catalog are made anew.
 */
export function oneByOne(
  title: string,
  moves: readonly PrimaryMove[],
  stepOf: (move: PrimaryMove) => Step<Services>,
): readonly PlanNode<Services>[] {
  const isLast = (move: PrimaryMove): number => Number(move.shardId === metadataShardId);
  const ordered = moves.toSorted((one, other) => isLast(one) - isLast(other));
  return moves.length === 0
    ? []
    : [
        serial(
          'primaries',
          title,
          ordered.map((move) => stepOf(move)),
        ),
      ];
}
