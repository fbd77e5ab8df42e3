import type { BenchInstallation } from './installation.ts';

/** Each storage node of each cluster can use only this number of cores; 0 lifts the limit. */
export async function limitStorageNodes(installation: BenchInstallation, cores: number): Promise<void> {
  const { clusters } = await installation.client.status();
  for (const { hostaddr, port } of clusters.flatMap(({ shards }) => shards.flatMap(({ nodes }) => nodes)))
    await installation.run('update_instance_cgroup', {
      ip: hostaddr,
      port: String(port),
      type: 'mysql',
      cpu_cores: String(cores),
    });
}

/**
 * Runs `work` with this limit, so that a machine with few cores behaves like many slow ones. Afterwards the clusters are deleted,
 * because only that removes their cgroups.
 */
export async function withLimitedStorageNodes<T>(
  installation: BenchInstallation,
  cores: number,
  work: () => Promise<T>,
): Promise<T> {
  await limitStorageNodes(installation, cores);
  try {
    return await work();
  } finally {
    await limitStorageNodes(installation, 0);
    for (const { cluster_id: id } of (await installation.client.status()).clusters)
      await installation.run('delete_cluster', { cluster_id: String(id) });
  }
}
