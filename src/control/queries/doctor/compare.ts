import type { CheckResult } from './check.ts';
import { compareCertificates } from './compare-certificates.ts';
import { compareAgents } from './compare-agents.ts';
import { compareCatalog } from './compare-catalog.ts';
import { compareComp } from './compare-comps.ts';
import { compareLimits } from './compare-limits.ts';
import { compareShard } from './compare-shards.ts';
import { compareEngineVersions } from './compare-versions.ts';
import type { ClusterTrouble, Facts } from './facts.ts';
import { finding, type Finding, type Unseen } from './findings.ts';
import { UnderWay } from './under-way.ts';

export interface Comparison {
  readonly findings: readonly Finding[];
  readonly notices: readonly Finding[];
  readonly unseen: readonly Unseen[];
}

/** All differences between the catalog and reality, except those caused by running jobs. Pure. */
export function compare(facts: Facts, ofFeatures: CheckResult = { findings: [] }): Comparison {
  const underWay = new UnderWay(facts.catalog);
  const settled = facts.shards.filter(({ cluster }) => !underWay.cluster(cluster.id));
  const comps = facts.comps.filter(({ clusterId }) => !underWay.cluster(clusterId));
  const findings = [
    ...compareCatalog(facts, underWay),
    ...compareAgents(facts, underWay),
    ...ofFeatures.findings,
    ...settled.flatMap((shard) => compareShard(shard)),
    ...compareLimits(facts, comps),
    ...comps.flatMap((comp) =>
      compareComp(
        comp,
        settled.filter(({ cluster }) => cluster.id === comp.clusterId),
      ),
    ),
    // Last, because a lost machine has more urgent findings.
    ...compareCertificates(facts.certificateProblems),
  ];
  const troubles = facts.troubles.filter(
    ({ clusterId, where }) => where !== 'pair' && !underWay.cluster(clusterId),
  );
  const versions = compareEngineVersions(facts, underWay);
  return {
    findings: [...findings, ...compareHealth(facts, troubles, findings), ...versions.findings],
    notices: [...versions.notices, ...(ofFeatures.notices ?? [])],
    unseen: facts.agents
      .filter(({ answer, obeysAnother }) => answer === null && !obeysAnother)
      .map(({ hostaddr, failure }) => ({
        where: `machine ${hostaddr}`,
        why: failure ?? 'its agent does not answer',
      })),
  };
}

/** Caused by an operator, or reported as a machine that could not be checked. */
const expected: ReadonlySet<string> = new Set(['primary_stopped', 'failover_suspended', 'machine_silent']);

/**
 * The troubles that `kluster status` and the console show, without those whose cause the doctor has found itself. So
 * it never calls a cluster clean that they call unhealthy.
 */
function compareHealth(
  facts: Pick<Facts, 'shards' | 'catalog'>,
  troubles: readonly ClusterTrouble[],
  findings: readonly Finding[],
): readonly Finding[] {
  return troubles.flatMap((trouble) => {
    const { clusterId, where, state, reason } = trouble;
    const place = `cluster ${String(clusterId)} ${where}`;
    const names = [place, ...instancesOf(facts, trouble)];
    const isKnown = findings.some((found) =>
      names.some((name) => found.where === name || found.where.startsWith(`${name} `)),
    );
    return expected.has(state) || isKnown ? [] : [finding('not_healthy', place, `${state}: ${reason}`)];
  });
}

/** The instances of the shard or compute node that has the trouble. */
function instancesOf(
  { shards, catalog }: Pick<Facts, 'shards' | 'catalog'>,
  { clusterId, where }: ClusterTrouble,
): readonly string[] {
  const shard = shards.find((one) => one.cluster.id === clusterId && one.shard.name === where);
  const comps = catalog.clusters.find(({ cluster }) => cluster.id === clusterId)?.comps ?? [];
  return [
    ...(shard?.nodes ?? []).map(({ node }) => node.instanceId),
    ...comps.filter(({ name }) => name === where).map(({ instanceId }) => instanceId),
  ];
}
