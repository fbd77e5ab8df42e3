import type { StorageNode } from '../../../base/core/model.ts';
import { freshReportMs } from '../observe/disk-report.ts';
import type { NextCheck } from './check-queue.ts';
import type { AgentReport } from '../observe/shard-observation.ts';
import { spread } from './watch-loop.ts';

/** Intervals of the regular checks. */
export interface Pace {
  /** In ms; used when agents are not in contact or do not report enough. */
  readonly unwatchedMs: number;
  /**
   * In ms; used when agents report every change at once. Then the check only has to find what agents cannot
   * see.
   */
  readonly watchedMs: number;
}

/** Whether the agents of all these nodes are in contact and report the nodes' replication state. */
export function areWatched(
  nodes: readonly StorageNode[],
  report: (node: StorageNode) => AgentReport | null,
): boolean {
  return nodes.every((node) => {
    const { silentMs, instance } = report(node) ?? { silentMs: Number.POSITIVE_INFINITY, instance: null };
    return silentMs <= freshReportMs && instance?.health?.answers === true && instance.standing !== undefined;
  });
}

export const routineCheck = ({ unwatchedMs, watchedMs }: Pace, watched: boolean): NextCheck =>
  spread(watched ? watchedMs : unwatchedMs);
