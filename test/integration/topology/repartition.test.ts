import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from 'pg';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { defineXpanelMetadata } from '../../../src/control/catalog/xpanel.ts';
import { CatalogProbe, eventually } from '../../support/catalog/catalog-probe.ts';
import { expectHealthy } from '../../support/healthy.ts';
import { TestInstallation } from '../../support/installation.ts';
import { onMetadata } from '../../support/nothing-left.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const network = '127.0.58';
const jobMs = 240_000;
const accounts = 400;

let installation: TestInstallation;
let probe: CatalogProbe;
const clusters: number[] = [];

const types = `b boolean, i2 smallint, o oid, r real, d double precision, n numeric(20,5), any_n numeric, t text, v varchar(20),
  c char(5), nm name, m mood, by bytea, u uuid, da date, ti time(3), ts timestamp(4), tz timestamptz, ints int[], texts text[], j json,
  jb jsonb, x xml, iv interval, tt timetz, ip inet, bits bit(5), tv tsvector, rg int4range, pt point`;
const values = `i % 2 = 0, i % 100, i + 4000000000, i / 7.0, i / 3.0, i * -1.23456, i / 9.0, E'tab\\t, "quote", back\\\\slash, é ' || i, 'v' || i,
  'c' || i % 10, 'n' || i, (ARRAY['sad', 'so so', 'happy'])[i % 3 + 1]::mood, decode(lpad(to_hex(i), 8, '0'), 'hex'),
  md5(i::text)::uuid, date '2024-02-28' + i % 900, time '00:00' + i * interval '1.001 s', timestamp '1999-12-31 23:59:59.9999' + i * interval '1 day',
  timestamptz '2020-06-01 00:00+02' + i * interval '1.000001 h', ARRAY[i, NULL, -i], ARRAY['a,b', '"', NULL, '{' || i || '}'], ('{"b": 1,  "a": [' || i || ', 1.50]}')::json,
  jsonb_build_object('k', i), ('<a>' || i || '</a>')::xml, i * interval '1 month 1.5 s', time with time zone '10:00+03' + i * interval '1 s',
  ('10.0.0.' || i % 250)::inet, (i % 32)::bit(5), to_tsvector('simple', 'word ' || i), int4range(i, i + 5), point(i, -i)`;

const names =
  'b, i2, o, r, d, n, any_n, t, v, c, nm, m, by, u, da, ti, ts, tz, ints, texts, j, jb, x, iv, tt, ip, bits, tv, rg, pt';

/** Keys with all supported types. */
const keyColumns = `flag boolean, code varchar(12), size numeric(14,3), raw bytea, id uuid, day date, clock time(3), at timestamp(4),
  since timestamptz, mood mood, number oid, share double precision, PRIMARY KEY (flag, code, size, raw, id, day, clock, at, since, mood, number, share)`;
const keyValues = `i % 2 = 0, 'code ' || i % 7, i * -1000.125, decode(lpad(to_hex(i), 6, '0'), 'hex'), md5(i::text)::uuid, date '2024-02-28' + i,
  time '00:00' + i * interval '1.010 s', timestamp '1999-12-31 23:59:59.9990' + i * interval '1 day', timestamptz '2020-06-01 00:00+02' + i * interval '1.000001 h',
  (ARRAY['sad', 'so so', 'happy'])[i % 3 + 1]::mood, i + 4000000000, i / 3.0`;

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), { network, machines: 2 });
  probe = await CatalogProbe.open(installation.home);
  for (const [shards, comps] of [
    ['2', '2'],
    ['1', '1'],
  ] as const) {
    const paras = { ha_mode: 'no_rep', shards, nodes: '1', comps, dbcfg: '1', max_connections: '60' };
    const job = await installation.done('create_cluster', paras);
    clusters.push(Number(job.attachment?.['cluster_id']));
  }
}, jobMs);
afterAll(async () => {
  await probe?.close();
  await installation?.close();
});

async function on<T>(
  { cluster, comp = 0 }: { readonly cluster: number; readonly comp?: number },
  work: (client: Client) => Promise<T>,
): Promise<T> {
  const id = clusters[cluster] ?? 0;
  const { comps } = await probe.cluster(id);
  const { hostaddr: host, port } = comps[comp] ?? expect.fail('there is no such compute node');
  const account = await probe.account(id, 'application');
  const client = new Client({ host, port, ...account, database: 'postgres' });
  client.on('error', () => undefined);
  await client.connect();
  try {
    return await work(client);
  } finally {
    await client.end();
  }
}

const define = (cluster: number, statements: readonly string[]): Promise<void> =>
  on({ cluster }, async (client) => {
    for (const statement of statements) await client.query(statement);
  });

/** A checksum of all rows in any order. */
async function digest(cluster: number, table: string): Promise<unknown> {
  const { rows } = await on({ cluster }, (client) =>
    client.query(`SELECT count(*), sum(hashtextextended(entry::text, 0)) FROM ${table} AS entry`),
  );
  return rows[0];
}

/** Repeats a change until the table is closed; returns the number of acknowledged changes. */
async function write(
  comp: number,
  change: (client: Client, n: number) => Promise<unknown>,
): Promise<{ readonly changes: number; readonly end: unknown }> {
  return on({ cluster: 0, comp }, async (client) => {
    for (let changes = 0; ; changes += 1) {
      try {
        await change(client, changes);
      } catch (error) {
        await client.query('ROLLBACK');
        const code = error instanceof Error && 'code' in error ? error.code : null;
        // A deadlock between two transfers, as on any PostgreSQL.
        if (code === '40P01') continue;
        return { changes, end: error };
      }
      await sleep(2);
    }
  });
}

const repartition = (cluster: number, tables: readonly string[], more: Record<string, string> = {}) => ({
  src_cluster_id: String(clusters[0]),
  dst_cluster_id: String(clusters[cluster]),
  repartition_tables: tables.join(','),
  ...more,
});

/** XPanel sends del_src_table 1 to keep the old table. */
async function repartitionInXpanel(): Promise<number> {
  await onMetadata(installation, defineXpanelMetadata);
  await define(0, [
    'CREATE TABLE manual (id int PRIMARY KEY)',
    'CREATE TABLE manual_new (id int PRIMARY KEY)',
  ]);
  const pair = 'postgres_$$_public.manual=>postgres_$$_public.manual_new';
  const job = await installation.submit(
    'table_repartition',
    repartition(0, [pair], { del_src_table: '1', del_resv_day: '7' }),
    'Super_DBA',
  );
  expect((await installation.ended(job)).error).toBeNull();
  const scheduled = await onMetadata(installation, (session) =>
    session.rows("SELECT job_info->>'$.dropAt' AS dropAt FROM cluster_scheduler_jobs WHERE job_id = ?", [
      job,
    ]),
  );
  expect(scheduled).toEqual([{ dropAt: 'null' }]);
  return job;
}

describe('tables that are copied during their use', { timeout: jobMs }, () => {
  it('have the same rows in other partitions, and take no more writes', async () => {
    const [first, second] = (await probe.cluster(clusters[0] ?? 0)).shards.map(({ id }) => String(id));
    await define(0, [
      `CREATE TYPE mood AS ENUM ('sad', 'so so', 'happy')`,
      `CREATE SCHEMA "Shop$1"`,
      `CREATE TABLE account (id int PRIMARY KEY, balance int NOT NULL) PARTITION BY RANGE (id)`,
      `CREATE TABLE account_1 PARTITION OF account FOR VALUES FROM (0) TO (200) WITH (shard = ${String(first)})`,
      `CREATE TABLE account_2 PARTITION OF account FOR VALUES FROM (200) TO (1000000) WITH (shard = ${String(second)})`,
      `INSERT INTO account SELECT i, 1000 FROM generate_series(0, ${String(accounts - 1)}) AS i`,
      `CREATE TABLE "Shop$1"."My ""Keys""" (${keyColumns}, note text)`,
      `INSERT INTO "Shop$1"."My ""Keys""" SELECT ${keyValues}, 'as it was' FROM generate_series(1, 600) AS i`,
      `CREATE TABLE loose (x int, y text) PARTITION BY LIST (x)`,
      `CREATE TABLE loose_1 PARTITION OF loose FOR VALUES IN (0) WITH (shard = ${String(first)})`,
      `CREATE TABLE loose_2 PARTITION OF loose DEFAULT WITH (shard = ${String(second)})`,
      `INSERT INTO loose SELECT i % 3, 'same' FROM generate_series(1, 600) AS i`,
      `CREATE TABLE account_new (id int PRIMARY KEY, balance int NOT NULL) PARTITION BY HASH (id)`,
      ...[0, 1, 2].map(
        (rest) =>
          `CREATE TABLE account_new_${String(rest)} PARTITION OF account_new FOR VALUES WITH (MODULUS 3, REMAINDER ${String(rest)})`,
      ),
      `CREATE TABLE "Shop$1"."Keys$New" (${keyColumns}, note text)`,
      `CREATE TABLE loose_new (x int, y text)`,
      ...['tagged', 'tagged_new'].map(
        (name) => `CREATE TABLE ${name} (tags int[], at inet, n int, PRIMARY KEY (tags, at))`,
      ),
      `INSERT INTO tagged SELECT ARRAY[i], '::1', 0 FROM generate_series(0, 9) AS i`,
      `CREATE TABLE member (id int PRIMARY KEY, tenant int) WITH (distribute_by = tenant, partitions = 2)`,
      `INSERT INTO member SELECT i, i % 16 FROM generate_series(0, 1999) AS i`,
      `CREATE TABLE member_new (id int PRIMARY KEY, tenant int)`,
    ]);
    const writers = [
      write(0, async (client, n) => {
        await client.query('BEGIN');
        await client.query('UPDATE account SET balance = balance - 1 WHERE id = $1', [n % 200]);
        await client.query('UPDATE account SET balance = balance + 1 WHERE id = $1', [200 + ((n * 7) % 200)]);
        if (n % 10 === 9) await client.query('ROLLBACK');
        else await client.query('COMMIT');
      }),
      write(0, (client, n) => client.query('UPDATE tagged SET n = n + 1 WHERE tags = $1', [[n % 10]])),
      // These rows keep their keys, and go to partitions on the other shard.
      write(1, (client, n) =>
        client.query('UPDATE member SET tenant = tenant + 1 WHERE id = $1', [n % 2000]),
      ),
      write(1, (client, n) => client.query('INSERT INTO account VALUES ($1, 0)', [1000 + n])),
      write(1, async (client, n) => {
        const keys = '"Shop$1"."My ""Keys"""';
        // The UUID of the second row ends with a zero byte, which the binary log leaves out.
        await client.query(`UPDATE ${keys} SET note = $1 WHERE number IN ($2, 4000000345)`, [
          `note ${String(n)}`,
          4_000_000_001 + (n % 600),
        ]);
        await client.query(`DELETE FROM ${keys} WHERE number = $1`, [4_000_000_001 + ((n * 31) % 300)]);
        await client.query(
          `INSERT INTO ${keys} SELECT ${keyValues}, 'new' FROM generate_series($1::int, $1::int) AS i`,
          [10_000 + n],
        );
        await client.query(
          `UPDATE ${keys} SET size = size + 1, since = since + interval '1.5 s' WHERE number = $1`,
          [4_000_010_000 + n],
        );
      }),
      write(0, async (client, n) => {
        await client.query(`INSERT INTO loose VALUES ($1, 'same'), ($1, 'new')`, [n % 4]);
        await client.query(
          `UPDATE loose SET y = 'changed ${String(n)}' WHERE x = 2 AND y = 'same' AND $1 % 5 = 0`,
          [n],
        );
        await client.query(`DELETE FROM loose WHERE x = 1 AND y = 'new'`);
      }),
    ];
    const job = await installation.run(
      'table_repartition',
      repartition(0, [
        'postgres_$$_public.account=>postgres_$$_public.account_new',
        'postgres_$$_Shop$1.My "Keys"=>postgres_$$_Shop$1.Keys$New',
        'postgres_$$_public.loose=>postgres_$$_public.loose_new',
        'postgres_$$_public.tagged=>postgres_$$_public.tagged_new',
        'postgres_$$_public.member=>postgres_$$_public.member_new',
      ]),
    );
    expect(job.error).toBeNull();
    for (const { changes, end } of await Promise.all(writers)) {
      expect(changes).toBeGreaterThan(0);
      expect(end).toMatchObject({
        code: '55000',
        message: expect.stringContaining('this table is closed') as string,
      });
    }
    const pairs = [
      ['account', 'account_new'],
      ['"Shop$1"."My ""Keys"""', '"Shop$1"."Keys$New"'],
      ['loose', 'loose_new'],
      ['tagged', 'tagged_new'],
      ['member', 'member_new'],
    ] as const;
    for (const [from, to] of pairs) expect(await digest(0, to)).toEqual(await digest(0, from));
    await on({ cluster: 0 }, async (client) => {
      const { rows } = await client.query(
        'SELECT sum(balance)::int AS money, count(DISTINCT balance) > 1 AS moved FROM account_new',
      );
      expect(rows).toEqual([{ money: accounts * 1000, moved: true }]);
      await client.query(`INSERT INTO loose_new VALUES (1, 'open')`);
    });
  });

  it('keep every type on their way to another cluster, and go when their time has come', async () => {
    const table = `(id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, ${types}, twice bigint GENERATED ALWAYS AS (id * 2) STORED)`;
    await define(0, [
      `CREATE TABLE everything ${table}`,
      `INSERT INTO everything (${names}) SELECT ${values} FROM generate_series(1, 1500) AS i`,
      `INSERT INTO everything (b) VALUES (NULL)`,
      `CREATE TABLE nothing (a int)`,
    ]);
    await define(1, [
      `CREATE TYPE mood AS ENUM ('sad', 'so so', 'happy')`,
      `CREATE TABLE everything ${table}`,
      `CREATE TABLE nothing (a int)`,
    ]);
    const counted = `CREATE TABLE counted (down int GENERATED BY DEFAULT AS IDENTITY (INCREMENT -1),
      small int GENERATED BY DEFAULT AS IDENTITY (MAXVALUE 9000))`;
    await define(0, [counted, 'INSERT INTO counted VALUES (-1, 1), (-500, 500), (7, 99999)']);
    await define(1, [counted]);
    const tables = ['everything', 'nothing', 'counted'].map(
      (name) => `postgres_$$_public.${name}=>postgres_$$_public.${name}`,
    );
    const ofXpanel = await repartitionInXpanel();
    const job = await installation.done(
      'repartition_tables',
      repartition(1, tables, { del_src_table: '1', del_resv_day: '3' }),
    );
    expect(await digest(1, 'everything')).toEqual(await digest(0, 'everything'));
    await on({ cluster: 1 }, async (client) => {
      const { rows } = await client.query(
        'INSERT INTO everything (b) VALUES (true) RETURNING id > 1501 AS fresh',
      );
      expect(rows).toEqual([{ fresh: true }]);
      const next = await client.query(
        'INSERT INTO counted DEFAULT VALUES RETURNING down < -500 AS down, small > 500 AS small',
      );
      expect(next.rows).toEqual([{ down: true, small: true }]);
    });
    const scheduled = await onMetadata(installation, (session) =>
      session.rows('SELECT job_type, status FROM cluster_scheduler_jobs WHERE job_id = ?', [job.job_id]),
    );
    expect(scheduled).toEqual([{ job_type: 'del_table_repartition_src_table', status: 'not_started' }]);
    // Simulates that three days have passed, and that an earlier version has scheduled a drop for XPanel.
    await onMetadata(installation, (session) =>
      session.execute(
        `UPDATE cluster_scheduler_jobs SET job_info = JSON_SET(job_info, '$.dropAt', 1) WHERE job_id IN (?, ?)`,
        [ofXpanel, job.job_id],
      ),
    );
    await installation.stopManager();
    await installation.startManager();
    await eventually(async () => {
      const { rows } = await on({ cluster: 0 }, (client) =>
        client.query(`SELECT to_regclass('everything') AS left, to_regclass('nothing') AS other`),
      );
      expect(rows).toEqual([{ left: null, other: null }]);
    });
    await define(0, ['SELECT FROM manual']);
    await expectHealthy(installation.client);
  });

  it('are refused by name before anything is changed', async () => {
    await define(0, [
      `CREATE TABLE source (id int PRIMARY KEY, a text)`,
      `INSERT INTO source VALUES (1, 'x')`,
      `CREATE TABLE other_type (id bigint PRIMARY KEY, a text)`,
      `CREATE TABLE less (id int PRIMARY KEY)`,
      `CREATE TABLE full_one (id int PRIMARY KEY, a text)`,
      `INSERT INTO full_one VALUES (1, 'x')`,
      `CREATE TABLE strict_one (id int PRIMARY KEY, a text CHECK (a <> 'x'))`,
      `CREATE TABLE parent_one (id int PRIMARY KEY, a text)`,
      `CREATE TABLE heir () INHERITS (parent_one)`,
      `CREATE TABLE numbered (id int PRIMARY KEY, a text)`,
      `CREATE SEQUENCE numbers OWNED BY numbered.a`,
    ]);
    const refused = async (tables: readonly string[], ...rules: readonly string[]): Promise<void> => {
      const reply = await installation.emit({
        job_type: 'repartition_tables',
        paras: repartition(0, tables),
      });
      expect(reply).toMatchObject({ status: 'failed' });
      for (const rule of rules) expect(reply['error_info']).toContain(rule);
    };
    const to = (name: string): string => `postgres_$$_public.source=>postgres_$$_public.${name}`;
    await refused(['source=>target'], 'must be db_$$_schema.table=>db_$$_schema.table');
    await refused([to('source')], 'must not stand on both sides');
    await refused([to('less'), to('full_one')], 'must not be given twice');
    await refused([to('missing')], 'public.missing', 'must be a table of the target cluster');
    await refused([to('other_type')], 'column id must have one type, but is integer and bigint');
    await refused([to('less')], 'both must have a column a');
    await refused([to('full_one')], 'must be empty');
    await refused([to('parent_one')], 'heir must not inherit from public.parent_one');
    await refused([to('numbered')], 'column a of the second must not own a sequence');
    const setRowImage = async (value: string): Promise<void> => {
      for (const { primary } of (await probe.cluster(clusters[0] ?? 0)).shards)
        await probe.onStorage(primary, (session) => session.query(`SET GLOBAL binlog_row_image = ${value}`));
    };
    await setRowImage('MINIMAL');
    await refused([to('strict_one')], 'binlog_row_image must be FULL, but is MINIMAL');
    await setRowImage('FULL');
    // The rows violate a constraint, which only the copy shows. Afterwards everything is as before.
    const job = await installation.run('repartition_tables', repartition(0, [to('strict_one')]));
    expect(job.error?.message).toContain('strict_one_a_check');
    await on({ cluster: 0 }, async (client) => {
      await client.query(`INSERT INTO source VALUES (2, 'y')`);
      expect((await client.query('SELECT * FROM strict_one')).rows).toEqual([]);
    });
    await expectHealthy(installation.client);
  });
});
