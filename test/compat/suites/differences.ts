import type { Failure } from './suite.ts';

/** A difference from PostgreSQL that makes tests of others fail. */
export interface Difference {
  /** Markdown for docs/reference/compatibility.md. */
  readonly text: string;
  /** Matches the name of a test, or its error. */
  readonly sign: RegExp;
}

const differences: readonly Difference[] = [
  {
    text: 'Without `ORDER BY`, rows come in the order of the primary key, not in the order in which they were inserted.',
    sign: /InsertTest::test_(?:autoincrement|opt_sequence|sequence)_insert$/u,
  },
  {
    text: 'Times after the year 9999 [cannot be stored](../sql/queries.md#types). With `USE_TZ = False` and a time zone west of UTC, Django needs such a time for cache entries that never expire.',
    sign: /shards cannot store|DBCacheTests\.test_(?:forever_timeout|has_key)$/u,
  },
  {
    text: 'A `CREATE INDEX CONCURRENTLY` that fails leaves no invalid index behind.',
    sign: /InvalidIndexReflectionTest::test_(?:get_indexes|get_multi_indexes|index_from_get_indexes|table_reflection)$/u,
  },
  {
    text: 'A table with an access method of its own is refused.',
    sign: /cannot be sharded: access method \w+ is not supported/u,
  },
];

/** Undefined if no known difference explains the failure. */
export const differenceOf = ({ test, error }: Failure): Difference | undefined =>
  differences.find(({ sign }) => sign.test(test) || sign.test(error));

/** For the documents. */
export const differenceList = (): string => differences.map(({ text }) => `- ${text}`).join('\n');
