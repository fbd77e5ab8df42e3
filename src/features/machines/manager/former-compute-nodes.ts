import { forgetMember } from '../../../control/catalog/nodes/compute-nodes.ts';
import { endBranchesOf } from '../../../control/ha/watch/branches.ts';
import type { TermContext } from '../../../control/manager/feature.ts';
import { repeatOnChanges } from '../../../control/manager/repeat-in-term.ts';
import { formerMembers } from '../catalog/former-members.ts';

const intervalMs = 10_000;

/**
 * A compute node that was deleted while its machine was away joins its cluster again when it is back, and works correctly until
 * its agent kills it. This ends what it leaves then: prepared transactions, locks, and a row for which DDL would wait.
 */
export function startFormerComputeNodes({ services, resources }: TermContext): void {
  const { catalog } = services;
  const { database, clusterLogs } = catalog;
  const work = async (signal: AbortSignal): Promise<boolean> => {
    const members = await database.peek(formerMembers, signal);
    for (const member of members.filter(({ isSilent }) => isSilent)) {
      const { clusterId, clusterName, id } = member;
      // Each transaction gets a decision before it ends.
      await clusterLogs.addComputeNode(clusterName, id, signal);
      await endBranchesOf(catalog, member, signal);
      await clusterLogs.dropComputeNode(clusterName, id, signal);
      await database.write((sql) => forgetMember(sql, clusterId, id), signal);
    }
    return members.length > 0;
  };
  repeatOnChanges(services, { name: 'watch of deleted compute nodes', intervalMs, work }, resources);
}
