import type { Client } from 'pg';
import { beforeAll, expect, test } from 'vitest';
import { eventually } from '../../support/catalog/catalog-probe.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { applyTopology } from '../../../src/base/engines/postgres/topology.ts';
import { heardOn, patiently } from '../../support/clusters/cluster-messages.ts';
import { simpleTextSearch } from '../../support/compute-engines.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { besideEarlierNode } from '../../support/earlier-node.ts';
import {
  loggedSources,
  misplacedTables,
  startSecondComputeNode,
  type SecondComputeNode,
} from '../../support/second-compute-node.ts';
import { replayCases } from '../../support/sql/replay-cases.ts';

/** Settings and objects of sessions that decide what a definition means, on several compute nodes. */

const application = { user: 'shop', password: 'Shop-1' };
const database = 'replayed';

let node: ComputeNode;
let other: SecondComputeNode;
let one: Client;

beforeAll(async () => {
  node = await startComputeNode(15_615, simpleTextSearch);
  one = await node.session();
  other = await startSecondComputeNode(node, 2, 15_616, simpleTextSearch);
  await one.query(`CREATE ROLE shop LOGIN CREATEDB CREATEROLE PASSWORD 'Shop-1'`);
  await (await node.session('postgres', application)).query(`CREATE DATABASE ${database}`);
});

const first = async (session: Client, statement: string): Promise<unknown> => {
  const [row] = (await session.query({ text: statement, rowMode: 'array' })).rows as unknown[][];
  return row?.[0];
};

test('a parameter that an earlier compute node does not have stays out of the log', async () => {
  const statements = [
    'ALTER ROLE shop SET kluster.read_from = replicas',
    `CREATE FUNCTION unprepared() RETURNS int LANGUAGE sql SET "Kluster".prepare_threshold = 0 AS 'SELECT 1'`,
  ];
  await besideEarlierNode(node, async () => {
    for (const sql of statements) await expect(one.query(sql)).rejects.toMatchObject({ code: '55000' });
  });
  for (const sql of statements) await one.query(sql);
  const stored = `SELECT rolconfig FROM pg_roles WHERE rolname = 'shop'`;
  expect((await (await other.session()).query(stored)).rows).toEqual([
    { rolconfig: ['kluster.read_from=replicas'] },
  ]);
  await one.query('ALTER ROLE shop RESET kluster.read_from');
});

test('definitions mean the same on the other compute node, whatever the settings of their session', async () => {
  const [restoring, two] = [await node.session(), await eventually(() => other.session(), 60_000)];
  await restoring.query(
    'SET check_function_bodies = off; SET array_nulls = off; SET transform_null_equals = on',
  );
  await restoring.query(
    "CREATE FUNCTION shelf_count() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM shelf'",
  );
  await restoring.query(
    "CREATE TABLE shelf (id int PRIMARY KEY, tags text[] DEFAULT '{NULL}', free bool GENERATED ALWAYS AS (id = NULL) STORED)",
  );
  expect(await first(two, 'SELECT shelf_count()::int')).toBe(0);
  expect((await two.query('INSERT INTO shelf VALUES (1) RETURNING tags, free')).rows).toEqual([
    { tags: ['NULL'], free: false },
  ]);
  await one.query('DROP TABLE shelf; DROP FUNCTION shelf_count');
});

test('a database can have the locale C', async () => {
  const two = await eventually(() => other.session(), 60_000);
  await one.query("CREATE DATABASE chat ENCODING 'UTF8' LC_COLLATE 'C' LC_CTYPE 'C' TEMPLATE template0");
  await expect
    .poll(
      async () =>
        (await two.query("SELECT datcollate, datctype FROM pg_database WHERE datname = 'chat'")).rows,
      { timeout: 30_000 },
    )
    .toEqual([{ datcollate: 'C', datctype: 'C' }]);
  const chat = await node.session('chat');
  await chat.query("CREATE TABLE word (w text PRIMARY KEY); INSERT INTO word VALUES ('Aä')");
  expect(await first(chat, 'SELECT upper(w) FROM word')).toBe('Aä');
  await chat.end();
  await one.query('DROP DATABASE chat');
});

const schemaOf = (name: string): string => name.toLowerCase().replaceAll(' ', '_').slice(0, 30);

async function within(schema: string, opening: Promise<Client>): Promise<Client> {
  const session = await opening;
  await session.query(`SET search_path = ${schema}`);
  return session;
}

/** Fails with the reason if the compute node is stuck at an entry of the log. */
async function caughtUp(follower: SecondComputeNode): Promise<void> {
  const last = (await loggedSources(node)).length;
  const state = `SELECT CASE WHEN applied < ${String(last)} THEN coalesce((SELECT error FROM kluster.ddl_failure()), 'behind') END
    FROM kluster.ddl_position()`;
  const session = await follower.session();
  await expect.poll(() => first(session, state), { timeout: 30_000 }).toBeNull();
}

test.for(Object.entries(replayCases))('%s', async ([name, { elsewhere, statements, question, answer }]) => {
  const schema = schemaOf(name);
  const here = (): Promise<Client> => within(schema, node.session(database, application));
  const there = (): Promise<Client> => within(schema, other.session({ database, ...application }));
  await caughtUp(other);
  const session = await here();
  await session.query(`CREATE SCHEMA ${schema}`);
  if (elsewhere !== undefined) await (await there()).query(elsewhere);
  for (const statement of statements) {
    if (typeof statement === 'string') await session.query(statement);
    else await expect(session.query(statement[0]), statement[0]).rejects.toThrow(statement[1]);
  }
  await caughtUp(other);
  for (const open of [here, there]) expect(await first(await open(), question)).toBe(answer);
});

test('sessions of another compute node keep neither a role nor a database', async () => {
  const session = await node.session('postgres', application);
  await session.query("CREATE ROLE guest LOGIN PASSWORD 'Guest-1'");
  await session.query('CREATE DATABASE brief');
  await caughtUp(other);
  const guest = await other.session({ user: 'guest', password: 'Guest-1' });
  await guest.query('CREATE TEMP TABLE own (id int)');
  await other.session({ database: 'brief' });
  await other.session({ database: 'template1' });
  for (const statement of ['DROP ROLE guest', 'DROP DATABASE brief', 'CREATE DATABASE next'])
    await session.query(statement);
  await caughtUp(other);
  const found = `SELECT array(SELECT datname::text FROM pg_database WHERE datname IN ('brief', 'next')
    UNION ALL SELECT rolname FROM pg_roles WHERE rolname = 'guest')`;
  expect(await first(await other.session(), found)).toEqual(['next']);
});

test('only the present rows of materialized views are stored', async () => {
  const contents = 'SELECT array_agg(DISTINCT content ORDER BY content) FROM kluster.';
  const populated = "SELECT count(*)::int FROM pg_class WHERE relkind = 'm' AND relispopulated";
  const session = await node.session(database);
  const stored = await first(session, `${contents}view_rows`);
  expect(stored).toHaveLength(Number(await first(session, populated)));
  expect(await first(await other.session({ database }), `${contents}view_contents`)).toEqual(stored);
});

const events = "SELECT string_agg(what, ', ' ORDER BY id) FROM audit.event";
const expectedEvents = [
  'CREATE VIEW public.seen, COMMENT public.seen, CREATE MATERIALIZED VIEW public.kept',
  'CREATE INDEX public.kept_a_idx, REFRESH MATERIALIZED VIEW public.kept, CREATE SEQUENCE public.counter',
  'ALTER SEQUENCE public.numbers, dropped public.numbers',
].join(', ');
const commentOfView = "SELECT obj_description('seen'::regclass)";

test('an event trigger fires once in the cluster, and its DDL reaches all compute nodes', async () => {
  await one.query('CREATE DATABASE audited');
  const [session, two] = [await node.session('audited'), await other.session({ database: 'audited' })];
  await session.query(`CREATE SCHEMA audit; CREATE TABLE audit.event (id serial PRIMARY KEY, what text);
    CREATE FUNCTION audit.note() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
      IF tg_event = 'sql_drop' THEN
        INSERT INTO audit.event (what) SELECT 'dropped ' || object_identity FROM pg_event_trigger_dropped_objects()
          WHERE original AND NOT is_temporary;
        RETURN;
      END IF;
      INSERT INTO audit.event (what) SELECT command_tag || ' ' || object_identity FROM pg_event_trigger_ddl_commands();
      IF tg_tag = 'CREATE VIEW' THEN COMMENT ON VIEW seen IS 'noted'; NOTIFY changed; END IF;
    END $$;
    CREATE EVENT TRIGGER ends ON ddl_command_end EXECUTE FUNCTION audit.note();
    CREATE EVENT TRIGGER drops ON sql_drop EXECUTE FUNCTION audit.note()`);
  const heard = await heardOn(two, 'changed');
  for (const statement of [
    'CREATE VIEW seen AS SELECT 1',
    'CREATE MATERIALIZED VIEW kept AS SELECT 1 AS a',
    'CREATE UNIQUE INDEX CONCURRENTLY ON kept (a)',
    'REFRESH MATERIALIZED VIEW CONCURRENTLY kept',
    'GRANT TEMPORARY ON DATABASE audited TO shop',
    "SELECT setval('audit.event_id_seq', 1000000)",
    'CREATE SEQUENCE counter; ALTER SEQUENCE counter RENAME TO numbers; DROP SEQUENCE numbers',
  ])
    await session.query(statement);
  await caughtUp(other);
  expect([await first(two, events), await first(two, commentOfView)]).toEqual([expectedEvents, 'noted']);
  await expect.poll(() => heard, patiently).toEqual(['']);
});

const words = "SELECT to_tsvector('The cats')::text";

test('new databases search text in English, and earlier ones as before', async () => {
  for (const session of [await node.session(database), await other.session({ database })])
    expect(await first(session, words)).toBe("'cat':2");
  // The log of this cluster lacks the first entry of new clusters.
  expect(await first(one, words)).toBe("'cats':2 'the':1");
});

const places = `SELECT string_agg(relname || ':' || coalesce(substring(ftoptions::text, 'shard=(\\w+)'), reloptions[1], ''), ' ' ORDER BY relname)
  FROM pg_class c LEFT JOIN pg_foreign_table ON ftrelid = c.oid WHERE relname ~ '^p[ab]($|_[0-9]+$)'`;
const expectedPlaces = 'pa:shard=1 pa_1:2 pa_2:2 pa_3:1 pa_4: pa_41:2 pa_5:1 pb: pb_1:all';

test('a partitioned table names the shard of its new partitions', async () => {
  const [session, two] = [await node.session(), await other.session()];
  const create = 'CREATE TABLE pa (id int PRIMARY KEY) PARTITION BY LIST (id)';
  await expect(session.query(`${create} WITH (shard = 9)`)).rejects.toThrow('no shard "9"');
  await session.query(`${create} WITH (shard = 2); CREATE TABLE pa_1 PARTITION OF pa FOR VALUES IN (1)`);
  await two.query(`CREATE TABLE pa_2 PARTITION OF pa FOR VALUES IN (2);
    CREATE TABLE pa_3 PARTITION OF pa FOR VALUES IN (3) WITH (shard = 1);
    CREATE TABLE pa_4 PARTITION OF pa FOR VALUES IN (4) PARTITION BY LIST (id);
    CREATE TABLE pa_41 PARTITION OF pa_4 DEFAULT`);
  await session.query(`CREATE TABLE pb (id int PRIMARY KEY) PARTITION BY HASH (id) WITH (shard = all);
    CREATE TABLE pb_1 PARTITION OF pb FOR VALUES WITH (MODULUS 1, REMAINDER 0); ALTER TABLE pb RESET (shard)`);
  await session.query(`ALTER TABLE pa DETACH PARTITION pa_1; ALTER TABLE pa DETACH PARTITION pa_2; ALTER TABLE pa DETACH PARTITION pa_4;
    ALTER TABLE pa SET (shard = 1); CREATE TABLE pa_5 PARTITION OF pa FOR VALUES IN (5)`);
  await two.query('INSERT INTO pa VALUES (3), (5); INSERT INTO pb VALUES (1)');
  for (const asked of [session, two]) expect(await first(asked, places)).toBe(expectedPlaces);
  const misplaced = await misplacedTables(node, session);
  expect(misplaced.filter((table) => !table.includes(database) && !table.includes('audited'))).toEqual([]);
});

test('partitions go elsewhere when the shard of their table was deleted', async () => {
  const { topology } = node;
  const send = (shards: typeof topology.shards, later: number): Promise<unknown> =>
    withPostgres(node.address, AbortSignal.timeout(30_000), (session) =>
      applyTopology(session, { ...topology, shards, generation: topology.generation + later }),
    );
  const third = topology.shards.slice(1).map((shard) => ({
    ...shard,
    id: 3,
    name: 'shard_3',
    nodes: shard.nodes.map((member) => ({ ...member, id: 3 })),
  }));
  await send([...topology.shards, ...third], 1);
  await one.query('CREATE TABLE orphan (id int) PARTITION BY LIST (id) WITH (shard = 3)');
  await send(topology.shards, 2);
  await one.query('CREATE TABLE orphan_1 PARTITION OF orphan DEFAULT; INSERT INTO orphan VALUES (1)');
  await caughtUp(other);
  expect(await first(await other.session(), 'TABLE orphan')).toBe(1);
  const dumping = await node.session();
  await dumping.query("SET application_name = 'pg_dump'; SET kluster.show_foreign_tables = on");
  const dumped = "SELECT c.reloptions FROM pg_class c WHERE relname IN ('orphan', 'pa') ORDER BY relname";
  expect((await dumping.query(dumped)).rows).toEqual([{ reloptions: null }, { reloptions: ['shard=1'] }]);
});

test('a compute node that is added later applies all of this', async () => {
  const added = await startSecondComputeNode(node, 3, 15_617, simpleTextSearch);
  await caughtUp(added);
  for (const [name, { question, answer }] of Object.entries(replayCases)) {
    const session = await within(schemaOf(name), added.session({ database, ...application }));
    expect(await first(session, question), name).toBe(answer);
  }
  expect(await first(await added.session({ database }), words)).toBe("'cat':2");
  expect(await first(await added.session(), places)).toBe(expectedPlaces);
  const audited = await added.session({ database: 'audited' });
  expect([await first(audited, events), await first(audited, commentOfView)]).toEqual([
    expectedEvents,
    'noted',
  ]);
});
