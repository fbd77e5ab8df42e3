import { chown, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { engineUser } from '../../src/base/engines/installation/installation.ts';
import { startPostgresIn } from '../../test/support/postgres-process.ts';
import { loginAt } from '../support/application.ts';
import { BenchInstallation } from '../support/installation.ts';
import { withWorkspace } from '../support/workspace.ts';
import { Subject, type Login } from './subject.ts';

const network = '127.0.64';
export const addresses = { manager: `${network}.1`, machines: [`${network}.11`] };
const plainPort = 15_975;
export const shardCount = 2;
/** Of each shard. Its part of TPC-H at scale 1 fits. */
const cacheMegabytes = 2048;
const local = { database: 'postgres', sslmode: 'disable' } as const;

export const names = { postgres: 'PostgreSQL', peer: 'peer', kluster: 'Kluster' } as const;

export interface Servers {
  readonly directory: string;
  readonly installation: BenchInstallation;
  readonly postgres: Subject;
  readonly peer: Subject | undefined;
  readonly kluster: Subject;
  /** In the order of the columns. */
  readonly all: readonly Subject[];
}

/** Shards without replicas. `megabytes`: the cache of each shard. */
export async function createCluster(
  installation: BenchInstallation,
  name: string,
  shards: number,
  { megabytes, computeNodes = 1 }: { readonly megabytes: number; readonly computeNodes?: number },
): Promise<Subject> {
  const { job } = await installation.run('create_cluster', {
    ha_mode: 'no_rep',
    shards: String(shards),
    nodes: '1',
    comps: String(computeNodes),
    innodb_size: String(megabytes),
  });
  const id = String(Number(job.attachment?.['cluster_id']));
  const { host, ...account } = loginAt(await installation.urlOf('--cluster', id));
  const { comps } = await installation.client.cluster(id);
  const otherPorts = comps.map(({ port }) => port).filter((port) => port !== account.port);
  return Subject.at(name, { hostaddr: host, ...account, ...local, otherPorts });
}

/** Starts a cluster and a PostgreSQL with as much cache. Afterwards, also after an interruption, the peer is as before. */
export async function withServers<T>(
  peerLogin: Login | undefined,
  work: (servers: Servers) => Promise<T>,
  computeNodes = 2,
): Promise<T> {
  const peer = peerLogin && (await Subject.at(names.peer, peerLogin));
  const measure = async (directory: string): Promise<T> => {
    const installation = await BenchInstallation.start(directory, addresses);
    const kluster = await createCluster(installation, names.kluster, shardCount, {
      megabytes: cacheMegabytes,
      computeNodes,
    });
    const [home, { uid, gid }] = [join(directory, 'plain'), await engineUser()];
    await mkdir(home);
    await chown(home, uid, gid);
    const cache = `shared_buffers=${String(shardCount * cacheMegabytes)}MB`;
    const plain = await startPostgresIn(
      home,
      { hostaddr: '127.0.0.1', port: plainPort },
      { parameters: ['fsync=on', cache, 'max_wal_size=4GB'] },
    );
    try {
      const postgres = await Subject.at(names.postgres, { ...plain.address, ...local });
      const all = [postgres, ...(peer === undefined ? [] : [peer]), kluster];
      return await work({ directory, installation, postgres, peer, kluster, all });
    } finally {
      // A killed server would leave its shared memory behind.
      await plain.stop();
    }
  };
  return withWorkspace(addresses.machines, measure, async () => peer?.dropSchemas());
}
