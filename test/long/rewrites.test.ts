import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { CatalogProbe, eventually } from '../support/catalog/catalog-probe.ts';
import { RewritingCluster, tableRows } from '../support/clusters/rewriting-cluster.ts';
import { expectHealthy, isIdle } from '../support/healthy.ts';
import { TestInstallation } from '../support/installation.ts';
import { scratchDirectory, storagePath } from '../support/scratch.ts';
import { timeAfterCommits } from '../support/time-after-commits.ts';

/** ALTER TABLE rewrites all kinds of tables while others write to them, and while processes fail. */

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const patienceMs = 120_000;
const network = '127.0.92';
const retype = (table: string): string =>
  `ALTER TABLE ${table} ALTER code TYPE int USING code::int + gate(id)`;

let installation: TestInstallation;
let probe: CatalogProbe;
let cluster: RewritingCluster;

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), { network, machines: 1 });
  probe = await CatalogProbe.open(installation.home);
});
afterEach(async () => {
  await cluster.endSessions();
  await eventually(async () => expect(await cluster.leftovers()).toEqual([]), patienceMs);
});
afterAll(async () => {
  await probe?.close();
  await installation?.close();
});

async function createCluster(shape: Readonly<Record<string, string>>): Promise<RewritingCluster> {
  const small = { ha_mode: 'no_rep', shards: '1', nodes: '1', comps: '2', dbcfg: '1', max_connections: '60' };
  const job = await installation.done('create_cluster', { ...small, ...shape });
  return new RewritingCluster(probe, Number(job.attachment?.['cluster_id']));
}

const deleteCluster = ({ id }: RewritingCluster) =>
  installation.done('delete_cluster', { cluster_id: String(id) });

function withCluster(shape: Readonly<Record<string, string>>): void {
  beforeAll(async () => {
    cluster = await createCluster(shape);
  });
  afterAll(() => deleteCluster(cluster));
}

/** Does `meanwhile` when the statement has copied some of the rows. */
async function rewrite(statement: string, meanwhile: () => Promise<unknown>): Promise<void> {
  const held = await cluster.hold(statement);
  const job = await cluster.job();
  await meanwhile();
  await held.open();
  expect(await held.outcome).toBeNull();
  expect(await installation.ended(job)).toMatchObject({ status: 'done' });
}

const touch = (table: string) => () => cluster.row(`UPDATE ${table} SET n = n WHERE id IN (2, 4000)`);
const nodesOf = async ({ id }: RewritingCluster) => installation.client.cluster(String(id));

describe('kinds of tables', () => {
  withCluster({ shards: '2' });

  it.for([
    ['keyless', '', 'ALTER code TYPE int USING code::int + gate(id)'],
    ['numbered', '', 'ALTER code TYPE int USING code::int + gate(id), ADD own serial PRIMARY KEY'],
    ['rekeyed', 'PRIMARY KEY', 'ALTER id TYPE numeric(12) USING id + gate(id), ADD UNIQUE (code) DEFERRABLE'],
  ] as const)('%s', async ([table, key, changes]) => {
    await cluster.create(table, key);
    await cluster.whileWriting(table, () => rewrite(`ALTER TABLE ${table} ${changes}`, touch(table)));
  });

  it('waits for a manager that is away for some seconds, while others write', async () => {
    await cluster.create('patient');
    const [session, writer] = [await cluster.session(), await cluster.session()];
    const notices: unknown[] = [];
    session.on('notice', ({ message }) => notices.push(message));
    await installation.stopManager();
    const changed = session.query(retype('patient'));
    try {
      const hasWaited = "SELECT phase FROM kluster.table_changes WHERE started_at < now() - interval '8 s'";
      const rows = async () => (await writer.query(hasWaited)).rows;
      await expect.poll(rows, { timeout: 30_000 }).toEqual([{ phase: 'waiting for the job' }]);
      expect((await writer.query('DELETE FROM patient WHERE id = 1')).rowCount).toBe(1);
    } finally {
      await installation.startManager();
    }
    await changed;
    expect(notices).toEqual([]);
    expect(await cluster.row('SELECT count(*)::int AS n FROM patient WHERE code = id')).toEqual({
      n: tableRows - 1,
    });
  });

  it('is locked if no manager answers', async () => {
    await cluster.create('alone');
    const session = await cluster.session();
    const notices: unknown[] = [];
    session.on('notice', ({ message }) => notices.push(message));
    await installation.stopManager();
    try {
      await session.query("SET kluster.rewrite_job_timeout = '1s'");
      await session.query(retype('alone'));
    } finally {
      await installation.startManager();
    }
    expect(notices).toEqual(['table "alone" is locked while its rows are copied']);
    expect(await cluster.row('SELECT count(*)::int AS n FROM alone WHERE code = id')).toEqual({
      n: tableRows,
    });
  });

  it('partitioned, mirrored, and with foreign keys', async () => {
    await cluster.create('linked');
    const [first = 0, second = 0] = (await probe.cluster(cluster.id)).shards.map(({ id }) => id);
    const session = await cluster.session();
    await session.query(`CREATE TABLE parts (LIKE linked INCLUDING ALL) PARTITION BY HASH (id);
      CREATE TABLE part_0 PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 0) WITH (shard = ${String(first)});
      CREATE TABLE part_1 PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 1) WITH (shard = ${String(second)});
      CREATE TABLE mirrored (LIKE linked INCLUDING ALL) WITH (shard = all);
      CREATE TABLE child (id int PRIMARY KEY REFERENCES linked ON DELETE CASCADE, v int)`);
    await session.query(`INSERT INTO parts TABLE linked; INSERT INTO mirrored TABLE linked;
      INSERT INTO child SELECT id, id FROM linked`);
    for (const table of ['parts', 'mirrored'])
      await cluster.whileWriting(table, () =>
        rewrite(`ALTER TABLE ${table} ALTER n TYPE bigint USING n + gate(id)`, touch(table)),
      );
    await cluster.whileWriting('linked', async () => {
      await rewrite(retype('linked'), touch('linked'));
      await rewrite('ALTER TABLE child ALTER v TYPE text USING v + gate(id)', touch('linked'));
    });
    expect(await cluster.row('SELECT id FROM child EXCEPT SELECT id FROM linked')).toBeUndefined();
    await expect(session.query('INSERT INTO child VALUES (0)')).rejects.toMatchObject({ code: '23503' });
  });

  it('with keys of many types, whose unique values move between rows', async () => {
    const session = await cluster.session();
    await cluster.create('typed');
    await session.query(`ALTER TABLE typed DROP CONSTRAINT typed_pkey, ADD u uuid, ADD b bytea, ADD t timestamptz, ADD f boolean,
      ADD m money, ADD r real, ADD c char(3), ADD d numeric(8,2)`);
    await session.query(`UPDATE typed SET u = rpad(to_hex(id), 32, '0')::uuid, b = '\\x00', f = id % 2 = 0, m = id, r = id / 3.0, c = 'c',
      d = id / -4.0, t = CASE id WHEN 1 THEN 'infinity' ELSE now() END`);
    await session.query('ALTER TABLE typed ADD PRIMARY KEY (id, u, b, t, f, m, r, c, d), ADD UNIQUE (code)');
    await rewrite(retype('typed'), async () => {
      await session.query("DELETE FROM typed WHERE id = 2; UPDATE typed SET code = '0' WHERE id = 1");
      await session.query("UPDATE typed SET code = '1' WHERE id = 5000");
    });
    expect(
      await cluster.row(
        'SELECT count(*)::int AS n, array_agg(code ORDER BY id) FILTER (WHERE id <> code) AS codes FROM typed',
      ),
    ).toEqual({
      n: tableRows - 1,
      codes: [0, 1],
    });
  });

  it('that a long transaction uses: others write until it ends, and lock_timeout holds', async () => {
    await cluster.create('used');
    const [reader, impatient] = [await cluster.session(1), await cluster.session()];
    await cluster.whileWriting('used', async () => {
      const held = await cluster.hold(retype('used'));
      await reader.query('BEGIN; SELECT count(*) FROM used');
      await held.open();
      await eventually(async () =>
        expect(await cluster.row('SELECT phase FROM kluster.table_changes')).toEqual({
          phase: 'waiting for transactions',
        }),
      );
      await touch('used')();
      await reader.query('COMMIT');
      expect(await held.outcome).toBeNull();
    });
    await reader.query('BEGIN; SELECT count(*) FROM used');
    await impatient.query("SET lock_timeout = '1s'");
    await expect(impatient.query('ALTER TABLE used ALTER n TYPE bigint')).rejects.toMatchObject({
      code: '55P03',
    });
  });
});

describe('faults', () => {
  withCluster({ ha_mode: 'rbr', nodes: '3' });

  async function failOver(): Promise<void> {
    const { pid } = (await nodesOf(cluster)).shards[0]?.nodes.find(({ role }) => role === 'source') ?? {};
    process.kill(pid ?? expect.fail('there is no primary'), 'SIGKILL');
  }

  it('a failover of the shard does not end it, with or without a lock', async () => {
    await cluster.create('failing');
    await cluster.whileWriting('failing', () => rewrite(retype('failing'), failOver), true);
    await expectHealthy(installation.client, patienceMs, isIdle);
    await cluster.create('locked');
    const held = await cluster.hold(`BEGIN; ${retype('locked')}; COMMIT`);
    await failOver();
    await held.open();
    expect(await held.outcome).toBeNull();
    expect(await cluster.row('SELECT count(*)::int AS n FROM locked WHERE code = id')).toEqual({
      n: tableRows,
    });
    await expectHealthy(installation.client, patienceMs, isIdle);
  });

  it('nor does a restart of the manager and the agent', async () => {
    await cluster.create('restarted');
    await cluster.whileWriting('restarted', () =>
      rewrite(retype('restarted'), async () => {
        const { hostaddr } = installation.machines[0] ?? expect.fail('there is no machine');
        await installation.stopManager();
        await installation.stopAgent(hostaddr);
        await installation.startAgent(hostaddr);
        await installation.startManager();
      }),
    );
  });

  it('waits for a replica that is behind', async () => {
    await cluster.create('paced');
    const replica =
      (await probe.cluster(cluster.id)).shards[0]?.replicas[0] ?? expect.fail('there is no replica');
    const session = await cluster.session();
    const notices: unknown[] = [];
    session.on('notice', ({ message, detail }) => notices.push([message, detail]));
    await probe.onStorage(replica, async (blocker) => {
      await eventually(() => blocker.query('LOCK TABLES `postgres_$$_public`.paced READ'));
      const altered = session.query(
        'BEGIN; ALTER TABLE paced ALTER n TYPE text USING n || pg_sleep(0.001)::text; COMMIT',
      );
      const waiters =
        "SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO LIKE 'SELECT 1 FROM (SELECT WAIT_FOR%'";
      await eventually(
        async () => expect([notices, await blocker.query(waiters)]).toMatchObject([[], [{}]]),
        20_000,
      );
      await blocker.query('UNLOCK TABLES');
      await altered;
    });
  });

  it.for(['online', 'aside'])('a killed compute node leaves the table as it was: %s', async (table) => {
    await cluster.create(table);
    const held = await cluster.hold(table === 'online' ? retype(table) : `BEGIN; ${retype(table)}; COMMIT`);
    const job = table === 'online' ? await cluster.job() : null;
    process.kill(held.pid, 'SIGKILL');
    if (job !== null)
      expect(await installation.ended(job)).toMatchObject({
        status: 'failed',
        error: { kind: 'table_change_failed' },
      });
    await expectHealthy(installation.client, patienceMs, isIdle);
    expect(await cluster.row(`UPDATE ${table} SET n = 0 WHERE id = 1 RETURNING code`)).toEqual({ code: '1' });
  });
});

describe('backups', () => {
  withCluster({ comps: '1' });

  it('a restore has the former table until the commit', async () => {
    await installation.done('create_backup_storage', {
      name: 'local',
      stype: 'LOCAL',
      path: await storagePath(),
    });
    await cluster.create('past');
    const moments: [string, unknown][] = [];
    await rewrite(retype('past'), async () => {
      await installation.done('manual_backup_cluster', { cluster_id: String(cluster.id), urgent: '1' });
      await cluster.row("UPDATE past SET code = '7' WHERE id = 1");
      moments.push([await timeAfterCommits(), '7']);
    });
    const held = await cluster.hold(
      "BEGIN; ALTER TABLE past ALTER code TYPE text USING code + gate(id) || '!'; COMMIT",
    );
    moments.push([await timeAfterCommits(), 7]);
    await held.open();
    expect(await held.outcome).toBeNull();
    moments.push([await timeAfterCommits(), '7!']);
    for (const [time, code] of moments) {
      const target = await createCluster({ comps: '1' });
      const paras = {
        src_cluster_id: String(cluster.id),
        dst_cluster_id: String(target.id),
        restore_time: time,
      };
      await installation.done('cluster_restore', paras);
      expect(
        await target.row('SELECT code, (SELECT count(*)::int FROM past) AS n FROM past WHERE id = 1'),
      ).toEqual({ code, n: tableRows });
      await eventually(async () => expect(await target.leftovers()).toEqual([]));
      await deleteCluster(target);
    }
  });
});
