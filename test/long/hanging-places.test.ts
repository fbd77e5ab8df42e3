import Value from 'typebox/value';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Agent } from '../../src/agent/agent.ts';
import type { AgentClient } from '../../src/base/client/agent.ts';
import { ArchiveFacts } from '../../src/features/backups/core/operations.ts';
import { GtidSet } from '../../src/base/core/gtid-set.ts';
import { instanceId } from '../../src/base/core/ids.ts';
import { sharedAbort } from '../../src/base/core/shared-abort.ts';
import { withMysql } from '../../src/base/engines/mysql/session/connection.ts';
import { executedGtids } from '../../src/base/engines/mysql/replication/gtid.ts';
import type { SqlSession } from '../../src/base/engines/sql.ts';
import type { VaultAddress } from '../../src/base/vault/address.ts';
import { LogStore } from '../../src/features/backups/vault/logs/log-store.ts';
import { planReplay } from '../../src/features/backups/vault/logs/replay-plan.ts';
import { openVault } from '../../src/features/backups/vault/open-vault.ts';
import { startAgent } from '../../src/main/agent.ts';
import { accountFor, agentOptions, mysqlSpec, testClient } from '../support/agent-fixture.ts';
import { eventually } from '../support/catalog/catalog-probe.ts';
import { FreezingProxy } from '../support/fakes/freezing-proxy.ts';
import { scratchDirectory } from '../support/scratch.ts';
import { startHdfs, startS3, startSftp, type VaultServer } from '../support/vaults/servers.ts';

/** Binary logs are sent to each kind of vault over the network while it hangs for a while. */

const hostaddr = '127.0.73.20';
const places = '127.0.0.1';
const port = 22_650;
const id = instanceId('hanging');
const never = sharedAbort().signal;
const patienceMs = 300_000;
/** In ms; HDFS starts slowly on a busy machine. */
const startMs = 400_000;

interface Place {
  readonly kind: string;
  readonly server: VaultServer<VaultAddress>;
  readonly proxy: FreezingProxy;
  /** Address of the proxy. */
  readonly address: VaultAddress;
}

let agent: Agent;
let client: AgentClient;
let all: readonly Place[] = [];

async function behindProxy(server: VaultServer<VaultAddress>, at: number): Promise<Place> {
  const proxy = await FreezingProxy.start({ hostaddr: places, port: at });
  const { address } = server;
  const { kind } = address;
  if (address.kind === 'directory') throw new Error('a directory has no network');
  const changed: VaultAddress =
    address.kind === 's3'
      ? { ...address, endpoint: `http://${proxy.at.hostaddr}:${String(proxy.at.port)}` }
      : { ...address, ...proxy.at };
  return { kind, server, proxy, address: changed };
}

beforeAll(async () => {
  const directory = await scratchDirectory();
  agent = await startAgent(await agentOptions(directory, { hostaddr, port: 0 }));
  client = testClient(agent.address);
  await client.create(id, mysqlSpec({ hostaddr, port, directory }));
  all = await Promise.all([
    startS3({ hostaddr: places, port: 15_711 }).then((server) => behindProxy(server, 15_711)),
    startSftp({ hostaddr: places, port: 15_712 }).then((server) => behindProxy(server, 15_712)),
    startHdfs({ hostaddr: places, port: 15_713 }).then((server) => behindProxy(server, 15_713)),
  ]);
}, startMs);
afterAll(async () => {
  for (const { kind } of all) await client.removeOperation(kind);
  await client.remove(id);
  await agent.close();
  for (const { proxy, server } of all) {
    await proxy.stop();
    await server.stop();
  }
});

async function on<T>(work: (session: SqlSession) => Promise<T>): Promise<T> {
  const { user, password } = accountFor('management');
  return withMysql({ hostaddr, port, user, password }, never, work);
}

async function factsOf({ kind }: Place) {
  const facts = (await client.operation(kind)).progress?.facts;
  if (facts === undefined) throw new Error(`${kind} has told nothing yet`);
  return Value.Parse(ArchiveFacts, facts);
}

/** Waits until all current commits are stored there. */
async function expectStored(place: Place): Promise<void> {
  const committed = GtidSet.parse(await on(executedGtids));
  await eventually(async () => {
    const { gtids, error } = await factsOf(place);
    expect(error).toBe('');
    expect(GtidSet.parse(gtids).contains(committed)).toBe(true);
  }, patienceMs);
}

test(
  'commits do not wait for a hanging storage, which is reported, and no log is missing afterwards',
  {
    timeout: 3 * patienceMs,
  },
  async () => {
    await on(async (session) => {
      await session.query('SET GLOBAL super_read_only = OFF');
      await session.query('CREATE DATABASE app');
      await session.query('CREATE TABLE app.t (id INT PRIMARY KEY, v LONGBLOB)');
    });
    for (const { kind, address } of all) {
      const sealedAddress = client.seal('vault-address', JSON.stringify(address));
      const request = { instanceId: id, place: { sealedAddress, folder: 'c/shard', sealedKey: null } };
      await client.beginOperation(kind, { kind: 'archive-logs', request });
    }
    await Promise.all(all.map(expectStored));
    for (const { proxy } of all) proxy.freeze();
    await on(async (session) => {
      for (let row = 0; row < 20; row += 1)
        await session.execute('INSERT INTO app.t VALUES (?, REPEAT(?, 1000000))', [row, String(row % 10)]);
    });
    await Promise.all(
      all.map((place) =>
        eventually(async () => {
          expect((await factsOf(place)).error, place.kind).not.toBe('');
        }, patienceMs),
      ),
    );
    for (const { proxy } of all) proxy.thaw();
    await Promise.all(all.map(expectStored));
    const committed = GtidSet.parse(await on(executedGtids));
    for (const { server } of all) {
      const vault = await openVault(server.address);
      try {
        const history = await new LogStore({ vault, folder: 'c/shard', key: null }).history(never);
        const plan = planReplay(history, { from: GtidSet.empty, until: null });
        const stored = plan.steps.reduce((sum, { gtids }) => sum.union(gtids), GtidSet.empty);
        expect(plan.gap).toBeNull();
        expect(stored.contains(committed)).toBe(true);
      } finally {
        vault.close();
      }
    }
  },
);
