import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { logsOnDisk } from '../../../src/base/engines/mysql/replication/logs-on-disk.ts';
import { scratchDirectory } from '../../support/scratch.ts';

async function emptyServer() {
  const directory = await scratchDirectory();
  const layout = { binlog: join(directory, 'binlog'), data: join(directory, 'data') };
  await Promise.all([mkdir(layout.binlog), mkdir(layout.data)]);
  return { layout, source: logsOnDisk(layout) };
}

it('finds the logs of a server in their order', async () => {
  const { layout, source } = await emptyServer();
  for (const name of ['binlog.1000000', 'binlog.999999', 'binlog.index', 'relay.000001'])
    await writeFile(join(layout.binlog, name), 'content');
  const files = await source.files();
  expect(files.map(({ name }) => name)).toEqual(['binlog.999999', 'binlog.1000000']);
  const [first = { name: '', number: 0 }] = files;
  expect(await source.durableBytes(first)).toBe(7);
  expect((await source.read(first, 3, 100))?.toString()).toBe('tent');
  const purged = { name: 'binlog.000001', number: 1 };
  expect([await source.durableBytes(purged), await source.read(purged, 0, 1)]).toEqual([null, null]);
});

it('reads the UUID of the server, and reports a missing one', async () => {
  const { layout, source } = await emptyServer();
  await expect(source.serverUuid()).rejects.toMatchObject({ kind: 'binary_log_unreadable' });
  await writeFile(
    join(layout.data, 'auto.cnf'),
    '[auto]\nserver-uuid=A011601E-fa67-11f1-92e1-02fc00000001\n',
  );
  expect(await source.serverUuid()).toBe('a011601e-fa67-11f1-92e1-02fc00000001');
});

it('does not follow links to files of other users', async () => {
  const { layout, source } = await emptyServer();
  await symlink('/etc/shadow', join(layout.binlog, 'binlog.000001'));
  await expect(source.read({ name: 'binlog.000001', number: 1 }, 0, 10)).rejects.toThrow();
});
