import { expect, test } from 'vitest';
import { oldDataName, parseOldDataName } from '../../../src/features/backups/core/old-data.ts';

test('old data are found by the name that the job has told', () => {
  for (const isEncrypted of [false, true]) {
    const old = { clusterName: 'cluster_1795475430_000001', job: 12, node: 3, isEncrypted };
    expect(parseOldDataName(oldDataName(old))).toEqual(old);
  }
  expect(parseOldDataName('../old-data/job1-node2')).toBeUndefined();
  expect(parseOldDataName('a/old-data/job1-node2/../..')).toBeUndefined();
});
