import type { NodeAccess } from '../../catalog/node-access.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, isClosed, type HostPort } from '../../../base/core/model.ts';
import { until } from '../../../base/core/timing.ts';
import {
  followSource,
  readChannel,
  startChannel,
  type ReplicationAccount,
} from '../../../base/engines/mysql/replication/channel.ts';
import {
  bootstrapGroup,
  encryptedGroup,
  groupMembers,
  joinGroup,
  ownGroupState,
  prepareMember,
  type GroupMemberState,
} from '../../../base/engines/mysql/replication/group.ts';
import { makePrimary, type Openness } from '../../../base/engines/mysql/replication/read-only.ts';
import { readSemiSync, requireAcknowledgements } from '../../../base/engines/mysql/replication/semi-sync.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';

export interface ShardMember extends HostPort {
  readonly groupReplicationPort: number;
}

/** A new shard: its servers run, are empty and read-only, and have never replicated. */
export interface FreshShard {
  readonly name: string;
  /** The first member becomes the primary. */
  readonly members: readonly [ShardMember, ...ShardMember[]];
  readonly access: NodeAccess;
  readonly replication: ReplicationAccount;
}

const joinWaitMs = 60_000;

/** Starts the replication and opens the first node for writes. Can be repeated. */
export async function startReplication(
  shard: FreshShard,
  cluster: Openness & { readonly fullsyncLevel: number },
  signal: AbortSignal,
): Promise<void> {
  switch (cluster.haMode) {
    case 'no_rep':
      return openFirstNode(shard, cluster, signal);
    case 'rbr':
      return startSemiSyncShard(shard, cluster, signal);
    case 'mgr':
      await startGroupShard(shard, signal);
      // The group has opened its primary for everybody.
      if (isClosed(cluster)) await openFirstNode(shard, cluster, signal);
  }
}

async function openFirstNode(shard: FreshShard, cluster: Openness, signal: AbortSignal): Promise<void> {
  await shard.access.mysql(shard.members[0], signal, (session) => makePrimary(session, cluster));
}

/**
 * For rbr: makes the replicas follow the first node. The first node is opened for writes when as many
 * replicas are connected as a commit needs acknowledgements. Semi-sync is on before the first write.
 */
async function startSemiSyncShard(
  shard: FreshShard,
  cluster: Openness & { readonly fullsyncLevel: number },
  signal: AbortSignal,
): Promise<void> {
  const [primary, ...replicas] = shard.members;
  await shard.access.mysql(primary, signal, (session) =>
    requireAcknowledgements(session, cluster.fullsyncLevel),
  );
  await Promise.all(
    replicas.map((replica) =>
      shard.access.mysql(replica, signal, async (session) => {
        const channel = await readChannel(session);
        if (channel === null) await followSource(session, primary, shard.replication);
        else if (!channel.receiverRunning || !channel.applierRunning) await startChannel(session);
      }),
    ),
  );
  await shard.access.mysql(primary, signal, async (session) => {
    await until(
      signal,
      joinWaitMs,
      `replicas of ${shard.name} connected to ${colonAddress(primary)}`,
      async () => {
        const { clients } = await readSemiSync(session);
        return clients >= replicas.length ? true : `${String(clients)} of ${String(replicas.length)}`;
      },
    );
    await makePrimary(session, cluster);
  });
}

type GroupEntry = 'runs' | 'founds' | 'joins';

const isIn = (state: GroupMemberState): boolean => state === 'ONLINE' || state === 'RECOVERING';

/**
 * How each member enters the group; the first one bootstraps it. If that member was restarted and others are
 * already in the group, it joins them: a second bootstrap would create a second group.
 */
export function groupEntries(
  founder: GroupMemberState,
  others: readonly GroupMemberState[],
): readonly [GroupEntry, ...GroupEntry[]] {
  const entry = (state: GroupMemberState): GroupEntry => (isIn(state) ? 'runs' : 'joins');
  const founds = !isIn(founder) && !others.some(isIn);
  return [founds ? 'founds' : entry(founder), ...others.map(entry)];
}

function groupStateOf(shard: FreshShard, member: ShardMember, signal: AbortSignal) {
  return shard.access.mysql(member, signal, ownGroupState);
}

/** For mgr: the first node bootstraps the group and the others join. Existing members are left alone. */
async function startGroupShard(shard: FreshShard, signal: AbortSignal): Promise<void> {
  const seeds = shard.members.map(({ hostaddr, groupReplicationPort }) => ({
    hostaddr,
    port: groupReplicationPort,
  }));
  const settings = { seeds, recovery: shard.replication, sslMode: encryptedGroup };
  const [founder, ...others] = shard.members;
  const [founderState, ...states] = await Promise.all([
    groupStateOf(shard, founder, signal),
    ...others.map((member) => groupStateOf(shard, member, signal)),
  ]);
  const [first, ...rest] = groupEntries(founderState, states);
  const enter = async (member: ShardMember, entry: GroupEntry | undefined): Promise<void> => {
    if (entry === undefined || entry === 'runs') return;
    const begin = async (session: SqlSession): Promise<void> => {
      await prepareMember(session, settings);
      await (entry === 'founds' ? bootstrapGroup(session) : joinGroup(session));
    };
    await shard.access.mysql(member, signal, begin, { statementTimeoutMs: joinWaitMs });
  };
  await enter(founder, first);
  await Promise.all(others.map((member, index) => enter(member, rest[index])));
  await shard.access.mysql(founder, signal, (session) =>
    until(signal, joinWaitMs, `members of ${shard.name} online`, async () => {
      const members = await groupMembers(session);
      if (members.some((member) => member.state === 'ERROR')) {
        throw new KlusterError('engine_sql', `${shard.name}: a member of the group is in state ERROR`);
      }
      const online = members.filter((member) => member.state === 'ONLINE').length;
      return online === shard.members.length ? true : `${String(online)} of ${String(shard.members.length)}`;
    }),
  );
}
