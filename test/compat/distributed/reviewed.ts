import type { Reasons } from '../reviewed.ts';

/** Statements that differ only if the tables are distributed, and whose reason is known. */
export const distributedReasons: Reasons = [
  [
    'partitions',
    {
      // tableoid in a function, a prepared statement or a GROUP BY.
      insert: [444],
      partition_prune: [673],
      truncate: [289],
      // Catalog queries that are no lists of tables, locks, and the dropped objects of an event trigger.
      alter_table: [151, 241, 1546, 2316],
      collate: [210],
      'collate.icu.utf8': [342],
      create_index: [361],
      event_trigger: [278],
      foreign_key: [1508, 1538],
      identity: [430],
      indexing: [516, 700],
      lock: [56, 63, 70, 77, 84, 91],
      namespace: [42],
      partition_info: [103, 104, 105],
    },
  ],
  [
    'unordered',
    {
      // Equal values in ORDER BY, or an ORDER BY only in a subquery.
      'collate.icu.utf8': [201, 202],
      incremental_sort: [168],
      inet: [92, 93, 97, 115, 116, 120],
      join_hash: [575],
      subselect: [734],
      // LIMIT, cursors and the first row of a function, without ORDER BY.
      index_including: [83],
      inherit: [519, 525],
      limit: [45, 46, 51, 53, 54, 56, 59, 61, 62, 64],
      misc: [250],
      plpgsql: [1888, 1907, 2777, 2795],
      portals: [
        55, 63, 67, 71, 75, 79, 83, 87, 91, 95, 101, 105, 109, 113, 117, 121, 125, 129, 133, 216, 218, 222,
        224, 226, 236, 238, 242, 244,
      ],
      rowtypes: [459],
      // The same, and an UPDATE whose function sees the rows that are changed already.
      transactions: [300, 317, 367, 382, 388, 411, 413, 416],
      // Windows, aggregates and a new identity column, which take the rows as they come.
      cluster: [265],
      identity: [199],
      polymorphism: [607],
      tsrf: [86],
      window: [188, 192, 196, 200, 236, 240, 244, 332, 523, 524, 554, 558],
      xml: [136],
    },
  ],
  [
    'storage',
    {
      // Only the indexes of the partitions can have statistics.
      create_index: [1127, 1145],
      // pg_constraint shows that a check has lost NO INHERIT.
      inherit: [244],
      // The batches of a hash join.
      join_hash: [485],
      // The values of ctid.
      tid: [19, 20],
      tidrangescan: [28, 82, 92, 93, 94, 95, 96],
      tidscan: [9, 14, 18, 23, 28, 33, 40, 48, 53, 60, 61, 62, 68, 69, 99],
    },
  ],
  [
    'follows',
    {
      // A check has lost NO INHERIT, and a child or a copy gets it in this form.
      constraints: [180, 194],
      create_table_like: [203],
      inherit: [103, 114],
      // A partition is distributed itself, so that a DROP COLUMN or the move of a referenced row was refused.
      foreign_key: [2102, 2120],
      insert: [500],
      insert_conflict: [515, 516, 519],
    },
  ],
  // The same XX000 as with ordinary tables.
  ['error', { equivclass: [194, 224] }],
];
