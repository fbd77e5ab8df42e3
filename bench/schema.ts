import { resultOf } from './distributed/part.ts';
import { withServers } from './distributed/servers.ts';
import type { BenchOptions } from './options.ts';
import { shown, type Result } from './page/result.ts';
import { measureDocuments } from './schema/documents.ts';
import { measureGrowth, measureIndexes } from './schema/indexes.ts';
import { measureMigrations } from './schema/migrations.ts';

/** What indexes and migrations cost, beside PostgreSQL. */
const computeNodes = 2;
/** A document takes as long to load and index as so many rows. */
const rowsForDocument = 40;
const sizes = { full: 200_000, quick: 2000 } as const;

export const benchSchema = (options: BenchOptions): Promise<Result> =>
  withServers(
    undefined,
    async (servers) => {
      const rows = options.rows ?? sizes[options.quick ? 'quick' : 'full'];
      const wants = (part: string): boolean => options.only?.test(part) ?? true;
      // First, while the shards have no pages of the large tables to flush.
      const migrations = wants('migrations') ? await measureMigrations(servers, options) : [];
      const indexes = wants('indexes') ? await measureIndexes(servers, rows) : [];
      const documents = wants('documents')
        ? await measureDocuments(servers, Math.ceil(rows / rowsForDocument))
        : [];
      const growth = wants('growth') ? await measureGrowth(servers, rows) : [];
      return {
        ...resultOf('schema', servers, [...indexes, ...growth, ...documents, ...migrations]),
        method: [
          `Indexes: one run, tables of ${shown(rows)} rows.`,
          ...migrations.map(({ method }) => method),
        ].join('\n'),
      };
    },
    computeNodes,
  );
