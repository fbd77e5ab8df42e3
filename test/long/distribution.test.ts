import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { CatalogProbe, eventually } from '../support/catalog/catalog-probe.ts';
import { RewritingCluster, tableRows, type Held } from '../support/clusters/rewriting-cluster.ts';
import { expectHealthy, isIdle } from '../support/healthy.ts';
import { TestInstallation } from '../support/installation.ts';
import { scratchDirectory, storagePath } from '../support/scratch.ts';
import { timeAfterCommits } from '../support/time-after-commits.ts';

/** ALTER TABLE distributes tables while others write to them, and while processes fail. */

vi.setConfig({ testTimeout: 600_000, hookTimeout: 300_000 });

const patienceMs = 120_000;
const largeRows = Number(process.env['KLUSTER_TEST_ROWS'] ?? 1_000_000);
const distribute = (table: string): string => `ALTER TABLE ${table} SET (distribute_by = id, partitions = 4)`;

/** The copy computes the index, so it stops at the gate. Writers do not. */
const gatedIndex = (table: string): string =>
  `CREATE OR REPLACE FUNCTION gated(id int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS
    $$BEGIN RETURN id + CASE WHEN id = 3000 AND current_query() LIKE '%ALTER TABLE%' THEN public.gate(id) ELSE 0 END; END$$;
   CREATE INDEX ON ${table} (gated(id))`;

let installation: TestInstallation;
let probe: CatalogProbe;
let cluster: RewritingCluster;

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), {
    network: '127.0.194',
    machines: 1,
  });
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
  const small = { ha_mode: 'no_rep', shards: '2', nodes: '1', comps: '2', dbcfg: '1', max_connections: '60' };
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

async function create(table: string, key?: string): Promise<void> {
  await cluster.create(table, key);
  await (await cluster.session()).query(gatedIndex(table));
}

/** Does `meanwhile` when the statement has copied some of the rows. */
async function online(statement: string, meanwhile: () => Promise<unknown>): Promise<void> {
  const held = await cluster.hold(statement);
  const job = await cluster.job();
  expect(await cluster.row('SELECT online FROM kluster.table_changes')).toEqual({ online: true });
  await meanwhile();
  await held.open();
  expect(await held.outcome).toBeNull();
  expect(await installation.ended(job)).toMatchObject({ status: 'done' });
}

const touch = (table: string) => () => cluster.row(`UPDATE ${table} SET n = n WHERE id IN (2, 4000)`);

/** The rows that a lookup by their key finds, and the number of shards with partitions. */
const stateOf = (table: string, where = cluster) =>
  where.row(`SELECT count(*)::int AS n,
      (SELECT count(DISTINCT shard_id)::int FROM kluster.partition_groups WHERE table_name = '${table}'::regclass) AS shards
    FROM ${table} WHERE id = ANY (ARRAY(SELECT generate_series(1, ${String(tableRows)})))`);

const shardIds = async (): Promise<readonly number[]> =>
  (await probe.cluster(cluster.id)).shards.map(({ id }) => id);

const stops = [
  ['cancelled', async () => installation.client.cancel(await cluster.job())],
  ['killed', ({ pid }: Held) => Promise.resolve(process.kill(pid, 'SIGKILL'))],
] as const;

/** Returns when the cluster is healthy again. */
async function killAt(point: string, statement: string): Promise<void> {
  const { comps } = await probe.cluster(cluster.id);
  await probe.onCompute(
    comps[0] ?? expect.fail('there is no compute node'),
    async (session) => {
      await session.query(`SET kluster.fault_point = '${point}'`);
      await expect(session.query(statement)).rejects.toThrow(/terminated|ECONNRESET/u);
    },
    'compute_superuser',
  );
  await expectHealthy(installation.client, patienceMs, isIdle);
}

async function loseCopiedRow(): Promise<void> {
  const { primary } = (await probe.cluster(cluster.id)).shards[1] ?? expect.fail('there is no shard');
  const copy = (await cluster.leftovers()).at(-1) ?? expect.fail('there is no copy');
  // A copy under a lock is not compared, because nothing else writes to it or to its table.
  expect(await cluster.row('SELECT online FROM kluster.table_changes')).toEqual({ online: true });
  await probe.onStorage(primary, async (session) => {
    await session.query(`DELETE FROM \`postgres_$$_public\`.${copy} LIMIT 1`);
    expect(await session.query('SELECT 1 FROM DUAL WHERE ROW_COUNT() = 1')).toHaveLength(1);
  });
}

describe('beside writers', () => {
  withCluster({});

  it('with a key, without one, and mirrored', async () => {
    await create('keyed');
    await cluster.row("ALTER TABLE keyed ADD note text DEFAULT 'a layer'");
    await cluster.whileWriting('keyed', () => online(distribute('keyed'), touch('keyed')));
    await create('keyless', '');
    await cluster.whileWriting('keyless', () =>
      online("ALTER TABLE keyless SET (distribute_by = 'code, n')", touch('keyless')),
    );
    await create('mirrored');
    await cluster.whileWriting('mirrored', async () => {
      await online('ALTER TABLE mirrored SET (shard = all)', touch('mirrored'));
      await online(distribute('mirrored'), touch('mirrored'));
    });
  });

  it('with foreign keys, long keys, and values of many types', async () => {
    const session = await cluster.session();
    await create('parent');
    await session.query(`CREATE TABLE child (gone int, id int REFERENCES parent ON DELETE CASCADE, name text, r real,
      d numeric, j jsonb, b bytea, t timestamptz, u uuid, a text[], PRIMARY KEY (name, id)); ALTER TABLE child DROP gone`);
    await session.query(`INSERT INTO child SELECT id, repeat('ä', id % 1000), id / 3.0, id / 7.0, jsonb_build_array(id / 3.0),
      '\\x00', now(), gen_random_uuid(), ARRAY[code] FROM parent; ${gatedIndex('child')}`);
    await cluster.whileWriting('parent', async () => {
      await online(distribute('parent'), touch('parent'));
      await online(distribute('child'), () =>
        session.query("UPDATE child SET name = name || 'x' WHERE id IN (2, 998)"),
      );
    });
    expect(await cluster.row('SELECT id FROM child EXCEPT SELECT id FROM parent')).toBeUndefined();
    await expect(session.query("INSERT INTO child VALUES (0, '')")).rejects.toMatchObject({ code: '23503' });
  });

  it('an earlier snapshot fails, instead of finding too few rows', async () => {
    await create('seen');
    const reader = await cluster.session(1);
    await online(distribute('seen'), () => reader.query('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1'));
    await expect(reader.query('SELECT count(*) FROM seen')).rejects.toMatchObject({ code: '40001' });
  });

  it('finds a row that the copy has lost', async () => {
    await create('robbed');
    const held = await cluster.hold(distribute('robbed'));
    await loseCopiedRow();
    await held.open();
    expect(String(await held.outcome)).toContain('are different in the copy');
    expect(await stateOf('robbed')).toEqual({ n: tableRows, shards: 0 });
  });

  it.for(stops)('%s, it leaves the table as it was', async ([table, stop]) => {
    await create(table);
    const held = await cluster.hold(distribute(table));
    await stop(held);
    expect(await held.outcome).not.toBeNull();
    await expectHealthy(installation.client, patienceMs, isIdle);
    expect(await stateOf(table)).toEqual({ n: tableRows, shards: 0 });
  });

  it.for([
    ['ddl_before_log', 0],
    ['ddl_after_log', 2],
  ] as const)('killed in the switch: %s', async ([point, shards]) => {
    await cluster.create(point);
    await killAt(point, distribute(`public.${point}`));
    expect(await stateOf(point)).toEqual({ n: tableRows, shards });
  });

  it('a large table', async () => {
    await cluster.create('large');
    const session = await cluster.session();
    await session.query(`INSERT INTO large SELECT -i, -i, i FROM generate_series(1, ${String(largeRows)}) i`);
    await session.query('CREATE VIEW written AS SELECT * FROM large WHERE id > 0');
    await session.query('SET kluster.online_rewrites_only = on');
    await cluster.whileWriting('written', async () => {
      await session.query('ALTER TABLE large SET (distribute_by = id)');
      await session.query('ALTER TABLE large SET (distribute_by = n)');
    });
    expect(
      await cluster.row('SELECT count(*)::int AS n FROM large WHERE n = -id AND code = id::text'),
    ).toEqual({
      n: largeRows,
    });
  });
});

/** Creates a table that is distributed by `id`. */
async function createDistributed(table: string, key?: string): Promise<void> {
  await cluster.create(table, key);
  await (await cluster.session()).query(`${distribute(table)}; ${gatedIndex(table)}`);
}

/** Its writers change `n`, so their rows move between the partitions. */
const byN = (table: string): string => `ALTER TABLE ${table} SET (distribute_by = n, partitions = 3)`;

/** The rows that are not in the partition of their key. */
const misplacedIn = (table: string, key: string, partitions: number) =>
  cluster.row(`SELECT count(*)::int AS n FROM ${table} WHERE NOT satisfies_hash_partition('${table}'::regclass,
    ${String(partitions)}, right(tableoid::regclass::text, 1)::int, ${key})`);

describe('a distributed table changes beside writers', () => {
  withCluster({});

  it.for([
    ['keyed', 'PRIMARY KEY'],
    ['keyless', ''],
  ] as const)('another key, another number, and back: %s', async ([table, key]) => {
    await createDistributed(table, key);
    await cluster.whileWriting(table, async () => {
      await online(byN(table), touch(table));
      expect(await misplacedIn(table, 'n', 3)).toEqual({ n: 0 });
      await online(`ALTER TABLE ${table} SET (partitions = 5)`, touch(table));
      expect(await misplacedIn(table, 'n', 5)).toEqual({ n: 0 });
      await online(
        `ALTER TABLE ${table} ${key === '' ? 'RESET (distribute_by)' : 'SET (shard = all)'}`,
        touch(table),
      );
    });
    expect(await stateOf(table)).toMatchObject({ shards: 0 });
  });

  it('a global key holds while its values move between rows and shards', async () => {
    await createDistributed('swapped');
    const session = await cluster.session(1);
    await session.query('ALTER TABLE swapped ADD UNIQUE (code)');
    const going = { on: true };
    const swap = async (): Promise<void> => {
      for (let step = 0; going.on; step += 1) {
        const [one, other] = [String(1 + (step % 7)), String(4990 + (step % 11))];
        await session.query(`DO $$ DECLARE a text := (SELECT code FROM swapped WHERE id = ${one});
          b text := (SELECT code FROM swapped WHERE id = ${other}); BEGIN
          UPDATE swapped SET code = '' WHERE id = ${one}; UPDATE swapped SET code = a, n = n + 1 WHERE id = ${other};
          UPDATE swapped SET code = b WHERE id = ${one}; END $$`);
      }
    };
    const duplicate = () =>
      expect(cluster.row("INSERT INTO swapped VALUES (0, '100', 0)")).rejects.toMatchObject({
        code: '23505',
      });
    const change = async (): Promise<void> => {
      for (const how of ['SET (distribute_by = n)', 'SET (distribute_by = code)', 'RESET (distribute_by)']) {
        await online(`ALTER TABLE swapped ${how}`, duplicate);
        await duplicate();
      }
    };
    await Promise.all([swap(), change().finally(() => (going.on = false))]);
    expect(
      await cluster.row('SELECT count(*)::int AS n, count(DISTINCT code)::int AS codes FROM swapped'),
    ).toEqual({
      n: tableRows,
      codes: tableRows,
    });
  });

  it('the type of its key, with foreign keys', async () => {
    await cluster.create('retyped');
    const session = await cluster.session();
    await session.query(`${distribute('retyped')}; ALTER TABLE retyped ADD UNIQUE (code);
      CREATE TABLE line (id int REFERENCES retyped ON DELETE CASCADE); INSERT INTO line SELECT id FROM retyped`);
    const retype = (how: string): Promise<void> => online(`ALTER TABLE retyped ${how}`, touch('retyped'));
    const gated = 'ALTER n TYPE bigint USING n + gate(id::int)';
    await cluster.whileWriting('retyped', async () => {
      await retype(`ALTER id TYPE bigint, ${gated}`);
      await retype(`ALTER id TYPE numeric(12), ${gated}, ADD drawn float8 DEFAULT random()`);
      expect(await misplacedIn('retyped', 'id', 4)).toEqual({ n: 0 });
    });
    expect(await cluster.row('SELECT id FROM line EXCEPT SELECT id FROM retyped')).toBeUndefined();
    await expect(
      session.query('ALTER TABLE retyped ALTER id TYPE int USING id % 3000'),
    ).rejects.toMatchObject({
      code: '23505',
      constraint: 'retyped_pkey',
    });
  });

  it('an earlier snapshot fails, and a row that a copy has lost is found', async () => {
    await createDistributed('watched');
    const reader = await cluster.session(1);
    await online(byN('watched'), () => reader.query('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1'));
    await expect(reader.query('SELECT count(*) FROM watched')).rejects.toMatchObject({ code: '40001' });
    await reader.query('ROLLBACK; UPDATE watched SET n = 0');
    const held = await cluster.hold('ALTER TABLE watched SET (shard = all)');
    await loseCopiedRow();
    await held.open();
    expect(String(await held.outcome)).toContain('are different in the copy');
    expect(await stateOf('watched')).toEqual({ n: tableRows, shards: 2 });
  });

  it.for(stops)('%s, it leaves the table as it was', async ([table, stop]) => {
    await createDistributed(table);
    const held = await cluster.hold(byN(table));
    await stop(held);
    expect(await held.outcome).not.toBeNull();
    await expectHealthy(installation.client, patienceMs, isIdle);
    expect(await stateOf(table)).toEqual({ n: tableRows, shards: 2 });
    expect(await misplacedIn(table, 'id', 4)).toEqual({ n: 0 });
  });

  it.for([
    ['ddl_before_log', 'id', 4],
    ['ddl_after_log', 'n', 3],
  ] as const)('killed in the switch: %s', async ([point, key, partitions]) => {
    await createDistributed(point);
    await killAt(point, byN(`public.${point}`));
    expect(await stateOf(point)).toEqual({ n: tableRows, shards: 2 });
    expect(await misplacedIn(point, key, partitions)).toEqual({ n: 0 });
  });
});

describe('failovers', () => {
  withCluster({ ha_mode: 'rbr', nodes: '3' });

  it('of both shards do not end it', async () => {
    await create('failing');
    const failOver = async (): Promise<void> => {
      for (const { nodes } of (await installation.client.cluster(String(cluster.id))).shards)
        process.kill(
          nodes.find(({ role }) => role === 'source')?.pid ?? expect.fail('there is no primary'),
          'SIGKILL',
        );
    };
    const change = async (): Promise<void> => {
      for (const statement of [distribute('failing'), 'ALTER TABLE failing SET (partitions = 3)']) {
        await online(statement, failOver);
        await expectHealthy(installation.client, patienceMs, isIdle);
      }
    };
    await cluster.whileWriting('failing', change, true);
  });
});

describe('later jobs', () => {
  withCluster({ comps: '1' });

  it('a restore has the former table until the commit, and partitions can move', async () => {
    const paras = { cluster_id: String(cluster.id) };
    await installation.done('create_backup_storage', {
      name: 'local',
      stype: 'LOCAL',
      path: await storagePath(),
    });
    await create('past');
    await installation.done('manual_backup_cluster', { ...paras, urgent: '1' });
    const moments: [string, number][] = [];
    await online(distribute('past'), async () => moments.push([await timeAfterCommits(), 0]));
    const [first = 0, second = 0] = await shardIds();
    await installation.done('expand_cluster', {
      ...paras,
      src_shard_id: String(first),
      dst_shard_id: String(second),
      table_list: ['postgres.public.past_p0'],
    });
    await online(byN('past'), async () => moments.push([await timeAfterCommits(), 2]));
    await online('ALTER TABLE past RESET (distribute_by)', touch('past'));
    moments.push([await timeAfterCommits(), 0]);
    for (const [time, shards] of moments) {
      const target = await createCluster({ comps: '1' });
      await installation.done('cluster_restore', {
        src_cluster_id: String(cluster.id),
        dst_cluster_id: String(target.id),
        restore_time: time,
      });
      expect(await stateOf('past', target)).toEqual({ n: tableRows, shards });
      await eventually(async () => expect(await target.leftovers()).toEqual([]));
      await deleteCluster(target);
    }
  });
});
