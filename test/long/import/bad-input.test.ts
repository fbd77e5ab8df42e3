import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { definitionsOf, ImportGround, rowsAt } from '../../support/import/import-ground.ts';
import { startSourceServer, type SourceServer } from '../../support/import/source-server.ts';
import { reservePort } from '../../support/run/reserved-port.ts';
import { scratchDirectory } from '../../support/scratch.ts';

/** Each kind of bad input gives a clear error, and changes neither the source nor the cluster. */

const tables = `CREATE TABLE items (id serial PRIMARY KEY, weight float8); CREATE TABLE notes (note text);
  INSERT INTO items (weight) VALUES (1), (2); INSERT INTO notes VALUES ('a')`;

let ground: ImportGround;
let source: SourceServer;
let files: string;

beforeAll(async () => {
  files = await scratchDirectory();
  source = await startSourceServer(await scratchDirectory(), { hasTls: true });
  await source.query(tables);
  ground = await ImportGround.start('127.0.116', 1);
  await ground.createCluster('main');
});
afterAll(async () => {
  await source?.stop();
  await ground?.close();
});

async function saved(name: string, content: string | Buffer): Promise<string> {
  await writeFile(join(files, name), content);
  return join(files, name);
}

const login = (url = source.url, password = source.passwordFile): readonly string[] => [
  '--from',
  url,
  '--password-file',
  password,
  '--ssl-ca-file',
  source.caFile ?? '',
];

/** With and without --dry-run. */
async function expectRefusal(words: readonly string[], message: RegExp, server = source): Promise<void> {
  const state = () => Promise.all([definitionsOf(server, 'shop'), ground.databases()]);
  const before = await state();
  for (const more of [['--dry-run'], []]) {
    const printed = await ground.fails(...words, ...more);
    expect(printed).toMatch(message);
    expect(printed).not.toContain(server.address.password);
  }
  expect(await state()).toEqual(before);
}

it('a wrong URL', async () => {
  const { url, address } = source;
  const unused = await reservePort('127.0.0.1');
  onTestFinished(() => unused.release());
  await expectRefusal(login('127.0.0.1:5432'), /--from is .* must be a URL such as postgres:/);
  await expectRefusal(login(url.replace('@', `:${address.password}@`)), /--password-file/);
  await expectRefusal(
    login(url.replace(String(address.port), String(unused.port))),
    /ECONNREFUSED[^]*host and port/,
  );
  await expectRefusal(login(url.replace('/shop', '/shoop')), /database "shoop" does not exist/);
});

it('a wrong password, a missing file, and an unknown CA', async () => {
  await expectRefusal(login(source.url, await saved('wrong', 'wrong\n')), /password authentication failed/);
  await expectRefusal(login(source.url, join(files, 'missing')), /missing/);
  await expectRefusal(['--from', source.url.replace('verify-full', 'require')], /asks for a password/);
  await expectRefusal(['--from', source.url, '--password-file', source.passwordFile], /--ssl-ca-file/);
});

it('missing rights', async () => {
  await rowsAt(
    source.superuser,
    'ALTER ROLE owner NOREPLICATION; CREATE TABLE public.foreign_items (id int PRIMARY KEY)',
  );
  onTestFinished(async () => {
    await rowsAt(source.superuser, 'ALTER ROLE owner REPLICATION; DROP TABLE public.foreign_items');
  });
  await expectRefusal(login(), /^(?=[^]*REPLICATION)(?=[^]*foreign_items)/);
});

it('the wrong wal_level', async () => {
  const other = await startSourceServer(await scratchDirectory(), { parameters: ['wal_level=replica'] });
  onTestFinished(() => other.stop());
  await other.query(tables);
  await expectRefusal(
    ['--from', other.url, '--password-file', other.passwordFile],
    /wal_level[^]*logical/,
    other,
  );
});

it('a target that is not empty', async () => {
  const target = await ground.address('postgres');
  await rowsAt(target, 'SELECT lo_create(1)');
  await expectRefusal([...login(), '--database', 'postgres'], /large objects/);
  await rowsAt(target, 'SELECT lo_unlink(1)');
  await rowsAt(target, 'CREATE TABLE mine (id int PRIMARY KEY)');
  await expectRefusal([...login(), '--database', 'postgres'], /mine/);
  await rowsAt(target, 'INSERT INTO mine VALUES (1)');
});

it('a value that MySQL cannot store', async () => {
  await source.query("INSERT INTO items (weight) VALUES ('1.7976931348621161e308')");
  onTestFinished(async () => {
    await source.query("DELETE FROM items WHERE weight = '1.7976931348621161e308'");
  });
  await expectRefusal(login(), /items[^]*weight[^]*e\+308/);
});

it('a table or key that does not exist', async () => {
  await expectRefusal([...login(), '--distribute', 'items=wieght'], /wieght/);
  await expectRefusal([...login(), '--mirror', 'itmes'], /itmes/);
});

it('commands without an import', async () => {
  for (const word of ['cut-over', 'return', 'finish', 'cancel', 'compare'])
    expect(await ground.fails(word)).toMatch(/has no running import/);
});

it('files as editors on Windows save them are read', async () => {
  const password = await saved('windows', `\uFEFF${source.address.password}\r\n`);
  const pem = `The CA of the source\n${await readFile(source.caFile ?? '', 'utf8')}`;
  const ca = await saved('ca', Buffer.from(`\uFEFF${pem.replaceAll('\n', '\r\n')}`, 'utf16le'));
  const before = await definitionsOf(source, 'shop');
  const words = ['--from', source.url, '--password-file', password, '--ssl-ca-file', ca, '--dry-run'];
  expect(await ground.succeeds(...words)).toMatch(/public\.items[^]*can be imported/);
  expect(await definitionsOf(source, 'shop')).toEqual(before);
});
