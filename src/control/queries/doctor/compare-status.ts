import type { NodeStatus } from '../../../base/core/model.ts';
import { finding, type Finding } from './findings.ts';

/** A storage or compute node with its status in the catalog and its answer. */
interface ServerSeen {
  readonly status: NodeStatus;
  readonly answers: boolean;
  /** Why it does not answer. */
  readonly failure: string | null;
}

/**
 * The finding that follows from the status alone; null if the node is active and answers, so that more can be
 * compared.
 */
export function compareStatus(
  where: string,
  { status, answers, failure }: ServerSeen,
): readonly Finding[] | null {
  switch (status) {
    case 'creating':
    case 'deleted':
      return [finding('node_unfinished', where, `the catalog says ${status}, but no job is working on it`)];
    case 'inactive':
      return [finding('node_not_serving', where, 'the catalog says inactive')];
    case 'manual_stop':
      if (!answers) return [];
      return [finding('instance_running', where, 'the catalog says manual_stop, but the server answers')];
    case 'active':
      if (answers) return null;
      return [
        finding(
          'node_silent',
          where,
          `the catalog says active, but the server does not answer: ${failure ?? ''}`,
        ),
      ];
  }
}
