import { execFile } from 'node:child_process';
import { rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { JobJson } from '../../src/base/core/api/rest-types.ts';
import { filesOfTables } from '../../src/base/engines/mysql/table-copies.ts';
import { textOf } from '../../src/base/engines/sql.ts';
import type { Figures } from '../support/targets.ts';
import type { MoveCluster } from './cluster.ts';
import { copyByDump } from './dumped.ts';
import { copyByMydumper, isMydumperThere } from './mydumper.ts';

const database = 'postgres_$$_public';
const columns = '(id int PRIMARY KEY, k int, code bigint, v text)';
const firstRows = 500;
const rowsOfTransaction = 32_000;
const run = promisify(execFile);
/** Only a part is copied with INSERT … SELECT and with mysqldump, because this takes so long. It favours them. */
const selectedPart = 16;

/** When the files of the table were copied and imported, in ms since 1970. */
export function periodOfCopy({ steps }: JobJson): { readonly from: number; readonly to: number } {
  const timeOf = (key: string, which: 'started_at' | 'ended_at'): number =>
    Date.parse(steps.find(({ path }) => path.endsWith(`/${key}`))?.[which] ?? '');
  return { from: timeOf('define', 'started_at'), to: timeOf('import', 'ended_at') };
}

interface CopyOptions {
  /** The table has 500 rows that are doubled this many times. */
  readonly doublings: number;
  readonly directory: string;
}

const definition = (table: string, shard: number): readonly string[] => [
  `CREATE TABLE ${table} ${columns} WITH (shard = ${String(shard)})`,
  `CREATE INDEX ON ${table} (k)`,
  `CREATE INDEX ON ${table} (code)`,
];

/** Creates the table `big` with two secondary indexes on the first shard. */
async function fill(cluster: MoveCluster, doublings: number): Promise<void> {
  const source = await cluster.shard(0);
  await cluster.query(
    ...definition('big', source.id),
    `INSERT INTO big SELECT i, i * 7 % 1000, i, repeat(md5(i::text), 13) FROM generate_series(1, ${String(firstRows)}) i`,
  );
  const table = `\`${database}\`.big`;
  await cluster.on(source.primary, async (session) => {
    for (let rows = firstRows; rows < firstRows * 2 ** doublings; rows *= 2)
      for (let from = 0; from < rows; from += rowsOfTransaction)
        await session.query(
          `INSERT INTO ${table} SELECT id + ${String(rows)}, k, CRC32(id + ${String(rows)}), v FROM ${table}
            WHERE id BETWEEN ${String(from + 1)} AND ${String(Math.min(rows, from + rowsOfTransaction))}`,
        );
  });
  await cluster.untilApplied(0);
}

/** Copies the file of the table once for each node of a shard. @returns its size in bytes */
async function copyByCp(cluster: MoveCluster, directory: string): Promise<number> {
  const { primary } = await cluster.shard(0);
  const [name = ''] = await cluster.on(primary, (session) =>
    filesOfTables(session, [{ database, table: 'big' }]),
  );
  const [place] = await cluster.on(primary, (session) => session.rows('SELECT @@datadir AS directory'));
  const file = join(place === undefined ? '' : textOf(place, 'directory'), name);
  await Promise.all(
    [1, 2, 3].map(async (node) => {
      const copy = join(directory, `cp${String(node)}`);
      await run('cp', ['--reflink=never', file, copy]);
      await run('sync', [copy]);
      await rm(copy);
    }),
  );
  return (await stat(file)).size;
}

/** Copies a large table to the other shard in every way, without writes. Each time ends when all nodes there have it. */
export async function measureCopies(
  cluster: MoveCluster,
  { doublings, directory }: CopyOptions,
): Promise<Figures> {
  const [source, target] = [await cluster.shard(0), await cluster.shard(1)];
  await fill(cluster, doublings);
  await cluster.query(...definition('selected', target.id));
  await cluster.on(target.primary, (session) => session.query('CREATE DATABASE dumped'));
  const seconds = async (copy: () => Promise<unknown>): Promise<number> => {
    const begun = performance.now();
    await copy();
    await cluster.untilApplied(1);
    return (performance.now() - begun) / 1000;
  };
  const order = {
    from: source.primary,
    to: target.primary,
    login: cluster.management,
    database,
    table: 'big',
  };
  const part = `id <= ${String(Math.round((firstRows * 2 ** doublings) / selectedPart))}`;
  let bytes = 0;
  const others = {
    cp: await seconds(async () => (bytes = await copyByCp(cluster, directory))),
    'mysqldump | mysql': selectedPart * (await seconds(() => copyByDump(order, part))),
    'INSERT … SELECT':
      selectedPart *
      (await seconds(() => cluster.query(`INSERT INTO selected SELECT * FROM big WHERE ${part}`))),
    ...((await isMydumperThere()) && {
      'mydumper and myloader': await seconds(() => copyByMydumper(order, directory)),
    }),
  };
  const { from, to } = periodOfCopy(await cluster.move('big', 0));
  const files = (to - from) / 1000;
  const gibibytes = bytes / 2 ** 30;
  return Object.fromEntries([
    ['size, GiB', gibibytes],
    ['copy of files, s per GiB', files / gibibytes],
    ...Object.entries(others).flatMap(([name, time]) => [
      [`${name}, s per GiB`, time / gibibytes],
      [`speed of the copy ÷ ${name}`, time / files],
    ]),
  ]);
}
