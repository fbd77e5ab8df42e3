import type { Sql } from '../../catalog/database/sql.ts';
import type { Problem } from '../../catalog/history/alarms.ts';
import { definitionStates } from '../../catalog/logs/definition-states.ts';
import { withDeadline } from '../../../base/core/abort.ts';
import type { Topology } from '../../../base/core/api/replay-topology.ts';
import type { ManagersJson } from '../../../base/core/api/rest-types.ts';
import type { Services } from '../../jobs/services.ts';
import { failedJobs } from '../../queries/failed-jobs.ts';
import type { Resources } from '../../../base/system/resources.ts';
import { repeatInTerm } from '../repeat-in-term.ts';
import {
  problemOfBlockedShard,
  problemOfJob,
  problemsOf,
  problemsOfDefinitions,
  problemsOfManagement,
  withoutExcused,
  type AlarmCheck,
} from './problems.ts';
import { blockedShards } from '../../catalog/logs/blocked-shards.ts';

const intervalMs = 10_000;
const deadlineMs = 10_000;
/** Checks in a row. A failover or a restart repairs most problems before an alarm is worth it. */
const checksUntilAlarm = 3;

/** The problems that were found by several checks in a row. */
export class LastingProblems {
  #seen: ReadonlyMap<string, number> = new Map();

  after(found: readonly Problem[]): readonly Problem[] {
    this.#seen = new Map(found.map(({ key }) => [key, (this.#seen.get(key) ?? 0) + 1]));
    return found.filter(({ key }) => (this.#seen.get(key) ?? 0) >= checksUntilAlarm);
  }
}

export interface AlarmSource {
  readonly services: Pick<Services, 'catalog' | 'logger'>;
  readonly readTopology: (signal: AbortSignal) => Promise<Topology>;
  readonly checks: readonly AlarmCheck[];
  readonly readManagers: (signal: AbortSignal) => Promise<ManagersJson>;
}

/** Opens and closes alarms as problems come and go. */
export function startAlarms(
  { services, readTopology, readManagers, checks }: AlarmSource,
  resources: Resources,
): void {
  const { catalog } = services;
  const lasting = new LastingProblems();
  let stored: string | undefined;
  const askFeatures = async (
    sql: Sql,
    topology: Topology,
  ): Promise<readonly Awaited<ReturnType<AlarmCheck>>[]> => {
    const found = [];
    for (const find of checks) found.push(await find(catalog, sql, topology));
    return found;
  };
  const check = async (bounded: AbortSignal): Promise<void> => {
    const [topology, managers] = await Promise.all([readTopology(bounded), readManagers(bounded)]);
    const { failed, ofFeatures, blocked, definitions } = await catalog.database.peek(
      async (sql) => ({
        failed: await failedJobs(sql),
        ofFeatures: await askFeatures(sql, topology),
        blocked: await blockedShards(sql),
        definitions: await definitionStates(sql),
      }),
      bounded,
    );
    const suspected = [
      ...withoutExcused([...problemsOf(topology), ...problemsOfManagement(managers)], topology),
      ...ofFeatures.flatMap((found) => found.suspected ?? []),
      ...blocked.map((shard) => problemOfBlockedShard(shard)),
    ];
    const problems = [
      ...lasting.after(suspected),
      ...definitions.flatMap((state) => problemsOfDefinitions(state)),
      ...failed.map((job) => problemOfJob(job)),
      ...ofFeatures.flatMap(({ certain = [] }) => certain),
    ];
    const keys = JSON.stringify([problems, suspected].map((some) => some.map(({ key }) => key)));
    if (keys === stored) return;
    await catalog.database.write((sql) => catalog.alarms.keep(sql, problems, suspected), bounded);
    stored = keys;
  };
  const work = (signal: AbortSignal): Promise<void> => withDeadline(deadlineMs, signal, check);
  repeatInTerm(services, { name: 'alarms', intervalMs, work }, resources);
}
