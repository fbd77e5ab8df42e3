import type { Verdict } from './judge.ts';

/** Lines by test file. */
type Places = Readonly<Record<string, readonly number[]>>;
export type Reasons = readonly (readonly [Verdict, Places])[];

/** Statements with other rows, or that only the compute node accepts, whose reason is known. */
const reasons: Reasons = [
  [
    'storage',
    {
      // Whether a table was written again, and which locks this took: pg_locks also shows the write gate.
      alter_table: [1681, 1751],
      fast_default: [256, 301],
      // Properties, pages and files of indexes.
      amutils: [52],
      brin: [444, 459],
      brin_bloom: [358],
      brin_multi: [405],
      create_index: [865, 1030],
      gin: [14],
      privileges: [1119],
      compression: [16, 17, 26, 32, 45, 54, 83, 93, 94],
      // The objects and settings of the extension, and the words "foreign table".
      foreign_data: [39, 40, 472],
      foreign_key: [1769],
      guc: [331],
      int8: [175],
      rules: [780],
      sysviews: [56],
      // Plans that are not printed by an EXPLAIN of their own.
      aggregates: [1072],
      join_hash: [106],
      partition_prune: [1286],
      // The path of a file of the test.
      largeobject: [218, 240],
      stats: [
        32, 110, 122, 221, 228, 229, 233, 238, 239, 242, 243, 246, 255, 260, 264, 267, 270, 277, 280, 461,
        473, 481, 487, 491, 494,
      ],
      // The values of a sequence that are in PostgreSQL's own log.
      sequence: [140],
      // Subtransactions have no xmin of their own.
      transactions: [198],
      // The places of rows in pages.
      tidrangescan: [22],
      tidscan: [101],
    },
  ],
  [
    'unordered',
    {
      'collate.icu.utf8': [650, 681, 892, 897],
      insert: [349, 584],
      join: [457],
      merge: [1037],
      truncate: [231],
      updatable_views: [1326],
    },
  ],
  [
    'follows',
    {
      copy2: [270, 280],
      create_role: [76, 77, 80],
      database: [11],
      foreign_key: [1956],
      event_trigger: [417],
      inherit: [228],
      // Their publications were refused.
      publication: [138, 145, 494, 715, 965, 989, 990, 1006, 1007, 1057],
      // Its rule was refused.
      rules: [896],
      triggers: [520],
    },
  ],
  [
    'lenient',
    {
      // Options and maintenance of files that a compute node does not have.
      alter_table: [2226],
      brin_bloom: [61],
      copy2: [259],
      create_index: [529, 847],
      gist: [170],
      index_including: [192],
      indexing: [35],
      reloptions: [53],
      tsearch: [147],
      vacuum: [102],
      // Changes of foreign keys that PostgreSQL refuses because of the triggers with which it checks them.
      foreign_key: [1437, 1955],
      // The existing rows get values of the new identity.
      identity: [334],
    },
  ],
  // PostgreSQL's planner raises XX000 if it turns a merge join round, because the test's operator has no commutator.
  ['error', { equivclass: [194, 224] }],
];

export const reasonIn = (all: Reasons, file: string, line: number): Verdict | undefined =>
  all.find(([, places]) => places[file]?.includes(line) === true)?.[0];

/** Replaces a verdict that would mean a fault, if the statement has a known reason. */
export function reviewed(file: string, line: number, verdict: Verdict): Verdict {
  if (verdict === 'internal' && reasonIn(reasons, file, line) === 'error') return 'error';
  if (verdict !== 'rows' && verdict !== 'accepted') return verdict;
  return reasonIn(reasons, file, line) ?? verdict;
}
