import { expect, it } from 'vitest';
import { jobId } from '../../../src/base/core/ids.ts';
import { compare } from '../../../src/control/queries/doctor/compare.ts';
import {
  compareArchives,
  compareBackups,
} from '../../../src/features/backups/queries/doctor/compare-archives.ts';
import { compareWaysBack } from '../../../src/features/moves/queries/doctor/compare-old-tables.ts';
import { cluster, healthyFacts } from './healthy-facts.ts';

const archive = { clusterId: cluster.id, shardName: 'shard_1', storage: 'nas', error: '', missing: 0 };
const backup = { clusterId: cluster.id, takenAt: '2026-12-18T01:00:00.000Z', error: 'a pack is gone' };

it.each([
  ['logs_not_stored', 'cluster 7 shard_1', compareArchives([{ ...archive, error: 'no space' }])],
  ['archive_gap', 'cluster 7 shard_1', compareArchives([{ ...archive, missing: 3 }])],
  ['backup_not_restorable', 'cluster 7', compareBackups([backup])],
  ['old_tables_kept', 'cluster 7 shard_1', compareWaysBack(healthyFacts, [])],
  ['way_back_lost', 'job 11', compareWaysBack(healthyFacts, [{ job: jobId(11), status: 'failed' }])],
])('the doctor reports %s at %s', (what, where, findings) => {
  const text = expect.stringMatching(/\w/);
  expect(compare(healthyFacts, { findings }).findings).toEqual([{ what, where, why: text, to_do: text }]);
});

it('the doctor accepts old tables that a way back needs', () => {
  expect(compareWaysBack(healthyFacts, [{ job: jobId(11), status: 'not_started' }])).toEqual([]);
});
