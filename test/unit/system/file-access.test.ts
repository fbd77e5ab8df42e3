import { readFileSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';

/** Functions that only read metadata of files. */
const harmless = new Set(
  'FileHandle access accessSync constants existsSync lstat readdir readdirSync readlink readlinkSync realpath stat statSync statfs'.split(
    ' ',
  ),
);

/**
 * As root, files may be opened, created, given away or deleted by path only where no engine user can change
 * the path. All other code must use the first four files.
 */
const allowed: Readonly<Record<string, string>> = {
  'base/system/held-directory.ts': 'holds directories open, follows no link of another user',
  'base/system/plain-file.ts': 'works at entries of held directories',
  'base/system/file-tree.ts': 'works at entries of held directories',
  'base/system/replace-file.ts': 'works at entries of held directories',
  'base/engines/mysql/table-files.ts': 'works at entries of held directories',
  'base/engines/template.ts': "the agent's own directory of templates",
  'base/system/file-lock.ts': "the agent's own state directory, and the home",
  'base/system/process-identity.ts': '/proc',
  'base/system/low-priority.ts': '/proc',
  'base/engines/mysql/native-aio.ts': '/proc',
  'base/system/read-watch.ts': '/proc',
  'base/engines/installation/private-prefix.ts': 'an installed engine',
  'base/engines/installation/apparmor.ts': 'settings of the system',
  'base/engines/installation/postgres-extension.ts': 'an installed engine',
  'agent/trust/read-keys.ts': 'the keys of the machine',
  'agent/epoch-guard.ts': "the agent's own state directory",
  'agent/instance-record.ts': "the agent's own state directory",
  'agent/instances/instances.ts': "the agent's own state directory",
  'agent/instances/pinned-instances.ts': "the agent's own state directory",
  'agent/machine-load.ts': '/proc',
  'agent/monitoring/machine-metrics.ts': '/proc',
  'agent/operations/operations.ts': "the agent's own state directory",
  'features/backups/agent/operations/image-process.ts': 'a held directory, by its path in /proc',
  'agent/disk/write-probe.ts': '/proc',
  'agent/series/ring-file.ts': "the agent's own state directory",
  'agent/series/server-figures.ts': '/proc',
  'base/system/json-file.ts': 'the home',
  'base/system/package-version.ts': 'the installed package',
  'agent/cgroup/files.ts': '/sys/fs/cgroup',
};

function pathFunctions(file: string): readonly string[] {
  const imports = readFileSync(join('src', file), 'utf8').matchAll(
    /import ([^;]+?) from '(?:node:)?fs(?:\/promises)?';/g,
  );
  return [...imports]
    .flatMap(([, names = '']) => names.replaceAll(/[{}]|\btype\b/g, '').split(','))
    .map((name) => name.trim())
    .filter((name) => name !== '' && !harmless.has(name));
}

test('only the listed source files open, change or give away files by path', async () => {
  const files = (await readdir('src', { recursive: true })).filter((file) =>
    /^(base\/|features\/(backups|moves)\/)?(agent|changes|engines|system)\/.*\.ts$/.test(file),
  );
  const found = files.filter((file) => pathFunctions(file).length > 0);
  expect(found.toSorted()).toEqual(Object.keys(allowed).toSorted());
});
