import { expect, test } from 'vitest';
import type { PastMove } from '../../../src/control/catalog/moves/move-plan.ts';
import { imagesInUse } from '../../../src/features/backups/missions/restore/past-shards.ts';
import { renamingsOn } from '../../../src/features/moves/missions/expand-cluster/leftovers.ts';

const table = { database: 'postgres_$$_public', table: 't' };
const move = (isFinal: boolean): PastMove => ({
  job: 9,
  isFinal,
  prepared: {
    clusterId: 1,
    clusterName: 'one',
    source: 1,
    target: 2,
    tables: [{ homeDatabase: 'postgres', schema: 'public', name: 't', ...table, bytes: 0 }],
    dropOld: false,
    reverseSeconds: 0,
    backOf: null,
    bytesPerSecond: null,
    backup: null,
    token: '5',
  },
});
const shard = (id: number, isPartial = false) => ({ id, name: `shard_${String(id)}`, isPartial });
const images = [{ shard: 2 }, { shard: 1 }];

test('the new shard of a split counts from its switch on', () => {
  const shards = [shard(1), shard(2, true)];
  expect(imagesInUse(images, shards, [move(false)])).toEqual([{ shard: 1 }]);
  expect(imagesInUse(images, shards, [move(true)])).toEqual([{ shard: 1 }, { shard: 2 }]);
});

test('shards that are gone, or not ready yet, do not count; a shard in use needs an image', () => {
  expect(imagesInUse(images, [shard(1), shard(3, true)], [])).toEqual([{ shard: 1 }]);
  expect(() => imagesInUse(images, [shard(1), shard(3)], [])).toThrow('lacks shard_3');
});

test('in the middle of a switch, a table gets its name on one shard only', () => {
  const copy = { database: 'kluster_moving', table: 'm9_1' };
  const old = { database: 'kluster_moved', table: 'm9_1_t' };
  const on = (isFinal: boolean) => [1, 2, 3].map((id) => renamingsOn(id, move(isFinal)));
  expect(on(false)).toEqual([[{ from: old, to: table }], [{ from: table, to: copy }], []]);
  expect(on(true)).toEqual([[{ from: table, to: old }], [{ from: copy, to: table }], []]);
});
