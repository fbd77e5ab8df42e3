import { copyFile, mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { pino } from 'pino';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { Catalog } from '../../../src/control/catalog/catalog.ts';
import { metadataPurpose } from '../../../src/control/catalog/compute-access.ts';
import { tablesOnTheMove } from '../../../src/control/catalog/moves/moving-tables.ts';
import { clusterScope } from '../../../src/control/catalog/trust/credentials.ts';
import type { MetadataDatabase } from '../../../src/control/catalog/database/database.ts';
import { migrate } from '../../../src/control/catalog/database/migrate.ts';
import { defaultMigrationsDirectory } from '../../../src/control/catalog/database/migration-files.ts';
import { giveMissingAccess } from '../../../src/control/catalog/missing-access.ts';
import { endMoveRequest, openMoveRequests } from '../../../src/features/moves/catalog/move-requests.ts';
import { recordMove, setMoveStage } from '../../../src/features/moves/catalog/table-moves.ts';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import { clusterId, jobId, shardId } from '../../../src/base/core/ids.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { quoteIdentifier } from '../../../src/base/engines/mysql/session/quote.ts';
import type { SqlRow, SqlSession } from '../../../src/base/engines/sql.ts';
import { startRequestedMoves } from '../../../src/features/moves/manager/requested-moves.ts';
import { Resources } from '../../../src/base/system/resources.ts';
import { makeCluster, newMachine, type MadeCluster } from '../../support/catalog/catalog-fixtures.ts';
import { startMetadataServer, type MetadataServer } from '../../support/metadata-server.ts';
import { scratchDirectory } from '../../support/scratch.ts';
import { limitComputeAccounts } from '../../../src/control/catalog/account-limits.ts';

/**
 * The rights of the compute nodes' accounts in the metadata database, in an installation created by an
 * earlier version.
 */

const host = '10.0.0.1';
const signal = (): AbortSignal => AbortSignal.timeout(30_000);

/** Tables that the first compute node created before they became part of the schema. */
const earlierTables = [
  `CREATE TABLE kluster_ddl_intents (id bigint unsigned NOT NULL AUTO_INCREMENT PRIMARY KEY, cluster_id int unsigned NOT NULL,
     comp_id int unsigned NOT NULL, token bigint unsigned NOT NULL, shard_id int unsigned NOT NULL, take_back mediumtext NULL,
     guard_database varchar(64) NULL, guard_table varchar(64) NULL, mark varchar(128) NULL, at_commit mediumtext NULL,
     when_made timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP, KEY cluster_id (cluster_id))`,
  `CREATE TABLE kluster_ddl_progress (cluster_id int unsigned NOT NULL, comp_id int unsigned NOT NULL,
     op_id bigint unsigned NOT NULL, seen timestamp(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3), PRIMARY KEY (cluster_id, comp_id))`,
  `CREATE TABLE kluster_shared_sequences (cluster_id int unsigned NOT NULL, id varchar(255) NOT NULL, next_value bigint NOT NULL,
     exhausted tinyint NOT NULL DEFAULT 0, PRIMARY KEY (cluster_id, id)) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin`,
];
/** Existed in no earlier version, but the grants of this version name them. */
const laterTables = [
  'kluster_lockers',
  'kluster_lock_answers',
  'kluster_members',
  'kluster_leases',
  'kluster_turns',
  'kluster_advisory_locks',
  'kluster_notifications',
  'kluster_waits',
  'kluster_questions',
  'kluster_moving_tables',
  'kluster_move_requests',
  'kluster_table_changes',
  'kluster_table_counts',
  'kluster_statistics',
  'kluster_ro_weights',
  'kluster_statement_texts',
  'kluster_statement_examples',
  'kluster_statement_slices',
  'kluster_followed_moves',
  'kluster_closure',
  'kluster_ddl_snapshots',
];
const laterProcedures = ['kluster_set_ro_weights', 'kluster_wake_manager'];
const laterColumns = `token cluster_id source_shard target_shard table_name user_name
  comp_id pid db_name mailbox state phase rows_done rows_total started_at seen_at`.split(/\s+/u);
const tables = ['kluster_ddl_intents', 'kluster_ddl_progress', 'kluster_shared_sequences'] as const;

let server: MetadataServer;
let database: MetadataDatabase;
let catalog: Catalog;
let own: number;
let neighbour: number;

/** An earlier schema without separate rows for compute nodes, with two clusters that have run DDL. */
beforeAll(async () => {
  server = await startMetadataServer();
  database = await server.emptyDatabase();
  const earlier = join(await scratchDirectory(), 'migrations');
  await mkdir(earlier);
  for (const file of await readdir(defaultMigrationsDirectory()))
    if (file < '0010') await copyFile(join(defaultMigrationsDirectory(), file), join(earlier, file));
  await migrate(database, { directory: earlier });
  await database.beginTerm('test');
  catalog = new Catalog(database, 'k'.repeat(43));
  for (const machineType of ['storage', 'computer'] as const)
    await database.write((sql) => catalog.machines.insert(sql, newMachine({ hostaddr: host, machineType })));
  await database.define(async (session) => {
    for (const statement of earlierTables) await session.query(statement);
    const columns = laterColumns.map((name) => `${name} int`).join(', ');
    for (const table of laterTables) await session.query(`CREATE TABLE ${table} (${columns})`);
    // This version reads it with each cluster.
    await session.query(
      'CREATE TABLE kluster_closed_clusters (cluster_id int, refuses text, reason text, hint text)',
    );
    for (const name of laterProcedures) await session.query(`CREATE PROCEDURE ${name}() DO 1`);
  });
  const made: MadeCluster[] = [];
  for (const name of ['own', 'neighbour'])
    made.push(await makeCluster(catalog, { host, haMode: 'rbr', name }));
  [own = 0, neighbour = 0] = made.map(({ id }) => Number(id));
  await giveMissingAccess(catalog, signal());
  await database.define(async (session) => {
    for (const { id } of made) {
      for (const table of tables)
        await session.query(
          `GRANT CREATE, SELECT, INSERT, UPDATE, DELETE ON ${table} TO 'kluster_compute_${String(id)}'@'%'`,
        );
      await session.query(
        `INSERT INTO kluster_ddl_intents (cluster_id, comp_id, token, shard_id) VALUES (${String(id)}, 1, 5, 1)`,
      );
      await session.query(
        `INSERT INTO kluster_ddl_progress (cluster_id, comp_id, op_id) VALUES (${String(id)}, 1, 5)`,
      );
      await session.query(
        `INSERT INTO kluster_shared_sequences (cluster_id, id, next_value) VALUES (${String(id)}, 's', 5)`,
      );
    }
  });
  await database.define(async (session) => {
    await session.query(`DROP TABLE kluster_closed_clusters, ${laterTables.join(', ')}`);
    for (const name of laterProcedures) await session.query(`DROP PROCEDURE ${name}`);
  });
  await migrate(database);
  await database.define(async (session) => {
    // MySQL keeps the grants of the dropped tables, which an earlier version would not have given.
    for (const { id } of made)
      await session.query(`REVOKE ALL ON kluster_closure FROM 'kluster_compute_${String(id)}'@'%'`);
  });
  await giveMissingAccess(catalog, signal());
});
afterAll(() => server?.stop());

async function as<T>(cluster: number, run: (session: SqlSession) => Promise<T>): Promise<T> {
  const clusters = await database.read((sql) => catalog.clusters.list(sql));
  const found = clusters.find(({ id }) => Number(id) === cluster);
  if (found === undefined) throw new Error('no such cluster');
  const account = (await catalog.credentials.read(clusterScope(found.id))).get(metadataPurpose);
  if (account === undefined) throw new Error('no account');
  const { hostaddr, port } = server;
  return withMysql({ hostaddr, port, database: database.name, ...account }, signal(), run);
}

/** All rows about a cluster. */
const rowsOf = (cluster: number): Promise<readonly (readonly SqlRow[])[]> =>
  database.administer(async (session) => {
    const rows = [];
    for (const table of tables)
      rows.push(
        await session.rows(
          `SELECT * FROM ${quoteIdentifier(table.replace('kluster_', 'kluster_all_'))} WHERE cluster_id = ?`,
          [cluster],
        ),
      );
    return rows;
  });

it('a compute node sees the rows of its own cluster, and changes no others', async () => {
  const before = await rowsOf(neighbour);
  expect(before.map((rows) => rows.length)).toEqual([1, 1, 1]);
  const [mine, theirs] = [String(own), String(neighbour)];
  const victim = String(before[0]?.[0]?.['id']);
  const progress = 'kluster_ddl_progress (cluster_id, comp_id, op_id)';
  const sequence = 'kluster_shared_sequences (cluster_id, id, next_value)';
  await as(own, async (session) => {
    for (const table of tables) {
      const rows = await session.query(`SELECT cluster_id FROM ${table}`);
      expect(
        rows.map((row) => Number(row['cluster_id'])),
        table,
      ).toEqual([own]);
    }
    const open: string[] = [];
    for (const statement of [
      ...tables.map((table) => `SELECT * FROM ${table.replace('kluster_', 'kluster_all_')}`),
      ...tables.map((table) => `DROP VIEW ${table}`),
      `INSERT INTO kluster_ddl_intents (cluster_id, comp_id, token, shard_id) VALUES (${theirs}, 1, 6, 1)`,
      `INSERT INTO kluster_ddl_intents (id, cluster_id, comp_id, token, shard_id) VALUES (18446744073709551614, ${mine}, 1, 6, 1)`,
      `REPLACE INTO kluster_ddl_intents (id, cluster_id, comp_id, token, shard_id) VALUES (${victim}, ${mine}, 1, 6, 1)`,
      `UPDATE kluster_ddl_intents SET id = 18446744073709551614`,
      `UPDATE kluster_ddl_intents SET cluster_id = ${theirs}`,
      `INSERT INTO ${progress} VALUES (${theirs}, 1, 0)`,
      `INSERT INTO ${progress} VALUES (${theirs}, 1, 0) ON DUPLICATE KEY UPDATE cluster_id = ${mine}, comp_id = 9`,
      `INSERT INTO ${progress} SELECT ${theirs}, 1, 0 ON DUPLICATE KEY UPDATE op_id = 0`,
      `REPLACE INTO ${sequence} VALUES (${theirs}, 's', 1)`,
      `UPDATE kluster_shared_sequences SET cluster_id = ${theirs}, id = 'new'`,
      `UPDATE kluster_shared_sequences JOIN kluster_ddl_progress USING (cluster_id) SET kluster_shared_sequences.cluster_id = ${theirs}`,
    ])
      await session.query(statement).then(
        () => open.push(statement),
        (error: unknown) => expect(String(error), statement).toMatch(/denied|CHECK OPTION|not in the view/u),
      );
    expect(open).toEqual([]);
    await session.query(`REPLACE INTO ${sequence} VALUES (${mine}, 't', 1)`);
    await session.query(`INSERT IGNORE INTO ${sequence} VALUES (${theirs}, 't', 1)`);
    await session.query(`UPDATE kluster_shared_sequences SET next_value = 1 WHERE cluster_id = ${theirs}`);
    for (const table of tables) await session.query(`DELETE FROM ${table}`);
  });
  expect(await rowsOf(own)).toEqual([[], [], []]);
  expect(await rowsOf(neighbour)).toEqual(before);
});

it('a compute node sets the weights of its own nodes only, and so changes the topology', async () => {
  const stateOf = (cluster: number) =>
    database.read((sql) =>
      sql.rows(
        `SELECT DISTINCT ro_weight, generation FROM shard_nodes JOIN kluster_topology ON cluster_id = db_cluster_id
          WHERE cluster_id = ?`,
        [cluster],
        (row) => ({ weight: Number(row['ro_weight']), generation: Number(row['generation']) }),
      ),
    );
  const nodes = await database.read((sql) => catalog.storageNodes.list(sql));
  const weights = JSON.stringify(Object.fromEntries(nodes.map(({ id }) => [id, -1])));
  const [[mine], theirs] = [await stateOf(own), await stateOf(neighbour)];
  await as(own, (session) => session.query(`CALL kluster_set_ro_weights('${weights}')`));
  expect(await stateOf(own)).toEqual([{ weight: -1, generation: (mine?.generation ?? 0) + 1 }]);
  expect(await stateOf(neighbour)).toEqual(theirs);
});

it('the operations of compute nodes of all versions work', async () => {
  const cluster = String(own);
  await as(own, async (session) => {
    await session.query(
      `INSERT INTO kluster_ddl_intents (cluster_id, comp_id, token, shard_id, take_back, guard_database, guard_table, mark, at_commit)
       VALUES (${cluster}, 1, 7, 1, 'x', NULL, NULL, NULL, NULL)`,
    );
    const [made] = await session.query('SELECT LAST_INSERT_ID() AS id');
    const [found] = await session.query(`SELECT id FROM kluster_ddl_intents WHERE cluster_id = ${cluster}`);
    expect(found).toEqual(made);
    const id = String(made?.['id']);
    await session.query(`UPDATE kluster_ddl_intents SET at_commit = 'y' WHERE id = ${id}`);
    await session.query(`DELETE FROM kluster_ddl_intents WHERE id = ${id}`);
    for (const applied of ['7', '8'])
      await session.query(
        `INSERT INTO kluster_ddl_progress (cluster_id, comp_id, op_id, seen) VALUES (${cluster}, 1, ${applied}, CURRENT_TIMESTAMP(3))
         ON DUPLICATE KEY UPDATE op_id = VALUES(op_id), seen = VALUES(seen)`,
      );
    for (const verb of ['INSERT IGNORE', 'REPLACE', 'INSERT IGNORE'])
      await session.query(
        `${verb} INTO kluster_shared_sequences (cluster_id, id, next_value, exhausted) VALUES (${cluster}, 's', 1, 0)`,
      );
  });
  const [intents, progress, sequences] = await rowsOf(own);
  expect(intents).toEqual([]);
  expect(progress).toMatchObject([{ comp_id: 1, op_id: 8 }]);
  expect(sequences).toMatchObject([{ id: 's', next_value: 1 }]);
});

it('a compute node sees the tables of its own cluster that jobs are moving', async () => {
  const moving = () =>
    as(own, (session) => session.rows('SELECT * FROM kluster_moving_tables ORDER BY job_id'));
  const decided = (clusterId: number, table: string) => ({
    clusterId,
    tables: [{ database: 'd_$$_s', table }],
  });
  const jobs = [
    [1, 'expand_cluster', 'forward', decided(own, 'one')],
    [2, 'split_shard', 'undoing', { clusterId: own, mirrors: [], move: decided(own, 'Two') }],
    [3, 'move_back', 'forward', decided(neighbour, 'theirs')],
    [4, 'expand_cluster', 'ended', decided(own, 'moved')],
    [5, 'expand_cluster', 'queued', null],
  ] as const;
  await database.write(async (sql) => {
    for (const [id, type, phase, prepared] of jobs)
      await sql.execute(
        `INSERT INTO kluster_jobs (job_id, job_type, phase, user_name, locks, sealed_paras, paras, prepared, notes, submitted_at)
         VALUES (?, ?, ?, 'test', '[]', '', '{}', ?, '[]', UTC_TIMESTAMP(3))`,
        [id, type, phase, prepared === null ? null : JSON.stringify(prepared)],
      );
  });
  // Accounts of earlier versions get the privilege when a manager starts.
  await database.define(async (session) => {
    for (const table of laterTables)
      await session.query(`REVOKE ALL ON ${table} FROM 'kluster_compute_${String(own)}'@'%'`);
  });
  await giveMissingAccess(catalog, signal());
  const [one, two] = [
    { job_id: 1, table_database: 'd_$$_s', table_name: 'one' },
    { job_id: 2, table_database: 'd_$$_s', table_name: 'Two' },
  ];
  expect(await moving()).toEqual([one, two]);
  const move = {
    job: jobId(1),
    tables: ['d.s.one'],
    source: shardId(1),
    target: shardId(2),
    way: 'physical',
  } as const;
  await database.write((sql) => recordMove(sql, move));
  expect(await moving()).toEqual([one, two]);
  const known = () => database.read((sql) => tablesOnTheMove(sql, clusterId(neighbour)));
  expect(await known()).toEqual([{ job: jobId(3), database: 'd_$$_s', table: 'theirs' }]);
  await database.write((sql) => setMoveStage(sql, move.job, 'rerouted'));
  expect(await moving()).toEqual([two]);
  await as(own, async (session) => {
    const found = await session.rows("SELECT job_id FROM kluster_moving_tables WHERE table_name = 'two'");
    expect(found).toEqual([]);
    await expect(session.query('SELECT * FROM kluster_jobs')).rejects.toThrow('denied');
  });
});

it('a compute node asks for moves in its own cluster only, and reads how they end', async () => {
  const ask = (cluster: number, token: number) =>
    as(own, (session) =>
      session.query(
        `INSERT IGNORE INTO kluster_move_requests (token, cluster_id, source_shard, target_shard, table_name, user_name)
         VALUES (${String(token)}, ${String(cluster)}, 1, 2, 'd.s.t', 'u')`,
      ),
    );
  await ask(own, 1);
  await ask(own, 1);
  await ask(neighbour, 2);
  const [request, ...others] = await database.read(openMoveRequests);
  expect(others).toEqual([]);
  expect(request).toMatchObject({ token: '1', cluster: own, table: 'd.s.t', job: null, isOld: false });
  await database.write((sql) =>
    sql.execute('UPDATE kluster_all_move_requests SET asked_at = asked_at - INTERVAL 1 MINUTE', []),
  );
  expect(await database.read(openMoveRequests)).toMatchObject([{ isOld: true }]);
  await database.write((sql) => endMoveRequest(sql, { token: '1' }, 'no room'));
  expect(await database.read(openMoveRequests)).toEqual([]);
  await as(own, async (session) => {
    const states = await session.rows('SELECT state, message FROM kluster_move_requests');
    expect(states).toEqual([{ state: 'failed', message: 'no room' }]);
    await expect(session.query("UPDATE kluster_move_requests SET state = 'done'")).rejects.toThrow('denied');
  });
});

it('a requested move that cannot begin delays no others, and the compute node learns why', async () => {
  const request = 'kluster_all_move_requests';
  for (const token of [11, 12])
    await database.write((sql) =>
      sql.execute(
        `INSERT INTO ${request} (token, cluster_id, source_shard, target_shard, table_name, user_name) VALUES (?, ?, 1, 2, 'd.s.t', 'u')`,
        [token, own],
      ),
    );
  const submit = ({ idempotencyKey = '' }) =>
    Promise.reject(
      idempotencyKey.endsWith('11')
        ? new KlusterError('agent_unreachable', 'no route')
        : new KlusterError('invalid_parameters', 'no such table'),
    );
  const resources = new Resources();
  onTestFinished(() => resources.release());
  startRequestedMoves({ catalog, jobs: { submit }, logger: pino({ level: 'silent' }) }, resources);
  const failed = (token: number, message: string) =>
    expect
      .poll(
        () =>
          database.read((sql) =>
            sql.rows(`SELECT state, message FROM ${request} WHERE token = ?`, [token], (row) => row),
          ),
        { timeout: 20_000 },
      )
      .toEqual([{ state: 'failed', message }]);
  await failed(12, 'no such table');
  await database.write((sql) =>
    sql.execute(`UPDATE ${request} SET asked_at = asked_at - INTERVAL 1 MINUTE WHERE token = 11`),
  );
  await failed(11, 'no route');
});

it('the limit of a cluster follows its sessions, once no compute node has an earlier version', async () => {
  const limitAfter = async (change: string): Promise<unknown> => {
    await database.administer((session) => session.query(change));
    await limitComputeAccounts(database, 1000, signal());
    const [row] = await database.administer((session) =>
      session.rows('SELECT max_user_connections FROM mysql.user WHERE User = ?', [
        `kluster_compute_${String(own)}`,
      ]),
    );
    return Number(row?.['max_user_connections']);
  };
  await limitAfter('SET GLOBAL max_connections = 400');
  await limitAfter(
    `REPLACE INTO kluster_all_ddl_progress (cluster_id, comp_id, op_id) VALUES (${String(own)}, 1, 5)`,
  );
  expect(await limitAfter('UPDATE comp_nodes SET max_conns = 20')).toBe(0);
  expect(await limitAfter("UPDATE kluster_all_ddl_progress SET extension_version = '1.9'")).toBe(140);
  expect(await limitAfter('UPDATE comp_nodes SET max_conns = 1000')).toBe(150);
});
