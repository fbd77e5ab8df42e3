import Type from 'typebox';
import { KlusterError } from '../../core/errors/kluster-error.ts';
import { identifier } from '../../core/parameters/fields.ts';
import type { DoctorJson } from '../../core/api/rest-types.ts';
import { sleep } from '../../core/timing.ts';
import { defineImmediateJob } from '../../jobs/immediate.ts';
import type { Services } from '../../jobs/services.ts';
import { compare, type Comparison } from './compare.ts';
import type { Facts } from './facts.ts';
import type { Finding } from './findings.ts';
import { gather } from './gather.ts';
import { settledCheck } from './settle.ts';

/** In ms, between two checks; enough for quick repairs and running commits. */
const settleMs = 1000;

/** Findings contain their cluster as `cluster 7 …`, or their instance as `cluster7-…`. */
function concerns({ where }: Finding, cluster: number | undefined): boolean {
  if (cluster === undefined) return true;
  const id = String(cluster);
  return where === `cluster ${id}` || where.startsWith(`cluster ${id} `) || where.startsWith(`cluster${id}-`);
}

function requireCluster({ catalog }: Facts, cluster: number | undefined): void {
  if (cluster === undefined || catalog.clusters.some((found) => found.cluster.id === cluster)) return;
  throw new KlusterError('cluster_not_found', `There is no cluster with id ${String(cluster)}`);
}

async function examine(
  services: Services,
  cluster: number | undefined,
  signal: AbortSignal,
): Promise<Comparison & { readonly facts: Facts }> {
  const facts = await gather(services, cluster, signal);
  requireCluster(facts, cluster);
  const { findings, unseen } = compare(facts);
  return { facts, findings: findings.filter((finding) => concerns(finding, cluster)), unseen };
}

/** The answer of `doctor`; `clean` if there are no differences and everything could be checked. */
export const doctor = defineImmediateJob<Services>()({
  jobType: 'doctor',
  aliases: [],
  summary: 'Compare the catalog with reality, and list the differences',
  paras: Type.Object({
    cluster_id: Type.Optional(
      identifier({
        description: 'check only this cluster',
        codes: { invalid: 70_502 },
        example: 1,
      }),
    ),
  }),
  example: { cluster_id: '1' },
  changes: false,
  async answer(services, { cluster_id: cluster }, signal) {
    const { findings, unseen, facts } = await settledCheck(
      () => examine(services, cluster, signal),
      () => sleep(settleMs, signal),
    );
    const isAsked = ({ locks }: { readonly locks: readonly string[] }): boolean =>
      cluster === undefined || locks.includes(`cluster:${String(cluster)}`);
    const report: DoctorJson = {
      clean: findings.length === 0 && unseen.length === 0,
      findings,
      not_seen: unseen,
      jobs_under_way: facts.catalog.jobs.filter(isAsked).map(({ id, jobType, phase }) => ({
        job_id: String(id),
        job_type: jobType,
        phase,
      })),
    };
    return { ...report };
  },
});
