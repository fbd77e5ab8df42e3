import { afterAll, beforeAll, expect, it } from 'vitest';
import { copyInRanges, prepareSession } from '../../../src/features/moves/engines/mysql/copy-in-ranges.ts';
import { withPatientLocks } from '../../../src/base/engines/mysql/patient-locks.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { beginCopy } from '../../../src/features/moves/engines/mysql/copy-token.ts';
import { withLargePackets } from '../../../src/base/engines/mysql/session/large-packets.ts';
import { quoteTable } from '../../../src/base/engines/mysql/session/quote.ts';
import { storePosition } from '../../../src/features/moves/engines/mysql/row-applier.ts';
import { makeEmptyCopy } from '../../../src/base/engines/mysql/table-copies.ts';
import { digestOf } from '../../../src/base/engines/mysql/table-digest.ts';
import { type SqlSession, numberOf } from '../../../src/base/engines/sql.ts';
import { startMetadataServer, type MetadataServer } from '../../support/metadata-server.ts';
import { TableComparison } from '../../../src/features/moves/engines/mysql/table-comparison.ts';
import { readStatementWork } from '../../../src/base/engines/mysql/session/statement-work.ts';

let server: MetadataServer;

const from = { database: 'origin', table: 'of`rows' };
const to = { database: 'copies', table: 'rows' };
const position = { database: 'copies', table: 'position' };
const own = { position, token: 'first' };

beforeAll(async () => {
  server = await startMetadataServer();
  await withSessions(1, async ([session]) => {
    for (const database of ['origin', 'copies']) await session?.query(`CREATE DATABASE ${database}`);
  });
});
afterAll(() => server?.stop());

async function withSessions<T>(
  count: number,
  work: (sessions: readonly SqlSession[]) => Promise<T>,
): Promise<T> {
  const { database: _, ...address } = server.options('mysql');
  const open = (sessions: readonly SqlSession[]): Promise<T> =>
    sessions.length === count
      ? work(sessions)
      : withMysql(address, AbortSignal.timeout(60_000), async (session) => {
          await prepareSession(session);
          return open([...sessions, session]);
        });
  return open([]);
}

/**
 * Copies the rows that are different, and returns their number.
 * @param rest called after each piece
 */
type Pass = (rest?: (piece: { readonly bytes: number }) => Promise<void>) => Promise<number>;

/** Creates an empty table and its copy. */
async function withTables(
  definition: string,
  work: (guide: SqlSession, pass: Pass) => Promise<void>,
): Promise<void> {
  await withSessions(5, async ([guide, ...others]) => {
    const [one, two, three, four] = others;
    if (guide === undefined || !one || !two || !three || !four) throw new TypeError('no sessions');
    await guide.query('SET SESSION cte_max_recursion_depth = 10000');
    for (const table of [from, to]) {
      await guide.query(`DROP TABLE IF EXISTS ${quoteTable(table)}`);
      await guide.query(`CREATE TABLE ${quoteTable(table)} ${definition}`);
    }
    await beginCopy(guide, own);
    await work(guide, async (rest = () => Promise.resolve()) => {
      const workers = [
        { source: one, target: two },
        { source: three, target: four },
      ];
      const { signal } = new AbortController();
      let rows = 0;
      const written = (piece: { readonly rows: number; readonly bytes: number }): Promise<void> => {
        rows += piece.rows;
        return rest(piece);
      };
      await copyInRanges({ guide, workers, own, written, signal }, { from, to });
      return rows;
    });
  });
}

async function expectEqual(session: SqlSession): Promise<void> {
  expect(await digestOf(session, to)).toBe(await digestOf(session, from));
}

/** The beginning of a query for the numbers `i`, starting at 1. */
const numbers = (count: number): string =>
  `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${String(count)})`;

it('a copy in ranges is equal after each pass, whatever has changed, and writes only ranges that differ', async () => {
  const definition = `(a bigint, b varchar(20), u int NOT NULL UNIQUE, f float, d datetime(6), j json, raw varbinary(20),
    twice int GENERATED ALWAYS AS (u * 2), PRIMARY KEY (a, b))`;
  await withTables(definition, async (guide, pass) => {
    for (const statement of [
      `INSERT INTO origin.\`of\`\`rows\` (a, b, u, f, d, j, raw) ${numbers(5000)}
         SELECT 9007199254740993 + i DIV 3, CONCAT('k', i), i, i / 7, '2026-01-01 00:00:00.000001', '{"a": [1, 2.5, null]}', 0x00ff27
           FROM n`,
      "UPDATE origin.`of``rows` SET f = NULL, d = NULL, j = NULL, raw = NULL, b = '' WHERE u = 77",
    ])
      await guide.query(statement);
    expect(await pass()).toBe(5000);
    await expectEqual(guide);
    expect(await pass()).toBe(0);
    for (const statement of [
      // Unique values change places between rows that are far apart.
      'UPDATE origin.`of``rows` SET u = -1 WHERE u = 10',
      'UPDATE origin.`of``rows` SET u = 10 WHERE u = 4990',
      'UPDATE origin.`of``rows` SET u = 4990 WHERE u = -1',
      'DELETE FROM origin.`of``rows` WHERE u IN (1, 5000)',
      "UPDATE origin.`of``rows` SET a = 1, b = 'first' WHERE u = 2500",
    ])
      await guide.query(statement);
    const changed = await pass();
    expect(changed).toBeGreaterThan(0);
    expect(changed).toBeLessThan(5000);
    await expectEqual(guide);
  });
});

it.each([
  ['decimal(30,10) PRIMARY KEY', 'i / 7 - 2'],
  ['double PRIMARY KEY', 'i / 7e0 - 2'],
  ['time(6) PRIMARY KEY', 'SEC_TO_TIME(i / 7 - 2)'],
  ['datetime(6) PRIMARY KEY', "TIMESTAMP('2026-01-01') + INTERVAL i / 7 SECOND"],
  ['binary(16) PRIMARY KEY', 'UNHEX(LEFT(SHA2(i, 256), 32))'],
  ['bigint PRIMARY KEY', '-9007199254740993 - i'],
  ['int, PRIMARY KEY (k DESC)', 'i'],
])('ranges of the key "k %s" contain each row once', async (key, value) => {
  await withTables(`(v mediumtext, k ${key})`, async (guide, pass) => {
    // A range has about ten of these rows.
    await guide.query(
      `INSERT INTO origin.\`of\`\`rows\` (k, v) ${numbers(24)} SELECT ${value}, REPEAT('x', 100000) FROM n`,
    );
    await guide.query('ANALYZE TABLE origin.`of``rows`');
    expect(await pass()).toBe(24);
    await expectEqual(guide);
    await guide.query("UPDATE origin.`of``rows` SET v = 'y' ORDER BY k LIMIT 1");
    await guide.query('DELETE FROM origin.`of``rows` ORDER BY k DESC LIMIT 1');
    expect(await pass()).toBeLessThan(24);
    await expectEqual(guide);
    expect(await pass()).toBe(0);
  });
});

it('a pass copies the rows that were there when it began, although more are always added', async () => {
  await withTables('(id int AUTO_INCREMENT PRIMARY KEY, v int)', async (guide, pass) => {
    const add = `INSERT INTO origin.\`of\`\`rows\` (v) ${numbers(3000)} SELECT i FROM n`;
    await guide.query(add);
    let additions = 0;
    const copied = await pass(async () => {
      additions += 1;
      if (additions < 20) await guide.query(add);
    });
    expect(copied).toBe(3000);
    await pass();
    await expectEqual(guide);
  });
});

it('rows that are much larger than the others are copied in several pieces', async () => {
  await withTables('(id int PRIMARY KEY, v longtext)', async (guide, pass) => {
    await guide.query(
      `INSERT INTO origin.\`of\`\`rows\` ${numbers(3020)} SELECT i, REPEAT('x', IF(i > 3000, 524288, 1)) FROM n`,
    );
    const sizes: number[] = [];
    const copied = await pass(({ bytes }) => {
      sizes.push(bytes);
      return Promise.resolve();
    });
    expect(copied).toBe(3020);
    expect(Math.max(...sizes)).toBeLessThan(9 * 1024 * 1024);
    await expectEqual(guide);
  });
});

it('a checksum notices each changed value, whatever the collations and lengths of the columns are', async () => {
  const definition = `(id int PRIMARY KEY, a longtext COLLATE utf8mb4_0900_bin, b longtext COLLATE utf8mb4_general_ci, j json)`;
  await withTables(definition, async (guide) => {
    const long = "REPEAT('x', @@max_allowed_packet DIV 2 + 1)";
    await guide.query("INSERT INTO copies.`rows` VALUES (1, '', '', '[]')");
    const digests = new Set([await digestOf(guide, to)]);
    const changes = ['a = NULL', "j = '[1]'", `a = ${long}, b = ${long}`, "j = '[2]'"];
    for (const change of changes) {
      await guide.query(`UPDATE copies.\`rows\` SET ${change}`);
      digests.add(await digestOf(guide, to));
    }
    expect(digests.size).toBe(changes.length + 1);
  });
});

it('a copy of a table has the same unique indexes on expressions', async () => {
  const table = { database: 'origin', table: 'indexed' };
  await withSessions(2, async ([maker, copier]) => {
    if (maker === undefined || copier === undefined) throw new TypeError('no sessions');
    // As a compute node does.
    await maker.query('SET NAMES utf8mb4 COLLATE utf8mb4_0900_bin');
    await maker.query(`CREATE TABLE origin.indexed (id int PRIMARY KEY, \`_utf8mb4'v'\` varchar(9) DEFAULT '_utf8mb4''',
      UNIQUE ((CASE WHEN REGEXP_LIKE(HEX(\`_utf8mb4'v'\`), '^61') THEN 'a' ELSE 'A' END)))`);
    await makeEmptyCopy(copier, copier, { from: table, to });
    await copier.query("INSERT INTO copies.`rows` VALUES (1, 'a'), (2, DEFAULT)");
    await expect(copier.query("INSERT INTO copies.`rows` VALUES (3, 'ab')")).rejects.toMatchObject({
      errno: 1062,
    });
    expect(await copier.query('SELECT * FROM copies.`rows` WHERE id = 2')).toEqual([
      { id: 2, "_utf8mb4'v'": "_utf8mb4'" },
    ]);
  });
});

it('a connection for copies sends more than the server allows others, and leaves its limit as it was', async () => {
  const { database: _, ...address } = server.options('mysql');
  await withSessions(1, async ([session]) => {
    await session?.query('SET GLOBAL max_allowed_packet = 65536');
    try {
      const send = () =>
        withLargePackets(address, AbortSignal.timeout(60_000), (own) =>
          own.query(`SELECT LENGTH('${'x'.repeat(100_000)}') AS n`),
        );
      expect(await Promise.all([send(), send()])).toEqual([[{ n: 100_000 }], [{ n: 100_000 }]]);
      expect(await session?.query('SELECT @@GLOBAL.max_allowed_packet AS n')).toEqual([{ n: 65_536 }]);
    } finally {
      await session?.query('SET GLOBAL max_allowed_packet = DEFAULT');
    }
  });
});

it('rows that the source has lost are deleted from the copy in small transactions', async () => {
  await withTables('(id int PRIMARY KEY, v longtext)', async (guide, pass) => {
    await guide.query(`INSERT INTO copies.\`rows\` ${numbers(20)} SELECT i, REPEAT('x', 1000000) FROM n`);
    const commits = async () =>
      Number((await guide.query("SHOW GLOBAL STATUS LIKE 'Com_commit'"))[0]?.['Value']);
    const before = await commits();
    await pass();
    expect((await commits()) - before).toBeGreaterThan(3);
    await expectEqual(guide);
  });
});

it.each([
  ['another one has begun', (session: SqlSession) => beginCopy(session, { position, token: 'second' })],
  ['its position is stored', (session: SqlSession) => storePosition(session, position, '')],
])('a copy that was given up writes nothing as soon as %s', async (_, end) => {
  await withTables('(id int PRIMARY KEY, v int)', async (guide, pass) => {
    await guide.query('INSERT INTO origin.`of``rows` VALUES (1, 1)');
    expect(await pass()).toBe(1);
    await end(guide);
    await guide.query('UPDATE origin.`of``rows` SET v = 2');
    await expect(pass()).rejects.toThrow('another one of the same rows has begun');
    expect(await guide.query('SELECT v FROM copies.`rows`')).toEqual([{ v: 1 }]);
  });
});

it('the tables are locked as soon as the transactions that use them have ended', async () => {
  await withTables('(id int PRIMARY KEY)', (guide) =>
    withSessions(1, async ([writer]) => {
      for (const statement of ['START TRANSACTION', 'INSERT INTO origin.`of``rows` VALUES (1)'])
        await writer?.query(statement);
      let committed: Promise<unknown> | undefined;
      const { signal } = new AbortController();
      const onDelay = () => void (committed ??= writer?.query('COMMIT'));
      const seen = await withPatientLocks(guide, [from], { signal, onDelay }, () =>
        guide.query('SELECT id FROM origin.`of``rows`'),
      );
      expect(seen).toEqual([{ id: 1 }]);
      await committed;
    }),
  );
});

it('a comparison continues in other sessions, and finds a difference in every range', async () => {
  await withTables('(id int PRIMARY KEY, v int)', async (guide, pass) => {
    await guide.query(
      `INSERT INTO ${quoteTable(from)} WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 500) SELECT 2 * i, 0 FROM n`,
    );
    await guide.query(`ANALYZE TABLE ${quoteTable(from)}`);
    await pass();
    const compare = async (): Promise<number> => {
      const comparison = new TableComparison([{ ...from, copy: to, bytes: 1e9, text: 't' }], 4000);
      while (!comparison.isDone)
        await withSessions(1, ([old = guide]) => comparison.compareNext({ old, fresh: guide }));
      return comparison.ranges;
    };
    expect(await compare()).toBeGreaterThan(3);
    for (const id of [1, 501, 2001]) {
      await guide.execute(`INSERT INTO ${quoteTable(to)} VALUES (?, 0)`, [id]);
      await expect(compare()).rejects.toMatchObject({ kind: 'moved_rows_differ' });
      await guide.execute(`DELETE FROM ${quoteTable(to)} WHERE id = ?`, [id]);
    }
  });
});

it('a statement shows work while it runs, and none while it waits for a lock', async () => {
  await withTables('(id int PRIMARY KEY)', (guide) =>
    withSessions(1, async ([other = guide]) => {
      const [row = {}] = await other.query('SELECT CONNECTION_ID() AS id');
      const id = numberOf(row, 'id');
      await guide.query(`INSERT INTO ${quoteTable(from)} VALUES (1)`);
      await guide.query(`LOCK TABLES ${quoteTable(from)} WRITE`);
      const running = Promise.allSettled([other.query(`SELECT SLEEP(9) FROM ${quoteTable(from)}`)]);
      await withSessions(1, async ([watch = guide]) => {
        const state = () => watch.rows('SELECT STATE FROM information_schema.PROCESSLIST WHERE ID = ?', [id]);
        await expect.poll(state, { timeout: 5000 }).toEqual([{ STATE: 'Waiting for table metadata lock' }]);
        expect(await readStatementWork(watch, id)).toBeNull();
        await guide.query('UNLOCK TABLES');
        await expect.poll(() => readStatementWork(watch, id), { timeout: 5000 }).toMatch(/^\d+,\d+,\d+$/);
        expect(await readStatementWork(watch, 'appliers')).toBeNull();
      });
      await guide.query(`KILL QUERY ${String(id)}`);
      await running;
    }),
  );
});
