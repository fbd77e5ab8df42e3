import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { textOf, type SqlAddress } from '../../../src/base/engines/sql.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { run } from '../../support/import/definition-ground.ts';
import { isOutdated, RevisedImport } from '../../support/import/revised-import.ts';
import { startSourceServer, type SourceServer } from '../../support/import/source-server.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const timeout = 240_000;
let node: ComputeNode;
let source: SourceServer;
let databases = 0;

beforeAll(async () => {
  [node, source] = await Promise.all([
    startComputeNode(22_948),
    scratchDirectory().then((at) => startSourceServer(at, { parameters: ['max_replication_slots=40'] })),
  ]);
  await run(source.superuser, 'CREATE ROLE keeper; GRANT keeper TO owner');
}, timeout);
afterAll(() => source.stop());

async function imported(schema: string, leaveOut: string[] = []): Promise<RevisedImport> {
  databases += 1;
  const one = await RevisedImport.define({ node, source, leaveOut }, `shop${String(databases)}`, schema);
  await one.work();
  return one;
}

async function tablesAt(address: SqlAddress): Promise<string[]> {
  const rows = await run(address, "SELECT tablename FROM pg_tables WHERE schemaname = 'public' ORDER BY 1");
  return rows.map((row) => textOf(row, 'tablename'));
}

const follows =
  (schema: string, ...statements: string[]) =>
  async () => {
    const one = await imported(schema);
    await one.follows(...statements);
    await one.expectEqual();
  };

const item = 'CREATE TABLE item (id int PRIMARY KEY, n int); INSERT INTO item VALUES (1, 1), (2, 2);';
const ev = `CREATE TABLE ev (id int, m int, n int, PRIMARY KEY (id, m)) PARTITION BY LIST (m);
  CREATE TABLE ev_1 PARTITION OF ev FOR VALUES IN (1); INSERT INTO ev VALUES (1, 1, 1), (2, 1, 2);`;
/** TRUNCATE pad makes the follower write what it has, as 2 MiB of other changes would. */
const pad = 'CREATE TABLE pad (id int PRIMARY KEY);';

describe('unusual DDL during an import', { timeout }, () => {
  it('a replaced key leaves a table of a publication with a column list writable', async () => {
    const one = await imported(`${item} CREATE PUBLICATION theirs FOR TABLE item (id, n)`);
    await one.follows('ALTER TABLE item DROP CONSTRAINT item_pkey');
    await one.follows('ALTER TABLE item ADD PRIMARY KEY (id)');
    expect(await run(one.request.source, 'UPDATE item SET n = 5 RETURNING id')).toHaveLength(2);
  });

  it('a migration can update rows between two keys if it sets REPLICA IDENTITY FULL first', async () => {
    const one = await imported(item);
    await one.follows(
      'ALTER TABLE item REPLICA IDENTITY FULL',
      'ALTER TABLE item DROP CONSTRAINT item_pkey; UPDATE item SET id = 1; ALTER TABLE item ADD PRIMARY KEY (id, n)',
      'ALTER TABLE item REPLICA IDENTITY DEFAULT',
    );
    await one.expectEqual();
  });

  it('a table that has moved to a left-out schema stays writable without a key', async () => {
    const one = await imported(`${item} ${pad} CREATE SCHEMA attic`, ['schema attic']);
    await one.follows('ALTER TABLE item SET SCHEMA attic');
    await one.follows('ALTER TABLE attic.item DROP CONSTRAINT item_pkey');
    expect(await run(one.request.source, 'DELETE FROM attic.item RETURNING id')).toHaveLength(2);
  });

  it('a new table with the name of a former left-out partition is imported', async () => {
    const one = await imported(item + ev, ['table public.ev']);
    await one.follows('DROP TABLE ev_1; CREATE TABLE ev_1 (id int PRIMARY KEY); INSERT INTO ev_1 VALUES (7)');
    expect(await tablesAt(one.cluster)).toEqual(['ev_1', 'item']);
  });

  it('a foreign key that no longer needs a left-out table is imported', async () => {
    const schema = `${item} ${pad} CREATE TABLE line (id int PRIMARY KEY, x int REFERENCES pad)`;
    const one = await imported(schema, ['table public.pad']);
    await one.follows(
      'ALTER TABLE line DROP CONSTRAINT line_x_fkey',
      'ALTER TABLE line ADD FOREIGN KEY (x) REFERENCES item',
    );
    expect(await run(one.cluster, "SELECT 1 FROM pg_constraint WHERE conname = 'line_x_fkey'")).toHaveLength(
      1,
    );
  });

  it('a renamed left-out table and a detached later partition stay out', async () => {
    const one = await imported(item + ev + pad, ['table public.ev', 'table public.pad']);
    await one.follows('CREATE TABLE ev_2 PARTITION OF ev FOR VALUES IN (2)');
    await one.follows(
      'ALTER TABLE ev DETACH PARTITION ev_1; ALTER TABLE ev DETACH PARTITION ev_2; ALTER TABLE pad RENAME TO pad_old',
    );
    expect(await tablesAt(one.cluster)).toEqual(['item']);
  });

  it('a new partition with overlapping writers of 0.6 s is published', async () => {
    const one = await imported(ev);
    await one.revise('CREATE TABLE ev_2 PARTITION OF ev FOR VALUES IN (2)');
    const stop = new AbortController();
    let id = 0;
    const writers = [0, 1, 2, 3].map(async (place) => {
      await sleep(150 * place);
      await withPostgres(one.request.source, AbortSignal.timeout(timeout), async (session) => {
        while (!stop.signal.aborted) {
          id += 1;
          await session.query(
            `INSERT INTO public.ev SELECT ${String(id)}, 2; SELECT pg_sleep(0.6 + random() / 2)`,
          );
        }
      });
    });
    await sleep(700);
    try {
      await one.work(({ stage }) => stage === 'following');
    } finally {
      stop.abort();
      await Promise.all(writers);
    }
    await one.work();
    await one.expectEqual();
  });

  it(
    'a column with a default has a NULL before it becomes NOT NULL',
    follows(
      item + pad,
      'ALTER TABLE item ADD c int DEFAULT 0',
      'INSERT INTO item VALUES (3, 3, NULL)',
      'TRUNCATE pad',
      'UPDATE item SET c = 0 WHERE c IS NULL; ALTER TABLE item ALTER c SET NOT NULL',
    ),
  );

  it(
    'the index of a partition is renamed',
    follows(`${ev} CREATE INDEX ON ev (n)`, 'ALTER INDEX ev_1_n_idx RENAME TO better'),
  );

  it(
    'a unique key is dropped for a load, and added again',
    follows(
      `${item} ${pad} ALTER TABLE item ADD CONSTRAINT once UNIQUE (n)`,
      'ALTER TABLE item DROP CONSTRAINT once; INSERT INTO item VALUES (3, 1)',
      'TRUNCATE pad',
      'DELETE FROM item WHERE id = 1; ALTER TABLE item ADD CONSTRAINT once UNIQUE (n)',
    ),
  );

  it(
    'NOT NULL moves from the parent to a partition',
    follows(
      `${ev} ALTER TABLE ev ALTER n SET NOT NULL`,
      'ALTER TABLE ev ALTER n DROP NOT NULL; ALTER TABLE ev_1 ALTER n SET NOT NULL',
    ),
  );

  it(
    'NOT NULL only for the parent of a child with NULL',
    follows(
      `${item} CREATE TABLE heir () INHERITS (item); INSERT INTO heir VALUES (9, NULL)`,
      'ALTER TABLE ONLY item ALTER n SET NOT NULL',
    ),
  );

  const answer = "CREATE FUNCTION answer() RETURNS int LANGUAGE sql AS 'SELECT 42';";
  it(
    'a function that is made again has the usual privileges',
    follows(
      `${item} ${answer} GRANT EXECUTE ON FUNCTION answer TO keeper`,
      `DROP FUNCTION answer; ${answer}`,
    ),
  );

  it(
    'a table gets another owner and a sequence',
    follows(
      `${item} GRANT ALL ON SCHEMA public TO keeper`,
      "CREATE SEQUENCE next OWNED BY item.id; ALTER TABLE item ALTER id SET DEFAULT nextval('next')",
      'ALTER TABLE item OWNER TO keeper',
    ),
  );

  const comment = "COMMENT ON CONSTRAINT small ON item IS 'why'";
  it(
    'a changed check keeps its comment',
    follows(
      `${item} ALTER TABLE item ADD CONSTRAINT small CHECK (n < 9); ${comment}`,
      `ALTER TABLE item DROP CONSTRAINT small, ADD CONSTRAINT small CHECK (n < 99); ${comment}`,
    ),
  );

  it(
    'a table whose row type is a column gets a column',
    follows(
      `${item} CREATE TABLE history (id int PRIMARY KEY, was item); INSERT INTO history SELECT id, item FROM item`,
      'INSERT INTO history SELECT id + 10, item FROM item',
      'ALTER TABLE item ADD c int',
    ),
  );

  it(
    'odd values of added columns, without a key',
    follows(
      'CREATE TABLE bare AS SELECT generate_series(1, 5) AS n',
      'UPDATE bare SET n = 9 WHERE n = 1',
      String.raw`ALTER TABLE bare ADD a text DEFAULT '', ADD b char(4) DEFAULT 'x', ADD c bytea DEFAULT '\x00ff',
      ADD d float8 DEFAULT 0.1::float8 + 0.2, ADD e interval DEFAULT '-1 day 2 hours', ADD f int[] DEFAULT '[0:1]={1,2}',
      ADD g jsonb DEFAULT 'null', ADD h numeric DEFAULT 1.500, ADD i varchar(9) DEFAULT '😀 ', ADD j bit(3) DEFAULT '101'`,
      'DELETE FROM bare WHERE n = 2',
    ),
  );

  it(
    'older TRUNCATE and DELETE spare a new table that refers to theirs',
    follows(
      item,
      'TRUNCATE item; INSERT INTO item VALUES (1, 5), (2, 5)',
      'DELETE FROM item WHERE id = 1',
      'INSERT INTO item VALUES (1, 6)',
      'CREATE TABLE line (id int PRIMARY KEY REFERENCES item ON DELETE CASCADE); INSERT INTO line VALUES (1), (2)',
    ),
  );

  it('a default partition is split, with interruptions and further DDL', async () => {
    const one = await imported(
      `${ev} CREATE INDEX ON ev (n); CREATE TABLE rest PARTITION OF ev DEFAULT; INSERT INTO ev VALUES (1, 2, 1), (1, 3, 1)`,
    );
    await one.revise(
      `ALTER TABLE ev DETACH PARTITION rest; CREATE TABLE ev_2 PARTITION OF ev FOR VALUES IN (2);
       INSERT INTO ev SELECT * FROM rest WHERE m = 2; DELETE FROM rest WHERE m = 2; ALTER TABLE ev ATTACH PARTITION rest DEFAULT;
       ALTER TABLE ev ADD CHECK (n > 0)`,
    );
    await run(one.request.source, 'ALTER TABLE ev ADD c int DEFAULT 3; UPDATE ev SET n = 4');
    for (const ms of [100, 200, 400]) {
      const end = performance.now() + ms;
      await one.work(() => performance.now() > end);
    }
    await one.work(isOutdated);
    await one.follows();
    await one.expectEqual();
  });
});
