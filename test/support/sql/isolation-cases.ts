import type { Client, QueryResult } from 'pg';

/** The rows of the last statement, or else the number of rows that it has changed, or the error. */
export async function outcomeOf(session: Client, text: string): Promise<string> {
  try {
    const results: QueryResult<unknown[]>[] = [await session.query({ text, rowMode: 'array' })].flat();
    const { rows = [], fields = [], rowCount = 0 } = results.at(-1) ?? {};
    return fields.length > 0 ? rows.map((row) => row.join('|')).join(' ') : String(rowCount);
  } catch (error) {
    if (error instanceof Error && 'code' in error) return `error ${String(error.code)}`;
    throw error;
  }
}

export const isolationTables = {
  create: `CREATE TABLE seat (id int PRIMARY KEY, n int, code text UNIQUE) WITH (shard = 1);
    CREATE TABLE far (id int PRIMARY KEY, n int) WITH (shard = 2);
    CREATE TABLE heap (n int) WITH (shard = 1);
    CREATE TABLE pair (a text, b int, n int, PRIMARY KEY (a, b)) WITH (shard = 1);
    CREATE TABLE mirror (id int PRIMARY KEY, n int) WITH (shard = all);
    CREATE TABLE parent (id int PRIMARY KEY, n int) WITH (shard = 1);
    CREATE TABLE near_child (id int PRIMARY KEY, p int REFERENCES parent ON DELETE CASCADE) WITH (shard = 1);
    CREATE TABLE far_child (id int PRIMARY KEY, p int REFERENCES parent ON DELETE CASCADE) WITH (shard = 2);
    CREATE TABLE far_holder (id int PRIMARY KEY, p int REFERENCES parent) WITH (shard = 2);
    CREATE TABLE part (id int PRIMARY KEY, n int) PARTITION BY RANGE (id);
    CREATE TABLE part_1 PARTITION OF part FOR VALUES FROM (0) TO (10) WITH (shard = 1);
    CREATE TABLE part_2 PARTITION OF part FOR VALUES FROM (10) TO (20) WITH (shard = 2)`,
  fill: `DELETE FROM seat; DELETE FROM far; DELETE FROM heap; DELETE FROM pair; DELETE FROM mirror;
    DELETE FROM far_holder; DELETE FROM parent; DELETE FROM part;
    INSERT INTO seat VALUES (1, 0, 'a'), (2, 0, 'b'), (9, 0, 'c'); INSERT INTO far VALUES (1, 0);
    INSERT INTO heap VALUES (1), (2); INSERT INTO pair VALUES ('x', 1, 1), ('x', 2, 1), ('y''s', 1, 2);
    INSERT INTO mirror VALUES (1, 0), (2, 0); INSERT INTO parent VALUES (1, 0), (2, 0); INSERT INTO part VALUES (1, 0)`,
};

const begin = 'BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1';
const serializable = 'BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT 1';

/** `change` is committed after the snapshot. Each request is then tried in a savepoint. */
const after = (change: string, requests: readonly string[]): readonly string[] => [
  `${begin}; SAVEPOINT s`,
  `B: ${change}`,
  ...requests.flatMap((request) => [request, 'ROLLBACK TO s']),
];

const conflicts = (requests: readonly string[]): readonly string[] =>
  requests.map((request) => `${request} => error 40001`);

const usesOfSeat = conflicts([
  'UPDATE seat SET n = n + 1 WHERE id = 1',
  'UPDATE seat SET n = n * 2 WHERE n = 0',
  'UPDATE seat SET n = far.n FROM far WHERE far.id = seat.id',
  'DELETE FROM seat',
  'DELETE FROM seat WHERE id = 1 RETURNING n',
  'SELECT n FROM seat WHERE id = 1 FOR UPDATE',
  'SELECT n FROM seat FOR SHARE',
  'SELECT n FROM seat ORDER BY id LIMIT 1 FOR UPDATE',
]);

const referencesOf = (child: string): Record<string, readonly string[]> => ({
  [`a row of ${child} cannot refer to a row that is newer than the snapshot, or deleted since`]: [
    `INSERT INTO ${child} VALUES (1, 1)`,
    ...after('INSERT INTO parent VALUES (3, 0); DELETE FROM parent WHERE id = 2; UPDATE parent SET n = 1', [
      `INSERT INTO ${child} VALUES (2, 3) => error 23503`,
      `UPDATE ${child} SET p = 3 => error 23503`,
      `INSERT INTO ${child} VALUES (2, 4) => error 23503`,
      ...conflicts([`INSERT INTO ${child} VALUES (2, 2)`, `UPDATE ${child} SET p = 2`]),
      `INSERT INTO ${child} VALUES (2, 2) ON CONFLICT DO NOTHING => error 40001`,
      `INSERT INTO ${child} VALUES (2, 1), (3, NULL) => 2`,
    ]),
  ],
  [`an action cannot delete a row of ${child} that is newer than the snapshot`]: [
    `INSERT INTO ${child} VALUES (2, 2)`,
    ...after(`INSERT INTO ${child} VALUES (1, 1)`, [
      'DELETE FROM parent WHERE id = 1 => error 40001',
      `INSERT INTO ${child} VALUES (3, 2); DELETE FROM parent WHERE id = 2; SELECT count(*) FROM ${child} => 0`,
    ]),
  ],
});

/**
 * Requests of session A, or of B with `B: `. An outcome follows ` => `; the other requests must not fail. All are what
 * PostgreSQL answers, unless a case says otherwise.
 */
export const isolationCases: Readonly<Record<string, readonly string[]>> = {
  'writers of different rows both commit': [
    `${begin}; SELECT sum(n) FROM seat`,
    `B: ${begin}; SELECT sum(n) FROM seat`,
    'UPDATE seat SET n = 1 WHERE id = 1 => 1',
    'B: UPDATE seat SET n = 1 WHERE id = 2 => 1',
    'COMMIT',
    'B: SELECT sum(n) FROM seat => 1',
    'B: COMMIT; SELECT sum(n) FROM seat => 2',
  ],
  'a statement locks neither the rows that it passes nor gaps': [
    begin,
    "UPDATE seat SET n = 1 WHERE n = 0 AND code <> 'b' => 2",
    "UPDATE seat SET n = 2 WHERE md5(code) = md5('a') => 1",
    'UPDATE seat SET n = 1 WHERE id = 5 => 0',
    'SELECT id FROM seat WHERE id > 2 FOR UPDATE => 9',
    "INSERT INTO seat VALUES (6, 0, 'f') ON CONFLICT (id) DO UPDATE SET n = 1 => 1",
    'DELETE FROM seat WHERE n > 0 => 2',
    'DELETE FROM heap WHERE n = 1 => 1',
    'UPDATE pair SET n = 3 WHERE n = 2 => 1',
    'DELETE FROM pair WHERE b = 1 => 2',
    'UPDATE mirror SET n = 1 WHERE id < 2 => 1',
    'DELETE FROM parent WHERE id = 1 => 1',
    `B: ${begin}; UPDATE seat SET n = 5 WHERE n = 0 AND code = 'b' => 1`,
    "B: INSERT INTO seat VALUES (0, 0, 'g'), (5, 0, 'h'), (7, 0, 'i'), (10, 0, 'j') => 4",
    "B: UPDATE heap SET n = 3 WHERE n = 2; INSERT INTO heap VALUES (1); INSERT INTO pair VALUES ('z', 1, 1)",
    'B: UPDATE pair SET n = 5 WHERE b = 2; UPDATE mirror SET n = 2 WHERE id = 2',
    'B: INSERT INTO far_child VALUES (1, 2); INSERT INTO far_holder VALUES (1, 2); COMMIT',
    'COMMIT; SELECT id FROM seat ORDER BY id => 0 2 5 6 7 10',
  ],
  'the first statement takes the snapshots of all shards': after(
    'UPDATE seat SET n = 1; UPDATE far SET n = 1; INSERT INTO heap VALUES (3)',
    [
      'SELECT sum(n) FROM seat => 0',
      'SELECT n FROM far => 0',
      'UPDATE heap SET n = n + 10; SELECT n FROM heap ORDER BY n => 11 12',
      'SELECT n FROM heap WHERE n = 3 FOR UPDATE => ',
    ],
  ),
  'an updated row is a conflict': after('UPDATE seat SET n = 1 WHERE id = 1', [
    ...usesOfSeat,
    ...conflicts([
      "INSERT INTO seat VALUES (1, 0, 'x') ON CONFLICT (id) DO UPDATE SET n = 2",
      "INSERT INTO seat VALUES (4, 0, 'a') ON CONFLICT DO NOTHING",
    ]),
    'SELECT n FROM seat WHERE id = 1 FOR KEY SHARE => 0',
    "SELECT id FROM seat WHERE md5(code) = md5('b') FOR UPDATE => 2",
    'UPDATE seat SET n = 2 FROM parent WHERE parent.id = seat.id AND parent.id + parent.n = 2 => 1',
  ]),
  'a deleted row is a conflict': after('DELETE FROM seat WHERE id = 1', [
    ...usesOfSeat,
    ...conflicts(['SELECT FROM seat FOR KEY SHARE', 'SELECT FROM seat FOR UPDATE SKIP LOCKED']),
    "INSERT INTO seat VALUES (1, 0, 'x') ON CONFLICT (id) DO UPDATE SET n = 2 => 1",
  ]),
  'an inserted row is a conflict for ON CONFLICT': after("INSERT INTO seat VALUES (3, 0, 'd')", [
    ...conflicts([
      "INSERT INTO seat VALUES (3, 0, 'x') ON CONFLICT (id) DO UPDATE SET n = 2",
      "INSERT INTO seat VALUES (4, 0, 'd') ON CONFLICT (code) DO UPDATE SET n = 2",
      "INSERT INTO seat VALUES (4, 0, 'x'), (3, 0, 'y') ON CONFLICT (id) DO NOTHING",
    ]),
    "INSERT INTO seat VALUES (3, 0, 'x') => error 23505",
    "INSERT INTO seat VALUES (4, 0, 'd') ON CONFLICT (id) DO UPDATE SET n = 2 => error 23505",
    "INSERT INTO seat VALUES (1, 0, 'x'), (4, 0, NULL), (4, 0, 'y') ON CONFLICT DO NOTHING => 1",
    "INSERT INTO seat VALUES (7, 0, 'a') ON CONFLICT (code) DO UPDATE SET n = 2 RETURNING id, n => 1|2",
  ]),
  'so are rows without a key, mirrored rows, and rows that have moved to another partition': after(
    'UPDATE heap SET n = 3 - n; UPDATE mirror SET n = 1; UPDATE part SET id = 11',
    conflicts([
      'UPDATE heap SET n = 5',
      'SELECT FROM heap FOR UPDATE',
      'DELETE FROM mirror',
      'UPDATE part SET n = 1',
      'UPDATE part SET id = 12',
    ]),
  ),
  'SKIP LOCKED and NOWAIT meet the locks of others': [
    'B: BEGIN; UPDATE seat SET n = 1 WHERE id = 1',
    begin,
    'SELECT id FROM seat ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED => 2',
    'B: SELECT id FROM seat ORDER BY id FOR UPDATE SKIP LOCKED => 1 9',
    'SELECT id FROM seat FOR UPDATE NOWAIT => error 55P03',
  ],
  'a statement changes many rows once each': [
    `${begin}; INSERT INTO far SELECT generate_series(2, 2500), 0`,
    'UPDATE far SET id = id + 5000, n = n + 1 => 2500',
    'DELETE FROM far WHERE id > 5100 => 2400',
    'COMMIT; SELECT sum(n) FROM far => 100',
  ],
  ...referencesOf('near_child'),
  ...referencesOf('far_child'),
  'a referencing row that is newer than the snapshot keeps its referenced row': after(
    'INSERT INTO far_holder VALUES (1, 1)',
    ['DELETE FROM parent WHERE id = 1 => error 23503', 'DELETE FROM parent WHERE id = 2 => 1'],
  ),
  'a transaction uses the tables that it creates, and its DDL sees all rows': [
    `${begin}; SELECT FROM seat; CREATE TABLE made (id int PRIMARY KEY) WITH (shard = 1)`,
    'INSERT INTO made VALUES (1); UPDATE made SET id = 2; SELECT id FROM made => 2',
    `ROLLBACK; ${begin}; UPDATE seat SET n = 1 WHERE id = 1; CREATE TABLE made (id int) WITH (shard = 1)`,
    'INSERT INTO made SELECT n FROM seat; SELECT sum(id) FROM made => 1',
    'ROLLBACK; SELECT sum(n) FROM seat => 0',
    begin,
    'B: INSERT INTO heap VALUES (-1)',
    'ALTER TABLE heap ADD CHECK (n > 0) => error 23514',
  ],
  'unlike in PostgreSQL, DDL fails if rows that were read have changed, and succeeds the next time': [
    `${begin}; SELECT sum(n) FROM seat`,
    'B: UPDATE seat SET n = 1',
    'CREATE TABLE made (id int) => error 40001',
    `ROLLBACK; ${begin}; SELECT sum(n) FROM seat; CREATE TABLE made (id int); ROLLBACK`,
  ],
  'unlike in PostgreSQL, a table that is newer than the snapshot is a conflict': [
    begin,
    'B: ALTER TABLE heap ALTER n TYPE bigint; ALTER TABLE pair ADD added int',
    'SAVEPOINT s; SELECT FROM heap => error 40001',
    'ROLLBACK TO s; SELECT FROM pair => error 40001',
    'ROLLBACK; ALTER TABLE pair DROP added',
    begin,
    'B: CREATE TABLE newer AS SELECT 1 AS id',
    'SELECT FROM newer => error 40001',
    'ROLLBACK; DROP TABLE newer',
  ],
  'in SERIALIZABLE, a reader blocks nobody and commits': [
    `${serializable}; SELECT sum(n) FROM seat`,
    'B: UPDATE seat SET n = 1; UPDATE far SET n = 1',
    'SELECT n FROM far => 0',
    'COMMIT',
  ],
  'SERIALIZABLE refuses write skew over two shards': [
    `${serializable}; SELECT n FROM far`,
    `B: ${serializable}; SELECT n FROM seat; UPDATE far SET n = 1; COMMIT`,
    'UPDATE seat SET n = 1; COMMIT => error 40001',
  ],
  'SERIALIZABLE refuses a write that hides the row of another transaction': [
    `${serializable}; SELECT max(n) FROM heap`,
    `B: ${serializable}; SELECT max(n) FROM heap; INSERT INTO heap VALUES (3); COMMIT`,
    'INSERT INTO heap VALUES (3); COMMIT => error 40001',
    `ROLLBACK; ${serializable}; SELECT id FROM far`,
    `B: ${serializable}; DELETE FROM far; COMMIT`,
    'INSERT INTO far VALUES (1, 0); COMMIT => error 40001',
  ],
  'unlike in PostgreSQL, SERIALIZABLE fails if any row that a writer has read changes, but only three times':
    [
      ...[1, 2, 3].flatMap(() => [
        `${serializable}; SELECT n FROM far; UPDATE seat SET n = 1`,
        'B: UPDATE far SET n = n + 1',
        'COMMIT => error 40001',
      ]),
      `${serializable}; SELECT n FROM far; UPDATE seat SET n = 1`,
      'B: SELECT FROM far FOR UPDATE NOWAIT => error 55P03',
      'COMMIT',
    ],
  'in READ COMMITTED, FOR KEY SHARE returns a row as it was read if its keys are unchanged': [
    'BEGIN; DECLARE c CURSOR FOR SELECT id, n FROM seat ORDER BY id FOR KEY SHARE; FETCH c => 1|0',
    "B: UPDATE seat SET n = 1 WHERE id = 2; UPDATE seat SET n = 1, code = 'x' WHERE id = 9",
    'FETCH ALL c => 2|0 9|1',
  ],
};
