import Type from 'typebox';
import type { DoctorJson } from '../../../base/core/api/rest-types.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { identifier } from '../../../base/core/parameters/fields.ts';
import { sleep } from '../../../base/core/timing.ts';
import { defineImmediateJob, type ImmediateJob } from '../../jobs/immediate.ts';
import type { Services } from '../../jobs/services.ts';
import { runChecks, type CheckLimits, type DoctorCheck } from './check.ts';
import { compare, type Comparison } from './compare.ts';
import { examineDefinitions } from './examine-definitions.ts';
import type { Facts } from './facts.ts';
import type { Finding, Unseen } from './findings.ts';
import { gather } from './gather.ts';

/** In ms, between two checks; enough for quick repairs and running commits. */
const settleMs = 1000;
/** In ms since the request; until then tables are compared with their indexes. */
const readUntilMs = 15_000;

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
  checks: readonly DoctorCheck[],
  limits: CheckLimits,
): Promise<Comparison & { readonly facts: Facts }> {
  const facts = await gather(services, cluster, limits.signal);
  requireCluster(facts, cluster);
  const { findings, notices, unseen } = compare(facts, await runChecks(checks, services, facts, limits));
  const isAsked = (finding: Finding): boolean => concerns(finding, cluster);
  const servers = [
    ...facts.shards.flatMap(({ nodes }) => nodes.map(({ node }) => node)),
    ...facts.comps.map(({ comp }) => comp),
  ];
  const isUsed = ({ where }: Unseen): boolean =>
    cluster === undefined || servers.some(({ hostaddr }) => where === `machine ${hostaddr}`);
  return {
    facts,
    findings: findings.filter(isAsked),
    notices: notices.filter(isAsked),
    unseen: unseen.filter(isUsed),
  };
}

/** The answer of `doctor`; `clean` if there are no differences and everything could be checked. */
export const defineDoctor = (checks: readonly DoctorCheck[]): ImmediateJob<Services> =>
  defineImmediateJob<Services>()({
    jobType: 'doctor',
    aliases: [],
    touches: 'named clusters',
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
      const began = performance.now();
      const limits = (): CheckLimits => ({ readMs: began + readUntilMs - performance.now(), signal });
      const quick = checks.filter(({ isSlow }) => isSlow !== true);
      const slow = [{ run: examineDefinitions }, ...checks.filter(({ isSlow }) => isSlow === true)];
      const { facts, unseen, ...settled } = await settledCheck(
        () => examine(services, cluster, quick, limits()),
        () => sleep(settleMs, signal),
      );
      const later = await runChecks(slow, services, facts, limits());
      const findings = [...settled.findings, ...later.findings.filter((one) => concerns(one, cluster))];
      const isAsked = ({ locks }: { readonly locks: readonly string[] }): boolean =>
        cluster === undefined ||
        ['cluster', 'indexes'].some((kind) => locks.includes(`${kind}:${String(cluster)}`));
      const report: DoctorJson = {
        clean: findings.length === 0 && unseen.length === 0,
        findings,
        notices: [...settled.notices, ...later.notices.filter((one) => concerns(one, cluster))],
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

/** A fault may pass through several states during its repair, each with other differences. */
const mostChecks = 4;

/**
 * Checks until there are no differences, or until two checks in a row find the same one. Only such lasting differences
 * are returned. If each check finds new ones, those of the last check are returned: no check has been clean.
 * @param rest waits between two checks
 */
export async function settledCheck<Result extends { readonly findings: readonly Finding[] }>(
  check: () => Promise<Result>,
  rest: () => Promise<void>,
): Promise<Result> {
  let last = await check();
  for (let checks = 1; checks < mostChecks && last.findings.length > 0; checks += 1) {
    await rest();
    const before = new Set(last.findings.map(keyOf));
    last = await check();
    const lasting = last.findings.filter((found) => before.has(keyOf(found)));
    if (lasting.length > 0) return { ...last, findings: lasting };
  }
  return last;
}

const keyOf = ({ what, where }: Finding): string => `${what} ${where}`;
