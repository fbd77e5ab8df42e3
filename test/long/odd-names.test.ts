import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { ClusterJson } from '../../src/base/core/api/rest-types.ts';
import type { HostPort } from '../../src/base/core/model.ts';
import { withPostgres } from '../../src/base/engines/postgres/connection.ts';
import { quoteIdentifier, quoteText } from '../../src/base/engines/postgres/quote.ts';
import { CatalogProbe } from '../support/catalog/catalog-probe.ts';
import { succeeds } from '../support/command-line.ts';
import { expectHealthy, isIdle } from '../support/healthy.ts';
import { TestInstallation } from '../support/installation.ts';
import { namePrefixes, oddDatabase, oddRole, oddSchema } from '../support/lifetime/names.ts';
import { scratchDirectory, storagePath } from '../support/scratch.ts';
import { timeAfterCommits } from '../support/time-after-commits.ts';

/** Names that are syntax somewhere, in the jobs, routes and commands that the lifetime test does not use. */

const quoted = (...names: readonly string[]): string => names.map(quoteIdentifier).join('.');
const odd = (end: string): string => namePrefixes.join('') + end;

const application = { user: 'shop', password: 'a password of the shop' };
const [name, column, index] = [odd('t'), odd('c'), odd('i')];
const table = quoted(oddSchema, name);
const fullName = quoted(oddDatabase, oddSchema, name);
const rows = [{ word: 'Apple' }, { word: 'Pear' }];
const select = (from = table): string => `SELECT ${quoted(column)} AS word FROM ${from} ORDER BY 1`;
const insert = (word: string, into = table): string =>
  `INSERT INTO ${into} (${quoted(column)}) VALUES ('${word}')`;

let installation: TestInstallation;
let cluster: ClusterJson;
let id: number;

function sql(statement: string, database = oddDatabase, at: HostPort | undefined = cluster.comps[0]) {
  const { hostaddr, port } = at ?? expect.fail('no compute node');
  return withPostgres({ hostaddr, port, ...application, database }, AbortSignal.timeout(90_000), (session) =>
    session.query(statement, { timeoutMs: 90_000 }),
  );
}

const command = (...words: readonly string[]) => succeeds(installation.home.directory, ...words);
const listed = async () => (await installation.client.tables(id)).tables;
const restore = (paras: Record<string, string>) =>
  installation.done('logical_restore', { src_cluster_id: id, dst_cluster_id: id, ...paras });

/** Rows, privilege, sequence and unique index. */
async function expectComplete(restored: string): Promise<void> {
  expect(await sql(select(restored))).toEqual(rows);
  const isGranted = `has_table_privilege(${quoteText(oddRole)}, ${quoteText(restored)}, 'SELECT')`;
  expect(await sql(`SELECT 1 AS granted WHERE ${isGranted}`)).toHaveLength(1);
  await sql(insert('Plum', restored));
  await expect(sql(insert('PLUM', restored))).rejects.toMatchObject({ sqlState: '23505' });
  await sql(`DELETE FROM ${restored} WHERE ${quoted(column)} = 'Plum'`);
}

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), {
    network: '127.0.164',
    machines: 1,
  });
  await installation.done('create_backup_storage', {
    name: 'local',
    stype: 'LOCAL',
    path: await storagePath(),
  });
  const { attachment } = await installation.done('create_cluster', {
    ha_mode: 'no_rep',
    shards: '2',
    nodes: '1',
    comps: '1',
    dbcfg: '1',
    install_pooler: '1',
    computer_user: application.user,
    computer_password: application.password,
  });
  id = Number(attachment?.['cluster_id']);
  cluster = await installation.client.cluster(String(id));
  await sql(`CREATE DATABASE ${quoted(oddDatabase)}`, 'postgres');
  const [key, sequence] = [quoted(odd('k')), quoted(oddSchema, odd('s'))];
  for (const statement of [
    `CREATE ROLE ${quoted(oddRole)}`,
    `CREATE SCHEMA ${quoted(oddSchema)}`,
    `CREATE SEQUENCE ${sequence}`,
    `CREATE TABLE ${table} (${key} bigint PRIMARY KEY DEFAULT nextval(${quoteText(sequence)}), ${quoted(column)} text)`,
    `ALTER SEQUENCE ${sequence} OWNED BY ${table}.${key}`,
    `CREATE UNIQUE INDEX ${quoted(index)} ON ${table} (lower(${quoted(column)}))`,
    `GRANT SELECT ON ${table} TO ${quoted(oddRole)}`,
    ...rows.map(({ word }) => insert(word)),
  ])
    await sql(statement);
}, 300_000);
afterAll(() => installation.close());

test('a pooler serves the database', async () => {
  const pooler = cluster.proxies.find(({ kind }) => kind === 'pooler') ?? expect.fail('no pooler');
  expect(await sql(select(), oddDatabase, pooler)).toEqual(rows);
});

test('the API lists and describes the table', async () => {
  const named = { database: oddDatabase, schema: oddSchema, name };
  expect(await listed()).toMatchObject([{ ...named, immovable: null }]);
  const { columns, indexes } = await installation.client.table(id, named);
  expect(columns.map((one) => one.name)).toEqual([odd('k'), column]);
  expect(indexes).toContainEqual(expect.objectContaining({ name: index, flaw: null }));
});

test('the SQL console reads it, and the audit log has the names', async () => {
  const request = { database: oddDatabase, statement: select() };
  const reply = await fetch(`${installation.url}/api/v1/clusters/${String(id)}/sql`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(request),
  });
  expect(await reply.json()).toMatchObject({ rows: [['Apple'], ['Pear']] });
  expect(await installation.client.auditEntries(1)).toMatchObject([{ paras: request }]);
});

test('`kluster connect` reads it at the URL that `kluster url` prints', async () => {
  const url = (await command('url', '--database', oddDatabase)).trim();
  expect(await command('connect', '--', '-XAt', '-d', url, '-c', select())).toBe('Apple\nPear\n');
});

test('`kluster dump` writes it', async () => {
  const dump = await command('dump', '--database', oddDatabase);
  expect(dump).toContain(table);
  expect(dump).toContain('Apple');
});

test('its indexes are checked and rebuilt', async () => {
  const paras = { cluster_id: id, table_list: [fullName] };
  const checked = await installation.done('check_indexes', { ...paras, repair: '1' });
  expect(checked).toMatchObject({ prepared: { tables: [{ name }] }, attachment: { differences: [] } });
  await installation.done('rebuild_indexes', paras);
  await sql(`REINDEX TABLE ${table}`);
  await expectComplete(table);
});

test('ALTER TABLE moves it', async () => {
  const [before] = await listed();
  const { shard_id: other } =
    cluster.shards.find((shard) => shard.shard_id !== before?.shard_id) ?? expect.fail('no other shard');
  await sql(`ALTER TABLE ${table} SET (shard = ${String(other)})`);
  expect(await listed()).toMatchObject([{ name, shard_id: other }]);
  await expectComplete(table);
});

test.each([
  ['table', fullName],
  ['schema', quoted(oddDatabase, oddSchema)],
  ['db', quoted(oddDatabase)],
])('logical_backup stores the %s', async (scope, tables) => {
  const job = await installation.done('logical_backup', {
    cluster_id: id,
    backup_type: scope,
    db_table: tables,
  });
  expect(job.attachment).toMatchObject({ fail_dts: [] });
});

test('logical_restore restores it under a new name', async () => {
  const copy = [`${oddSchema}2`, odd('$&')];
  const { notes } = await restore({
    db_table: fullName,
    new_db_table: quoted(oddDatabase, ...copy),
    restore_time: await timeAfterCommits(),
  });
  expect(notes.join('\n')).not.toContain('may lack definitions');
  // The restore has made this schema.
  const url = (await command('url', '--database', oddDatabase)).trim();
  await command(
    'connect',
    '--',
    '-X',
    '-d',
    url,
    '-c',
    `GRANT USAGE ON SCHEMA ${quoted(`${oddSchema}2`)} TO shop`,
  );
  await expectComplete(quoted(...copy));
});

test('logical_restore brings it back after DROP TABLE', async () => {
  const time = await timeAfterCommits();
  await sql(`DROP TABLE ${table}`);
  const { notes } = await restore({ db_table: fullName, restore_time: time });
  expect(notes.join('\n')).not.toContain('may lack definitions');
  await expectComplete(table);
});

test('the doctor finds nothing but the old copy of the move', async () => {
  await expectHealthy(
    installation.client,
    60_000,
    ({ findings }) => findings.map(({ what }) => what).join() === 'old_tables_kept',
  );
  const probe = await CatalogProbe.open(installation.home);
  onTestFinished(() => probe.close());
  for (const { primary } of (await probe.cluster(id)).shards)
    await probe.onStorage(primary, (session) => session.query('DROP DATABASE IF EXISTS kluster_moved'));
});

test('DROP DATABASE leaves nothing', async () => {
  await sql(`DROP DATABASE ${quoted(oddDatabase)} WITH (FORCE)`, 'postgres');
  await sql(`DROP ROLE ${quoted(oddRole)}`, 'postgres');
  expect(await listed()).toEqual([]);
  await expectHealthy(installation.client, 30_000, isIdle);
});
