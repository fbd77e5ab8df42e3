import { KlusterError } from '../errors/kluster-error.ts';
import type { FittingMachines } from './versions.ts';

export interface MachineArchitecture {
  readonly hostaddr: string;
  /** Of its processor, as `uname -m` prints it. Absent if it is unknown. */
  readonly architecture?: string | undefined;
}

/** Why MySQL would refuse a clone between these processors; null if it would not, or if one is unknown. */
export function architectureRefusal(donor: string | undefined, recipient: string | undefined): string | null {
  if (donor === undefined || recipient === undefined || donor === recipient) return null;
  return `MySQL cannot copy a server from ${donor} to ${recipient}`;
}

/**
 * The machines whose nodes can copy each other.
 * @param wanted of the nodes that will be copied; default: the most common one that has room
 * @param spread as for `fittingMachines`
 * @throws KlusterError clone_refused if the nodes lack room or share machines only because of the processors
 */
export function withOneArchitecture<Machine extends MachineArchitecture>(
  all: readonly Machine[],
  wanted: string | undefined,
  spread: (machines: readonly Machine[]) => number,
): FittingMachines<Machine> {
  const choices =
    wanted === undefined ? new Set(all.flatMap(({ architecture }) => architecture ?? [])) : [wanted];
  const fits = [...choices]
    .map((choice) => ({
      machines: all.filter(({ architecture }) => architectureRefusal(choice, architecture) === null),
      leftOut: all.flatMap(({ hostaddr, architecture }) => {
        const refusal = architectureRefusal(choice, architecture);
        return refusal === null ? [] : [`${hostaddr} has another processor (${refusal})`];
      }),
    }))
    .toSorted((one, other) => one.leftOut.length - other.leftOut.length);
  const [first] = fits;
  if (first === undefined || first.leftOut.length === 0) return { machines: all, leftOut: [] };
  const fit = fits.find(({ machines }) => spread(machines) >= spread(all));
  if (fit !== undefined) return fit;
  throw new KlusterError(
    'clone_refused',
    `${first.leftOut.join(', and ')}: name only machines with the same processor as the shard in storage_iplists`,
  );
}
