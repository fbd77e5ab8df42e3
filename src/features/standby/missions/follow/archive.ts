import Value from 'typebox/value';
import { archivesOf } from '../../../backups/catalog/archives.ts';
import { sealPlace } from '../../../backups/missions/backup/place.ts';
import { withDeadline } from '../../../../base/core/abort.ts';
import { errorText } from '../../../../base/core/errors/kluster-error.ts';
import type { StorageNode } from '../../../../base/core/model.ts';
import {
  openArchive,
  PortionAnswer,
  readArchive,
  readArchiveKind,
  type ArchiveFailure,
} from '../../core/follow/archive-calls.ts';
import { definePeerHandler, type CallScope } from '../pair/peer-handler.ts';

/** In ms. Less than the calls have, because the follower must tell a silent agent from a cut link. */
const agentMs = 30_000;

const keyOf = (shard: number): string => `standby-archive-${String(shard)}`;

/** Replicas first, as for storing the logs. The secret of a pair opens no shard of another cluster. */
async function readersOf({ services, side, signal }: CallScope, shard: number): Promise<StorageNode[]> {
  if (side.role !== 'primary') return [];
  const nodes = await services.catalog.readStorageNodes({ clusterId: side.cluster }, signal);
  const rank = ({ memberState }: StorageNode): number => (memberState === 'replica' ? 0 : 1);
  return nodes
    .filter(({ shardId, hostaddr }) => shardId === shard && services.liveness.isOnline(hostaddr))
    .toSorted((one, other) => rank(one) - rank(other) || one.id - other.id);
}

const noReader: ArchiveFailure = { failure: 'unreadable', reason: 'no machine of the shard can read it' };

/** The details name the backup storage, so they stay at this site. */
function reported({ services, side }: CallScope, shard: number, found: ArchiveFailure): ArchiveFailure {
  services.logger.warn(
    { cluster: side.cluster, shard, reason: found.reason },
    'the standby does not get archived binary logs',
  );
  const what = found.failure === 'incomplete' ? 'it has a gap or a damaged file' : 'it cannot be read';
  return { failure: found.failure, reason: `${what} (see the log of the primary cluster's manager)` };
}

async function askAgent<Answer extends object>(
  scope: CallScope,
  shard: number,
  ask: (signal: AbortSignal) => Promise<Answer>,
): Promise<Answer | ArchiveFailure> {
  try {
    return await withDeadline(agentMs, scope.signal, ask);
  } catch (error) {
    scope.signal.throwIfAborted();
    return reported(scope, shard, { failure: 'unreadable', reason: errorText(error) });
  }
}

export const openArchiveHandler = definePeerHandler(openArchive, async (scope, request) => {
  const { services } = scope;
  const { shard, attempt, reading, known, wanted } = request;
  const nodes = await readersOf(scope, shard);
  const node = nodes[attempt % nodes.length];
  if (node === undefined) return noReader;
  const archives = await services.catalog.database.read((sql) => archivesOf(services, sql), scope.signal);
  const archive = archives.find((one) => one.shard === node.shardId);
  if (archive === undefined) return { failure: 'absent' as const, reason: 'the cluster has no backups' };
  return askAgent(scope, shard, async (signal) => {
    const agent = services.agents.of(node);
    const place = sealPlace(agent, { ...archive, address: archive.storage.address });
    const operation = { kind: readArchiveKind, request: { reading, known, wanted, place } };
    await agent.removeOperation(keyOf(shard), { signal });
    await agent.beginOperation(keyOf(shard), operation, { signal });
    return { node: node.id };
  });
});

export const readArchiveHandler = definePeerHandler(readArchive, async (scope, request) => {
  const { shard, reading, portion } = request;
  const node = (await readersOf(scope, shard)).find(({ id }) => id === request.node);
  if (node === undefined) return noReader;
  return askAgent(scope, shard, async (signal): Promise<PortionAnswer> => {
    const agent = scope.services.agents.of(node);
    const told = await agent.tellOperation(keyOf(shard), { reading, portion }, { signal });
    if (Value.Check(PortionAnswer, told)) return 'failure' in told ? reported(scope, shard, told) : told;
    // It does not listen yet, or not any more.
    const { state, error } = await agent.operation(keyOf(shard), { signal, waitMs: 100 });
    if (state === 'running') return { isPending: true };
    return reported(scope, shard, {
      failure: 'unreadable',
      reason: error?.message ?? 'nobody has asked for long',
    });
  });
});
