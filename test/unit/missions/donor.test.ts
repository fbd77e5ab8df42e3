import { createServer, type Server, type Socket } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import { NodeAccess } from '../../../src/control/catalog/node-access.ts';
import { clusterId, instanceName, machineId, shardId, storageNodeId } from '../../../src/base/core/ids.ts';
import type { HostPort, StorageNode } from '../../../src/base/core/model.ts';
import type { SqlSession } from '../../../src/base/engines/sql.ts';
import { chooseDonor } from '../../../src/control/missions/nodes/clone-source.ts';
import type { ShardNow } from '../../../src/control/missions/nodes/shard-now.ts';

const hostaddr = '127.0.0.1';
const { signal } = new AbortController();

/** @returns the port, which is open until the end of the test */
async function listen(server: Server): Promise<number> {
  const sockets: Socket[] = [];
  // Clients cut their connections on purpose.
  server.on('connection', (socket) => sockets.push(socket.on('error', () => undefined)));
  await new Promise<void>((resolve) => server.listen(0, hostaddr, resolve));
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('no port');
  return address.port;
}

/** Every node looks healthy to the manager's account. Only the account for replication connects to the port. */
class HealthyAccess extends NodeAccess {
  override mysql<T>(
    _node: HostPort,
    _signal: AbortSignal,
    work: (session: SqlSession) => Promise<T>,
  ): Promise<T> {
    const rows = () => Promise.resolve([{ version: '9.7.0', state: 'ONLINE', delay: 0, held: 0, value: '' }]);
    return work({ rows, query: rows, execute: () => expect.fail('the choice must change nothing') });
  }
}

type Greeting = (socket: Socket) => void;

const resets: Greeting = (socket) => void socket.resetAndDestroy();

/** Sends ER_ACCESS_DENIED_ERROR as an ERR_Packet of MySQL's protocol. */
const denies: Greeting = (socket) => {
  const payload = Buffer.concat([Buffer.of(0xff, 0x15, 0x04), Buffer.from('#28000Access denied')]);
  socket.write(Buffer.concat([Buffer.of(payload.length, 0, 0, 0), payload]));
};

/** The primary has id 1, and the replicas follow. `asked`: the id of the node for each connection. */
async function shardWith(...greetings: readonly Greeting[]) {
  const asked: number[] = [];
  const cluster = clusterId(1);
  const nodeOf = async (id: number, greet: Greeting): Promise<StorageNode> => {
    const server = createServer((socket) => {
      asked.push(id);
      greet(socket);
    });
    const port = await listen(server);
    return {
      id: storageNodeId(id),
      clusterId: cluster,
      shardId: shardId(1),
      machineId: machineId(id),
      instanceId: instanceName(cluster, `node${String(id)}`),
      hostaddr,
      port,
      agentPort: port,
      memberState: id === 1 ? 'source' : 'replica',
      status: 'active',
      isAbsentHolder: false,
    };
  };
  const primary = await nodeOf(1, resets);
  const replicas = await Promise.all(greetings.map((greet, index) => nodeOf(index + 2, greet)));
  const now: ShardNow = {
    cluster: { id: cluster, name: 'shop', nickName: 'shop', haMode: 'mgr', whenCreated: new Date(0) },
    shard: {
      id: shardId(1),
      clusterId: cluster,
      name: 'shard_1',
      fullsyncLevel: 1,
      acknowledgements: 1,
      degrade: { enabled: false, afterSeconds: 0 },
    },
    primary,
    nodes: [primary, ...replicas],
    comps: [],
    access: new HealthyAccess(new Map([['replication', { user: 'replication', password: 'unused' }]])),
    recentFailovers: 0,
    noSwitchUntil: null,
  };
  return { now, asked };
}

describe('the choice of a donor', () => {
  const wish = { except: [], allowPrimary: true, maximumDelay: 30 };

  test('passes over replicas that reset connections, and asks each one once', async () => {
    const { now, asked } = await shardWith(resets, resets);
    expect(await chooseDonor(now, wish, signal)).toBe(now.primary);
    expect(asked).toEqual([3, 2]);
  });

  test('passes over a frozen replica', async () => {
    const { now, asked } = await shardWith(() => undefined);
    expect(await chooseDonor(now, wish, signal)).toBe(now.primary);
    expect(asked).toEqual([2]);
  });

  test('does not fall back to a primary that must not be copied', async () => {
    const { now } = await shardWith(resets, resets);
    expect(await chooseDonor(now, { ...wish, allowPrimary: false }, signal)).toMatchObject({ id: 3 });
  });

  test('prefers a replica that may come back to one that refuses', async () => {
    const { now } = await shardWith(resets, denies);
    expect(await chooseDonor(now, { ...wish, allowPrimary: false }, signal)).toMatchObject({ id: 2 });
  });

  test('ends when the job is cancelled while a replica is asked', async () => {
    const job = new AbortController();
    const reason = new Error('the job was cancelled');
    const { now, asked } = await shardWith(resets, () => job.abort(reason));
    await expect(chooseDonor(now, wish, job.signal)).rejects.toBe(reason);
    expect(asked).toEqual([3]);
  });
});
