import { colonAddress, sameAddress } from '../../base/core/model.ts';
import type { ManagerJson, MayFailJson, MetadataNodeJson } from '../../base/core/api/rest-types.ts';
import type { Services } from '../jobs/services.ts';

/** The managers with their state, as the leader sees them. */
export async function managersNow({ managers }: Pick<Services, 'managers'>): Promise<readonly ManagerJson[]> {
  const members = await managers.members();
  return Promise.all(
    members.map(async (member): Promise<ManagerJson> => {
      const { hostaddr, port } = member;
      if (sameAddress(member, managers.self)) return { hostaddr, port, role: 'source', status: 'online' };
      const isReady = await managers.isReady(member);
      return { hostaddr, port, role: 'replica', status: isReady ? 'online' : 'offline' };
    }),
  );
}

/**
 * How many machines with a manager or a metadata server may fail without an interruption, and why not more.
 */
export function mayFail(
  managers: readonly ManagerJson[],
  metadata: readonly MetadataNodeJson[],
): MayFailJson {
  const silent = managers.filter(({ status }) => status === 'offline');
  const majority = Math.floor(managers.length / 2) + 1;
  const spareManagers = managers.length - silent.length - majority;
  const down = metadata.filter(({ pid, status }) => pid === null || status !== 'active');
  // Every commit waits for half of the replicas.
  const spareServers = Math.ceil((metadata.length - 1) / 2) - down.length;
  const reasons = [
    ...(managers.length < 3 ? [fewManagers(managers.length)] : []),
    ...silent.map((manager) => `the manager ${colonAddress(manager)} does not answer`),
    ...(metadata.length < 2 ? ['there is only one metadata server'] : []),
    ...(metadata.length > 1 ? down.map((node) => `the metadata server ${colonAddress(node)} is down`) : []),
  ];
  return { machines: Math.max(0, Math.min(spareManagers, spareServers)), reasons };
}

const fewManagers = (count: number): string =>
  count === 1 ? 'there is only one manager' : 'there are only two managers, and they need each other';
