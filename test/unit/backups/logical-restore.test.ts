import { expect, test } from 'vitest';
import { parseParameters } from '../../../src/base/core/parameters/parse.ts';
import type { Context } from '../../../src/control/missions/clusters/orders.ts';
import { logicalRestore } from '../../../src/features/backups/missions/logical/logical-restore.ts';
import { JobStub } from '../../support/fakes/job-stub.ts';
import { partly } from '../../support/fakes/partly.ts';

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

test('the temporary cluster needs room for the images of each time, spread over all its shards', async () => {
  const backupOf = (day: number, ...sizesMb: readonly number[]) => ({
    takenAt: new Date(Date.UTC(2026, 10, day)),
    trial: null,
    // The first image is that of the metadata.
    images: sizesMb.map((megabytes, shardId) => ({ shardId, bytes: megabytes * 2 ** 20 })),
  });
  const context = partly<Context>({
    services: {
      catalog: {
        database: { read: (work) => work(partly({})) },
        clusters: { find: async () => ({}) },
        imports: { requireNone: () => Promise.resolve() },
        backups: { list: async () => [backupOf(20, 9000, 100, 301), backupOf(10, 9000, 100)] },
      },
    },
  });
  const parsed = parseParameters(logicalRestore.paras, {
    src_cluster_id: '1',
    dst_cluster_id: '1',
    restore_type: 'schema',
    restore: [15, 25].map((day) => ({
      db_table: 'postgres_$$_public',
      restore_time: `2026-11-${day} 12:00:00`,
    })),
  });
  if (!parsed.ok) expect.fail(JSON.stringify(parsed.violations));
  const { moments } = await logicalRestore.prepare(context, parsed.value);
  expect(moments.map(({ shardMb }) => shardMb)).toEqual([50, 201]);
});
