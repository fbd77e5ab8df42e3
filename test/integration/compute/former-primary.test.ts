import type { Client } from 'pg';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import {
  readSemiSync,
  requireAcknowledgements,
} from '../../../src/base/engines/mysql/replication/semi-sync.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { textOf, type SqlSession } from '../../../src/base/engines/sql.ts';
import { addAccount, nameShard } from '../../support/compute-engines.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { startMetadataServer, type MetadataServer } from '../../support/metadata-server.ts';
import { afterFile } from '../../support/run/after-file.ts';
import { rowsAt, startSecondComputeNode, type SecondComputeNode } from '../../support/second-compute-node.ts';
import { outcomeOf } from '../../support/two-servers.ts';

/** A compute node has missed a failover. The former primary answers it, and gets no acknowledgements. */

const port = 22_436;

let informed: ComputeNode;
let cutOff: SecondComputeNode;
let successor: MetadataServer;

beforeAll(async () => {
  informed = await startComputeNode(port, ['autovacuum=off'], { hasLogs: true });
  cutOff = await startSecondComputeNode(informed, 2, port + 1, ['autovacuum=off']);
  successor = await startMetadataServer();
  afterFile(() => successor.stop());
  await addAccount(successor);
  await nameShard(successor, 1);
});

function at<T>(server: MetadataServer, work: (session: SqlSession) => Promise<T>): Promise<T> {
  const address = { hostaddr: server.hostaddr, port: server.port, ...informed.topology.account };
  return withMysql(address, AbortSignal.timeout(30_000), work);
}

/** Of shard 2, with its term, after all rows were deleted. */
async function makeCopy(copy: SqlSession): Promise<void> {
  const define = async (database: string, table: string): Promise<void> => {
    const [shown = {}] = await rowsAt(informed, 2, `SHOW CREATE TABLE ${database}.${table}`);
    await copy.query(`CREATE DATABASE IF NOT EXISTS ${database}`);
    await copy.query(`USE ${database}`);
    await copy.query(textOf(shown, 'Create Table'));
  };
  for (const table of ['account_p1', 'child', 'keeper', 'night']) await define('`postgres_$$_public`', table);
  await define('kunlun_sysdb', 'kluster_term');
  const [row = {}] = await rowsAt(
    informed,
    2,
    'SELECT CAST(term AS char) AS term, CAST(server AS char) AS server FROM kunlun_sysdb.kluster_term',
  );
  await copy.execute('INSERT INTO kluster_term VALUES (1, ?, ?)', [
    textOf(row, 'term'),
    textOf(row, 'server'),
  ]);
}

async function announceSuccessor(session: Client, comp: number): Promise<void> {
  const { topology } = informed;
  const nodes = [{ id: 3, host: successor.hostaddr, port: successor.port, primary: true }];
  const shards = topology.shards.map((shard) => (shard.id === 2 ? { ...shard, nodes } : shard));
  const comps = [...topology.comps, { id: 2, name: 'comp2', host: '127.0.0.1', port: port + 1 }];
  await session.query('SELECT kluster.set_topology($1)', [
    JSON.stringify({ ...topology, generation: 2, comp_id: comp, comp_name: `comp${comp}`, shards, comps }),
  ]);
}

const patiently = { timeout: 30_000 };
const raising =
  "SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO REGEXP '^INSERT INTO .*kluster_term'";

/** Each has to notice the higher term by itself: while its row is locked, none can tell the others. */
function startUnaware(statements: readonly string[]): Promise<ReturnType<typeof outcomeOf>[]> {
  return at(informed.shards[0] ?? expect.fail('no such shard'), async (holder) => {
    const outcomes = [];
    await holder.query('BEGIN');
    await holder.query('SELECT 1 FROM kunlun_sysdb.kluster_term FOR UPDATE');
    for (const text of statements) {
      outcomes.push(outcomeOf(await cutOff.session(), { text }));
      await expect.poll(() => holder.query(raising), patiently).toHaveLength(outcomes.length);
    }
    return outcomes;
  });
}

const takeOnlyShift = (own: string, other: string): string =>
  `BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO ${own} SELECT 1 WHERE NOT EXISTS (TABLE ${other}); COMMIT`;

it('commits no duplicate, orphan or write skew on the word of a former primary', async () => {
  const former = informed.shards[1] ?? expect.fail('no such shard');
  const [one, two] = [await informed.session(), await cutOff.session()];
  await one.query(`CREATE TABLE account (id int PRIMARY KEY, tenant int) WITH (distribute_by = tenant, partitions = 2);
    CREATE TABLE parent (id int PRIMARY KEY) WITH (shard = 1);
    CREATE TABLE child (id int REFERENCES parent) WITH (shard = 2);
    CREATE TABLE keeper (id int PRIMARY KEY) WITH (shard = 2);
    CREATE TABLE pet (id int REFERENCES keeper) WITH (shard = 1); INSERT INTO keeper VALUES (1);
    CREATE TABLE day (id int) WITH (shard = 1); CREATE TABLE night (id int) WITH (shard = 2)`);
  await two.query('INSERT INTO parent VALUES (1); INSERT INTO account VALUES (1, 1)');

  await at(successor, makeCopy);
  await at(former, async (session) => {
    await session.query("INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'");
    await session.query('SET GLOBAL rpl_semi_sync_source_timeout = 3600000');
    await requireAcknowledgements(session, 1);
  });
  onTestFinished(async () => {
    await at(former, (session) => session.query('SET GLOBAL rpl_semi_sync_source_enabled = OFF'));
  });
  await announceSuccessor(one, 1);
  await one.query('INSERT INTO child VALUES (1)');
  await one.query('INSERT INTO account VALUES (2, 3), (3, 3)');
  await one.query(takeOnlyShift('night', 'day'));

  const mistaken = [
    'INSERT INTO account VALUES (2, 1)',
    'UPDATE account SET id = 3 WHERE tenant = 1 AND id = 1',
    // Before those with two phases, because its search for children would wait for their prepared branches.
    'DELETE FROM parent',
    'INSERT INTO pet VALUES (1)',
    takeOnlyShift('day', 'night'),
  ];
  const outcomes = await startUnaware(mistaken);
  await expect.poll(() => rowsAt(informed, 2, raising), patiently).toHaveLength(mistaken.length);
  await expect.poll(() => at(former, readSemiSync), patiently).toMatchObject({ waiting: 1 });
  // What needs nothing of that shard goes on.
  await two.query('INSERT INTO parent VALUES (2)');

  await announceSuccessor(two, 2);
  for (const { error } of await Promise.all(outcomes))
    expect(['40001', '08006', '23503', '23505']).toContain(error);
  await two.query('INSERT INTO account VALUES (4, 1)');
  const { rows } = await two.query(`SELECT ARRAY(SELECT id FROM account ORDER BY id) AS accounts,
    ARRAY(TABLE parent ORDER BY id) AS parents, ARRAY(TABLE day) AS days, ARRAY(TABLE pet) AS pets`);
  expect(rows).toEqual([{ accounts: [1, 2, 3, 4], parents: [1, 2], days: [], pets: [] }]);
});
