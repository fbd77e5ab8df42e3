import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import type { SqlAddress } from '../../../src/base/engines/sql.ts';
import { definitionsOf, ImportGround, rowsAt } from '../../support/import/import-ground.ts';
import { migratedSchema, migratedTables, migrateSource } from '../../support/import/source-migration.ts';
import { startSourceServer, type SourceServer } from '../../support/import/source-server.ts';
import { onMetadata } from '../../support/nothing-left.ts';
import { scratchDirectory } from '../../support/scratch.ts';

/** Imports, through the command line, from a source that has subscribers and gets DDL. */

const patience = { timeout: 120_000, interval: 500 };

let ground: ImportGround;
let source: SourceServer;

beforeAll(async () => {
  source = await startSourceServer(await scratchDirectory());
  ground = await ImportGround.start('127.0.219', 1);
  await ground.createCluster('main', { comps: '2' });
});
afterAll(async () => {
  await source?.stop();
  await ground?.close();
});

async function shop(database: string) {
  const old: SqlAddress = await source.addDatabase(database);
  await rowsAt(old, migratedSchema);
  const run = (...words: readonly string[]) => ground.succeeds(...words, '--database', database);
  const from = source.url.replace('/shop', `/${database}`);
  return {
    old,
    superuser: { ...source.superuser, database },
    fresh: await ground.address(database),
    run,
    start: (...words: readonly string[]) =>
      run('--from', from, '--password-file', source.passwordFile, ...words),
  };
}

const contentOf = (address: SqlAddress, tables: readonly string[]) =>
  rowsAt(
    address,
    `${tables.map((name) => `SELECT '${name}' || entry::text COLLATE "C" AS line FROM public.${name} AS entry`).join(' UNION ALL ')}
     UNION ALL SELECT indexname::text FROM pg_indexes WHERE schemaname = 'public' AND tablename = 'member' ORDER BY 1`,
  );

async function expectArrival(from: SqlAddress, to: SqlAddress, tables: readonly string[] = migratedTables) {
  await expect.poll(() => contentOf(to, tables), patience).toEqual(await contentOf(from, tables));
}

const join = (address: SqlAddress) => rowsAt(address, 'INSERT INTO public.member DEFAULT VALUES');

describe('an import', { timeout: 400_000 }, () => {
  it('lets a subscriber of all tables follow the source to the end, also through crashes', async () => {
    const { old, fresh, superuser, start, run } = await shop('published');
    const subscriber = await startSourceServer(await scratchDirectory(), {
      parameters: ['wal_retrieve_retry_interval=200'],
    });
    onTestFinished(() => subscriber.stop());
    await subscriber.query(migratedSchema);
    await rowsAt(superuser, 'CREATE PUBLICATION everything FOR ALL TABLES');
    await rowsAt(
      old,
      'CREATE TRIGGER same BEFORE UPDATE ON member FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()',
    );
    await rowsAt(
      subscriber.superuser,
      `CREATE SUBSCRIPTION everything
         CONNECTION 'host=${old.hostaddr} port=${String(old.port)} dbname=published user=owner password=${old.password}'
         PUBLICATION everything WITH (copy_data = false)`,
    );
    const before = await definitionsOf(source, 'published');
    const expectFlow = (from: SqlAddress) =>
      join(from).then(() => expectArrival(from, subscriber.address, ['member']));

    await start();
    const writer = rowsAt(old, "UPDATE member SET name = 'slow' WHERE id = 1; SELECT pg_sleep(300)");
    const ended = writer.catch(() => undefined);
    expect(await ground.fails('cut-over', '--timeout', '1')).toMatch(/is in use/);
    await source.crash();
    await ended;
    await run('cancel');
    await expectFlow(old);

    await start('--cutover', 'automatic');
    await expectFlow(fresh);
    await source.crash();
    await expectFlow(fresh);
    await run('return');
    await expectFlow(old);
    await run('finish');
    await expectFlow(old);
    expect(await definitionsOf(source, 'published')).toEqual(before);
  });

  it('ignores what happens to left-out tables and schemas', async () => {
    const { old, fresh, superuser, start, run } = await shop('hosted');
    await rowsAt(
      superuser,
      `CREATE SCHEMA auth CREATE TABLE users (id serial PRIMARY KEY) CREATE TABLE messages (day int) PARTITION BY LIST (day);
       ALTER TABLE public.member ADD account int REFERENCES auth.users`,
    );
    await rowsAt(old, 'CREATE TABLE old_badge () INHERITS (badge)');
    const leftOut = ['schema auth', 'table public.visit', 'table public.badge'];
    await start(...leftOut.flatMap((name) => ['--leave-out', name]));
    await rowsAt(
      superuser,
      `CREATE TABLE auth.messages_1 PARTITION OF auth.messages FOR VALUES IN (1); CREATE UNLOGGED TABLE auth.tokens (id serial);
       CREATE TABLE public.visit_2 PARTITION OF public.visit FOR VALUES IN (2); DROP TABLE public.visit_1;
       CREATE TABLE public.new_badge () INHERITS (public.badge)`,
    );
    await run('cut-over');
    await join(fresh);
    await expectArrival(fresh, old, ['member']);
    expect(
      await rowsAt(fresh, "SELECT tablename FROM pg_tables WHERE schemaname IN ('public', 'auth')"),
    ).toEqual([{ tablename: 'member' }]);
    expect(await run('status')).toMatch(/hosted/);
    expect(await ground.succeeds('status', '--database', 'other')).toMatch(/No imports/);
    await run('finish');
  });

  it('goes on through DDL during the copy, and the way back has the new tables and later partitions', async () => {
    const { old, fresh, start, run } = await shop('copying');
    await rowsAt(
      old,
      'CREATE TABLE ballast AS SELECT n, repeat(md5(n::text), 30) AS body FROM generate_series(1, 14000) n',
    );
    await start('--pv-limit', '1M', '--distribute', 'badge=id', '--no-watch');
    await ground.when((one) => one.database === 'copying' && one.copied_rows > 100);
    await migrateSource(old);
    await ground.when(({ phase }) => phase !== 'copying');
    await ground.when(({ phase }) => phase !== 'comparing');
    await run('cut-over');
    await rowsAt(fresh, 'INSERT INTO review (member) VALUES (1); INSERT INTO visit (month) VALUES (2)');
    await expect(rowsAt(old, 'DELETE FROM review')).rejects.toMatchObject({ sqlState: '25006' });
    await rowsAt(
      old,
      'CREATE TABLE visit_3 PARTITION OF visit FOR VALUES IN (3); INSERT INTO visit_3 (month) VALUES (3)',
    );
    await ground.when(({ problem }) => problem?.includes('visit_3 of the old database has rows') === true);
    await rowsAt(old, 'DROP TABLE visit_3; CREATE TABLE visit_3 PARTITION OF visit FOR VALUES IN (3)');
    await expect.poll(() => rowsAt(fresh, 'INSERT INTO visit (month) VALUES (3)'), patience).toEqual([]);
    await expect(rowsAt(old, 'DELETE FROM visit_3')).rejects.toMatchObject({ sqlState: '25006' });
    await run('return');
    await expectArrival(fresh, old);
    await run('finish');
  });

  it('fills a view that was refreshed late, and adds a partition beside one with rows and one with an unknown owner', async () => {
    const { old, fresh, superuser, start, run } = await shop('late');
    await rowsAt(
      old,
      `CREATE MATERIALIZED VIEW "Total" AS SELECT count(*) FROM member WITH NO DATA;
       CREATE TABLE event (id int, month int, n int, PRIMARY KEY (id, month)) PARTITION BY LIST (month);
       CREATE TABLE event_1 PARTITION OF event FOR VALUES IN (1);
       CREATE FUNCTION bump() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.n := NEW.n + 1; RETURN NEW; END';
       CREATE TRIGGER bump BEFORE INSERT ON event FOR EACH ROW EXECUTE FUNCTION bump()`,
    );
    await start();
    await rowsAt(old, 'REFRESH MATERIALIZED VIEW "Total"');
    await run('cut-over');
    await expectArrival(old, fresh, ['"Total"']);
    await rowsAt(
      superuser,
      `CREATE ROLE stranger ROLE owner; CREATE TABLE public.event_9 PARTITION OF public.event FOR VALUES IN (9);
       ALTER TABLE public.event_9 OWNER TO stranger`,
    );
    await rowsAt(
      old,
      `CREATE TABLE event_2 PARTITION OF event FOR VALUES IN (2); INSERT INTO event_2 VALUES (1, 2, 1);
       CREATE TABLE event_3 (n int, month int NOT NULL, id int NOT NULL);
       ALTER TABLE event ATTACH PARTITION event_3 FOR VALUES IN (3)`,
    );
    await expect.poll(() => rowsAt(fresh, 'INSERT INTO event VALUES (7, 3, 100)'), patience).toEqual([]);
    await rowsAt(old, 'DROP TABLE event_2, event_9');
    await expectArrival(fresh, old, ['event']);
    await run('return');
    expect(await rowsAt(old, 'INSERT INTO event VALUES (8, 3, 1) RETURNING n::text')).toEqual([{ n: '2' }]);
    await run('finish');
  });

  it('follows a renamed distribution column, and its cancel removes the large objects of a cut-over', async () => {
    const { old, fresh, start, run } = await shop('renamed');
    await rowsAt(await ground.address('postgres'), 'CREATE DATABASE renamed');
    await start('--distribute', 'badge=id');
    await rowsAt(
      old,
      'ALTER TABLE badge RENAME id TO "Number"; INSERT INTO badge VALUES (77); SELECT lo_create(7)',
    );
    await expectArrival(old, fresh, ['badge']);
    const objects = () => rowsAt(fresh, 'SELECT oid::text FROM pg_largeobject_metadata');
    await withPostgres(old, AbortSignal.timeout(300_000), async (writer) => {
      await writer.query("BEGIN; UPDATE public.member SET name = 'slow' WHERE id = 1");
      expect(await ground.fails('cut-over', '--database', 'renamed', '--timeout', '1')).toMatch(/is in use/);
    });
    expect(await objects()).toEqual([{ oid: '7' }]);
    await run('cancel');
    expect(await objects()).toEqual([]);
  });

  it('goes on through DDL beside a writer, while manager and agent are killed', async () => {
    const { installation } = ground;
    const { old, fresh, start, run } = await shop('killed');
    await start();
    const stop = new AbortController();
    onTestFinished(() => stop.abort());
    const write = async (): Promise<void> => {
      for (; !stop.signal.aborted; await sleep(100)) await join(old);
    };
    const writing = write();
    await migrateSource(old);
    for (const round of [1, 2, 3, 4]) {
      await rowsAt(old, `ALTER TABLE member ADD c${String(round)} int DEFAULT ${String(round)}`);
      await sleep(1200 * round);
      for (const { hostaddr } of installation.machines) {
        await installation.killAgent(hostaddr);
        await installation.startAgent(hostaddr);
      }
      if (round % 2 === 0) await installation.killManager().then(() => installation.startManager());
    }
    stop.abort();
    await writing;
    await run('cut-over');
    expect(await contentOf(fresh, migratedTables)).toEqual(await contentOf(old, migratedTables));
    await run('finish');
  });

  it('continues with the plan of an earlier version, and then follows DDL too', async () => {
    const { old, fresh, start, run } = await shop('earlier');
    await start('--distribute', 'badge=id', '--mirror', 'member');
    const metadata = (query: string) => onMetadata(ground.installation, (session) => session.query(query));
    await metadata(
      "UPDATE kluster_import_plans SET plan = JSON_REMOVE(plan, '$.revision', '$.inventory') ORDER BY id DESC LIMIT 1",
    );
    await expect
      .poll(() => metadata("SELECT 1 FROM kluster_import_plans WHERE plan -> '$.revision' IS NULL"), patience)
      .toEqual([]);
    await migrateSource(old);
    await expectArrival(old, fresh);
    await rowsAt(old, "ALTER TABLE badge ADD color text NOT NULL DEFAULT 'red'");
    await expectArrival(old, fresh);
    await run('cancel');
  });
});
