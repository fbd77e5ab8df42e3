import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import { beforeAll, expect, test, vi } from 'vitest';
import { adoptDefinitions } from '../../../src/features/backups/catalog/adopt-definitions.ts';
import { Catalog } from '../../../src/control/catalog/catalog.ts';
import { metadataPurpose, newMetadataAccount } from '../../../src/control/catalog/compute-access.ts';
import { clusterScope } from '../../../src/control/catalog/trust/credentials.ts';
import {
  readDefinitions,
  readSequences,
  type ClusterDefinitions,
} from '../../../src/control/catalog/logs/definitions.ts';
import { clusterId, shardId, type ClusterId } from '../../../src/base/core/ids.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { replaceIdentity } from '../../../src/base/engines/mysql/shard-identity.ts';
import { defineApplicationRole } from '../../../src/base/engines/postgres/application-role.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { awaitDefinitions } from '../../../src/base/engines/postgres/definitions.ts';
import type { SqlAddress } from '../../../src/base/engines/sql.ts';
import { simpleTextSearch } from '../../support/compute-engines.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { rowsAt, startSecondComputeNode, type SecondComputeNode } from '../../support/second-compute-node.ts';

/**
 * Cluster `src` is restored as `dst`. Its shards 1 and 2 have the numbers 2 and 3 there. Both use the same
 * servers, so a wrong shard number leads to the wrong server.
 */
const shardNumbers = new Map([
  [1, shardId(2)],
  [2, shardId(3)],
]);
const dstName = 'cluster_2_000002';
const signal = AbortSignal.timeout(300_000);

let src: ComputeNode;
/** Uses the shards and the metadata server of `src`, with the topology of `dst`. */
let dst: ComputeNode;
let dstId: ClusterId;
let catalog: Catalog;
let definitions: ClusterDefinitions;
let nodes: readonly SecondComputeNode[];
let expected: readonly unknown[];
let upTo: number;

const first = async (session: Client, statement: string): Promise<unknown> => {
  const [row] = (await session.query({ text: statement, rowMode: 'array' })).rows as unknown[][];
  return row?.[0];
};

const followed = 'SELECT following FROM kluster.ddl_position()';

async function define(one: Client): Promise<void> {
  await one.query(`
    CREATE ROLE visitor LOGIN PASSWORD 'Visitor-1';
    ALTER ROLE abc PASSWORD 'Changed-1';
    CREATE SCHEMA app AUTHORIZATION abc;
    CREATE TYPE app.mood AS ENUM ('good', 'bad');
    SET search_path = app, public`);
  for (const statement of [
    'CREATE TABLE here (id serial PRIMARY KEY, m mood, v text) WITH (shard = 1)',
    "CREATE TABLE there (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, v text) WITH (shard = '2')",
    'CREATE TABLE linked (there int REFERENCES there)',
    'CREATE TABLE anywhere (id int PRIMARY KEY)',
    'CREATE TABLE mirrored (id int PRIMARY KEY, v text) WITH (shard = all)',
    'CREATE TABLE log (day date, what text) PARTITION BY RANGE (day)',
    "CREATE TABLE log_1 PARTITION OF log FOR VALUES FROM ('2020-01-01') TO ('2021-01-01') WITH (shard = 1)",
    "CREATE TABLE log_2 PARTITION OF log FOR VALUES FROM ('2021-01-01') TO ('2022-01-01') WITH (shard = 2)",
    'CREATE TABLE spread (id int) PARTITION BY LIST (id) WITH (shard = 1)',
    'CREATE TABLE spread_1 PARTITION OF spread FOR VALUES IN (1); INSERT INTO spread VALUES (1)',
    'CREATE TABLE later (id int) PARTITION BY LIST (id); ALTER TABLE later SET (shard = 2)',
    'CREATE VIEW good AS SELECT id FROM here WHERE m = $$good$$',
    `CREATE FUNCTION fill() RETURNS trigger LANGUAGE plpgsql SET kluster.default_shard = 2
       AS $$ BEGIN NEW.v := coalesce(NEW.v, 'filled'); RETURN NEW; END $$`,
    'CREATE TRIGGER fill BEFORE INSERT ON here FOR EACH ROW EXECUTE FUNCTION fill()',
    'CREATE INDEX here_v ON here (v)',
    'CREATE SEQUENCE counter',
    "INSERT INTO here (m) VALUES ('good'), ('bad')",
    "INSERT INTO there (v) VALUES ('there')",
    'INSERT INTO linked VALUES (1)',
    'INSERT INTO anywhere VALUES (7)',
    "INSERT INTO mirrored VALUES (1, 'everywhere')",
    "INSERT INTO log VALUES ('2020-05-05', 'first'), ('2021-05-05', 'second')",
    'CREATE TABLE copied AS SELECT * FROM here',
    'CREATE MATERIALIZED VIEW drawn AS SELECT id, random() FROM here',
    'REFRESH MATERIALIZED VIEW drawn',
    "CREATE FOREIGN TABLE raw (id int, v text) SERVER kluster OPTIONS (shard '2', remote_table 'there')",
    // The former names of two columns must not be used with the current rows.
    'CREATE TABLE swapped (a int, b int) WITH (shard = 2)',
    'INSERT INTO swapped VALUES (1, 2)',
    'ALTER TABLE swapped RENAME a TO c',
    'ALTER TABLE swapped RENAME b TO a',
    'ALTER TABLE swapped RENAME c TO b',
    'GRANT USAGE ON SCHEMA app TO visitor; GRANT SELECT ON here TO visitor',
    'GRANT ALL ON ALL TABLES IN SCHEMA app TO abc; GRANT ALL ON ALL SEQUENCES IN SCHEMA app TO abc',
    `CREATE SCHEMA several CREATE TABLE parent (id int PRIMARY KEY) CREATE TABLE child (p int REFERENCES several.parent)
       CREATE TABLE elsewhere (id int PRIMARY KEY) WITH (shard = 2)`,
    'INSERT INTO several.parent VALUES (1); INSERT INTO several.child VALUES (1); INSERT INTO several.elsewhere VALUES (1)',
    `CREATE SCHEMA parts CREATE TABLE hashed (id int) PARTITION BY HASH (id)
       CREATE TABLE h0 PARTITION OF hashed FOR VALUES WITH (MODULUS 4, REMAINDER 0)
       CREATE TABLE h1 PARTITION OF hashed FOR VALUES WITH (MODULUS 4, REMAINDER 1)
       CREATE TABLE h2 (id int) CREATE TABLE h3 (id int)`,
    'ALTER TABLE parts.hashed ATTACH PARTITION parts.h2 FOR VALUES WITH (MODULUS 4, REMAINDER 2)',
    'ALTER TABLE parts.hashed ATTACH PARTITION parts.h3 FOR VALUES WITH (MODULUS 4, REMAINDER 3)',
    'INSERT INTO parts.hashed SELECT generate_series(1, 20)',
    'CREATE DATABASE second',
    'ALTER DATABASE second SET kluster.default_shard = 2',
  ])
    await one.query(statement);
  const second = await src.session('second');
  await second.query('CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (5)');
}

/** All data that a compute node can read. */
async function everything(open: (database: string) => Promise<Client>): Promise<readonly unknown[]> {
  const session = await open('postgres');
  await session.query('SET search_path = app, several, parts');
  const rows: unknown[] = [];
  for (const name of [
    'here',
    'there',
    'linked',
    'anywhere',
    'mirrored',
    'log',
    'spread',
    'good',
    'copied',
    'drawn',
    'raw',
    'swapped',
    'child',
    'elsewhere',
    'hashed',
  ])
    rows.push([name, (await session.query(`SELECT * FROM ${name} ORDER BY 1`)).rows]);
  rows.push((await (await open('second')).query('SELECT * FROM t')).rows);
  for (const database of ['postgres', 'second'])
    rows.push(await first(await open(database), 'SHOW default_text_search_config'));
  return rows;
}

const arrived = (address: SqlAddress, upTo: number): Promise<void> =>
  withPostgres(address, signal, (session) => awaitDefinitions(session, 'comp', upTo, signal));

beforeAll(async () => {
  src = await startComputeNode(15_621, simpleTextSearch);
  await withPostgres(src.address, signal, (session) =>
    defineApplicationRole(session, { user: 'abc', password: 'Src-1' }),
  );
  await define(await src.session());
  expected = await everything((database) => src.session(database));
  const database = src.metadata.another();
  await database.beginTerm('test');
  catalog = new Catalog(database, 'a key for tests');
  await database.administer(async (session) => {
    await session.query('ALTER TABLE db_clusters AUTO_INCREMENT = 7');
    await session.query('SET foreign_key_checks = 0');
    await session.query(
      "INSERT INTO comp_nodes (id, name, hostaddr, port, db_cluster_id, user_name, passwd, svr_node_id) VALUES (1, 'comp1', 'x', 1, 1, 'abc', 'Src-1', 1)",
    );
  });
  dstId = await catalog.clusters.insert({ name: dstName, nickName: 'dst', haMode: 'no_rep' });
  const metadata = newMetadataAccount(dstId);
  await catalog.computeAccess.allow(dstName, metadata);
  // Unlike `src`, which is like a cluster of an earlier version, it begins with English text search.
  await database.write((sql) => catalog.clusterLogs.begin(sql, dstName, 'postgres'), signal);
  await catalog.credentials.putMissing(clusterScope(dstId), {
    [metadataPurpose]: metadata,
    compute_superuser: { user: 'postgres', password: '' },
    application: { user: 'abc', password: 'Dst-1' },
  });
  const { topology } = src;
  if (topology.metadata === null) throw new Error('no metadata server');
  dst = {
    ...src,
    topology: {
      ...topology,
      cluster_id: dstId,
      cluster_name: dstName,
      metadata: { ...topology.metadata, ...metadata },
      shards: topology.shards.map((shard) => ({ ...shard, id: shard.id + 1, name: `dst_${shard.name}` })),
    },
  };
  nodes = [
    await startSecondComputeNode(dst, 11, 15_622, simpleTextSearch),
    await startSecondComputeNode(dst, 12, 15_623, simpleTextSearch),
  ];
  for (const { address } of nodes)
    await withPostgres(address, signal, (session) =>
      defineApplicationRole(session, { user: 'abc', password: 'Dst-1' }),
    );
});

test('the DDL log of a cluster is applied, including an interrupted statement', async () => {
  const victim = await src.session();
  await victim.query("SET kluster.fault_point = 'ddl_shard'");
  await expect(victim.query('CREATE TABLE half (id int PRIMARY KEY) WITH (shard = 2)')).rejects.toThrow();
  definitions = await catalog.database.administer(async (session) => ({
    ...(await readDefinitions(session, src.topology.cluster_name, clusterId(1))),
    sequences: await readSequences(session, clusterId(1)),
  }));
  expect(definitions.applicationRoles.map(({ user }) => user)).toEqual(['abc']);
  expect(definitions.intents).toHaveLength(1);
  expect(definitions.log.length).toBeGreaterThan(25);
});

test('another cluster has them, and its clients see them only when all are there', async () => {
  const [one, two] = nodes;
  if (one === undefined || two === undefined) throw new Error('two compute nodes are needed');
  const client = await one.session({ user: 'abc', password: 'Dst-1' });
  expect(await first(client, 'SHOW default_text_search_config')).toBe('pg_catalog.english');
  const ended = new Promise((resolve) => client.once('end', resolve));
  const cluster = { id: dstId, name: dstName, shards: shardNumbers };
  for (const [index, { hostaddr, port }] of src.shards.entries()) {
    const { user, password } = dst.topology.account;
    const identity = { clusterName: dstName, shardName: `dst_shard_${String(index + 1)}` };
    await withMysql({ hostaddr, port, user, password }, signal, (session) =>
      replaceIdentity(session, identity),
    );
  }
  upTo = await adoptDefinitions(catalog, cluster, definitions, signal);
  await ended;
  // For a part of the log the role has its password of `src`. A login is then told to try again.
  const early = await vi.waitUntil(
    () =>
      one.session({ user: 'abc', password: 'Dst-1' }).catch((error: unknown) => {
        expect(error).toMatchObject({ code: '57P03' });
        return undefined;
      }),
    { timeout: 60_000, interval: 10 },
  );
  expect((await early.query('SELECT * FROM app.swapped')).rows).toEqual([{ b: 1, a: 2 }]);
  expect(await adoptDefinitions(catalog, cluster, definitions, signal)).toBe(upTo);
  for (const node of nodes) {
    await arrived(node.address, upTo);
    expect(await everything((database) => node.session({ database }))).toEqual(expected);
  }
});

test('the interrupted statement is undone, and new objects use the shard numbers of this cluster', async () => {
  const [one, two] = await Promise.all(nodes.map((node) => node.session({ user: 'abc', password: 'Dst-1' })));
  if (one === undefined || two === undefined) throw new Error('two compute nodes are needed');
  await one.query('CREATE TABLE half (id int) WITH (shard = 3)');
  expect(
    await rowsAt(
      dst,
      'metadata',
      `SELECT id FROM kluster_all_ddl_intents WHERE cluster_id = ${String(dstId)}`,
    ),
  ).toEqual([]);
  await one.query('CREATE TABLE own (id int PRIMARY KEY) WITH (shard = 2); INSERT INTO own VALUES (1)');
  expect(await first(two, 'SELECT id FROM own')).toBe(1);
  expect(await rowsAt(dst, 2, 'SELECT id FROM `postgres_$$_public`.own')).toEqual([{ id: 1 }]);
  const ids = await Promise.all(
    [one, two].map((session) => first(session, "INSERT INTO app.here (m) VALUES ('good') RETURNING id")),
  );
  expect(new Set([1, 2, ...ids]).size).toBe(4);
  expect(await first(two, "INSERT INTO app.there (v) VALUES ('new') RETURNING id")).toBeGreaterThan(1);
  await two.query("INSERT INTO app.mirrored VALUES (2, 'new'); INSERT INTO app.linked VALUES (1)");
  await expect(two.query('INSERT INTO app.linked VALUES (99)')).rejects.toThrow('foreign key');
});

test('a compute node that is added later gets the same state, also after an interruption', async () => {
  const three = await startSecondComputeNode(dst, 13, 15_624, simpleTextSearch);
  const superuser = await three.session();
  // The wait gives up on an entry that has failed three times, so each kill needs another position.
  const killedAt = new Set();
  for (; killedAt.size < 3 && (await first(superuser, followed)) !== true; await sleep(5)) {
    const position = await first(superuser, 'SELECT applied::text FROM kluster.ddl_position()');
    if (killedAt.has(position)) continue;
    const { rowCount } = await superuser.query(
      "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'kluster applier'",
    );
    if (rowCount !== 0) killedAt.add(position);
  }
  await arrived(three.address, upTo);
  for (const node of [three, ...nodes]) {
    const session = await node.session({ user: 'visitor', password: 'Visitor-1' });
    expect((await session.query('SELECT * FROM app.here WHERE id <= 2 ORDER BY id')).rows).toEqual([
      { id: 1, m: 'good', v: 'filled' },
      { id: 2, m: 'bad', v: 'filled' },
    ]);
  }
  const second = await three.session({ database: 'second' });
  expect(await first(second, 'SHOW kluster.default_shard')).toBe('3');
  const named =
    "SELECT array(SELECT reloptions[1] FROM pg_class WHERE relname IN ('later', 'spread') ORDER BY relname)";
  expect(await first(superuser, named)).toEqual(['shard=3', 'shard=2']);
});

test('a cluster with definitions of its own is refused', async () => {
  const cluster = { id: dstId, name: dstName, shards: shardNumbers };
  await expect(
    adoptDefinitions(catalog, cluster, { ...definitions, log: definitions.log.slice(1) }, signal),
  ).rejects.toThrow('is not empty');
});
