import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, sameAddress, type HostPort } from '../../../base/core/model.ts';
import type { MachineVersionsJson, ManagerJson } from '../../../base/core/api/rest-types.ts';

/**
 * The manager that leads while the manager of this machine is replaced; undefined if this one does not lead, or is the only
 * one.
 * @throws KlusterError peer_refused when another machine must come first
 */
export function nextLeader(
  managers: readonly ManagerJson[],
  {
    own,
    version,
    machines,
  }: {
    readonly own: HostPort;
    /** The installed version. */
    readonly version: string;
    readonly machines: readonly MachineVersionsJson[];
  },
): HostPort | undefined {
  const others = managers.filter((manager) => !sameAddress(manager, own));
  const silent = others.filter(({ status }) => status === 'offline');
  if (silent.length > 0)
    throw new KlusterError(
      'peer_refused',
      `${namesOf(silent)} does not answer. Start it first: the managers need it while this machine is updated`,
    );
  if (managers.find((manager) => sameAddress(manager, own))?.role !== 'source') return undefined;
  const versions = new Map(machines.map(({ hostaddr, agent }) => [hostaddr, agent]));
  const outdated = others.filter(({ hostaddr }) => versions.get(hostaddr) !== version);
  if (outdated.length > 0)
    throw new KlusterError(
      'peer_refused',
      `The manager of this machine leads, so update ${namesOf(outdated)} first`,
    );
  return others[0];
}

const namesOf = (managers: readonly ManagerJson[]): string => managers.map(colonAddress).join(', ');
