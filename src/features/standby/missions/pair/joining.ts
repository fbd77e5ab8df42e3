import Type, { type Static } from 'typebox';
import { clustersWithExtensionBefore } from '../../../../control/catalog/logs/extension-versions.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId, type ClusterId } from '../../../../base/core/ids.ts';
import { completenessRule } from '../../../../control/missions/clusters/in-the-making.ts';
import { remotePeer } from '../../client/remote-peer.ts';
import {
  ChannelKey,
  definePeerCall,
  type PeerAccess,
  type PeerCall,
} from '../../../../base/core/pairs/peer.ts';
import { ClusterView, mirrored, SideView } from '../../../../base/core/pairs/side.ts';
import { clusterText } from '../../../../base/core/pairs/suitability.ts';
import { greet } from './greeting.ts';
import { requireNoUnawareJob } from './other-jobs.ts';
import { findSide, keysOf, sideNow, writeSides, type Scope } from './sides.ts';
import { clusterView, sideView } from './views.ts';

// The two calls that an invitation opens. Within one installation the job calls their functions itself.

const firstExtension = '1.8';

/** @throws KlusterError why the cluster cannot enter a pair now, in either role */
export async function freeCluster(scope: Scope, id: ClusterId): Promise<ClusterView> {
  const { services, signal } = scope;
  const view = await clusterView(scope, id);
  const side = await findSide(scope, id);
  if (side !== undefined) {
    throw new KlusterError(
      'cluster_in_pair',
      `${clusterText(view)} is in a pair with ${clusterText(side.peer)} already, as its ${side.role} cluster`,
    );
  }
  await services.catalog.database.read(async (sql) => {
    const rule = await completenessRule(sql, view.clusterName);
    if (rule !== undefined) throw new KlusterError('pair_wrong_state', `${clusterText(view)} ${rule}`);
    if (!(await clustersWithExtensionBefore(sql, firstExtension)).has(id)) return;
    throw new KlusterError(
      'version_mismatch',
      `a compute node of ${clusterText(view)} runs an extension that knows no pairs: update Kluster on its machine, and restart the node`,
    );
  }, signal);
  await requireNoUnawareJob(scope, id);
  return view;
}

const JoinRequest = Type.Object({
  pair: Type.String({ pattern: '^[0-9a-f]{16}$' }),
  secret: Type.String({ minLength: 32 }),
  /** For connections to the managers of the standby. */
  channel: ChannelKey,
  standby: SideView,
});
type JoinRequest = Static<typeof JoinRequest>;

/** The key of the invitation has gone through the hands of people, so the pair gets another one. */
const JoinAnswer = Type.Object({
  channel: ChannelKey,
  primary: SideView,
  /** Why the primary cannot call the standby; null if it can. */
  problem: Type.Union([Type.String(), Type.Null()]),
});
type JoinAnswer = Static<typeof JoinAnswer>;

async function acceptStandby(
  scope: Scope,
  cluster: ClusterId,
  { pair, secret, channel, standby }: JoinRequest,
  isLocal: boolean,
): Promise<JoinAnswer> {
  const isRepeated =
    (await findSide(scope, cluster))?.pair === pair && (await keysOf(scope, cluster)).secret === secret;
  if (!isRepeated) {
    await freeCluster(scope, cluster);
    const { term, delaySeconds, lagLimitSeconds } = standby;
    await writeSides(scope, (sides, sql) =>
      sides.add(sql, {
        cluster,
        pair,
        role: 'primary',
        term,
        state: 'creating',
        delaySeconds,
        lagLimitSeconds,
        shards: mirrored(standby.shardPairs),
        isLocal,
        peer: standby,
        keys: { secret, channel, choosesSecrets: false },
      }),
    );
  }
  const side = await sideNow(scope, cluster);
  const problem = await greet(scope, side).then(() => null, errorText);
  return {
    channel: scope.services.catalog.sides.newChannelKey(),
    primary: await sideView(scope, side),
    problem,
  };
}

const describe = definePeerCall({
  name: 'describe',
  change: null,
  request: Type.Null(),
  answer: ClusterView,
  deadlineMs: 15_000,
});
const join = definePeerCall({
  name: 'join',
  change: 'accept an invitation for a standby',
  request: JoinRequest,
  answer: JoinAnswer,
  deadlineMs: 15_000,
});

export interface InvitedHandler {
  readonly call: PeerCall;
  answer(scope: Scope, cluster: ClusterId, request: unknown): Promise<unknown>;
}

export const invitedHandlers: readonly InvitedHandler[] = [
  { call: describe, answer: freeCluster },
  {
    call: join,
    answer: (scope, cluster, request: JoinRequest) => acceptStandby(scope, cluster, request, false),
  },
];

/** The cluster that a standby wants to follow. */
export interface WantedPrimary {
  readonly isLocal: boolean;
  describe(): Promise<ClusterView>;
  join(request: JoinRequest): Promise<JoinAnswer>;
}

export const localPrimary = (scope: Scope, cluster: number): WantedPrimary => ({
  isLocal: true,
  describe: () => freeCluster(scope, clusterId(cluster)),
  join: (request) => acceptStandby(scope, clusterId(cluster), request, true),
});

export const invitingPrimary = ({ signal }: Scope, invitation: PeerAccess): WantedPrimary => ({
  isLocal: false,
  describe: () => remotePeer(invitation).call(describe, null, signal),
  join: (request) => remotePeer(invitation).call(join, request, signal),
});
