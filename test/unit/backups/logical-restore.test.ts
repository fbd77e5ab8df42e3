import { expect, test } from 'vitest';
import { logicalRestore } from '../../../src/features/backups/missions/logical/logical-restore.ts';
import { JobStub } from '../../support/fakes/job-stub.ts';

test('a restore that fails before it copies tables reports its error for each of them', async () => {
  const jobs = new JobStub([logicalRestore]);
  const [one, two] = ['postgres_$$_public.one', 'postgres_$$_public.two'];
  const clusters = { src_cluster_id: '1', dst_cluster_id: '1' };
  const time = { restore_time: '2026-12-17 12:00:00' };
  const error = { kind: 'restored_table_exists', code: 70_516, message: 'they exist', hint: '' };
  for (const [paras, names] of [
    [{ ...clusters, restore: [one, two].map((name) => ({ db_table: name, ...time })) }, [one, two]],
    [{ ...clusters, db_table: two, ...time }, [two]],
  ] as const) {
    const submission = { jobType: 'logical_restore', paras, request: {}, userName: '' };
    const view = await jobs.get(await jobs.submit(submission));
    if (view === undefined) throw new Error('the job is unknown');
    expect(logicalRestore.attachment(view)).toEqual({ fail_dts: [] });
    expect(logicalRestore.attachment({ ...view, error })).toEqual({
      fail_dts: names.map((name) => ({ host: '', db_table: name, errmsg: 'they exist' })),
    });
  }
});
