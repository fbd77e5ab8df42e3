import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../base/core/gtid-set.ts';
import { colonAddress, type HostPort, sameAddress } from '../../../base/core/model.ts';
import { sleep, until } from '../../../base/core/timing.ts';
import {
  dropForeignChannels,
  followQuietly,
  readChannel,
  startAcknowledging,
} from '../../../base/engines/mysql/replication/channel.ts';
import { executedGtids, purgedGtids } from '../../../base/engines/mysql/replication/gtid.ts';
import {
  groupMembers,
  groupSslMode,
  joinGroup,
  ownGroupState,
  prepareMember,
  setGroupAddresses,
} from '../../../base/engines/mysql/replication/group.ts';
import {
  receiveAgain,
  stoppedAtInterruptedBranch,
} from '../../../base/engines/mysql/replication/interrupted-branch.ts';
import {
  acknowledgesSource,
  commitEmptyTransaction,
  readSemiSync,
} from '../../../base/engines/mysql/replication/semi-sync.ts';
import { makeReadOnly } from '../../../base/engines/mysql/replication/read-only.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { groupPortOffset } from './node-specs.ts';
import { answerOf } from './held-by-others.ts';
import { readShard, type ShardNow } from './shard-now.ts';
import { trackApplier, trackCatchUp } from '../../../base/engines/mysql/replication/applier-progress.ts';
import { stalledMs } from '../../../base/core/progress.ts';

/** In ms, between checks of a source that sends nothing. */
const sourcePollMs = 1000;
const joinWaitMs = 600_000;
const acknowledgeWaitMs = 60_000;

type Context = Pick<StepContext<Services>, 'services' | 'signal'>;

/**
 * For rbr: makes a newly cloned node follow the primary. Returns when the node has everything that the
 * primary had at the start of the call. The node does not acknowledge yet, because a failover does not ask
 * it: transactions that only this node had would be lost. Can be repeated.
 * @throws KlusterError metadata (temporary) when the primary changes meanwhile; storage_install_failed when
 * the primary no longer has the logs that the node needs
 */
export async function followPrimary(
  { services, signal }: Context,
  now: ShardNow,
  target: HostPort,
): Promise<void> {
  const { primary, access, shard } = now;
  const wanted = GtidSet.parse(await now.access.mysql(primary, signal, executedGtids));
  await now.access.mysql(target, signal, async (session) => {
    await makeReadOnly(session);
    const channel = await readChannel(session);
    const isOurs =
      channel !== null &&
      sameAddress(channel.source, primary) &&
      (channel.receiverRunning || channel.applierRunning);
    if (isOurs) return;
    await dropForeignChannels(session);
    await followQuietly(session, primary, access.account('replication'));
  });
  const track = trackApplier(signal, wanted);
  const goal = `${colonAddress(target)} to catch up with the primary of ${shard.name}`;
  await now.access.mysql(target, signal, (session) =>
    until(signal, stalledMs, goal, async () => {
      await track(session);
      const missing = wanted.subtract(GtidSet.parse(await executedGtids(session)));
      if (missing.isEmpty) return true;
      const channel = await readChannel(session);
      if (stoppedAtInterruptedBranch(channel)) await receiveAgain(session);
      else if (channel !== null && channel.applierError !== null && !channel.applierRunning) {
        throw new KlusterError('storage_install_failed', `replication stopped: ${channel.applierError}`);
      }
      if (channel?.receiverRunning !== true) {
        await requireSource(services, now, { target, missing }, signal);
        await sleep(sourcePollMs, signal);
      }
      return `${String(missing.size)} transactions are missing`;
    }),
  );
}

/**
 * Checks a node that receives nothing: its source must still be the primary and have the missing
 * transactions.
 */
async function requireSource(
  services: Services,
  { primary, shard }: ShardNow,
  { target, missing }: { readonly target: HostPort; readonly missing: GtidSet },
  signal: AbortSignal,
): Promise<void> {
  const now = await readShard(services, shard.id, signal);
  if (now.primary.id !== primary.id) {
    throw new KlusterError(
      'metadata',
      `${colonAddress(now.primary)} has become the primary of ${shard.name} while ${colonAddress(target)} followed ${colonAddress(primary)}`,
    );
  }
  const purged = await answerOf(signal, () => now.access.mysql(primary, signal, purgedGtids));
  if (purged === null) return;
  const gone = GtidSet.parse(purged).subtract(GtidSet.parse(purged).subtract(missing));
  if (gone.isEmpty) return;
  throw new KlusterError(
    'storage_install_failed',
    `${colonAddress(target)} lacks transactions that are no longer in the logs of ${colonAddress(primary)}: ${gone.toString()}`,
  );
}

/** For rbr: lets the node acknowledge commits. The catalog must list it as a node of the shard before. */
export async function acknowledge(now: ShardNow, target: HostPort, signal: AbortSignal): Promise<void> {
  await now.access.mysql(target, signal, async (session) => {
    if (!(await acknowledgesSource(session))) await startAcknowledging(session);
    await until(signal, acknowledgeWaitMs, `${colonAddress(target)} to acknowledge`, async () =>
      (await acknowledgesSource(session)) ? true : 'its receiver is not connected as a semi-sync replica',
    );
  });
  await now.access.mysql(now.primary, signal, async (session) => {
    if ((await readSemiSync(session)).waiting > 0) await commitEmptyTransaction(session);
  });
}

/** @throws KlusterError metadata (temporary) while the primary is outside of its group, as after its restart */
async function requireGroup({ primary, access, shard }: ShardNow, signal: AbortSignal): Promise<void> {
  const state = await access.mysql(primary, signal, ownGroupState);
  if (state === 'ONLINE') return;
  throw new KlusterError(
    'metadata',
    `${colonAddress(primary)}, the primary of ${shard.name}, is ${state} in its group`,
  );
}

/**
 * For mgr: joins a newly cloned node to the primary's group. The other members must know its address, and
 * must have removed its former membership. Can be repeated.
 */
export async function joinShardGroup(now: ShardNow, target: HostPort, signal: AbortSignal): Promise<void> {
  const { primary, access, shard } = now;
  const members = [...now.nodes.filter((node) => !sameAddress(node, target)), target];
  const seeds = members.map(({ hostaddr, port }) => ({ hostaddr, port: port + groupPortOffset }));
  await requireGroup(now, signal);
  const sslMode = await now.access.mysql(primary, signal, groupSslMode);
  const online = await now.access.mysql(primary, signal, groupMembers);
  for (const member of online.filter(({ state }) => state === 'ONLINE')) {
    await now.access.mysql(member, signal, (session) => setGroupAddresses(session, seeds));
  }
  const join = async (session: SqlSession): Promise<void> => {
    const state = await ownGroupState(session);
    if (state === 'ONLINE' || state === 'RECOVERING') return;
    await until(
      signal,
      joinWaitMs,
      `the group of ${shard.name} to remove ${colonAddress(target)}`,
      async () => {
        const known = await now.access.mysql(primary, signal, groupMembers);
        return known.some((member) => sameAddress(member, target)) ? 'it is still listed' : true;
      },
    );
    await dropForeignChannels(session);
    await prepareMember(session, { seeds, recovery: access.account('replication'), sslMode });
    await joinGroup(session);
  };
  await now.access.mysql(target, signal, join, { statementTimeoutMs: joinWaitMs });
  const track = trackCatchUp(signal);
  await until(signal, joinWaitMs, `${colonAddress(target)} to be a member of ${shard.name}`, async () => {
    const state = await now.access.mysql(target, signal, async (session) => {
      await track(session, () => access.mysql(primary, signal, executedGtids));
      return ownGroupState(session);
    });
    if (state === 'ERROR' || state === 'OFFLINE') {
      throw new KlusterError('storage_install_failed', `${colonAddress(target)} is ${state} in its group`);
    }
    return state === 'ONLINE' ? true : state;
  });
}
