import { Catalog } from '../../../src/control/catalog/catalog.ts';
import { clusterScope, type Credential } from '../../../src/control/catalog/trust/credentials.ts';
import { MetadataDatabase, metadataDatabaseName } from '../../../src/control/catalog/database/database.ts';
import type { AccountPurpose } from '../../../src/base/core/agent-protocol.ts';
import { clusterId } from '../../../src/base/core/ids.ts';
import type { ComputeNode, HostPort, StorageNode } from '../../../src/base/core/model.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import type { SqlAddress, SqlParameter, SqlRow, SqlSession } from '../../../src/base/engines/sql.ts';
import type { Home } from '../../../src/control/manager/home.ts';
import type { SideKeys } from '../../../src/control/catalog/pairs/sides.ts';
import type { Side } from '../../../src/base/core/pairs/side.ts';
import { catalogKey, readMetadataCredentials } from '../../../src/control/manager/secrets.ts';

export interface ProbedShard {
  readonly id: number;
  readonly name: string;
  readonly primary: StorageNode;
  readonly replicas: readonly StorageNode[];
}

/** The records of a cluster in the catalog at one moment. */
export interface ProbedCluster {
  readonly id: number;
  readonly name: string;
  readonly shards: readonly ProbedShard[];
  readonly comps: readonly ComputeNode[];
}

type Purpose = AccountPurpose | 'compute_superuser' | 'application';

const patienceMs = 30_000;
const patience = (): AbortSignal => AbortSignal.timeout(patienceMs);

/**
 * Reads the metadata database and the engines of an installation directly, with the accounts from the
 * catalog.
 */
export class CatalogProbe {
  readonly #catalog: Catalog;

  private constructor(catalog: Catalog) {
    this.#catalog = catalog;
  }

  static async open(home: Home): Promise<CatalogProbe> {
    const credentials = await readMetadataCredentials(home);
    const [node] = credentials?.nodes ?? [];
    if (credentials === undefined || node === undefined) throw new Error('there is no metadata server');
    const { user, password } = credentials;
    const database = MetadataDatabase.open({ ...node, user, password, database: metadataDatabaseName });
    return new CatalogProbe(new Catalog(database, await catalogKey(home)));
  }

  async close(): Promise<void> {
    await this.#catalog.database.close();
  }

  rows(text: string, parameters: readonly SqlParameter[] = []): Promise<readonly SqlRow[]> {
    return this.#catalog.database.read((sql) => sql.rows(text, [...parameters], (row) => row));
  }

  side(cluster: number): Promise<Side | undefined> {
    return this.#catalog.database.read((sql) => this.#catalog.sides.find(sql, cluster));
  }

  async topology({ id }: ComputeNode): Promise<object> {
    return (await this.#catalog.database.read((sql) => this.#catalog.topologies.wanted(sql, id))).topology;
  }

  pairKeys(cluster: number): Promise<SideKeys> {
    return this.#catalog.database.read((sql) => this.#catalog.sides.keys(sql, clusterId(cluster)));
  }

  /** For rows that compute nodes write. */
  async change(text: string, parameters: readonly SqlParameter[] = []): Promise<void> {
    await this.#catalog.database.administer((session) => session.execute(text, parameters));
  }

  onMetadata<T>(run: (session: SqlSession) => Promise<T>): Promise<T> {
    return this.#catalog.database.administer(run);
  }

  /** Runs `work`. Meanwhile the manager can read these storage nodes in the catalog, but cannot make one the primary. */
  async withoutPromotion<T>(nodes: readonly number[], work: () => Promise<T>): Promise<T> {
    return this.#catalog.database.read(async (sql) => {
      for (const id of nodes)
        await sql.rows('SELECT id FROM shard_nodes WHERE id = ? FOR SHARE', [id], (row) => row);
      return work();
    });
  }

  async cluster(id: number): Promise<ProbedCluster> {
    const catalog = this.#catalog;
    return catalog.database.read(async (sql) => {
      const cluster = await catalog.clusters.find(sql, clusterId(id));
      if (cluster === undefined) throw new Error(`the catalog has no cluster ${String(id)}`);
      const nodes = await catalog.storageNodes.list(sql, { clusterId: cluster.id });
      const shards = await catalog.shards.list(sql, cluster.id);
      return {
        id,
        name: cluster.name,
        shards: shards.map((shard) => ({ id: shard.id, name: shard.name, ...roles(nodes, shard.id) })),
        comps: await catalog.computeNodes.list(sql, { clusterId: cluster.id }),
      };
    });
  }

  async account(cluster: number, purpose: Purpose): Promise<Credential> {
    const scope = clusterScope(clusterId(cluster));
    const account = (await this.#catalog.credentials.read(scope, patience())).get(purpose);
    if (account === undefined) throw new Error(`the cluster has no ${purpose} account`);
    return account;
  }

  /** Uses the manager's account. */
  async onStorage<T>(node: StorageNode, run: (session: SqlSession) => Promise<T>): Promise<T> {
    return withMysql(addressOf(node, await this.account(node.clusterId, 'management')), patience(), run);
  }

  /** The only row of a result. */
  storageRow(node: StorageNode, text: string): Promise<SqlRow> {
    return this.onStorage(node, async (session) => only(await session.query(text), text));
  }

  /** Uses the application's account by default. */
  async onCompute<T>(
    node: ComputeNode,
    run: (session: SqlSession) => Promise<T>,
    purpose: 'application' | 'compute_superuser' = 'application',
  ): Promise<T> {
    const account = await this.account(node.clusterId, purpose);
    return withPostgres({ ...addressOf(node, account), database: 'postgres' }, patience(), run);
  }
}

function addressOf({ hostaddr, port }: HostPort, account: Credential): SqlAddress {
  return { hostaddr, port, ...account, connectTimeoutMs: patienceMs, statementTimeoutMs: patienceMs };
}

function roles(nodes: readonly StorageNode[], shard: number): Pick<ProbedShard, 'primary' | 'replicas'> {
  const own = nodes.filter((node) => node.shardId === shard);
  const [primary, second] = own.filter((node) => node.memberState === 'source');
  if (primary === undefined || second !== undefined) {
    throw new Error(`shard ${String(shard)} has not exactly one recorded primary`);
  }
  return { primary, replicas: own.filter((node) => node !== primary) };
}

function only(rows: readonly SqlRow[], text: string): SqlRow {
  const [row, second] = rows;
  if (row === undefined || second !== undefined)
    throw new Error(`${String(rows.length)} rows instead of one: ${text}`);
  return row;
}

/** Repeats `check` until it succeeds; throws its last error after `milliseconds`. */
export async function eventually<T>(check: () => Promise<T>, milliseconds = 30_000): Promise<T> {
  const deadline = Date.now() + milliseconds;
  for (;;) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}
