import { mkdir, symlink, truncate, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { existingPathSpaces, pathSpace } from '../../../src/agent/path-space.ts';
import { instanceId } from '../../../src/base/core/ids.ts';
import { redoBytes } from '../../../src/base/engines/mysql/copies/data-copies.ts';
import { diskUseOf } from '../../../src/base/engines/mysql/copies/disk-use.ts';
import { mysqlLayout } from '../../../src/base/engines/mysql/layout.ts';
import type { MysqlInstanceSpec } from '../../../src/base/engines/mysql/spec.ts';
import { textOf, type SqlRow, type SqlSession } from '../../../src/base/engines/sql.ts';
import { isSameDisk } from '../../../src/base/core/placement/disks.ts';
import { partly } from '../../support/fakes/partly.ts';
import { ownDirectory } from '../../support/scratch.ts';

test('a copy gets only the tablespaces, and a deletion frees all but the redo log', async () => {
  const top = await ownDirectory();
  const [datadir, logdir] = [join(top, 'd'), join(top, 'l')];
  const spec = partly<MysqlInstanceSpec>({ datadir, logdir, walLogDir: datadir });
  const layout = mysqlLayout(instanceId('n1'), spec);
  expect((await diskUseOf(layout)).dataBytes).toBe(0);
  const files = [
    'd/n1/data/mysql.ibd',
    'd/n1/data/undo_001',
    'd/n1/data/shop/t.ibd',
    'd/n1/data/ibtmp1',
    'd/n1/copy/data/mysql.ibd',
    'd/n1/redo/#innodb_redo/#ib_redo1',
    'l/n1/binlog/binlog.000001',
  ];
  // Each file is one digit of the sums.
  for (const [digit, name] of files.entries()) {
    await mkdir(dirname(join(top, name)), { recursive: true });
    await writeFile(join(top, name), Buffer.alloc(10 ** digit, 1));
  }
  const { dataBytes, directories } = await diskUseOf(layout);
  expect(dataBytes).toBe(111);
  expect(directories.filter(({ bytes }) => bytes > 0)).toEqual([
    { path: join(datadir, 'n1'), bytes: 11_111 },
    { path: join(logdir, 'n1'), bytes: 1_000_000 },
  ]);
});

test('the holes of a file need room in a copy, but their deletion frees none', async () => {
  const datadir = await ownDirectory();
  const spec = partly<MysqlInstanceSpec>({ datadir, logdir: datadir, walLogDir: datadir });
  const layout = mysqlLayout(instanceId('n1'), spec);
  await mkdir(layout.data, { recursive: true });
  await writeFile(join(layout.data, 't.ibd'), 'page');
  await truncate(join(layout.data, 't.ibd'), 2 ** 30);
  const { dataBytes, directories } = await diskUseOf(layout);
  expect(dataBytes).toBe(2 ** 30);
  expect(directories[0]?.bytes).toBeLessThan(2 ** 22);
});

test('the deletion of a node that was moved behind a symbolic link frees nothing', async () => {
  const [datadir, elsewhere] = [await ownDirectory(), await ownDirectory()];
  await mkdir(join(elsewhere, 'data'));
  await writeFile(join(elsewhere, 'data', 't.ibd'), 'page');
  await symlink(elsewhere, join(datadir, 'n1'));
  const spec = partly<MysqlInstanceSpec>({ datadir, logdir: datadir, walLogDir: datadir });
  const { directories } = await diskUseOf(mysqlLayout(instanceId('n1'), spec));
  expect(directories.filter(({ bytes }) => bytes > 0)).toEqual([]);
});

test('an agent tells which directories are on one disk', async () => {
  const [one, other] = [await ownDirectory(), await ownDirectory()];
  const [first, second, apart] = await Promise.all([pathSpace(one), pathSpace(other), pathSpace('/proc')]);
  expect(apart.fileSystem).toBeDefined();
  expect([isSameDisk(first, second), isSameDisk(first, apart)]).toEqual([true, false]);
});

test('a missing directory does not hide the space of the others', async () => {
  const path = await ownDirectory();
  expect(await existingPathSpaces([join(path, 'lost'), path])).toMatchObject([{ path }]);
});

test('a directory that cannot be read does not hide the space of the others', async () => {
  const path = await ownDirectory();
  await writeFile(join(path, 'file'), '');
  expect(await existingPathSpaces([join(path, 'file', 'broken'), path])).toMatchObject([{ path }]);
});

test('a copy has the used part of the redo log, not its capacity', async () => {
  const redoOf = (status: readonly SqlRow[]) => {
    const query = async (text: string) =>
      status.filter((row) => text.includes(`'${textOf(row, 'Variable_name')}'`));
    return redoBytes(partly<SqlSession>({ query }));
  };
  const capacity = { Variable_name: 'Innodb_redo_log_capacity_resized', Value: '1073741824' };
  const used = { Variable_name: 'Innodb_redo_log_logical_size', Value: '4096' };
  expect([await redoOf([capacity, used]), await redoOf([capacity])]).toEqual([4096, 0]);
});
