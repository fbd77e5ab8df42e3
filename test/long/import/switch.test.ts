import type { Client } from 'pg';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { quoteText } from '../../../src/base/engines/postgres/quote.ts';
import {
  closeCluster,
  openCluster,
  passClusterGate,
} from '../../../src/features/imports/engines/postgres/gate/cluster-gate.ts';
import {
  passSourceGate,
  sealSourceGate,
} from '../../../src/features/imports/engines/postgres/gate/source-gate.ts';
import { removeSourceGate } from '../../../src/features/imports/engines/postgres/gate/source-triggers.ts';
import {
  cutOver,
  returnToSource,
  settleSwitch,
  type Sides,
} from '../../../src/features/imports/engines/postgres/gate/switch.ts';
import { readTables } from '../../../src/features/imports/engines/postgres/definitions/read-tables.ts';
import { withSource } from '../../../src/features/imports/engines/postgres/source-connection.ts';
import { patiently, valueOf } from '../../support/clusters/cluster-messages.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { connect, stateOf } from '../../support/import/client-sessions.ts';
import { startSourceServer, type SourceServer } from '../../support/import/source-server.ts';
import { scratchDirectory } from '../../support/scratch.ts';
import { startSecondComputeNode, type SecondComputeNode } from '../../support/second-compute-node.ts';

/** The cut-over and the return alone: no rows flow between the two sides. */

let node: ComputeNode;
let other: SecondComputeNode;
let server: SourceServer;
let databases = 0;

const { signal } = new AbortController();
const nothing = (): Promise<void> => Promise.resolve();
const steps = { arrived: nothing, unchanged: nothing, markStart: nothing, pauseMs: 3000 };
const impatient = { ...steps, pauseMs: 1000, patienceMs: 0 };
const refused = '25006';
const insert = 'INSERT INTO log DEFAULT VALUES';

/** A database with the same definitions on both sides. `ofSource`: more for the source. */
async function pair(definitions = '', ofSource = '') {
  const database = `shop${String(++databases)}`;
  const name = `kluster_import_${String(databases)}_test`;
  const address = await server.addDatabase(database);
  const all = `CREATE TABLE log (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, n int); ${definitions}`;
  await server.query(`${all}; ${ofSource}`, database);
  await (await node.session()).query(`CREATE DATABASE ${database}`);
  await (await node.session(database)).query(all);
  const sides: Sides = {
    name,
    plan: await withSource(address, signal, readTables),
    withSource: (inner, run) => withSource(address, inner, run),
    withCluster: (inner, run) => withPostgres({ ...node.address, database }, inner, run),
  };
  await sides.withCluster(signal, (session) => closeCluster(session, name));
  const old = () => connect(address);
  const cluster = () => other.session({ database });
  const accepting = async () => [await stateOf(await old(), insert), await stateOf(await cluster(), insert)];
  return {
    name,
    sides,
    old,
    cluster,
    accepting,
    superuser: () => connect({ ...server.superuser, database }),
  };
}

beforeAll(async () => {
  node = await startComputeNode(22_951);
  other = await startSecondComputeNode(node, 2, 22_952);
  server = await startSourceServer(await scratchDirectory(), { parameters: ['max_prepared_transactions=2'] });
});
afterAll(() => server.stop());

describe('large objects', () => {
  const contents = `SELECT string_agg(concat_ws(' ', oid, lomacl, obj_description(oid, 'pg_largeobject'), md5(lo_get(oid))), ',' ORDER BY oid)
    FROM pg_largeobject_metadata`;
  const texts =
    "SELECT string_agg(encode(lo_get(oid), 'escape'), ' ' ORDER BY oid) FROM pg_largeobject_metadata";
  beforeAll(async () => {
    await (await node.session()).query('CREATE ROLE owner');
  });

  it.each([false, true])(
    'go both ways with their last changes; the role reads pages: %s',
    async (readsPages) => {
      const { sides, old, cluster, superuser } = await pair(
        '',
        `SELECT lo_from_bytea(1, repeat('x', 1500000)::bytea), lo_create(2), lo_create(3);
       COMMENT ON LARGE OBJECT 1 IS 'it''s'; GRANT SELECT ON LARGE OBJECT 1 TO PUBLIC`,
      );
      const [before, after] = [await old(), await cluster()];
      if (readsPages) await (await superuser()).query('GRANT SELECT ON pg_largeobject TO PUBLIC');
      const reached = async (place: string): Promise<void> => {
        if (place === 'held') await before.query("SELECT lo_put(2, 0, 'late'), lo_unlink(3), lo_create(4)");
      };
      await cutOver(sides, { ...steps, reached }, signal);
      expect(await valueOf(after, contents)).toBe(await valueOf(before, contents));
      await after.query(
        "SET ROLE owner; SELECT lo_put(1, 1400000, 'y'), lo_unlink(2), lo_from_bytea(0, 'new')",
      );
      await returnToSource(sides, steps, signal);
      expect(await valueOf(before, contents)).toBe(await valueOf(after, contents));
      expect(await stateOf(after, 'SELECT lo_unlink(1)')).toBe(refused);
    },
  );

  it('of tables that were left out survive a return, with their changes', async () => {
    const { sides, old, cluster } = await pair('', 'SELECT lo_create(4), lo_create(5)');
    const plan = { ...sides.plan, omissions: { names: ['table public.docs'], objects: [], emptied: [] } };
    await cutOver(sides, steps, signal);
    await (await cluster()).query("SELECT lo_put(4, 0, 'cluster')");
    await (
      await old()
    ).query(
      "SELECT lo_put(5, 0, 'source'), lo_from_bytea(6, 'new'); GRANT SELECT ON LARGE OBJECT 5 TO PUBLIC",
    );
    await returnToSource({ ...sides, plan }, steps, signal);
    expect(await valueOf(await old(), texts)).toBe('cluster source new');
  });

  it('that were left out are not overwritten by a return', async () => {
    const { old, cluster, ...both } = await pair('', "SELECT lo_from_bytea(42, 'old')");
    const sides = { ...both.sides, omitsLargeObjects: true };
    await cutOver(sides, steps, signal);
    await (await cluster()).query("SET ROLE owner; SELECT lo_create(42), lo_from_bytea(43, 'new')");
    await expect(returnToSource(sides, steps, signal)).rejects.toThrow('left out: 42.');
    await (await cluster()).query('SELECT lo_unlink(42)');
    await expect(
      returnToSource(sides, { ...steps, reached: () => expect.fail('interrupted') }, signal),
    ).rejects.toThrow('interrupted');
    await returnToSource(sides, steps, signal);
    expect(await valueOf(await old(), texts)).toBe('old new');
  });

  it('of another role stop a cut-over with its name', async () => {
    const { sides, superuser } = await pair();
    await (await superuser()).query('SELECT lo_create(7)');
    await expect(cutOver(sides, steps, signal)).rejects.toThrow(`large objects of ${server.superuser.user}`);
  });

  it('can be created for the first time after the cut-over', async () => {
    const { sides, old, cluster } = await pair();
    await cutOver(sides, steps, signal);
    await (await cluster()).query('SET ROLE owner; SELECT lo_create(5)');
    await returnToSource(sides, steps, signal);
    expect(await valueOf(await old(), contents)).toMatch(/^5 /u);
  });
});

describe('the cut-over', () => {
  it('closes the source for old snapshots, superusers, replicas and every kind of write, and leaves nothing', async () => {
    const { name, sides, old, superuser, accepting } = await pair(
      'CREATE TABLE "Par ts" (id int) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF "Par ts" DEFAULT',
      'CREATE VIEW shown AS TABLE log',
    );
    const [early, boss] = [await old(), await superuser()];
    await early.query('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
    expect(await accepting()).toEqual(['done', refused]);
    await cutOver(sides, steps, signal);
    expect(await stateOf(early, insert)).toBe(refused);
    await boss.query('SET session_replication_role = replica');
    for (const write of [
      insert,
      'UPDATE shown SET n = 1',
      'INSERT INTO "Par ts" VALUES (1)',
      'DELETE FROM part',
      'TRUNCATE "Par ts"',
      "COPY part FROM '/dev/null'",
    ])
      expect([write, await stateOf(boss, write)]).toEqual([write, refused]);
    await server.crash();
    expect(await accepting()).toEqual([refused, 'done']);
    expect(await cutOver(sides, steps, signal)).toEqual({ pauseMs: null, attempts: 1 });

    await sides.withSource(signal, async (session) => {
      await passSourceGate(session, name);
      await session.query('DELETE FROM public.part');
      await sealSourceGate(session, name);
      await expect(session.query('DELETE FROM public.part')).rejects.toMatchObject({ sqlState: refused });
    });
    await expect((await old()).query(insert)).rejects.toMatchObject({
      hint: `Connect to the cluster. To let this old copy accept writes again: DROP SCHEMA ${name}_gate CASCADE`,
    });
    await sides.withCluster(signal, (session) => openCluster(session, name));
    await sides.withSource(signal, (session) => removeSourceGate(session, name, signal));
    expect(await accepting()).toEqual(['done', 'done']);
    const left =
      "SELECT (SELECT count(*) FROM pg_trigger) + count(*) FROM pg_namespace WHERE nspname ~ '^kluster'";
    expect(await valueOf(await old(), left)).toBe('0');
  });

  it('refuses changes of imported rows through tables that were left out, and no others', async () => {
    const { name, old, superuser, ...both } = await pair(
      '',
      `CREATE TABLE out_top (id int); CREATE TABLE out_middle () INHERITS (out_top); CREATE TABLE heir () INHERITS (out_middle);
       CREATE TABLE out_key (id int PRIMARY KEY); CREATE TABLE holder (id int REFERENCES out_key ON DELETE CASCADE);
       CREATE TABLE out_parts (id int REFERENCES out_key ON UPDATE CASCADE) PARTITION BY LIST (id);
       CREATE TABLE part PARTITION OF out_parts FOR VALUES IN (1, 2); CREATE TABLE out_part PARTITION OF out_parts DEFAULT;
       CREATE VIEW shown AS TABLE out_top;
       CREATE TABLE out_ruled (id int); CREATE RULE onward AS ON INSERT TO out_ruled DO ALSO DELETE FROM out_top WHERE id = 1;
       INSERT INTO out_key VALUES (1), (7); INSERT INTO heir VALUES (1); INSERT INTO holder VALUES (1); INSERT INTO out_parts VALUES (1), (7)`,
    );
    const isImported = (table: { readonly name: string }): boolean => !table.name.startsWith('out_');
    const { plan } = both.sides;
    const tables = plan.tables.filter(isImported);
    const sides = { ...both.sides, plan: { ...plan, tables, partitionedTables: [] } };
    const [user, boss] = [await old(), await superuser()];
    await expect(
      cutOver(sides, { ...steps, reached: () => expect.fail('interrupted') }, signal),
    ).rejects.toThrow('interrupted');
    await user.query('BEGIN; UPDATE out_top SET id = 1');
    await expect.soft(cutOver(sides, impatient, signal)).rejects.toThrow('did not end');
    await user.query('COMMIT');
    await cutOver(sides, steps, signal);

    await boss.query('SET session_replication_role = replica');
    const outcomes: Readonly<Record<string, string>> = {
      'UPDATE out_top SET id = 2': refused,
      'DELETE FROM out_middle': refused,
      'TRUNCATE out_top': refused,
      'DELETE FROM shown': refused,
      'INSERT INTO out_parts VALUES (1)': refused,
      'UPDATE out_parts SET id = 1 WHERE id = 7': refused,
      'UPDATE out_parts SET id = 7 WHERE id = 1': refused,
      'TRUNCATE out_parts': refused,
      'INSERT INTO out_top VALUES (5); UPDATE out_top SET id = 6 WHERE id = 5; TRUNCATE ONLY out_top': 'done',
      'INSERT INTO out_parts VALUES (7); DELETE FROM out_parts WHERE id = 7': 'done',
    };
    const ofTriggers = {
      'INSERT INTO out_ruled VALUES (1)': refused,
      'DELETE FROM out_key WHERE id = 7': refused,
    };
    for (const [session, writes] of [
      [user, { ...outcomes, ...ofTriggers }],
      [boss, outcomes],
    ] as const)
      for (const [write, outcome] of Object.entries(writes)) {
        expect.soft([write, await stateOf(session, `BEGIN; ${write}`)]).toEqual([write, outcome]);
        await session.query('ROLLBACK');
      }
    await sides.withSource(signal, async (session) => {
      await passSourceGate(session, name);
      await session.query('UPDATE public.heir SET id = 3');
    });
    await returnToSource(sides, steps, signal);
    expect(await valueOf(user, 'UPDATE out_top SET id = id + 1 RETURNING id')).toBe(4);
  });

  it('holds the changes of a subscription back until the return', async () => {
    const { sides, superuser } = await pair('CREATE TABLE fed (id int PRIMARY KEY)');
    const { hostaddr, port, user, password } = server.superuser;
    await server.addDatabase('feeder');
    const [feeder, boss] = [await connect({ ...server.superuser, database: 'feeder' }), await superuser()];
    await feeder.query('CREATE TABLE fed (id int PRIMARY KEY); CREATE PUBLICATION feed FOR TABLE fed');
    await feeder.query("SELECT pg_create_logical_replication_slot('feed', 'pgoutput')");
    const address = `host=${hostaddr} port=${String(port)} user=${user} password=${password} dbname=feeder`;
    await boss.query(
      `CREATE SUBSCRIPTION feed CONNECTION ${quoteText(address)} PUBLICATION feed WITH (create_slot = false, copy_data = false)`,
    );
    const count = () => valueOf(boss, 'SELECT count(*)::int FROM fed');
    await feeder.query('INSERT INTO fed VALUES (1)');
    await expect.poll(count, patiently).toBe(1);
    await cutOver(sides, steps, signal);
    const workers = 'SELECT pid FROM pg_stat_subscription';
    const worker = await valueOf(boss, workers);
    await feeder.query('INSERT INTO fed VALUES (2)');
    // An error ends the worker.
    await expect
      .poll(async () => (await valueOf(boss, workers)) !== worker || (await count()) === 2, patiently)
      .toBe(true);
    expect.soft(await count()).toBe(1);
    await returnToSource(sides, steps, signal);
    await expect.poll(count, patiently).toBe(2);
    await boss.query('DROP SUBSCRIPTION feed');
  });

  it('gives up behind open and prepared transactions, and when the last changes do not arrive', async () => {
    const { sides, old, accepting } = await pair();
    const writer = await old();
    await writer.query(`BEGIN; ${insert}`);
    await expect(cutOver(sides, impatient, signal)).rejects.toThrow(
      /table public.log of the source is in use: process \d+ of owner/u,
    );
    await writer.query('COMMIT');
    const places: string[] = [];
    const reached = (place: string): void => void places.push(place);
    const arrived = (): Promise<void> => (places.length === 0 ? nothing() : new Promise(() => undefined));
    await expect(cutOver(sides, { ...impatient, arrived, reached }, signal)).rejects.toThrow(
      /waited for the last changes/u,
    );
    await writer.query(`BEGIN; ${insert}; PREPARE TRANSACTION 'slow'`);
    await expect(cutOver(sides, impatient, signal)).rejects.toThrow(/did not end: a prepared transaction/u);
    expect(await accepting()).toEqual(['done', refused]);
    await writer.query("COMMIT PREPARED 'slow'");
    await cutOver(sides, steps, signal);
    expect(await accepting()).toEqual([refused, 'done']);
  });

  it('is refused while another import has the writes of the same source', async () => {
    const [first, second] = [await pair(), await pair()];
    await cutOver(first.sides, steps, signal);
    const sides = { ...first.sides, name: second.name, withCluster: second.sides.withCluster };
    await expect(cutOver(sides, steps, signal)).rejects.toThrow(/another import has taken the writes/u);
    await returnToSource(first.sides, steps, signal);
    await cutOver(sides, steps, signal);
    expect(await first.accepting()).toEqual([refused, refused]);
  });

  it('lets a transaction that has read a table write to it while the triggers are removed', async () => {
    const { name, sides, old } = await pair();
    await cutOver(sides, steps, signal);
    const session = await old();
    await session.query('BEGIN; SELECT FROM log');
    const removal = sides.withSource(signal, (source) => removeSourceGate(source, name, signal));
    // In one request, so that the change comes while the removal waits.
    const afterWait = `DO $$ BEGIN
      WHILE NOT EXISTS (SELECT FROM pg_locks WHERE relation = 'log'::regclass AND NOT granted) LOOP END LOOP;
      ${insert}; END $$; COMMIT`;
    expect(await stateOf(session, afterWait)).toBe('done');
    await removal;
  });

  it('succeeds while writers queue for a row that they have locked first', async () => {
    const { sides, old } = await pair('', insert);
    const hot = 'BEGIN; SELECT FROM log FOR UPDATE; SELECT pg_sleep(0.005); UPDATE log SET n = 1; COMMIT';
    const state = { isOver: false };
    const writers = [hot, hot, 'UPDATE log SET n = 2', 'UPDATE log SET n = 3'].map(async (statement) => {
      const session = await old();
      while (!state.isOver)
        if ((await stateOf(session, statement)) !== 'done') await session.query('ROLLBACK');
    });
    const switching = cutOver(sides, { ...steps, patienceMs: 10_000 }, signal).finally(() => {
      state.isOver = true;
    });
    await Promise.all([switching, ...writers]);
  });
});

describe('both switches', () => {
  it.each(['held', 'arrived', 'decided'] as const)(
    'never leave both sides open, when they end at "%s"',
    async (place) => {
      const { sides, accepting } = await pair();
      const reached = (now: string): void => {
        if (now === place) throw new Error('killed');
      };
      const isDecided = place === 'decided';
      await expect(cutOver(sides, { ...steps, reached }, signal)).rejects.toThrow('killed');
      expect(await accepting()).toEqual([isDecided ? refused : 'done', refused]);
      expect(await settleSwitch(sides, {}, signal)).toBe(isDecided ? 'cut over' : 'following');
      await cutOver(sides, steps, signal);
      expect(await accepting()).toEqual([refused, 'done']);

      await expect(returnToSource(sides, { ...steps, reached }, signal)).rejects.toThrow('killed');
      await server.crash();
      expect(await accepting()).toEqual([refused, isDecided ? refused : 'done']);
      expect(await settleSwitch(sides, {}, signal)).toBe(isDecided ? 'returned' : 'cut over');
      await returnToSource(sides, steps, signal);
      expect(await accepting()).toEqual(['done', refused]);
      await expect(cutOver(sides, steps, signal)).rejects.toMatchObject({ kind: 'import_wrong_phase' });
    },
  );

  it('continue all kinds of sequences', async () => {
    const { sides, old, cluster } = await pair(
      `CREATE SEQUENCE down INCREMENT -3; CREATE SEQUENCE round MAXVALUE 3 CYCLE; CREATE SEQUENCE unused START 7;
       CREATE SEQUENCE moved; CREATE SEQUENCE cached CACHE 20; CREATE SEQUENCE "la rge" START 9007199254740993`,
      `SELECT nextval('down'), nextval('round'), nextval('cached'), nextval('"la rge"') FROM generate_series(1, 3);
       ALTER SEQUENCE moved RESTART 50; ${insert}`,
    );
    const next = (session: Client, names: string) =>
      valueOf(
        session,
        `SELECT string_agg(nextval(id)::text, ' ') FROM unnest('{${names}}'::regclass[]) AS id`,
      );
    await cutOver(sides, steps, signal);
    const used = String.raw`down,round,moved,cached,"\"la rge\"",log_id_seq`;
    expect(await next(await cluster(), used)).toBe('-10 1 50 21 9007199254740996 2');
    await returnToSource(sides, steps, signal);
    expect(await next(await old(), `${used},unused`)).toBe('-310 2 150 121 9007199254741096 102 7');
  });

  it('name the transaction in the cluster that is in the way, and let the import pass meanwhile', async () => {
    const { name, sides, cluster, accepting } = await pair();
    const write = (stage: 'following' | 'cut over') => (): Promise<void> =>
      sides.withCluster(signal, async (session) => {
        await passClusterGate(session, name, stage);
        await session.query('DELETE FROM public.log WHERE id = 0');
      });
    await cutOver(sides, { ...steps, arrived: write('following') }, signal);
    const writer = await cluster();
    await writer.query(`BEGIN; ${insert}`);
    await expect(returnToSource(sides, impatient, signal)).rejects.toThrow(
      /The oldest: session \d+ of postgres/u,
    );
    expect(await accepting()).toEqual([refused, 'done']);
    await writer.query('COMMIT');
    await returnToSource(sides, { ...steps, arrived: write('cut over') }, signal);
  });

  it('work with hundreds of tables and sequences', { timeout: 300_000 }, async () => {
    const tables = Array.from(
      { length: 300 },
      (_, index) => `CREATE TABLE t${String(index)} (id serial PRIMARY KEY)`,
    );
    const { sides, cluster } = await pair(tables.join(';'), "SELECT setval('t299_id_seq', 41)");
    const there = await cutOver(sides, steps, signal);
    expect(await valueOf(await cluster(), 'INSERT INTO t299 DEFAULT VALUES RETURNING id')).toBe(42);
    const back = await returnToSource(sides, steps, signal);
    console.log(`pauses: ${String(there.pauseMs)} ms and ${String(back.pauseMs)} ms`);
  });
});
