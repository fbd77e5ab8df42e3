import { expect, test } from 'vitest';
import { archiveKey } from '../../../src/features/backups/catalog/archives.ts';

const folder = 'installation_0123456789abcdef/cluster_1714979289_000001/shard_1';
const keyFor = (name: string): string => archiveKey({ folder, storage: { name } });

test('each storage has a key that agents accept, whatever its name is', () => {
  expect(keyFor('local')).toBe(`archive-${folder.replaceAll('/', '.')}-local`);
  const long = 'b'.repeat(190);
  const names = ['local', '备份一', '备份二', 'a b', 'a-b', `${long}1`, `${long}2`];
  const keys = names.map(keyFor);
  expect(new Set(keys).size).toBe(names.length);
  for (const key of keys) expect(key).toMatch(/^[A-Za-z0-9][A-Za-z0-9._-]{0,150}$/);
});
