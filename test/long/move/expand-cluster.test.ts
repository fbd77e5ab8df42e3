import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { AgentClient } from '../../../src/base/client/agent.ts';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import type { JobJson } from '../../../src/base/core/api/rest-types.ts';
import { executedGtids } from '../../../src/base/engines/mysql/replication/gtid.ts';
import { storePosition } from '../../../src/features/moves/engines/mysql/row-applier.ts';
import { closeForWriting, fenceOf, openForWriting } from '../../../src/base/engines/mysql/write-fence.ts';
import { numberOf, textOf, type SqlSession } from '../../../src/base/engines/sql.ts';
import { CatalogProbe, eventually } from '../../support/catalog/catalog-probe.ts';
import { TestInstallation } from '../../support/installation.ts';
import { accounts, money, writeMoving, writtenTables, type Written } from '../../support/moving-writer.ts';
import {
  expectObstacles,
  expectOwnDefinition,
  pauseCopyOfFiles,
  storedOperations,
  unusualTables,
} from '../../support/moving-table.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const network = '127.0.61';

let installation: TestInstallation;
let probe: CatalogProbe;
let id = 0;
let [first, second] = [0, 0];

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), { network, machines: 2 });
  probe = await CatalogProbe.open(installation.home);
  const paras = { ha_mode: 'rbr', shards: '2', nodes: '3', comps: '2', dbcfg: '1', max_connections: '60' };
  const job = await installation.done('create_cluster', paras);
  id = Number(job.attachment?.['cluster_id']);
  [first = 0, second = 0] = (await probe.cluster(id)).shards.map((shard) => shard.id);
  await session(0, async (own) => {
    for (const statement of writtenTables(first, second)) await own.query(statement);
  });
});
afterAll(async () => {
  await probe?.close();
  await installation?.close();
});

/** A session of an application, for the duration of the test. */
async function session<T>(index: number, run: (session: SqlSession) => Promise<T>): Promise<T> {
  const comp = (await probe.cluster(id)).comps[index] ?? expect.fail('there is no such compute node');
  const account = await probe.account(id, 'application');
  const patience = { connectTimeoutMs: 60_000, statementTimeoutMs: 60_000 };
  const address = { hostaddr: comp.hostaddr, port: comp.port, ...account, ...patience };
  return withPostgres(address, AbortSignal.timeout(2 * patienceMs), run);
}

/** In ms; long, because moves have many steps, and the machine is busy. */
const patienceMs = 480_000;

async function move(list: string, from: number, to: number, window = 0): Promise<JobJson> {
  const paras = {
    cluster_id: String(id),
    src_shard_id: String(from),
    dst_shard_id: String(to),
    table_list: list,
    drop_old_table: '1',
    reverse_window: String(window),
  };
  return finished('expand_cluster', paras);
}

async function finished(jobType: string, paras: Record<string, string>): Promise<JobJson> {
  const job = await installation.ended(await installation.submit(jobType, paras), patienceMs);
  expect(job.error).toBeNull();
  expect(job).toMatchObject({ status: 'done', attachment: { memo_info: { stage: 'done' } } });
  return job;
}

/** Whether files or rows were copied. */
const wayOf = ({ attachment }: JobJson): unknown => attachment?.['memo_info'];
const physical = expect.objectContaining({ way: 'physical' });
const logical = expect.objectContaining({ way: 'logical' });

/** Two sessions write through both compute nodes meanwhile. `writer`: the number of the first one. */
async function whileWriting(writer: number, work: () => Promise<void>): Promise<readonly Written[]> {
  const going = { on: true };
  const writers = [0, 1].map((index) => session(index, (own) => writeMoving(own, writer + index, going)));
  try {
    await work();
  } finally {
    going.on = false;
    await Promise.allSettled(writers);
  }
  return Promise.all(writers);
}

async function total(): Promise<number> {
  return session(0, async (own) => {
    const [row] = await own.rows(
      'SELECT (SELECT sum(balance) FROM accounts) + (SELECT sum(balance) FROM elsewhere) AS total',
    );
    return row === undefined ? 0 : numberOf(row, 'total');
  });
}

const setCutover = (paras: JsonObject) =>
  installation.emit({ version: '1.0', job_type: 'set_cutover', paras });

const shardOf = (table: string): Promise<number> =>
  session(1, async (own) => {
    const [row] = await own.rows('SELECT relshardid FROM kluster.pg_class WHERE relname = $1', [table]);
    return row === undefined ? 0 : numberOf(row, 'relshardid');
  });

describe('tables that move to another shard', () => {
  it('and back keep every acknowledged row, once, and refuse no statement while two compute nodes write to them', async () => {
    const written = await whileWriting(1, async () => {
      await move('postgres.public.audit', first, second);
      const group = ['accounts', 'orders', 'lines'].map((table) => `postgres.postgres_$$_public.${table}`);
      const { job_id: moved } = await move(group.join(','), first, second, 600);
      expect([await shardOf('audit'), await shardOf('accounts')]).toEqual([second, second]);
      const back = {
        cluster_id: String(id),
        move_id: String(moved),
        reverse_window: '0',
        cutover: 'manual',
      };
      const returning = await installation.submit('move_back', back);
      await eventually(async () => {
        expect((await installation.client.job(returning)).notes.join()).toContain('when set_cutover says so');
      }, patienceMs);
      expect(await shardOf('accounts')).toBe(second);
      const now = { cluster_id: String(id), move_id: String(returning), cutover: 'automatic' };
      expect(await setCutover(now)).toMatchObject({ status: 'done' });
      expect(await installation.ended(returning, patienceMs)).toMatchObject({ status: 'done' });
      expect((await setCutover(now))['error_info']).toContain('has not switched applications yet');
    });
    expect(written.flatMap(({ failures }) => failures)).toEqual([]);
    expect(await total()).toBe(accounts * money);
    expect([await shardOf('audit'), await shardOf('accounts')]).toEqual([second, first]);
    const acknowledged = written.flatMap((one) => one.acknowledged).toSorted((a, b) => a - b);
    const stored = (table: string) =>
      session(1, async (own) =>
        (await own.rows(`SELECT id FROM ${table} WHERE id > 0 ORDER BY id`)).map((row) =>
          numberOf(row, 'id'),
        ),
      );
    expect(await stored('audit')).toEqual(acknowledged);
    const kept = acknowledged.filter((number) => number % 2 === 0);
    expect([await stored('orders'), await stored('lines')]).toEqual([kept, kept]);
    expect(acknowledged.length).toBeGreaterThan(20);
  }, 1_500_000);
});

describe('a shard that is split', () => {
  it('keeps every acknowledged row, once, and refuses no statement while two compute nodes write to it', async () => {
    await session(0, async (own) => {
      for (const statement of [
        'CREATE TABLE rates (id int PRIMARY KEY, rate int) WITH (shard = all)',
        'INSERT INTO rates VALUES (1, 1)',
        `CREATE TABLE staying (a int) WITH (shard = ${String(first)})`,
        'INSERT INTO staying VALUES (1), (1)',
      ])
        await own.query(statement);
    });
    const written = await whileWriting(3, async () => {
      await finished('split_shard', {
        cluster_id: String(id),
        shard_id: String(first),
        table_list: 'postgres.public.accounts,postgres.public.lines',
        with_linked: '1',
        nodes: '2',
        reverse_window: '0',
      });
      await eventually(() => session(1, (own) => own.query('UPDATE rates SET rate = rate + 1')));
    });
    const fresh = await shardOf('accounts');
    expect(written.flatMap(({ failures }) => failures)).toEqual([]);
    expect(await total()).toBe(accounts * money);
    expect([first, second, 0]).not.toContain(fresh);
    expect([await shardOf('lines'), await shardOf('staying')]).toEqual([fresh, first]);
    const acknowledged = written.flatMap((one) => one.acknowledged).toSorted((a, b) => a - b);
    const stored = await session(0, (own) =>
      own.rows('SELECT id FROM orders JOIN lines USING (id) WHERE id >= 3000000 ORDER BY id'),
    );
    expect(stored.map((row) => numberOf(row, 'id'))).toEqual(acknowledged.filter((one) => one % 2 === 0));
    const { shards } = await probe.cluster(id);
    const tables = `SELECT GROUP_CONCAT(TABLE_NAME ORDER BY TABLE_NAME) AS names FROM information_schema.TABLES
                     WHERE TABLE_SCHEMA IN ('postgres_$$_public', 'kluster_moving', 'kluster_moved') AND TABLE_NAME <> 'audit'`;
    const [old, , added] = await Promise.all(shards.map(({ primary }) => probe.storageRow(primary, tables)));
    expect([old, added]).toEqual([{ names: 'rates,staying' }, { names: 'accounts,lines,orders,rates' }]);
  }, 1_500_000);
});

describe('a move is refused before anything is changed', () => {
  beforeAll(async () => {
    await session(0, async (own) => {
      for (const statement of [
        `CREATE TABLE here (id int PRIMARY KEY) WITH (shard = ${String(first)})`,
        `CREATE TABLE there (id int PRIMARY KEY) WITH (shard = ${String(second)})`,
        'CREATE TABLE everywhere (id int PRIMARY KEY) WITH (shard = all)',
        `CREATE TABLE parent (id int PRIMARY KEY) WITH (shard = ${String(first)})`,
        `CREATE TABLE former (id int PRIMARY KEY) WITH (shard = ${String(first)})`,
        `CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES parent)`,
      ])
        await own.query(statement);
    });
    const [shard] = (await probe.cluster(id)).shards;
    const closed = { database: 'postgres_$$_public', table: 'former', message: 'closed' };
    await probe.onStorage(shard?.primary ?? expect.fail('no shard'), (own) =>
      closeForWriting(own, [closed], fenceOf(1)),
    );
  });

  it.each([
    [{ table_list: 'postgres.public.nowhere' }, 'paras.table_list', 'must be a table on a shard'],
    [{ table_list: 'postgres.public.there' }, 'paras.table_list', 'must be on shard'],
    [{ table_list: 'postgres.public.everywhere' }, 'paras.table_list', 'it is a mirrored table'],
    [{ table_list: 'postgres.public.child' }, 'postgres_$$_public.parent', 'foreign keys'],
    [{ table_list: 'postgres.public.former' }, 'paras.table_list', 'closed by repartition_tables'],
    [
      { table_list: ['postgres.public.here', 'postgres.postgres_$$_public.here'] },
      'paras.table_list',
      'twice',
    ],
    [
      { table_list: 'postgres.public.here', dst_shard_id: '77' },
      'paras.dst_shard_id',
      'must be the id of a shard',
    ],
  ])('%j', async (given, field, rule) => {
    const paras = { cluster_id: id, src_shard_id: first, dst_shard_id: second, ...given };
    const reply = await installation.emit({ version: '1.0', job_type: 'expand_cluster', paras });
    expect(reply).toMatchObject({ status: 'failed' });
    expect(reply['error_info']).toContain(field);
    expect(reply['error_info']).toContain(rule);
  });

  it('if a server could let it fail at its end', () => expectObstacles(installation, probe, id));
});

describe('a transaction that uses the table', () => {
  it('continues, while the job waits and names its session', async () => {
    const job = await session(0, async (own) => {
      await own.query('BEGIN; SELECT count(*) FROM here');
      const paras = {
        cluster_id: String(id),
        src_shard_id: String(first),
        dst_shard_id: String(second),
        table_list: 'postgres.public.here',
        drop_old_table: '1',
      };
      const submitted = await installation.submit('expand_cluster', paras);
      await eventually(async () => {
        const { notes } = await installation.client.job(submitted);
        expect(notes.join()).toMatch(/the tables are used on \S+ by process \d+ of \w+, for \d+ s/);
      }, patienceMs);
      const again = await installation.emit({ version: '1.0', job_type: 'expand_cluster', paras });
      expect(again['error_info']).toContain(`is moved by job ${String(submitted)}`);
      await session(1, (other) => expectOwnDefinition(other, submitted, first));
      // The way back is tried before applications are switched.
      expect(await storedOperations(installation)).toContain(`follow-back_${String(submitted)}.json`);
      await own.query('INSERT INTO here VALUES (1); COMMIT');
      return submitted;
    });
    expect(await installation.ended(job, patienceMs)).toMatchObject({ status: 'done' });
    expect(await shardOf('here')).toBe(second);
    // The old table has the last row already: it was inserted when the way back worked.
    await finished('move_back', { cluster_id: String(id), move_id: String(job), reverse_window: '0' });
    expect(await shardOf('here')).toBe(first);
    const rows = await session(1, async (own) => {
      await own.query('ALTER TABLE here ADD later int; CREATE TABLE pointing (id int REFERENCES here)');
      return own.rows('SELECT * FROM here');
    });
    expect(rows).toEqual([{ id: 1, later: null }]);
    const paras = { cluster_id: String(id), empty_shard_id: String(second) };
    const plan = await installation.client.preview({ job_type: 'rebalance', paras });
    expect(plan.expected_seconds).toBeGreaterThan(0);
  }, 1_000_000);
});

describe('a move that is cancelled', () => {
  const paras = () => ({
    cluster_id: String(id),
    src_shard_id: String(first),
    dst_shard_id: String(second),
    table_list: 'postgres.public.held',
  });

  it('while files are copied, ends the copy too, as a pause does', async () => {
    await session(0, async (own) => {
      await own.query(`CREATE TABLE held (id int PRIMARY KEY, text text) WITH (shard = ${String(first)})`);
      await own.query("INSERT INTO held SELECT -i, repeat('x', 2000) FROM generate_series(1, 5000) i");
    });
    const submitted = await installation.submit('expand_cluster', { ...paras(), pv_limit: '1' });
    await pauseCopyOfFiles(installation, { cluster_id: String(id), move_id: String(submitted) });
    await installation.client.cancel(submitted);
    expect(await installation.ended(submitted, patienceMs)).toMatchObject({ status: 'failed' });
    expect((await storedOperations(installation)).join()).not.toContain(`move-${String(submitted)}-`);
  }, 1_000_000);

  it('while a transaction uses the table, leaves the table where it was, and nothing at the other shard', async () => {
    await session(0, async (own) => {
      await own.query('BEGIN; INSERT INTO held VALUES (1)');
      // As if the machines could not reach each other: only agents use this method.
      const cut = new KlusterError('agent_unreachable', 'no route');
      const files = vi.spyOn(AgentClient.prototype, 'tableFile').mockRejectedValue(cut);
      onTestFinished(() => files.mockRestore());
      const submitted = await installation.submit('expand_cluster', { ...paras(), cutover: 'manual' });
      const notes = async () => (await installation.client.job(submitted)).notes.join();
      await eventually(async () => expect(await notes()).toContain('cannot get files'), patienceMs);
      // The next attempt goes on with rows, too.
      const begun = vi.spyOn(AgentClient.prototype, 'beginOperation').mockRejectedValueOnce(cut);
      onTestFinished(() => begun.mockRestore());
      await eventually(async () => expect(await notes()).toContain('when set_cutover says so'), patienceMs);
      expect(wayOf(await installation.client.job(submitted))).toEqual(logical);
      expect(begun.mock.calls.map(([, { kind }]) => kind)).not.toContain('take-tables');
      // A way back that does not start is no reason to try for days, as a transaction of an application is.
      const position = { database: 'kluster_moving', table: `m${String(submitted)}_back_position` };
      const [source, target] = (await probe.cluster(id)).shards.map(({ primary }) => primary);
      if (source === undefined || target === undefined) throw new TypeError('no primaries');
      await probe.onStorage(source, async (shard) => {
        await storePosition(shard, position, await probe.onStorage(target, executedGtids));
        await closeForWriting(shard, [{ ...position, message: 'refused' }], fenceOf(submitted));
      });
      await setCutover({ cluster_id: String(id), move_id: String(submitted), cutover: 'automatic' });
      await eventually(async () => {
        const { steps } = await installation.client.job(submitted);
        expect(steps.find(({ path }) => path.endsWith('/switch'))?.reason).toMatch(/refused.*again in/);
      }, patienceMs);
      expect(await notes()).not.toContain('attempt');
      await probe.onStorage(source, (shard) => openForWriting(shard, fenceOf(submitted)));
      await eventually(async () => expect(await notes()).toContain('the tables are used on'), patienceMs);
      // Between two attempts the copy does not have the name of the table.
      const named = `SELECT COUNT(*) AS n FROM information_schema.TABLES
                      WHERE TABLE_SCHEMA = 'postgres_$$_public' AND TABLE_NAME = 'held'`;
      await eventually(async () => {
        for (let look = 0; look < 20; look += 1)
          expect(await probe.storageRow(target, named)).toEqual({ n: 0 });
      }, patienceMs);
      await installation.client.cancel(submitted);
      expect(await installation.ended(submitted, patienceMs)).toMatchObject({ status: 'failed' });
      await own.query('INSERT INTO held VALUES (2); COMMIT');
      const left = `SELECT COUNT(*) AS n FROM information_schema.TABLES
                     WHERE TABLE_SCHEMA IN ('kluster_moving', 'kluster_moved') AND TABLE_NAME LIKE 'm${String(submitted)}%'`;
      for (const { primary } of (await probe.cluster(id)).shards)
        expect(await probe.storageRow(primary, left)).toEqual({ n: 0 });
      expect((await storedOperations(installation)).join()).not.toContain(`${String(submitted)}.json`);
    });
    expect(await shardOf('held')).toBe(first);
  }, 1_000_000);
});

describe('old tables that have other rows than the moved ones', () => {
  it('are never used again', async () => {
    await session(0, async (own) => {
      await own.query(`CREATE TABLE astray (id int PRIMARY KEY, v int) WITH (shard = ${String(first)})`);
      await own.query('INSERT INTO astray VALUES (1, 1), (2, 2)');
    });
    const { job_id: moved } = await move('postgres.public.astray', first, second, 600);
    const [former] = (await probe.cluster(id)).shards;
    await probe.onStorage(former?.primary ?? expect.fail('no shard'), (shard) =>
      shard.query(`DELETE FROM kluster_moved.m${String(moved)}_1_astray WHERE id = 2`),
    );
    await session(0, (own) => own.query('UPDATE astray SET v = 3 WHERE id = 2'));
    await eventually(async () => {
      const [way] = await probe.rows(
        "SELECT status, memo FROM cluster_scheduler_jobs WHERE job_type = 'end_way_back' AND job_id = ?",
        [moved],
      );
      expect(way).toMatchObject({ status: 'failed', memo: expect.stringContaining('does not fit') });
    }, patienceMs);
    await eventually(async () => {
      const alarms = await probe.rows('SELECT alarm_type FROM cluster_alarm_info WHERE job_id = ?', [moved]);
      expect(alarms).toEqual([{ alarm_type: 'way_back_lost' }]);
    });
    const paras = { cluster_id: String(id), move_id: String(moved) };
    const reply = await installation.emit({ version: '1.0', job_type: 'move_back', paras });
    expect(reply['error_info']).toContain('must be a job whose old tables have all changes');
    await session(0, (own) => own.query(`ALTER TABLE astray SET (shard = ${String(first)})`));
    expect(await shardOf('astray')).toBe(first);
    const content = await session(0, (own) => own.query('SELECT v FROM astray ORDER BY id'));
    expect(content).toEqual([{ v: 1 }, { v: 3 }]);
  }, 1_000_000);
});

describe('a table of its own kind', () => {
  it('is the same afterwards', async () => {
    const content = (table: string) =>
      session(1, async (own) => {
        const rows = await own.rows(
          `SELECT md5(string_agg(t::text, ';' ORDER BY t::text)) AS digest FROM ${table} t`,
        );
        return rows.map((row) => textOf(row, 'digest'));
      });
    await session(0, async (own) => {
      for (const statement of unusualTables(first)) await own.query(statement);
    });
    const tables = ['"We$ird Näme"', 'keyless', 'parted', 'people', 'pets', 'post'];
    const before = await Promise.all(tables.map(content));
    // The compute node gets the missed changes when it is back.
    const [, away] = (await probe.cluster(id)).comps;
    const order = { hostaddr: away?.hostaddr, port: String(away?.port) };
    await installation.done('control_instance', { ...order, control: 'stop' });
    const names = ['We$ird Näme', 'keyless', 'parted', 'people', 'pets', 'post'].map(
      (name) => `postgres.public.${name}`,
    );
    const files = await move([...names, 'postgres.public.large'].join(','), first, second);
    expect(wayOf(files)).toEqual(physical);
    await installation.done('control_instance', { ...order, control: 'start' });
    expect(await Promise.all(tables.map(content))).toEqual(before);
    const rows = await move(names.join(','), second, first);
    expect(wayOf(rows)).toEqual(logical);
    expect(await Promise.all(tables.map(content))).toEqual(before);
    await session(0, async (own) => {
      await own.query("INSERT INTO keyless VALUES (2, 'later')");
      await own.query(`INSERT INTO "We$ird Näme" (s) VALUES ('later')`);
      await own.query("UPDATE keyless SET b = 'all'; DELETE FROM parted WHERE id = 3");
      expect(await own.rows('SELECT DISTINCT b FROM keyless')).toEqual([{ b: 'all' }]);
      await own.query('DELETE FROM people WHERE id = 2');
      expect(await own.rows('SELECT id FROM pets')).toEqual([{ id: 1 }]);
      await expect(own.query('INSERT INTO pets VALUES (3, 77)')).rejects.toMatchObject({
        sqlState: '23503',
      });
      await expect(own.query("INSERT INTO post VALUES (2, 'ä@EXAMPLE.org')")).rejects.toMatchObject({
        sqlState: '23505',
      });
      await own.query('ALTER TABLE keyless ADD COLUMN c int DEFAULT 5; DROP TABLE parted');
    });
    expect([await shardOf('keyless'), await shardOf('parted_2')]).toEqual([first, 0]);
  }, 1_000_000);
});
