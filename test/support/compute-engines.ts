import { mkdir, chown } from 'node:fs/promises';
import { join } from 'node:path';
import { Client } from 'pg';
import { ClusterLogs, commitLogTable } from '../../src/control/catalog/logs/cluster-logs.ts';
import { ComputeAccess, newMetadataAccount } from '../../src/control/catalog/compute-access.ts';
import { clusterId, computeNodeId } from '../../src/base/core/ids.ts';
import { engineUser, findPostgres } from '../../src/base/engines/installation/installation.ts';
import { withMysql } from '../../src/base/engines/mysql/session/connection.ts';
import { recordIdentity } from '../../src/base/engines/mysql/shard-identity.ts';
import { withPostgres } from '../../src/base/engines/postgres/connection.ts';
import { applyTopology, type ComputeTopology } from '../../src/base/engines/postgres/topology.ts';
import type { SqlAddress } from '../../src/base/engines/sql.ts';
import { startMetadataServer, type MetadataServer } from './metadata-server.ts';
import { startPostgresIn, type PostgresServer, type PostgresServerSettings } from './postgres-process.ts';
import { hasStatementsLibrary } from '../../src/base/engines/installation/postgres-extension.ts';
import { librarySettings } from '../../src/base/engines/postgres/configuration.ts';
import { sanitizerEnvironment } from './sanitizer.ts';

const account = { user: 'compute', password: 'Compute-1-test' };
const clusterName = 'cluster_1_000001';
/** The account of compute nodes on the metadata server, with the same rights as in a real cluster. */
const metadataAccount = newMetadataAccount(clusterId(1));
const hostaddr = '127.0.0.1';

/** A compute node with two shards, without a manager. The topology is set directly. */
export interface ComputeEngines {
  readonly address: SqlAddress;
  readonly topology: ComputeTopology;
  readonly metadata: MetadataServer;
  readonly shards: readonly MetadataServer[];
  readonly postgres: PostgresServer;
  stop(): Promise<void>;
}

/**
 * The PostgreSQL must have the extension: `npm run setup` installs it, or KLUSTER_TEST_POSTGRES names another
 * copy.
 */
export async function postgresWithExtension() {
  const directory = process.env['KLUSTER_TEST_POSTGRES'];
  return findPostgres(directory === undefined ? {} : { directory });
}

/** `first` or `last`: the column by which compute nodes distribute every new table. */
export const distributesBy = process.env['KLUSTER_TEST_DISTRIBUTE'];

/** Settings for a PostgreSQL with the extension. */
export async function computeNodeSettings(
  parameters: readonly string[] = [],
): Promise<PostgresServerSettings> {
  const installation = await postgresWithExtension();
  const libraries = Object.entries(librarySettings(await hasStatementsLibrary(installation)));
  return {
    installation,
    isCopy: true,
    parameters: [
      ...libraries.map(([name, value]) => `${name}=${value}`),
      // Plans are compared with those of a PostgreSQL without pg_stat_statements, which shows no identifiers.
      'compute_query_id=regress',
      'enable_partitionwise_aggregate=on',
      // No manager runs.
      'kluster.rewrite_job_timeout=100ms',
      ...(distributesBy === undefined
        ? []
        : [`kluster.distribute_for_tests=${distributesBy}`, 'kluster.partitions=3']),
      ...parameters,
    ],
    environment: sanitizerEnvironment(process.env),
  };
}

/** As on compute nodes that an agent has configured. The servers of tests keep the file that initdb has written. */
export const simpleTextSearch = ['default_text_search_config=pg_catalog.simple'] as const;

export async function addAccount(server: MetadataServer): Promise<void> {
  const { port, user, password } = server.options('mysql');
  await withMysql({ hostaddr, port, user, password }, AbortSignal.timeout(30_000), async (session) => {
    await session.query(`CREATE USER '${account.user}'@'%' IDENTIFIED BY '${account.password}'`);
    await session.query(`GRANT ALL ON *.* TO '${account.user}'@'%'`);
  });
}

export async function nameShard(shard: MetadataServer, index: number): Promise<void> {
  const { port, user, password } = shard.options('mysql');
  await withMysql({ hostaddr, port, user, password }, AbortSignal.timeout(30_000), (session) =>
    recordIdentity(session, { clusterName, shardName: `shard_${String(index + 1)}` }),
  );
}

async function makeLogs(metadata: MetadataServer): Promise<string> {
  const database = await metadata.database();
  const logs = new ClusterLogs(database);
  await logs.create(clusterName);
  await logs.addComputeNode(clusterName, computeNodeId(1));
  await new ComputeAccess(database).allow(clusterName, metadataAccount);
  return metadata.currentDatabase;
}

interface Servers {
  readonly metadata: MetadataServer;
  readonly shards: readonly MetadataServer[];
  readonly postgres: PostgresServer;
}

function topologyOf({ metadata, shards, postgres }: Servers, database: string): ComputeTopology {
  return {
    generation: 1,
    cluster_id: 1,
    cluster_name: clusterName,
    comp_id: 1,
    comp_name: 'comp1',
    metadata: { host: metadata.hostaddr, port: metadata.port, ...metadataAccount, database },
    account,
    shards: shards.map((shard, index) => ({
      id: index + 1,
      name: `shard_${String(index + 1)}`,
      mirrors_only: false,
      nodes: [{ id: index + 1, host: shard.hostaddr, port: shard.port, primary: true }],
    })),
    certificates: [],
    comps: [{ id: 1, name: 'comp1', host: hostaddr, port: postgres.address.port }],
  };
}

async function addExtension({ port, user, password }: SqlAddress): Promise<void> {
  for (const database of ['template1', 'postgres']) {
    const client = new Client({ host: hostaddr, port, user, password, database });
    await client.connect();
    await client.query('CREATE EXTENSION kluster');
    await client.end();
  }
}

/** Makes a PostgreSQL with the extension a further compute node; `id` is its number in the cluster. */
export async function joinComputeNode(
  { topology, metadata }: Pick<ComputeEngines, 'topology' | 'metadata'>,
  address: SqlAddress,
  id: number,
): Promise<void> {
  await addExtension(address);
  const log = `\`${topology.metadata?.database ?? ''}\`.\`${commitLogTable(topology.cluster_name)}\``;
  await withMysql({ hostaddr, port: metadata.port, ...account }, AbortSignal.timeout(30_000), (session) =>
    session.query(`ALTER TABLE ${log} ADD PARTITION (PARTITION p${String(id)} VALUES IN (${String(id)}))`),
  );
  const name = `comp${String(id)}`;
  const comps = [...topology.comps, { id, name, host: address.hostaddr, port: address.port }];
  await withPostgres(address, AbortSignal.timeout(30_000), (session) =>
    applyTopology(session, { ...topology, comp_id: id, comp_name: name, comps }),
  );
}

type Cleanup = () => Promise<void>;

export interface ComputeOptions {
  /** The MySQL servers write binary logs. */
  readonly hasLogs?: boolean;
  /** Further variables for PostgreSQL. */
  readonly environment?: Readonly<Record<string, string>>;
}

async function start(
  directory: string,
  compute: { readonly port: number; readonly parameters: readonly string[] } & Required<ComputeOptions>,
  cleanups: Cleanup[],
): Promise<Servers> {
  const owned = async <T extends { stop(): Promise<void> }>(starting: Promise<T>): Promise<T> => {
    const started = await starting;
    cleanups.push(() => started.stop());
    return started;
  };
  const metadata = await owned(startMetadataServer({ isMigrated: true, hasLogs: compute.hasLogs }));
  const shards = [
    await owned(startMetadataServer({ hasLogs: compute.hasLogs })),
    await owned(startMetadataServer({ hasLogs: compute.hasLogs })),
  ];
  const [owner, settings] = await Promise.all([engineUser(), computeNodeSettings(compute.parameters)]);
  const home = join(directory, 'compute');
  await mkdir(home);
  await chown(home, owner.uid, owner.gid);
  const postgres = await owned(
    startPostgresIn(
      home,
      { hostaddr, port: compute.port },
      { ...settings, environment: { ...settings.environment, ...compute.environment } },
    ),
  );
  return { metadata, shards, postgres };
}

/**
 * The directory must be accessible for engines; PostgreSQL uses `port` on 127.0.0.1. The caller must stop
 * everything.
 */
export async function startComputeEngines(
  directory: string,
  port: number,
  parameters: readonly string[] = [],
  { hasLogs = false, environment = {} }: ComputeOptions = {},
): Promise<ComputeEngines> {
  const cleanups: Cleanup[] = [];
  const stop = async (): Promise<void> => {
    const failures: unknown[] = [];
    for (const cleanup of cleanups.splice(0).toReversed())
      await cleanup().catch((error: unknown) => failures.push(error));
    if (failures.length > 0) throw failures[0];
  };
  try {
    const servers = await start(directory, { port, parameters, hasLogs, environment }, cleanups);
    await Promise.all([servers.metadata, ...servers.shards].map(addAccount));
    await Promise.all(servers.shards.map(nameShard));
    const topology = topologyOf(servers, await makeLogs(servers.metadata));
    const { address } = servers.postgres;
    await addExtension(address);
    await withPostgres(address, AbortSignal.timeout(30_000), (session) => applyTopology(session, topology));
    return { address, topology, ...servers, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}
