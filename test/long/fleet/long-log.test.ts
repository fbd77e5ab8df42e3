import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { pause } from '../../../src/base/core/timing.ts';
import { numberOf } from '../../../src/base/engines/sql.ts';
import { definitionLogTable } from '../../../src/control/catalog/logs/cluster-logs.ts';
import { mostKeptEntries } from '../../../src/control/catalog/logs/compaction.ts';
import { askDoctor } from '../../support/healthy.ts';
import { ProcessInstallation } from '../../support/installation-process.ts';
import { scratchDirectory } from '../../support/scratch.ts';
import { PairGround } from '../../support/standby/local-pair.ts';

/** The first compaction of a log that has grown for years, with the default retention and replicated metadata. The cases build on each other. */

vi.setConfig({ testTimeout: 900_000 });

const entries = Number(process.env['KLUSTER_TEST_ENTRIES'] ?? 400_000);
const entriesAtOnce = 10_000;
const patience = { timeout: 240_000, interval: 1000 };

let ground: PairGround;
let cluster: number;
let log: string;

async function numberFrom(query: string): Promise<number> {
  const [row = {}] = await ground.probe.rows(`SELECT (${query}) AS n`);
  return numberOf(row, 'n');
}

/** To run so many statements would take hours. So the compute nodes pass a gap in the ids, which is then filled. */
async function addHistory(count: number): Promise<void> {
  const after = await numberFrom(`SELECT MAX(id) FROM ${log}`);
  await ground.probe.onMetadata((session) =>
    session.query(`ALTER TABLE ${log} AUTO_INCREMENT = ${String(after + count + 1)}`),
  );
  await ground.sql(cluster, 'CREATE VIEW churn AS SELECT 1; DROP VIEW churn');
  const slowest = `SELECT MIN(op_id) FROM kluster_all_ddl_progress WHERE cluster_id = ${String(cluster)}`;
  await vi.waitUntil(async () => (await numberFrom(slowest)) > after + count, patience);
  for (let done = 0; done < count; done += entriesAtOnce)
    await ground.probe.change(
      `INSERT INTO ${log} SELECT ? + place, objname, db_name, schema_name, user_name, role_name, search_path, optype, objtype,
              when_logged, sql_src, sql_storage_node, target_shard_id, initiator, UUID_SHORT()
         FROM (SELECT * FROM ${log} WHERE id = ?) AS model, JSON_TABLE(?, '$[*]' COLUMNS (place FOR ORDINALITY)) AS places`,
      [after + done, after + count + 1, JSON.stringify(Array.from({ length: entriesAtOnce }, () => 0))],
    );
}

const doctorsReport = async (): Promise<string> =>
  JSON.stringify(await askDoctor(ground.installation.client));

beforeAll(async () => {
  const layout = { network: '127.0.158', machines: 3, metadataOnMachine: true };
  ground = await PairGround.of(await ProcessInstallation.start(await scratchDirectory(), layout));
  cluster = await ground.createCluster();
  const { name, shards } = await ground.probe.cluster(cluster);
  log = definitionLogTable(name);
  for (const [index, { id }] of shards.entries())
    await ground.sql(
      cluster,
      `CREATE TABLE t${String(index)} (n int PRIMARY KEY) WITH (shard = ${String(id)})`,
    );
  await ground.installation.restartManagerWith({ retention: { definitionDays: 0 } });
  await ground.done('add_nodes', { cluster_id: -1, nodes: 2 });
  await addHistory(entries);
  await ground.done('add_comps', { cluster_id: cluster, comps: 1 });
  await addHistory(mostKeptEntries + entriesAtOnce);
}, 900_000);
afterAll(() => ground?.close());

it('is named by the doctor', async () => {
  expect(await doctorsReport()).toContain('ddl_log_not_compacted');
});

/** Until the signal. @returns the numbers that were acknowledged */
async function commitOnBothShards(over: AbortSignal): Promise<readonly number[]> {
  const acknowledged: number[] = [];
  for (let n = 1; !over.aborted; n += 1) {
    const both = `BEGIN; INSERT INTO t0 VALUES (${String(n)}); INSERT INTO t1 VALUES (${String(n)}); COMMIT`;
    await ground.sql(cluster, both).then(
      () => acknowledged.push(n),
      () => undefined,
    );
    await pause(100, over);
  }
  return acknowledged;
}

it('is compacted long before its age, although the metadata primary dies meanwhile', async () => {
  const { installation } = ground;
  const { nodes } = (await installation.client.status()).metadata;
  const pid = nodes.find(({ role }) => role === 'source')?.pid ?? expect.fail('there is no primary');
  const over = new AbortController();
  const writing = commitOnBothShards(over.signal);
  onTestFinished(() => over.abort());
  await installation.restartManagerWith({ retention: {} });
  const deleted = 'SELECT COALESCE(MAX(trx_rows_modified), 0) FROM information_schema.INNODB_TRX';
  await vi.waitUntil(async () => (await numberFrom(deleted)) > entriesAtOnce, { ...patience, interval: 200 });
  process.kill(pid, 'SIGKILL');
  // The former primary starts again, and follows as a replica.
  const length = (): Promise<number> => numberFrom(`SELECT COUNT(*) FROM ${log}`).catch(() => Infinity);
  await expect.poll(length, patience).toBeLessThan(mostKeptEntries + 2 * entriesAtOnce);
  expect(await length()).toBeGreaterThan(mostKeptEntries);
  over.abort();
  const acknowledged = await writing;
  const onShard = async (table: string): Promise<readonly number[]> =>
    (await ground.sql(cluster, `SELECT n FROM ${table} ORDER BY n`)).map((row) => numberOf(row, 'n'));
  expect(acknowledged.length).toBeGreaterThan(0);
  expect(await onShard('t0')).toEqual(expect.arrayContaining([...acknowledged]));
  await expect
    .poll(async () => String(await onShard('t1')) === String(await onShard('t0')), patience)
    .toBe(true);
  expect(await doctorsReport()).not.toContain('ddl_log_not_compacted');
});
