import { lookup } from 'node:dns/promises';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, type HostPort, sameAddress } from '../../../base/core/model.ts';
import { sleep } from '../../../base/core/timing.ts';
import { connectedReplicas } from '../../../base/engines/mysql/replication/channel.ts';
import { disconnectReaders } from '../../../base/engines/mysql/session/clients.ts';
import { type ShardNow } from './shard-now.ts';

/** In ms; a source notices a closed connection only when it sends the next heartbeat or transaction. */
const noticeMs = 10_000;
/** In ms; a replica tries to connect every second. */
const reconnectMs = 3000;
const pollMs = 200;

/**
 * For rbr: checks on the primary that an unreachable replica no longer receives from it. The replica may be
 * unreachable for the manager only: then it could still acknowledge a write after the other replicas were
 * asked for their transactions.
 * @throws KlusterError storage_node_unsuited
 */
export async function requireApart(now: ShardNow, node: HostPort, signal: AbortSignal): Promise<void> {
  if (!(await receives(now, node, signal))) return;
  // A machine without power closes no connection, and TCP gives up only after a quarter of an hour.
  const addresses = await lookup(node.hostaddr, { all: true }).then(
    (found) => found.map(({ address }) => address),
    () => [],
  );
  const ended = await now.access.mysql(now.primary, signal, (session) =>
    disconnectReaders(session, addresses),
  );
  if (ended > 0) await sleep(reconnectMs, signal);
  const deadline = performance.now() + noticeMs;
  while (await receives(now, node, signal)) {
    if (performance.now() >= deadline) {
      throw new KlusterError(
        'storage_node_unsuited',
        `${colonAddress(node)} does not answer the manager, but still receives from its primary and may acknowledge writes`,
      );
    }
    await sleep(pollMs, signal);
  }
}

async function receives(now: ShardNow, node: HostPort, signal: AbortSignal): Promise<boolean> {
  const receivers = await now.access.mysql(now.primary, signal, connectedReplicas);
  return receivers.some((receiver) => sameAddress(receiver, node));
}
