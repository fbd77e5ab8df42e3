import { chown, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { engineUser } from '../../src/base/engines/installation/installation.ts';
import { withMysql } from '../../src/base/engines/mysql/session/connection.ts';
import type { SqlAddress } from '../../src/base/engines/sql.ts';
import { startComputeEngines } from '../../test/support/compute-engines.ts';
import { startPostgresIn } from '../../test/support/postgres-process.ts';
import { BenchInstallation } from '../support/installation.ts';

const network = '127.0.69';
export const addresses = { manager: `${network}.1`, machines: [`${network}.11`] };
const ports = { plain: 26_810, bare: 26_811 };
const cacheMegabytes = 1024;

/** The URLs are those of superusers. */
export interface Servers {
  readonly kluster: URL;
  readonly postgres: URL;
  stop(): Promise<void>;
}

type Server = Pick<Servers, 'stop'> & { readonly url: URL };

const urlOf = ({ user, password, hostaddr, port }: SqlAddress): URL =>
  new URL(`postgres://${user}:${encodeURIComponent(password)}@${hostaddr}:${String(port)}`);

async function startCluster(directory: string): Promise<Server> {
  const installation = await BenchInstallation.start(directory, addresses);
  await installation.run('create_cluster', {
    ha_mode: 'no_rep',
    shards: '1',
    nodes: '1',
    comps: '2',
    innodb_size: String(cacheMegabytes),
  });
  // The workspace ends its processes.
  return { url: await installation.urlOf(), stop: () => Promise.resolve() };
}

/** Agents install only the extension of `npm run setup`, so another build runs on the servers of the tests. */
async function startWithoutManager(directory: string): Promise<Server> {
  const engines = await startComputeEngines(directory, ports.bare, ['kluster.default_shard=1']);
  const [shard] = engines.shards;
  if (shard === undefined) throw new Error('no shard');
  const { hostaddr, port } = shard;
  await withMysql({ hostaddr, port, ...engines.topology.account }, AbortSignal.timeout(30_000), (session) =>
    session.query(
      `SET GLOBAL innodb_buffer_pool_size = ${String(cacheMegabytes * 2 ** 20)}, innodb_redo_log_capacity = ${String(2 ** 29)}`,
    ),
  );
  return { url: urlOf(engines.address), stop: () => engines.stop() };
}

export async function startServers(directory: string): Promise<Servers> {
  const isReal = process.env['KLUSTER_TEST_POSTGRES'] === undefined;
  const kluster = await (isReal ? startCluster(directory) : startWithoutManager(directory));
  const [home, { uid, gid }] = [join(directory, 'plain'), await engineUser()];
  await mkdir(home);
  await chown(home, uid, gid);
  const plain = await startPostgresIn(
    home,
    { hostaddr: '127.0.0.1', port: ports.plain },
    { parameters: [`fsync=${isReal ? 'on' : 'off'}`, `shared_buffers=${String(cacheMegabytes)}MB`] },
  );
  const stop = async (): Promise<void> => {
    await plain.stop();
    await kluster.stop();
  };
  return { kluster: kluster.url, postgres: urlOf(plain.address), stop };
}
