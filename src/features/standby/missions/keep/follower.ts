import Type from 'typebox';
import { runOnce } from '../../../../base/client/agent-operation.ts';
import { withDeadline } from '../../../../base/core/abort.ts';
import type { OperationView } from '../../../../base/core/agent-protocol.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../../base/core/ids.ts';
import type { AgentPlace } from '../../../../base/core/model.ts';
import { isStaleEpoch } from '../../../../control/jobs/environment.ts';
import { KeyedMutex } from '../../../../control/jobs/keyed-mutex.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import { followers, type FollowerPlace } from '../../catalog/followers.ts';
import {
  dropSpoolKind,
  followKind,
  type FollowerFacts,
  type FollowerMessage,
  type FollowRequest,
  type Orders,
} from '../../core/follow/protocol.ts';
import { defineSideNote, type Side } from '../../../../base/core/pairs/side.ts';
import { shutOutFollowers } from '../../engines/mysql/position.ts';
import { startPosition } from '../definitions/metadata-log.ts';
import { markShards } from '../definitions/shard-use.ts';
import { orderFollower } from '../follow/order-follower.ts';
import { wantedFollower, type WantedFollower } from './follower-request.ts';
import { peekSides, readNote, sideNow, writeSides, type Scope } from '../pair/sides.ts';

// One operation of one agent keeps a standby up to date. The catalog says where it is before it starts, so none is unknown.

/** The turn of the newest operation. */
const turnNote = defineSideNote('follower-turn', Type.Integer());

const removalMs = 15_000;
/** In ms; the spool stays behind when a follower moves, so the restart of an agent must not move it. */
const silenceMs = 5000;
const fullSpoolSilenceMs = 120_000;
/** In ms; a peer or a spool that is further behind counts as silent, or as full. */
const behindMs = 10_000;

const turns = new KeyedMutex();

/** Nobody else in this manager starts, orders or ends the follower meanwhile. */
export async function aloneWithFollower<T>(
  scope: Scope,
  cluster: ClusterId,
  work: (side: Side) => Promise<T>,
): Promise<T> {
  const { pair } = await sideNow(scope, cluster);
  return turns.run(`${pair} ${String(cluster)}`, async () => work(await sideNow(scope, cluster)));
}

const keyOf = ({ spool, turn }: FollowerPlace): string => `follow-${spool}-${String(turn)}`;

const presentPlace = (scope: Scope, cluster: ClusterId): Promise<FollowerPlace | undefined> =>
  peekSides(scope, (_, sql) => followers.present(sql, cluster));

/** By spool: since when this manager finds its machine silent. */
const silences = new Map<string, number>();

/** Whether a follower on a silent machine is given up. Without the peer, only its spool has the last changes. */
function isGivenUp(side: Side, { spool }: FollowerPlace, { goal }: Orders): boolean {
  const { following, peerSeenAt, delaySeconds, isStopped } = side;
  const since = silences.get(spool) ?? performance.now();
  silences.set(spool, since);
  if (goal !== 'arrived' && Date.now() - peerSeenAt.getTime() > behindMs) return false;
  const waitingMs = (following?.receivedUntil ?? 0) - (following?.appliedUntil ?? 0);
  const isFull = goal !== 'all' && (delaySeconds > 0 || isStopped || waitingMs > behindMs);
  return performance.now() - since > (isFull ? fullSpoolSilenceMs : silenceMs);
}

/** Undefined if the agent does not know the operation. */
function viewOf({ services, signal }: Scope, place: FollowerPlace): Promise<OperationView | undefined> {
  return services.agents
    .of(place)
    .operation(keyOf(place), { signal })
    .catch((error: unknown) => {
      if (error instanceof KlusterError && error.kind === 'operation_not_found') return undefined;
      throw error;
    });
}

async function isDeleted(
  { services: { catalog }, signal }: Scope,
  { hostaddr }: AgentPlace,
): Promise<boolean> {
  const machines = await catalog.database.read((sql) => catalog.machines.list(sql), signal);
  return !machines.some((machine) => machine.hostaddr === hostaddr);
}

interface Start {
  readonly side: Side;
  readonly wanted: WantedFollower;
  readonly orders: Orders;
  /** The new operation continues with its spool. */
  readonly former?: FollowerPlace;
}

/** In turns, because a machine may have an agent of an earlier version. */
function nextMachine({ services }: Scope, { machines }: WantedFollower, turn: number): AgentPlace {
  const answering = machines.filter(({ hostaddr }) => !services.liveness.isSilent(hostaddr));
  const machine = answering[(turn - 1) % answering.length];
  if (machine !== undefined) return machine;
  throw new KlusterError(
    'agent_unreachable',
    'no agent on a machine with a storage node of the standby answers',
  );
}

async function start(scope: Scope, { side, wanted, orders, former }: Start): Promise<FollowerPlace> {
  const { services, signal } = scope;
  const { cluster, pair } = side;
  if (former !== undefined) await services.agents.of(former).removeOperation(keyOf(former), { signal });
  const turn = ((await readNote(scope, cluster, turnNote)) ?? 0) + 1;
  const where = former ?? { ...nextMachine(scope, wanted, turn), spool: [pair, cluster, turn].join('-') };
  const place = { ...where, cluster, turn, digest: wanted.digest, isRetired: false };
  const host = services.agents.of(place);
  const request: FollowRequest = {
    ...wanted.request,
    name: place.spool,
    turn,
    metadataStart: await startPosition(scope, cluster),
    sealedSecrets: host.seal('operation-passwords', JSON.stringify(wanted.secrets)),
    orders,
  };
  await writeSides(scope, async (sides, sql) => {
    await sides.setNote(sql, cluster, turnNote, turn);
    await followers.put(sql, place);
  });
  try {
    await host.beginOperation(keyOf(place), { kind: followKind, request }, { signal });
  } catch (error) {
    if (former === undefined && !signal.aborted) await retireFollower(scope, cluster);
    throw error;
  }
  return place;
}

/** @throws KlusterError why the last operation has failed; the next call finds a new one */
async function running(scope: Scope, order: Start): Promise<FollowerPlace> {
  const { side, wanted, orders } = order;
  const former = await presentPlace(scope, side.cluster);
  if (former === undefined) return start(scope, order);
  if (scope.services.liveness.isSilent(former.hostaddr)) {
    if (isGivenUp(side, former, orders)) return start(scope, order);
    throw new KlusterError(
      'agent_unreachable',
      `the agent on ${former.hostaddr}, where the follower runs, is silent`,
    );
  }
  silences.delete(former.spool);
  if (
    !wanted.machines.some(({ hostaddr }) => hostaddr === former.hostaddr) &&
    (await isDeleted(scope, former))
  )
    return start(scope, order);
  const view = await viewOf(scope, former);
  if (view?.state === 'running' && former.digest === wanted.digest) return former;
  const place = await start(scope, { ...order, former });
  if (view === undefined || view.error === null) return place;
  throw new KlusterError(
    'agent_refused',
    `the follower on ${former.hostaddr} has failed: ${view.error.message}`,
  );
}

/**
 * Gives orders to the follower of a side. It is started or replaced first, if it does not fit the catalog. Call it within
 * `aloneWithFollower`.
 * @returns null while it starts, or while all shards are being copied
 */
export async function runFollower(
  scope: Scope,
  side: Side,
  message: FollowerMessage,
): Promise<FollowerFacts | null> {
  const wanted = await wantedFollower(scope, side);
  if (wanted === null) return dismissFollower(scope, side.cluster).then(() => null);
  const place = await running(scope, { side, wanted, orders: message.orders });
  const operation = { host: scope.services.agents.of(place), key: keyOf(place) };
  const facts = await orderFollower(operation, message, scope.signal);
  // Here, because a cluster that opens needs the marks of the last facts.
  if (facts !== null) await markShards(scope, side, facts);
  return facts;
}

const retireFollower = (scope: Scope, cluster: ClusterId): Promise<void> =>
  writeSides(scope, (_, sql) => followers.retire(sql, cluster));

/** The watch removes the follower and its spool soon. */
export async function dismissFollower(scope: Scope, cluster: ClusterId): Promise<void> {
  if ((await presentPlace(scope, cluster)) !== undefined) await retireFollower(scope, cluster);
}

/** For a standby that opens: afterwards no follower changes it, not even one that was thought to be dead. */
export function endFollower(scope: Scope, cluster: ClusterId): Promise<void> {
  const { services, signal } = scope;
  return aloneWithFollower(scope, cluster, async ({ shards }) => {
    const shutOut = async ({ own }: Side['shards'][number]): Promise<void> => {
      const { access, primary } = await readShard(services, own, signal);
      await access.mysql(primary, signal, shutOutFollowers);
    };
    await Promise.all([
      retireFollower(scope, cluster),
      ...shards.filter(({ state }) => state === 'following').map(shutOut),
    ]);
  });
}

/** @returns false if the machine may still have something */
async function removeFromMachine(scope: Scope, place: FollowerPlace): Promise<boolean> {
  const { agents, liveness, logger } = scope.services;
  silences.delete(place.spool);
  if (liveness.isSilent(place.hostaddr)) return isDeleted(scope, place);
  try {
    await withDeadline(removalMs, scope.signal, async (signal) => {
      const host = agents.of(place);
      await host.removeOperation(keyOf(place), { signal });
      await runOnce(
        host,
        { name: dropSpoolKind, kind: dropSpoolKind, request: { name: place.spool } },
        signal,
      );
    });
    return true;
  } catch (error) {
    if (scope.signal.aborted || isStaleEpoch(error)) throw error;
    // An agent of an earlier version has refused the follower too.
    if (error instanceof KlusterError && error.kind === 'bad_request') return true;
    logger.warn({ spool: place.spool, reason: errorText(error) }, 'a former follower is removed later');
    return isDeleted(scope, place);
  }
}

/** Those of silent machines stay recorded until the machines are back or deleted. */
export async function removeRetiredFollowers(scope: Scope): Promise<boolean> {
  const retired = await peekSides(scope, (_, sql) => followers.retired(sql));
  for (const place of retired) {
    if (await removeFromMachine(scope, place))
      await writeSides(scope, (_, sql) => followers.remove(sql, place.spool));
  }
  return retired.length > 0;
}
