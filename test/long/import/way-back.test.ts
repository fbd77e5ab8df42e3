import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { numberOf, textOf } from '../../../src/base/engines/sql.ts';
import { removeWayBack } from '../../../src/features/imports/engines/postgres/way-back/prepare.ts';
import { schemaOf } from '../../../src/features/imports/engines/postgres/way-back/state-tables.ts';
import { endWayBack, lockForEnd } from '../../../src/features/imports/engines/postgres/way-back/state.ts';
import { sentinelChanges, sentinelTables } from '../../support/import/sentinel-rows.ts';
import { startSourceServer, type SourceServer } from '../../support/import/source-server.ts';
import { WayBackPair } from '../../support/import/way-back-pair.ts';
import { TestInstallation } from '../../support/installation.ts';
import { scratchDirectory } from '../../support/scratch.ts';

/** What the way back writes to the old database, whose role is no superuser. */

let installation: TestInstallation;
let server: SourceServer;
let clusterId = 0;
let databases = 0;
let pair: WayBackPair;

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), {
    network: '127.0.211',
    machines: 1,
  });
  server = await startSourceServer(await scratchDirectory());
  const shape = { ha_mode: 'no_rep', shards: '2', nodes: '1', comps: '1', dbcfg: '1' };
  clusterId = Number((await installation.done('create_cluster', shape)).attachment?.['cluster_id']);
});
afterEach(() => pair?.stop());
afterAll(async () => {
  await server?.stop();
  await installation?.close();
});

async function cutOver(...definitions: readonly string[]): Promise<void> {
  pair = await WayBackPair.create({ installation, clusterId }, server, `back_${String((databases += 1))}`);
  await pair.onBoth(...definitions);
  await pair.cutOver();
}

/** The statements reach the old database in one round. Nothing may make it start again, or read a whole table. */
async function inOneRound(...statements: readonly string[]): Promise<void> {
  await pair.stop();
  await pair.write(...statements);
  const { waits } = await pair.start();
  await pair.expectEqual();
  expect(waits).toEqual([]);
}

const oldNumber = (query: string): Promise<number> =>
  pair.inSource(async (session) => numberOf((await session.query(query))[0] ?? {}, 'n'));

/** Changes a row only in the old database. It stays so, unless the way back reads the whole table. */
async function withMark(table: string, values: string, work: () => Promise<void>): Promise<void> {
  await pair.stop();
  await pair.inSource((session) => session.query(`INSERT INTO ${table} VALUES ${values}`));
  await work();
  await pair.arrived();
  const removed = await pair.inSource((session) =>
    session.execute(`DELETE FROM ${table} AS marked WHERE marked::text = ${values}::${table}::text`),
  );
  expect(removed.affectedRows).toBe(1);
  await pair.expectEqual();
}

describe('the way back', { timeout: 120_000 }, () => {
  it('follows mirrored, distributed and partitioned tables, and keys of all kinds', async () => {
    await cutOver(
      "CREATE TYPE mood AS ENUM ('sad', 'fine')",
      'CREATE DOMAIN temper AS mood',
      'CREATE TABLE country (code char(3) PRIMARY KEY, name text) <<WITH (shard = all)>>',
      'CREATE TABLE spread (id bigint PRIMARY KEY, note text) <<WITH (distribute_by = note, partitions = 4)>>',
      'CREATE TABLE event (day date, id int, note text, PRIMARY KEY (id, day)) PARTITION BY RANGE (day)',
      "CREATE TABLE event_old PARTITION OF event FOR VALUES FROM (MINVALUE) TO ('2020-01-01')",
      "CREATE TABLE event_new PARTITION OF event FOR VALUES FROM ('2020-01-01') TO (MAXVALUE) <<WITH (distribute_by = id, partitions = 2)>>",
      `CREATE TABLE "Odd keys" (a timestamptz, b uuid, c boolean, d money, e bytea, f temper, "g h" numeric(5, 2), n int,
         PRIMARY KEY (a, b, c, d, e, f, "g h"))`,
      'CREATE TABLE long_key (id text PRIMARY KEY, body bytea)',
      'CREATE TABLE digested (id numeric PRIMARY KEY, tags int[])',
      'CREATE TABLE base (id int PRIMARY KEY)',
      'CREATE TABLE heir (more int) INHERITS (base)',
      "INSERT INTO country VALUES ('de', 'Germany'), ('fr', 'France')",
      "INSERT INTO spread SELECT i, 'old' FROM generate_series(1, 50) i",
      "INSERT INTO event SELECT '2019-12-20'::date + i, i, 'old' FROM generate_series(1, 20) i",
      `INSERT INTO "Odd keys" SELECT '2020-01-01 10:00:00.5+02', md5(i::text)::uuid, i > 1, -1.5, '\\x00ff', 'sad', -i, 0 FROM generate_series(1, 3) i`,
      "INSERT INTO long_key SELECT repeat('k', 5000) || i, '' FROM generate_series(1, 3) i",
      'INSERT INTO digested SELECT i, ARRAY[i] FROM generate_series(1, 5) i',
      'INSERT INTO base VALUES (1), (2)',
      'INSERT INTO heir VALUES (1, 1), (2, 2)',
      ...sentinelTables,
    );
    await inOneRound(
      "UPDATE country SET code = 'deu' WHERE code = 'de'",
      "INSERT INTO country VALUES ('cn', '中国 \"\\ ''')",
      'UPDATE spread SET id = id + 100 WHERE id % 3 = 0',
      'DELETE FROM spread WHERE id % 5 = 0',
      "UPDATE spread SET note = CASE WHEN id % 2 = 0 THEN 'NULL' END",
      'UPDATE event SET day = day + 5',
      'UPDATE "Odd keys" SET n = 1, f = \'fine\' WHERE c',
      'DELETE FROM "Odd keys" WHERE NOT c',
      "UPDATE long_key SET body = convert_to(repeat('x', 20000000), 'UTF8') WHERE right(id, 1) = '1'",
      "DELETE FROM long_key WHERE right(id, 1) = '2'",
      "UPDATE long_key SET id = id || 'more' WHERE right(id, 1) = '3'",
      'UPDATE digested SET tags = tags || 7 WHERE id < 3',
      'UPDATE digested SET id = id * 1.00 WHERE id = 3',
      'DELETE FROM digested WHERE id = 4',
      'INSERT INTO digested VALUES (4, NULL), (9, NULL)',
      'DELETE FROM ONLY base WHERE id = 1; DELETE FROM heir WHERE id = 2',
      ...sentinelChanges,
    );
  });

  it('finds the rows of a table without a key by their values, with an index', async () => {
    const row = `(true, -5, 1.5, 1e-7, 12.34, 1e40, '$-3.21', 'a"b\\', 'x', 'fine', '\\x00', md5('')::uuid, '2020-02-03', '24:00',
      'infinity', '2020-01-01 10:00+02', '{ "a": 1 }', '{"a": 1}', '1 mon', '10.0.0.1', '(1,2)', '[1,5)', B'101',
      '{{1,NULL},{-9223372036854775808,70000}}', '[0:1]={"a,\\"b",NULL}', '{1.5}', '{sad}', '{(1,1),(0,0);(2,2),(0,0)}',
      ROW('a "b"', 2.5, '{1,2}'), ARRAY[ROW(NULL, 1, '{}')::pack], ARRAY(SELECT repeat('w', 200) FROM generate_series(1, 400)), repeat('u', 4000))`;
    await cutOver(
      "CREATE TYPE mood AS ENUM ('sad', 'fine')",
      'CREATE TYPE pack AS (name text, price money, sizes bigint[])',
      `CREATE TABLE every (a bool, b smallint, c real, d float8, e numeric(6, 2), f numeric, g money, h text, i char(3), j mood,
         k bytea, l uuid, m date, n time, o timestamp, p timestamptz(3), q json, r jsonb, s interval, t inet, u point, v int4range,
         w bit(3), x bigint[], y text[], z money[], za mood[], zb box[], zc pack, zd pack[], ze text[], zf text UNIQUE,
         twice int GENERATED ALWAYS AS (b * 2) STORED)`,
      'CREATE TABLE history (n int, note text) <<WITH (distribute_by = n, partitions = 4)>>',
      'CREATE TABLE only_json (body json)',
      `INSERT INTO every VALUES ${row}`,
      'INSERT INTO every (b) VALUES (1), (1), (1)',
      "INSERT INTO history SELECT i % 10, 'same' FROM generate_series(1, 100) i",
      `INSERT INTO only_json VALUES ('[1]'), ('[ 1 ]'), ('[1]')`,
    );
    const indexes = "SELECT count(*) AS n FROM pg_class WHERE relname LIKE 'kluster_import%rows%'";
    await inOneRound("INSERT INTO history VALUES (1, 'same'), (1, 'same'), (NULL, NULL)");
    expect(await oldNumber(indexes)).toBe(0);
    await inOneRound(
      'UPDATE every SET b = b + 1 WHERE a',
      'UPDATE every SET b = b + 1 WHERE a',
      'DELETE FROM every WHERE ctid = (SELECT max(ctid) FROM every)',
      "DELETE FROM only_json WHERE body::text = '[ 1 ]'",
    );
    await withMark('history', "(77, 'mark')", async () => {
      await pair.write(
        'DELETE FROM history_p0 WHERE ctid IN (SELECT ctid FROM history_p0 LIMIT 3)',
        'UPDATE history SET n = n + 1 WHERE n IN (1, 2)',
        "UPDATE history SET note = 'other' WHERE n = 3 OR n IS NULL",
        "UPDATE history SET note = 'same' WHERE n = 3",
      );
      await pair.start();
    });
    expect(await oldNumber(indexes)).toBe(3);
    await pair.stop();
    await expect
      .poll(() => oldNumber("SELECT idx_scan AS n FROM pg_stat_user_tables WHERE relname = 'history'"), {
        timeout: 15_000,
      })
      .toBeGreaterThan(0);
    await pair.inSource((session) => removeWayBack(session, pair.name));
    expect(
      await oldNumber("SELECT count(*) AS n FROM pg_class WHERE oid::regclass::text LIKE 'kluster%'"),
    ).toBe(0);
  });

  it('keeps foreign keys, unique keys and exclusion constraints', async () => {
    await cutOver(
      `CREATE TABLE person (id int PRIMARY KEY, mail text NOT NULL UNIQUE, nick text, boss int REFERENCES person ON DELETE SET NULL,
         team int, number int GENERATED ALWAYS AS IDENTITY, loud text GENERATED ALWAYS AS (upper(mail)) STORED UNIQUE)`,
      "CREATE FUNCTION small(text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT lower($1)'",
      "CREATE FUNCTION plain(text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT small($1)'",
      'CREATE UNIQUE INDEX ON person (plain(nick)) WHERE id < 100',
      'CREATE TABLE team (id int PRIMARY KEY, head int NOT NULL REFERENCES person ON DELETE RESTRICT)',
      'ALTER TABLE person ADD FOREIGN KEY (team) REFERENCES team',
      'CREATE TABLE letter (id int PRIMARY KEY, mail text REFERENCES person (mail) ON UPDATE CASCADE ON DELETE CASCADE) PARTITION BY HASH (id)',
      'CREATE TABLE letter_0 PARTITION OF letter FOR VALUES WITH (MODULUS 2, REMAINDER 0)',
      'CREATE TABLE letter_1 PARTITION OF letter FOR VALUES WITH (MODULUS 2, REMAINDER 1)',
      'CREATE TABLE stamp (letter int REFERENCES letter ON DELETE CASCADE, price int)',
      'CREATE TABLE pet (id int PRIMARY KEY, owner int REFERENCES person ON DELETE CASCADE ON UPDATE CASCADE)',
      'CREATE TABLE booking (id int PRIMARY KEY, during int4range, place int UNIQUE DEFERRABLE, EXCLUDE USING gist (during WITH &&))',
      "INSERT INTO person (id, mail, nick, boss) SELECT i, 'm' || i, 'N' || i, NULLIF(i - 1, 0) FROM generate_series(1, 8) i",
      'INSERT INTO team VALUES (1, 1)',
      'UPDATE person SET team = 1',
      "INSERT INTO letter SELECT i, 'm' || i % 8 + 1 FROM generate_series(1, 24) i",
      'INSERT INTO stamp SELECT i % 24 + 1, 5 FROM generate_series(1, 48) i',
      'INSERT INTO pet SELECT i, i FROM generate_series(1, 8) i',
      "INSERT INTO booking VALUES (1, '[1,3)', 1), (2, '[3,5)', 2)",
    );
    const swap = (column: string, one: string, other: string): string =>
      `UPDATE person SET ${column} = 'free' WHERE ${column} = '${one}'; UPDATE person SET ${column} = '${one}' WHERE ${column} = '${other}';
       UPDATE person SET ${column} = '${other}' WHERE ${column} = 'free'`;
    await inOneRound(swap('mail', 'm1', 'm2'));
    await inOneRound(swap('nick', 'N7', 'N8'));
    await inOneRound(
      "UPDATE booking SET during = 'empty' WHERE id = 1",
      "UPDATE booking SET during = '[0,2)' WHERE id = 2",
      "UPDATE booking SET during = '[4,9)' WHERE id = 1",
      'UPDATE booking SET place = 3 - place',
    );
    // A cycle comes and one goes, and a new row takes the value to which others refer.
    await inOneRound(
      "INSERT INTO person (id, mail) VALUES (20, 'new')",
      'INSERT INTO team VALUES (2, 20)',
      'UPDATE person SET team = 2, boss = 20 WHERE id <> 1',
      'UPDATE person SET team = NULL WHERE id = 1',
      'DELETE FROM team WHERE id = 1',
      'DELETE FROM person WHERE id = 1',
      "UPDATE person SET id = 33 WHERE mail = 'm3'",
    );
    await inOneRound('DELETE FROM person WHERE id = 4', "INSERT INTO person (id, mail) VALUES (4, 'm4')");
    await inOneRound('UPDATE person SET number = DEFAULT WHERE id = 5');
    expect(await oldNumber('SELECT count(*) AS n FROM stamp')).toBe(36);
  });

  it('fires no trigger or rule again, passes forced policies, and sets everything back', async () => {
    await cutOver(
      'CREATE TABLE audit (what text)',
      'CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO public.audit VALUES (TG_NAME); RETURN NEW; END $$',
      'CREATE TABLE item (id int PRIMARY KEY)',
      'CREATE TABLE piece (id int PRIMARY KEY, item int REFERENCES item ON DELETE CASCADE) PARTITION BY HASH (id)',
      'CREATE TABLE piece_0 PARTITION OF piece FOR VALUES WITH (MODULUS 1, REMAINDER 0)',
      'CREATE TABLE secret (id int PRIMARY KEY)',
      'INSERT INTO secret VALUES (1), (2)',
      'CREATE TRIGGER each_row BEFORE INSERT ON item FOR EACH ROW EXECUTE FUNCTION note()',
      'CREATE TRIGGER always AFTER INSERT ON item EXECUTE FUNCTION note()',
      'CREATE TRIGGER never AFTER INSERT ON item EXECUTE FUNCTION note()',
      'ALTER TABLE item ENABLE ALWAYS TRIGGER always, DISABLE TRIGGER never',
      'CREATE TRIGGER copied AFTER INSERT ON piece FOR EACH ROW EXECUTE FUNCTION note()',
      'CREATE TRIGGER of_parent AFTER DELETE ON piece EXECUTE FUNCTION note()',
      "CREATE RULE gone AS ON DELETE TO item DO ALSO INSERT INTO audit VALUES ('rule')",
      'ALTER TABLE secret ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY',
    );
    const states = (): Promise<string> =>
      pair.inSource(async (session) => {
        const [row = {}] = await session.query(
          `SELECT string_agg(state, ' ' ORDER BY state) AS states FROM (
             SELECT format('%s %s %s', tgrelid, tgname, tgenabled) FROM pg_trigger
              UNION ALL SELECT rulename || ev_enabled::text FROM pg_rewrite
              UNION ALL SELECT relname FROM pg_class WHERE relforcerowsecurity) AS every (state)`,
        );
        return textOf(row, 'states');
      });
    const before = await states();
    await inOneRound('INSERT INTO item VALUES (1), (2)', 'INSERT INTO piece VALUES (1, 1), (2, 2)');
    await inOneRound('DELETE FROM item WHERE id = 1', 'UPDATE secret SET id = 3 WHERE id = 1');
    const running = await pair.start();
    await pair.inSource(async (session) => {
      await session.query('BEGIN');
      await lockForEnd(session, pair.name);
      await pair.write('INSERT INTO item VALUES (3)');
      await pair.expectEqual();
      await endWayBack(session, pair.name);
      await session.query('COMMIT');
    });
    expect(await running.ended).toMatchObject({ kind: 'import_way_back_ended' });
    expect(await states()).toBe(before);
    await pair.inSource((session) => session.query('ALTER TABLE secret NO FORCE ROW LEVEL SECURITY'));
    expect(await oldNumber('SELECT sum(id) AS n FROM secret')).toBe(5);
  });
});

describe('the way back with changes that no log names', { timeout: 120_000 }, () => {
  it('follows TRUNCATE and rewrites, also with changes before and after them', async () => {
    await cutOver(
      'CREATE TABLE keyed (id int PRIMARY KEY, n int)',
      'CREATE TABLE keyless (n int)',
      'CREATE TABLE small (n int)',
      'INSERT INTO keyed SELECT i, i FROM generate_series(1, 3000) i',
      'INSERT INTO keyless SELECT i / 2 FROM generate_series(1, 3000) i',
      'INSERT INTO small VALUES (1), (1)',
    );
    await inOneRound(
      'UPDATE keyless SET n = -n WHERE n < 5',
      'TRUNCATE keyed, keyless, small',
      'INSERT INTO keyed SELECT i, 0 FROM generate_series(2000, 4000) i',
      'INSERT INTO keyless SELECT i FROM generate_series(1, 2000) i',
    );
    await pair.write(
      'BEGIN',
      'TRUNCATE keyless',
      'INSERT INTO keyless VALUES (5)',
      'ROLLBACK',
      'DELETE FROM keyless WHERE n = 7',
    );
    await pair.expectEqual();
    await pair.write(
      'ALTER TABLE keyed SET (distribute_by = id, partitions = 2)',
      'UPDATE keyed SET n = 1 WHERE id < 2100',
    );
    await pair.expectEqual();
  });

  it('stops at what it cannot write, and continues when that is mended', async () => {
    await cutOver(
      'CREATE TABLE item (id int PRIMARY KEY, n int)',
      'CREATE TABLE keyless (n int)',
      'INSERT INTO keyless VALUES (1)',
    );
    const expectStop = async (statement: string, reason: RegExp): Promise<void> => {
      const { ended } = await pair.start();
      await pair.write(statement);
      expect(await ended).toMatchObject({
        kind: 'import_way_back_stopped',
        message: expect.stringMatching(reason) as string,
      });
    };
    await pair.inSource((session) => session.query('ALTER TABLE item ADD CHECK (n > 0)'));
    await expectStop('INSERT INTO item VALUES (1, 1), (2, -1)', /item_n_check/);
    expect(await oldNumber('SELECT count(*) AS n FROM item')).toBe(0);
    await inOneRound('UPDATE item SET n = 2');
    await expectStop('CREATE TABLE later AS SELECT 1 AS id', /the old database has no table public\.later/);
    await expect(pair.cutOver()).rejects.toMatchObject({ kind: 'import_obstacles' });
    await pair.inSource((session) => session.query('CREATE TABLE later (id int)'));
    await inOneRound();
    await expectStop(
      'ALTER TABLE item ADD COLUMN more int DEFAULT 5',
      /public\.item has the column more integer/,
    );
    await pair.inSource((session) =>
      session.query('ALTER TABLE item ADD COLUMN more int; UPDATE keyless SET n = 9'),
    );
    await pair.write('UPDATE keyless SET n = 2');
    await pair.start();
    await pair.expectEqual();
  });

  it('keeps the rows of tables that were left out, and advances sequences', async () => {
    await cutOver(
      'CREATE TABLE item (id serial PRIMARY KEY, code int UNIQUE)',
      'CREATE TABLE cache (n int)',
      'INSERT INTO item (code) VALUES (1), (2)',
    );
    await pair.inSource((session) =>
      session.query(`CREATE TABLE note (item int REFERENCES item ON DELETE CASCADE);
        INSERT INTO note VALUES (1), (2); INSERT INTO cache VALUES (5)`),
    );
    await expect(pair.cutOver()).rejects.toThrow('the cluster has no table public.note');
    await pair.cutOver(['note', 'cache']);
    await pair.write(
      'INSERT INTO cache VALUES (1)',
      'UPDATE item SET code = -code',
      'UPDATE item SET code = 3 + code',
    );
    await pair.start();
    await pair.arrived();
    const sums =
      'SELECT (SELECT sum(item) FROM note) * 100 + (SELECT sum(n) FROM cache) * 10 + (SELECT code FROM item WHERE id = 1) AS n';
    expect(await oldNumber(sums)).toBe(352);
    await pair.write('INSERT INTO item (code) SELECT generate_series(3, 500)');
    await expect
      .poll(() => oldNumber('SELECT last_value AS n FROM item_id_seq'), { timeout: 30_000 })
      .toBeGreaterThanOrEqual(500);
  });

  it('reads all rows of a table that has changed on a shard which is gone', async () => {
    await cutOver('CREATE TABLE item (id int PRIMARY KEY)', 'INSERT INTO item VALUES (1), (2)');
    const cluster = { cluster_id: String(clusterId) };
    const move = (from: string, to: string) =>
      installation.done('expand_cluster', {
        ...cluster,
        src_shard_id: from,
        dst_shard_id: to,
        table_list: `back_${String(databases)}.public.item`,
        drop_old_table: '1',
        reverse_window: '0',
      });
    const [place = {}] = await pair.inCluster((session) =>
      session.query("SELECT relshardid FROM kluster.pg_class WHERE relname = 'item'"),
    );
    await pair.start();
    await installation.done('add_shards', { ...cluster, shards: '1', nodes: '1' });
    const [home, added] = [
      textOf(place, 'relshardid'),
      String((await pair.cluster()).shards.at(-1)?.shard_id),
    ];
    await move(home, added);
    await pair.write('INSERT INTO item VALUES (3)');
    await pair.expectEqual();
    await pair.stop();
    await pair.write('DELETE FROM item WHERE id = 1');
    await move(added, home);
    await installation.done('delete_shard', { ...cluster, shard_id: added });
    await inOneRound('INSERT INTO item VALUES (4)');
  });

  it('reads all rows of a shard that has purged its logs', async () => {
    await cutOver('CREATE TABLE item (id int PRIMARY KEY)', 'INSERT INTO item VALUES (1), (2)');
    await pair.write('UPDATE item SET id = 3 WHERE id = 1');
    await pair.onShards(async (session) => {
      await session.query('FLUSH BINARY LOGS');
      const [status = {}] = await session.query('SHOW BINARY LOG STATUS');
      await session.query(`PURGE BINARY LOGS TO '${textOf(status, 'File')}'`);
    });
    await inOneRound('INSERT INTO item VALUES (4)');
  });
});

describe('the writer of the way back', { timeout: 120_000 }, () => {
  it('continues with the logged tables of an earlier version', async () => {
    await cutOver('CREATE TABLE item (n int)');
    await pair.inSource((session) =>
      session.query(`SET search_path = ${schemaOf(pair.name)}; DROP FUNCTION save_round, save_setup, recover CASCADE;
        SELECT lo_unlink(oid) FROM pg_largeobject_metadata; ALTER TABLE state DROP round_copy, DROP setup_copy, SET LOGGED;
        ALTER TABLE carried SET LOGGED; ALTER TABLE undo SET LOGGED`),
    );
    await server.crash();
    await inOneRound('INSERT INTO item VALUES (1)');
    await pair.inSource((session) => removeWayBack(session, pair.name));
  });

  it('lets only the highest turn write, and makes nothing after its removal', async () => {
    await cutOver('CREATE TABLE item (n int)');
    const first = await pair.start();
    await pair.arrived();
    await pair.start();
    await pair.write('INSERT INTO item VALUES (1)');
    expect(await first.ended).toMatchObject({ kind: 'import_way_back_ended' });
    await pair.expectEqual();
    expect(await (await pair.start(1)).ended).toMatchObject({ kind: 'import_way_back_ended' });
    await pair.inSource((session) => removeWayBack(session, pair.name));
    await pair.inSource((session) => removeWayBack(session, pair.name));
    expect(await (await pair.start()).ended).toMatchObject({ kind: 'import_way_back_ended' });
    expect(await oldNumber("SELECT count(*) AS n FROM pg_namespace WHERE nspname LIKE 'kluster%'")).toBe(0);
  });
});
