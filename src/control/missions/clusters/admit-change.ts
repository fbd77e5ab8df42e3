import type { Sql } from '../../catalog/database/sql.ts';
import { KlusterError, throwIfAny, type Violation } from '../../../base/core/errors/kluster-error.ts';
import type { Admission } from '../../jobs/mission.ts';
import type { Services } from '../../jobs/services.ts';
import { requireRoom, type NodesToPlace } from '../placing/place-nodes.ts';
import { findWholeCluster, type WholeCluster } from './whole-cluster.ts';

/**
 * The conditions of a job that changes the topology of a cluster. They are checked on submission and again
 * when the job has its locks.
 */
export interface ShapeRules {
  readonly clusterId: number;
  readonly codes: { readonly unknown: number; readonly withoutMemo: number };
  /** Checks rules that depend on the cluster. */
  check(whole: WholeCluster, sql: Sql): readonly Violation[] | Promise<readonly Violation[]>;
  /** Violations of other rules. */
  readonly others?: readonly Violation[];
  /** The nodes for which the job needs machines. */
  nodes?(whole: WholeCluster): NodesToPlace;
}

type Checked = { readonly whole: WholeCluster | undefined; readonly violations: readonly Violation[] };

async function checked({ catalog }: Services, rules: ShapeRules, signal?: AbortSignal): Promise<Checked> {
  return catalog.database.read(async (sql) => {
    const whole = await findWholeCluster(catalog, sql, rules.clusterId, rules.codes);
    if ('rule' in whole) return { whole: undefined, violations: [whole] };
    return { whole, violations: await rules.check(whole, sql) };
  }, signal);
}

/** Checks the rules before the request becomes a job. The job needs the cluster's lock. */
export async function admitChange(services: Services, rules: ShapeRules): Promise<Admission> {
  const { whole, violations } = await checked(services, rules);
  const [first, ...rest] = [...violations, ...(rules.others ?? [])];
  if (first !== undefined) return { admitted: false, violations: [first, ...rest] };
  if (whole !== undefined && rules.nodes !== undefined) await requireRoom(services, rules.nodes(whole));
  return { admitted: true, locks: [`cluster:${String(rules.clusterId)}`] };
}

/** Checks the rules again under the lock, because earlier jobs may have changed or deleted the cluster. */
export async function requireWholeCluster(
  services: Services,
  rules: ShapeRules,
  signal: AbortSignal,
): Promise<WholeCluster> {
  const { whole, violations } = await checked(services, rules, signal);
  throwIfAny(violations);
  if (whole === undefined) throw new KlusterError('cluster_not_found', 'the cluster is gone');
  return whole;
}
