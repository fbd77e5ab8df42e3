import { chown, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { engineUser } from '../../../src/base/engines/installation/installation.ts';
import { definitionsOf } from '../import/import-ground.ts';
import { startSourceServer, type SourceServer } from '../import/source-server.ts';
import { migratedSchema, migratedTables, migrateSource } from '../import/source-migration.ts';
import { bankTables } from '../standby/transfers.ts';
import { answerText } from './record-stages.ts';
import { loginAt, one, patiently, sqlAt, type Stage } from './tour.ts';

let source: SourceServer;

const from = () => ({ from: source.url, password: source.address.password });
const pause = { max_pause: '60s' };

async function expectNothingOnSource(): Promise<void> {
  expect((await definitionsOf(source, 'shop')).filter((what) => what.includes('kluster'))).toEqual([]);
}

/** The writers leave the cluster, and begin anew on a plain PostgreSQL. */
export const importStages: readonly Stage[] = [
  {
    name: 'an import is checked, begun and cancelled',
    jobTypes: ['check_import', 'import_database', 'cancel_import'],
    async prepare(tour) {
      const directory = join(tour.directory, 'source');
      const { uid, gid } = await engineUser();
      await mkdir(directory);
      await chown(directory, uid, gid);
      source = await startSourceServer(directory);
      tour.cleanups.push(() => source.stop());
      [tour.writable, tour.acknowledged] = [[source.address], []];
      await tour.sql(
        migratedSchema,
        ...bankTables([1, 1]).map((statement) => statement.replace('WITH (shard = 1)', '')),
      );
    },
    async run(tour) {
      await tour.change('check_import', from());
      await tour.change('import_database', from());
      await tour.change('cancel_import');
      await expectNothingOnSource();
    },
  },
  {
    name: 'the cluster copies and follows a database',
    jobTypes: ['import_database', 'update_import', 'compare_import', 'list_imports'],
    async run(tour) {
      await tour.change('import_database', from());
      tour.followers = (await tour.cluster()).comps.map((comp) => loginAt(comp, 'shop'));
      await tour.ask('update_import', { cluster_id: tour.id, slot_limit: '20480' });
      await tour.change('compare_import');
      expect(await answerText(tour, 'list_imports')).toContain(`"slot_limit_bytes":${20_480 * 1024 ** 2}`);
    },
  },
  {
    name: 'the import goes on through new columns, indexes, partitions and tables',
    jobTypes: [],
    async run(tour) {
      await migrateSource(source.address);
      for (const table of migratedTables) {
        const query = `SELECT * FROM public.${table} ORDER BY id`;
        await expect
          .poll(() => sqlAt(one(tour.followers[0]), query), patiently)
          .toEqual(await tour.sql(query));
      }
    },
  },
  {
    name: 'after the cut-over the source follows the cluster',
    jobTypes: ['cut_over_import'],
    async run(tour) {
      await tour.change('cut_over_import', pause);
      tour.expectSwitched();
    },
  },
  {
    name: 'the writers return to the source, and the import is finished',
    jobTypes: ['return_import', 'finish_import'],
    async run(tour) {
      await tour.change('return_import', pause);
      tour.expectSwitched();
      await tour.change('finish_import');
      tour.followers = [];
      await expectNothingOnSource();
    },
  },
];
