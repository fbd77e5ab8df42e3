import Type from 'typebox';
import { Check } from 'typebox/value';
import { unfinishedDecisions } from '../../catalog/jobs.ts';
import type { Sql } from '../../catalog/database/sql.ts';

const making = Type.Object({ clusterName: Type.String() });

/**
 * Returns a violation if a create_cluster job is still creating the cluster or undoing its creation. Runs in
 * the caller's transaction, so a cluster without such a job is either complete or deleted.
 */
export async function completenessRule(sql: Sql, clusterName: string): Promise<string | undefined> {
  const decisions = await unfinishedDecisions(sql, 'create_cluster');
  const maker = decisions.find(
    ({ prepared }) => Check(making, prepared) && prepared.clusterName === clusterName,
  );
  return (
    maker &&
    `must be a complete cluster: job ${String(maker.id)} is still creating or deleting ${clusterName}; wait for its end, or cancel it`
  );
}
