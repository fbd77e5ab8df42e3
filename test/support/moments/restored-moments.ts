import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Random } from '../../chaos/support/random.ts';
import type { JobJson } from '../../../src/base/core/api/rest-types.ts';
import type { CatalogProbe } from '../catalog/catalog-probe.ts';
import { expectHealthy } from '../healthy.ts';
import type { TestInstallation } from '../installation.ts';
import { ownDirectory } from '../scratch.ts';
import { PastCluster } from './past-cluster.ts';

/** In ms; time between two events. */
const spellMs = 2500;
const patienceMs = 600_000;

export interface Past {
  readonly cluster: PastCluster;
  /** Directory of its backups. */
  readonly directory: string;
  /** In ms since 1970, from the first backup to the end of all changes. */
  readonly from: number;
  readonly to: number;
}

async function createCluster(
  installation: TestInstallation,
  paras: Readonly<Record<string, string>>,
): Promise<number> {
  const shape = { shards: '2', comps: '1', dbcfg: '1', max_connections: '50' };
  const job = await withRetries(installation, 'create_cluster', { ...shape, ...paras });
  return Number(job.attachment?.['cluster_id']);
}

/** Retries, because the machine is busy while data are copied. */
async function withRetries(
  installation: TestInstallation,
  jobType: string,
  paras: Readonly<Record<string, string>>,
): Promise<JobJson> {
  const job = await installation.ended(await installation.submit(jobType, paras), patienceMs);
  const { status, error } = job;
  if (status === 'done') return job;
  throw new Error(`${jobType} ${JSON.stringify(paras)} ended ${status}: ${error?.message ?? ''}`);
}

/** Runs clients on a cluster while it is backed up twice and both of its primaries are killed. */
export async function makePast(
  installation: TestInstallation,
  probe: CatalogProbe,
  { spells, haMode }: { readonly spells: number; readonly haMode: 'no_rep' | 'rbr' },
): Promise<Past> {
  const directory = join(await ownDirectory(), 'backups');
  await installation.done('create_backup_storage', { name: 'past', stype: 'LOCAL', path: directory });
  const id = await createCluster(installation, {
    ha_mode: haMode,
    nodes: haMode === 'rbr' ? '3' : '1',
  });
  const cluster = await PastCluster.create(installation, probe, id);
  cluster.start();
  try {
    await sleep(spellMs);
    await withRetries(installation, 'manual_backup_cluster', { cluster_id: String(id) });
    const from = Date.now();
    for (let spell = 0; spell < spells; spell += 1) {
      await sleep(spellMs);
      await cluster.killPrimary(spell % 2 === 0 ? 0 : 1);
      await sleep(spellMs);
      if (spell === 0) await withRetries(installation, 'manual_backup_cluster', { cluster_id: String(id) });
    }
    await sleep(spellMs);
    return { cluster, directory, from, to: Date.now() };
  } finally {
    await cluster.stop();
  }
}

/** Restores several times of a past, each into a separate cluster, and checks them. */
export async function expectMoments(
  installation: TestInstallation,
  { cluster, from, to }: Past,
  { count, seed }: { readonly count: number; readonly seed: number },
): Promise<void> {
  const random = new Random(seed);
  for (let number = 0; number < count; number += 1) {
    await expectMoment(installation, cluster, random.between(from, to));
  }
}

async function expectMoment(
  installation: TestInstallation,
  cluster: PastCluster,
  moment: number,
): Promise<void> {
  const target = await createCluster(installation, { ha_mode: 'no_rep', nodes: '1' });
  await withRetries(installation, 'cluster_restore', {
    src_cluster_id: String(cluster.id),
    dst_cluster_id: String(target),
    restore_time: new Date(moment).toISOString(),
  });
  await cluster.expectPast(target, moment);
  await expectHealthy(installation.client);
  await withRetries(installation, 'delete_cluster', { cluster_id: String(target) });
}
