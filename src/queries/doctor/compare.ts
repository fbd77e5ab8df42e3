import { compareAgents } from './compare-agents.ts';
import { compareArchives, compareBackups } from '../../backups/queries/doctor/compare-archives.ts';
import { compareCertificates } from '../../trust/queries/doctor/compare-certificates.ts';
import { compareCatalog } from './compare-catalog.ts';
import { compareComp } from './compare-comps.ts';
import { compareHealth } from './compare-health.ts';
import { compareOldTables } from '../../moves/queries/doctor/compare-old-tables.ts';
import { compareShard } from './compare-shards.ts';
import type { Facts } from './facts.ts';
import type { Finding, Unseen } from './findings.ts';
import { UnderWay } from './under-way.ts';

export interface Comparison {
  readonly findings: readonly Finding[];
  readonly unseen: readonly Unseen[];
}

/** All differences between the catalog and reality, except those caused by running jobs. Pure. */
export function compare(facts: Facts): Comparison {
  const underWay = new UnderWay(facts.catalog);
  const settled = facts.shards.filter(({ cluster }) => !underWay.cluster(cluster.id));
  const comps = facts.comps.filter(({ clusterId }) => !underWay.cluster(clusterId));
  const findings = [
    ...compareCatalog(facts, underWay),
    ...compareAgents(facts, underWay),
    ...compareArchives(facts.failingArchives),
    ...compareBackups(facts.damagedBackups),
    ...compareCertificates(facts.certificateProblems),
    ...settled.flatMap((shard) => [
      ...compareShard(shard),
      ...compareOldTables(shard, facts.catalog.waysBack),
    ]),
    ...comps.flatMap((comp) =>
      compareComp(
        comp,
        settled.filter(({ cluster }) => cluster.id === comp.clusterId),
      ),
    ),
  ];
  const troubles = facts.troubles.filter(({ clusterId }) => !underWay.cluster(clusterId));
  return {
    findings: [...findings, ...compareHealth(facts, troubles, findings)],
    unseen: facts.agents
      .filter(({ answer, obeysAnother }) => answer === null && !obeysAnother)
      .map(({ hostaddr, failure }) => ({
        where: `machine ${hostaddr}`,
        why: failure ?? 'its agent does not answer',
      })),
  };
}
