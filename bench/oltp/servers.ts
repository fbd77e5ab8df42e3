import { join } from 'node:path';
import { identityOf, type ProcessIdentity } from '../../src/base/system/process-identity.ts';
import { connectTo } from '../support/application.ts';
import type { BenchInstallation } from '../support/installation.ts';
import { handMadeDatabase, startByHand } from './by-hand.ts';
import { Sysbench, type Tables } from './sysbench.ts';

/**
 * `compute`: the tables through the compute node. `shard`: the same tables, directly. `byHand`: three servers without Kluster.
 * `local`: ordinary tables of the compute node's PostgreSQL, which shows what PostgreSQL costs without any shard.
 */
export type Subject = 'compute' | 'shard' | 'byHand' | 'local';

export interface Servers {
  readonly sysbench: Readonly<Record<Subject, Sysbench>>;
  readonly primary: ProcessIdentity;
  readonly replicas: readonly ProcessIdentity[];
  readonly handMade: readonly ProcessIdentity[];
}

const localDatabase = 'local';

const identities = (pids: readonly (number | null | undefined)[]): readonly ProcessIdentity[] =>
  pids.map((pid) => (typeof pid === 'number' ? identityOf(pid) : null)).filter((found) => found !== null);

async function createLocalDatabase(superuser: URL): Promise<void> {
  const client = await connectTo(superuser);
  try {
    await client.query(`CREATE DATABASE ${localDatabase}`);
    await client.query(`ALTER DATABASE ${localDatabase} SET kluster.local_ddl = on`);
  } finally {
    await client.end();
  }
}

/** Starts all subjects, and fills their tables. */
export async function startServers(
  installation: BenchInstallation,
  { directory, hostaddr }: { readonly directory: string; readonly hostaddr: string },
  tables: Tables,
): Promise<Servers> {
  await installation.run('create_cluster', { ha_mode: 'rbr', shards: '1', nodes: '3', comps: '1' });
  const { clusters } = await installation.client.status();
  const nodes = clusters[0]?.shards[0]?.nodes ?? [];
  const processesOf = (role: string) =>
    identities(nodes.filter((node) => node.role === role).map(({ pid }) => pid));
  const [primary] = processesOf('source');
  if (primary === undefined) throw new Error('the cluster has no primary that runs');
  const superuser = await installation.urlOf();
  await createLocalDatabase(superuser);
  const byHand = await startByHand(join(directory, 'hand'), hostaddr);
  const at = (name: Subject, url: URL, database: string) =>
    Sysbench.at(join(directory, name), url, database, tables);
  const sysbench = {
    compute: await at('compute', await installation.urlOf('--application'), 'postgres'),
    shard: await at('shard', await installation.urlOf('--shard'), 'postgres_$$_public'),
    byHand: await at('byHand', byHand.url, handMadeDatabase),
    local: await at('local', superuser, localDatabase),
  };
  for (const subject of [sysbench.compute, sysbench.byHand, sysbench.local]) await subject.prepare();
  const handMade = identities(byHand.servers.map(({ pid }) => pid));
  return { sysbench, primary, replicas: processesOf('replica'), handMade };
}
