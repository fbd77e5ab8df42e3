import { Client } from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { JobJson } from '../../../src/base/core/api/rest-types.ts';
import { textOf } from '../../../src/base/engines/sql.ts';
import { CatalogProbe, eventually } from '../../support/catalog/catalog-probe.ts';
import { TestInstallation } from '../../support/installation.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const network = '127.0.185';
const jobMs = 240_000;

let installation: TestInstallation;
let probe: CatalogProbe;
let client: Client;
let cluster = 0;
let [first, second] = ['', ''];

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), { network, machines: 2 });
  probe = await CatalogProbe.open(installation.home);
  const paras = { ha_mode: 'no_rep', shards: '2', nodes: '1', comps: '1', dbcfg: '1', max_connections: '60' };
  cluster = Number((await installation.done('create_cluster', paras)).attachment?.['cluster_id']);
  [first = '', second = ''] = await shardIds();
  client = await connect();
  // A move to a shard waits for open transactions in the schema of its table.
  await run('CREATE SCHEMA gate');
}, jobMs);
afterAll(async () => {
  await client?.end();
  try {
    await dropOldTables();
  } finally {
    await probe?.close();
    await installation?.close();
  }
});

/** The doctor names the tables that moves have left on their old shards. */
async function dropOldTables(): Promise<void> {
  const old =
    "SELECT TABLE_NAME AS name FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'kluster_moved' AND TABLE_NAME REGEXP '^m.*(moved|returned)_1$'";
  for (const { primary } of (await probe.cluster(cluster)).shards)
    await probe.onStorage(primary, async (session) => {
      for (const row of await session.query(old))
        await session.query(`DROP TABLE kluster_moved.${textOf(row, 'name')}`);
    });
}

const shardIds = async (): Promise<readonly string[]> =>
  (await probe.cluster(cluster)).shards.map(({ id }) => String(id));

async function connect(): Promise<Client> {
  const [comp] = (await probe.cluster(cluster)).comps;
  const { hostaddr: host, port } = comp ?? expect.fail('there is no compute node');
  const account = await probe.account(cluster, 'application');
  const opened = new Client({ host, port, ...account, database: 'postgres' });
  opened.on('error', () => undefined);
  await opened.connect();
  return opened;
}

async function run(...statements: readonly string[]): Promise<void> {
  for (const statement of statements) await client.query(statement);
}

const rowsOf = async (table: string): Promise<unknown> =>
  (await client.query(`SELECT * FROM ${table} ORDER BY id`)).rows;

const noted = (job: number, text: string): Promise<void> =>
  eventually(async () => expect((await installation.client.job(job)).notes.join()).toContain(text), 60_000);

/**
 * Copies the new table `name`, whose only partition is `name_1`, to `name_new`. `disturb` runs after the comparison and before
 * the old tables are closed: an open transaction on a second table holds the job there.
 */
async function repartition(name: string, disturb: (job: number) => Promise<void>): Promise<JobJson> {
  await run(
    `CREATE TABLE ${name} (id int PRIMARY KEY, n int) PARTITION BY RANGE (id)`,
    `CREATE TABLE ${name}_1 PARTITION OF ${name} FOR VALUES FROM (0) TO (100) WITH (shard = ${second})`,
    `INSERT INTO ${name} SELECT i, 0 FROM generate_series(1, 20) AS i`,
    `CREATE TABLE ${name}_new (id int PRIMARY KEY, n int) WITH (shard = ${first})`,
    `CREATE TABLE gate.${name} (id int PRIMARY KEY) WITH (shard = ${first})`,
    `CREATE TABLE gate.${name}_new (id int PRIMARY KEY) WITH (shard = ${first})`,
  );
  const holder = await connect();
  let job: number;
  try {
    await holder.query(`BEGIN; INSERT INTO gate.${name} VALUES (1)`);
    job = await installation.submit('repartition_tables', {
      src_cluster_id: cluster,
      dst_cluster_id: cluster,
      repartition_tables: ['public', 'gate']
        .map((schema) => `postgres.${schema}.${name}=>postgres.${schema}.${name}_new`)
        .join(','),
    });
    await noted(job, 'the old tables are still in use');
    await disturb(job);
  } finally {
    await holder.end();
  }
  return installation.ended(job, 120_000);
}

const move = (table: string): Promise<JobJson> =>
  installation.done('expand_cluster', {
    cluster_id: cluster,
    src_shard_id: second,
    dst_shard_id: first,
    table_list: `postgres.public.${table}`,
  });

/** The job has failed, and the application can go on with the old table. */
async function expectUndone({ error }: JobJson, name: string, message: string): Promise<void> {
  expect(error).toMatchObject({ message: expect.stringContaining(message) as string });
  expect(await rowsOf(`${name}_new`)).toEqual([]);
  await run(`INSERT INTO ${name} VALUES (99, 0)`);
}

async function expectCopied({ error }: JobJson, name: string): Promise<void> {
  expect(error).toBeNull();
  expect(await rowsOf(`${name}_new`)).toEqual(await rowsOf(name));
}

const expectClosed = (write: string): Promise<void> =>
  expect(client.query(write)).rejects.toMatchObject({ code: '55000' });

describe('a repartition', { timeout: jobMs }, () => {
  it('fails if a partition has moved', async () => {
    const job = await repartition('moved', async () => {
      await move('moved_1');
      await run('UPDATE moved SET n = 1');
    });
    await expectUndone(job, 'moved', 'moved_1 was moved');
  });

  it('fails if a partition has moved away and back', async () => {
    const job = await repartition('returned', async () => {
      const { job_id: away } = await move('returned_1');
      await run('UPDATE returned SET n = 1');
      await installation.done('move_back', { cluster_id: cluster, move_id: away });
    });
    await expectUndone(job, 'returned', 'returned_1 was moved');
  });

  it('fails if a partition had another name for a while', async () => {
    const job = await repartition('renamed', () =>
      run(
        'ALTER TABLE renamed_1 RENAME TO aside',
        'UPDATE renamed SET n = 1',
        'ALTER TABLE aside RENAME TO renamed_1',
      ),
    );
    await expectUndone(job, 'renamed', 'renamed_1 was moved or renamed');
  });

  it('follows a truncation of a partition', async () => {
    const job = await repartition('emptied', () =>
      run('TRUNCATE emptied_1', 'INSERT INTO emptied SELECT i, 1 FROM generate_series(1, 20) AS i'),
    );
    await expectCopied(job, 'emptied');
  });

  it('copies partitions that come after the comparison', async () => {
    await run(
      `CREATE TABLE grown_2 (id int PRIMARY KEY, n int) WITH (shard = ${second})`,
      'INSERT INTO grown_2 SELECT i, 2 FROM generate_series(100, 120) AS i',
    );
    const job = await repartition('grown', () =>
      run(
        'ALTER TABLE grown ATTACH PARTITION grown_2 FOR VALUES FROM (100) TO (200)',
        'CREATE TABLE grown_3 PARTITION OF grown FOR VALUES FROM (200) TO (300)',
        'UPDATE grown SET id = id + 200 WHERE id < 5',
      ),
    );
    await expectCopied(job, 'grown');
  });

  it.for([
    ['relabelled', 'int'],
    ['rewritten', 'smallint'],
  ])('copies a table that was %s before it became a partition', async ([name = '', type = '']) => {
    await run(
      `CREATE TABLE loaded (id int PRIMARY KEY, n ${type}) WITH (shard = ${second})`,
      'INSERT INTO loaded SELECT i, 2 FROM generate_series(100, 120) AS i',
    );
    const job = await repartition(name, () =>
      run(
        `ALTER TABLE loaded RENAME TO ${name}_2`,
        ...(type === 'int' ? [] : [`ALTER TABLE ${name}_2 ALTER n TYPE int USING n + id`]),
        `UPDATE ${name} SET n = 1`,
        `ALTER TABLE ${name} ATTACH PARTITION ${name}_2 FOR VALUES FROM (100) TO (200)`,
        `DELETE FROM ${name} WHERE id IN (1, 101)`,
      ),
    );
    await expectCopied(job, name);
  });

  it('closes a partition that comes after the others were closed', async () => {
    const blocker = await connect();
    onTestFinished(() => blocker.end());
    const addLate = async (): Promise<void> => {
      await eventually(() => expectClosed('UPDATE late SET n = n WHERE id = 1'), 60_000);
      await run(
        `CREATE TABLE late_2 PARTITION OF late FOR VALUES FROM (100) TO (200) WITH (shard = ${second})`,
        'INSERT INTO late VALUES (100, 1)',
      );
      await blocker.query('COMMIT');
    };
    let adding = Promise.resolve();
    const job = await repartition('late', async () => {
      // The last round waits for this lock.
      await blocker.query('BEGIN; LOCK TABLE late_new');
      await run('UPDATE late SET n = 1');
      adding = addLate();
    });
    await adding;
    await expectCopied(job, 'late');
    await expectClosed('INSERT INTO late VALUES (101, 1)');
    await expectClosed('INSERT INTO late VALUES (99, 1)');
    const drop = { cluster_id: cluster, table_partition_id: job.job_id };
    await run('CREATE TABLE late_3 PARTITION OF late DEFAULT');
    const dropping = await installation.submit('del_table_partition_source_table', drop);
    await eventually(async () => {
      const { steps } = await installation.client.job(dropping);
      expect(steps.map(({ reason }) => reason).join()).toContain('late_3 is open for writes');
    }, 60_000);
    await run('DROP TABLE late_3');
    expect((await installation.ended(dropping, 60_000)).error).toBeNull();
  });

  it('copies only whole transactions of tables that stay open, and continues their sequences', async () => {
    await run(
      'CREATE TABLE entry (id serial, side int, PRIMARY KEY (id, side)) PARTITION BY LIST (side)',
      `CREATE TABLE entry_1 PARTITION OF entry FOR VALUES IN (1) WITH (shard = ${first})`,
      `CREATE TABLE entry_2 PARTITION OF entry FOR VALUES IN (-1) WITH (shard = ${second})`,
      `CREATE TABLE entry_new (id serial, side int, PRIMARY KEY (id, side)) WITH (shard = ${first})`,
    );
    const state = { isOver: false };
    const writers = [1, 2, 3].map(async () => {
      const writer = await connect();
      onTestFinished(() => writer.end());
      while (!state.isOver)
        await writer.query(
          "WITH one AS (SELECT nextval('entry_id_seq') AS id) INSERT INTO entry SELECT id, side FROM one, unnest('{1,-1}'::int[]) AS side",
        );
    });
    const copying = installation
      .done('repartition_tables', {
        src_cluster_id: cluster,
        dst_cluster_id: cluster,
        repartition_tables: 'postgres.public.entry=>postgres.public.entry_new',
        keep_src_open: '1',
      })
      .finally(() => {
        state.isOver = true;
      });
    await Promise.all([copying, ...writers]);
    const halves = await client.query('SELECT id FROM entry_new GROUP BY id HAVING count(*) <> 2');
    expect.soft(halves.rows).toEqual([]);
    const next = await client.query("SELECT nextval('entry_new_id_seq') > max(id) AS is_new FROM entry_new");
    expect(next.rows).toEqual([{ is_new: true }]);
  });

  it('does not set back a sequence that the old table uses too', async () => {
    await run(
      'CREATE TABLE shared_new (id serial PRIMARY KEY)',
      "CREATE TABLE shared (id int PRIMARY KEY DEFAULT nextval('shared_new_id_seq'))",
      'INSERT INTO shared DEFAULT VALUES',
    );
    const [holder, user] = [await connect(), await connect()];
    onTestFinished(() => Promise.all([holder.end(), user.end()]).then(() => undefined));
    const locksOn = async (relation: string, condition: string): Promise<number | null> =>
      (await client.query(`SELECT FROM pg_locks WHERE relation = '${relation}'::regclass AND ${condition}`))
        .rowCount;
    // The copy waits for this row.
    await holder.query('BEGIN; INSERT INTO shared_new VALUES (1)');
    const job = await installation.submit('repartition_tables', {
      src_cluster_id: cluster,
      dst_cluster_id: cluster,
      repartition_tables: 'postgres.public.shared=>postgres.public.shared_new',
      keep_src_open: '1',
    });
    await eventually(async () => expect(await locksOn('shared_new', "mode = 'RowExclusiveLock'")).toBe(2));
    // The job can now read the sequence, but a setval() would wait.
    await user.query('BEGIN; ALTER SEQUENCE shared_new_id_seq OWNED BY NONE');
    await holder.query('ROLLBACK');
    await eventually(async () => {
      const { steps } = await installation.client.job(job);
      const isCopied = steps.some(({ path, state }) => path.endsWith('/follow') && state === 'done');
      expect(isCopied || (await locksOn('shared_new_id_seq', 'NOT granted')) === 1).toBe(true);
    });
    await user.query("SELECT nextval('shared_new_id_seq'); ROLLBACK");
    await expectCopied(await installation.ended(job, 60_000), 'shared');
    expect((await client.query("SELECT nextval('shared_new_id_seq') > 2 AS is_new")).rows).toEqual([
      { is_new: true },
    ]);
  });

  it('fills partitioned tables that have foreign keys to each other', async () => {
    for (const [name, key] of [
      ['head', ''],
      ['line', 'REFERENCES head_new ON DELETE CASCADE'],
    ] as const)
      await run(
        `CREATE TABLE ${name} (id int PRIMARY KEY)`,
        `INSERT INTO ${name} SELECT generate_series(1, 20)`,
        `CREATE TABLE ${name}_new (id int PRIMARY KEY ${key}) PARTITION BY RANGE (id)`,
        `CREATE TABLE ${name}_new_1 PARTITION OF ${name}_new FOR VALUES FROM (0) TO (10) WITH (shard = ${first})`,
        `CREATE TABLE ${name}_new_2 PARTITION OF ${name}_new DEFAULT WITH (shard = ${second})`,
      );
    const copy = (...names: readonly string[]): Promise<JobJson> =>
      installation.run('repartition_tables', {
        src_cluster_id: cluster,
        dst_cluster_id: cluster,
        repartition_tables: names
          .map((name) => `postgres.public.${name}=>postgres.public.${name}_new`)
          .join(','),
      });
    await expect(copy('head')).rejects.toThrow('with public.line_new, which gets no rows here');
    const job = await copy('line', 'head');
    for (const name of ['head', 'line']) await expectCopied(job, name);
  });

  it('refuses the action of a foreign key on a closed table', async () => {
    const place = `WITH (shard = ${first})`;
    await run(
      `CREATE TABLE bill (id int PRIMARY KEY) ${place}`,
      `CREATE TABLE item (id int PRIMARY KEY, bill int REFERENCES bill ON DELETE CASCADE ON UPDATE SET NULL) ${place}`,
      'CREATE TABLE item_new (id int PRIMARY KEY, bill int)',
      'INSERT INTO bill VALUES (1), (2)',
      'INSERT INTO item VALUES (1, 1)',
    );
    const job = await installation.run('repartition_tables', {
      src_cluster_id: cluster,
      dst_cluster_id: cluster,
      repartition_tables: 'postgres.public.item=>postgres.public.item_new',
    });
    await expectClosed('DELETE FROM bill WHERE id = 1');
    await expectClosed('DELETE FROM bill');
    await expectClosed('UPDATE bill SET id = 3 WHERE id = 1');
    await expectCopied(job, 'item');
  });

  it('lets work on indexes wait', async () => {
    await run('CREATE TABLE coded (id int PRIMARY KEY, code text)', 'CREATE INDEX ON coded (md5(code))');
    let check = 0;
    const job = await repartition('indexed', async (copying) => {
      check = await installation.submit('check_indexes', {
        cluster_id: cluster,
        table_list: 'postgres.public.coded',
      });
      await noted(check, `waits for the end of job ${String(copying)}`);
    });
    await expectCopied(job, 'indexed');
    expect((await installation.ended(check)).error).toBeNull();
  });

  it('goes on when the cluster gets a shard', async () => {
    const job = await repartition('widened', async () => {
      await installation.done('add_shards', { cluster_id: cluster, shards: '1', nodes: '1' });
      const [, , third = ''] = await shardIds();
      await run(
        `CREATE TABLE widened_2 PARTITION OF widened FOR VALUES FROM (100) TO (200) WITH (shard = ${third})`,
        'INSERT INTO widened VALUES (100, 1)',
      );
    });
    await expectCopied(job, 'widened');
  });
});

it('a repartition goes on when its agent restarts between two steps', { timeout: jobMs }, async () => {
  const agents = installation.machines.map(({ hostaddr }) => hostaddr);
  const startLate = async (job: number): Promise<void> => {
    try {
      await eventually(async () => {
        const { steps } = await installation.client.job(job);
        expect(steps.find(({ path }) => path.endsWith('/follow'))?.attempt).toBeGreaterThan(3);
      }, 60_000);
    } finally {
      for (const agent of agents) await installation.startAgent(agent);
    }
  };
  let starting = Promise.resolve();
  const job = await repartition('restarted', async (copying) => {
    for (const agent of agents) await installation.stopAgent(agent);
    await run('UPDATE restarted SET n = 1');
    starting = startLate(copying);
  });
  await starting;
  await expectCopied(job, 'restarted');
});
