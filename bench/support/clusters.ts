import type { Client } from 'pg';
import { connectTo } from './application.ts';
import type { BenchInstallation } from './installation.ts';

const application = { computer_user: 'shop', computer_password: 'An0ther-Secret' };

/** A cluster without replicas. Returns its id. */
export async function createPlainCluster(
  installation: BenchInstallation,
  paras: Readonly<Record<string, string | string[]>>,
): Promise<string> {
  const { job } = await installation.run('create_cluster', {
    ha_mode: 'no_rep',
    nodes: '1',
    ...application,
    ...paras,
  });
  const id = job.attachment?.['cluster_id'];
  if (typeof id !== 'string') throw new Error('create_cluster did not tell the id of the cluster');
  return id;
}

/** Runs `work` with sessions of such a cluster, which take turns over its compute nodes. */
export async function withSessions<T>(
  installation: BenchInstallation,
  { cluster, count }: { readonly cluster: string; readonly count: number },
  work: (sessions: readonly Client[]) => Promise<T>,
): Promise<T> {
  const { comps } = await installation.client.cluster(cluster);
  const login = `${application.computer_user}:${application.computer_password}`;
  const sessions: Client[] = [];
  try {
    for (let round = 0; round < count; round += 1)
      for (const { hostaddr, port } of comps.slice(0, count - sessions.length))
        sessions.push(await connectTo(new URL(`postgres://${login}@${hostaddr}:${String(port)}`)));
    return await work(sessions);
  } finally {
    await Promise.all(sessions.map((session) => session.end()));
  }
}
