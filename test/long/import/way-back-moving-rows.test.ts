import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { CurrentRows } from '../../../src/features/imports/agent/way-back/current-rows.ts';
import type { Read } from '../../../src/base/changes/pipeline/follow.ts';
import { ShardChanges, type ShardWriter } from '../../../src/base/changes/shard-changes.ts';
import type { TableName } from '../../../src/base/engines/mysql/user-tables.ts';
import { schemaOf } from '../../../src/features/imports/engines/postgres/way-back/state-tables.ts';
import { startSourceServer, type SourceServer } from '../../support/import/source-server.ts';
import { WayBackPair } from '../../support/import/way-back-pair.ts';
import { TestInstallation } from '../../support/installation.ts';
import { scratchDirectory } from '../../support/scratch.ts';

/** Rows change their partition in the middle of a round. The spies only choose the moment. */

let installation: TestInstallation;
let server: SourceServer;
let clusterId = 0;
let databases = 0;
let pair: WayBackPair;

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), {
    network: '127.0.216',
    machines: 1,
  });
  server = await startSourceServer(await scratchDirectory());
  const shape = { ha_mode: 'no_rep', shards: '2', nodes: '1', comps: '1', dbcfg: '1' };
  clusterId = Number((await installation.done('create_cluster', shape)).attachment?.['cluster_id']);
});
afterEach(async () => {
  await pair?.stop();
  vi.restoreAllMocks();
});
afterAll(async () => {
  await server?.stop();
  await installation?.close();
});

async function createPair(): Promise<void> {
  pair = await WayBackPair.create({ installation, clusterId }, server, `back_${String((databases += 1))}`);
}

async function cutOver(...definitions: readonly string[]): Promise<void> {
  await createPair();
  await pair.onBoth(...definitions);
  await pair.cutOver();
}

const byTenant = '<<WITH (distribute_by = tenant, partitions = 4)>>';
const fill = (table: string): string => `INSERT INTO ${table} SELECT i, i FROM generate_series(1, 40) i`;

/** The children show a row that was deleted, even if a later round inserts it again. */
const accounts = [
  `CREATE TABLE account (id int PRIMARY KEY, tenant int) ${byTenant}`,
  'CREATE TABLE child (id int PRIMARY KEY, account int REFERENCES account ON DELETE CASCADE)',
  fill('account'),
  fill('child'),
];

/** The second round has the keys that the first one has carried over. */
async function expectEqualAfterRounds(): Promise<readonly string[]> {
  const { waits } = await pair.start();
  await pair.arrived();
  await pair.arrived();
  await pair.expectEqual();
  return waits;
}

/** A round reads the logs of both shards, takes its snapshot, and reads both again. */
function writeBeforeRead(number: number, statements: readonly string[]): void {
  const spy = vi.spyOn(ShardChanges.prototype, 'read');
  async function read(this: ShardChanges<TableName>, writer: ShardWriter<TableName>): Promise<Read> {
    spy.mockRestore();
    if (number === 1) await pair.write(...statements);
    const result = await this.read(writer);
    if (number > 1) writeBeforeRead(number - 1, statements);
    return result;
  }
  spy.mockImplementation(read);
}

function writeBeforeSnapshot(...statements: readonly string[]): void {
  const spy = vi.spyOn(CurrentRows.prototype, 'begin');
  spy.mockImplementationOnce(async function (this: CurrentRows) {
    spy.mockRestore();
    await pair.write(...statements);
    await this.begin();
  });
}

const moments = [
  { moment: 'before a round', read: 1 },
  { moment: 'between the first reads of two logs', read: 2 },
  { moment: 'after the snapshot', read: 3 },
  { moment: 'between the late reads of two logs', read: 4 },
];

describe.each(moments)('the way back with rows that move $moment', { timeout: 120_000 }, ({ read }) => {
  it('keeps rows whose primary key lacks the distribution column', async () => {
    await cutOver(...accounts);
    writeBeforeRead(read, [
      'INSERT INTO account SELECT i, i FROM generate_series(41, 60) i',
      'UPDATE account SET tenant = tenant + 1',
      'DELETE FROM account WHERE id % 10 = 0',
    ]);
    expect(await expectEqualAfterRounds()).toEqual([]);
  });

  it('keeps rows with hidden numbers, and those of partitions and heirs that users have made', async () => {
    const tables = ['keyless', 'numbered', 'ranged', 'base'];
    await cutOver(
      `CREATE TABLE keyless (id int, tenant int) ${byTenant}`,
      `CREATE TABLE numbered (id int NOT NULL UNIQUE, tenant int) ${byTenant}`,
      'CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES numbered (id) ON DELETE CASCADE)',
      'CREATE TABLE ranged (id int, tenant int, PRIMARY KEY (id, tenant)) PARTITION BY RANGE (tenant)',
      'CREATE TABLE low PARTITION OF ranged FOR VALUES FROM (0) TO (30)',
      'CREATE TABLE high PARTITION OF ranged FOR VALUES FROM (30) TO (99) <<WITH (distribute_by = id, partitions = 2)>>',
      'CREATE TABLE base (id int PRIMARY KEY, tenant int)',
      'CREATE TABLE heir (PRIMARY KEY (id)) INHERITS (base)',
      ...[...tables, 'child'].map(fill),
    );
    writeBeforeRead(read, [
      ...tables.map((table) => `UPDATE ${table} SET tenant = 41 - tenant`),
      'WITH gone AS (DELETE FROM ONLY base WHERE id < 20 RETURNING *) INSERT INTO heir SELECT * FROM gone',
    ]);
    expect(await expectEqualAfterRounds()).toEqual([]);
  });
});

describe('the way back with a distributed table', { timeout: 120_000 }, () => {
  it('continues with keys that an earlier version has carried for each partition', async () => {
    await cutOver(...accounts);
    await pair.write('INSERT INTO account VALUES (41, 41)');
    await pair.inSource((session) =>
      session.query(`INSERT INTO ${schemaOf(pair.name)}.carried
        SELECT 'account'::regclass, part, format('["%s"]', id), ARRAY[id::text], ARRAY[id::text], 0
          FROM generate_series(1, 41) id, generate_series(0, 3) part WHERE part < 2 OR id = 41`),
    );
    expect(await expectEqualAfterRounds()).toEqual([]);
  });

  it.each(['partitions = 8', 'distribute_by = id'])(
    'keeps all rows if it gets %s just before a snapshot',
    async (change) => {
      await cutOver(...accounts, `CREATE TABLE keyless (id int, tenant int) ${byTenant}`, fill('keyless'));
      const tables = ['account', 'keyless'];
      await pair.write(...tables.map((table) => `UPDATE ${table} SET tenant = tenant + 1`));
      writeBeforeSnapshot(...tables.map((table) => `ALTER TABLE ${table} SET (${change})`));
      await expectEqualAfterRounds();
    },
  );

  it('keeps all rows if a user gives it partitions just before a snapshot', async () => {
    await cutOver(
      'CREATE TABLE item (id int PRIMARY KEY, n int)',
      'CREATE TABLE child (id int PRIMARY KEY, item int REFERENCES item ON DELETE CASCADE)',
      fill('item'),
      fill('child'),
    );
    await pair.write('ALTER TABLE child DROP CONSTRAINT child_item_fkey');
    await expectEqualAfterRounds();
    await pair.stop();
    await pair.write('UPDATE item SET n = 0');
    writeBeforeSnapshot(
      'ALTER TABLE item RENAME TO former',
      'CREATE TABLE item (id int PRIMARY KEY, n int) PARTITION BY RANGE (id)',
      'CREATE TABLE low PARTITION OF item FOR VALUES FROM (0) TO (20)',
      'CREATE TABLE high PARTITION OF item DEFAULT',
      'INSERT INTO item SELECT * FROM former',
      'DROP TABLE former',
    );
    await expectEqualAfterRounds();
  });

  it('keeps rows that move between partitions with and without a primary key', async () => {
    const [first, second] = (await installation.client.cluster(String(clusterId))).shards;
    await createPair();
    await pair.write(
      'CREATE TABLE item (id int NOT NULL, tenant int) PARTITION BY RANGE (tenant)',
      `CREATE TABLE low PARTITION OF item (PRIMARY KEY (id)) FOR VALUES FROM (0) TO (20) WITH (shard = ${String(first?.shard_id)})`,
      `CREATE TABLE high PARTITION OF item DEFAULT WITH (shard = ${String(second?.shard_id)})`,
    );
    await pair.inSource((session) => session.query('CREATE TABLE item (id int PRIMARY KEY, tenant int)'));
    await pair.onBoth(fill('item'));
    await pair.cutOver();
    writeBeforeRead(2, ['UPDATE item SET tenant = 41 - tenant']);
    expect(await expectEqualAfterRounds()).toEqual([]);
  });
});
