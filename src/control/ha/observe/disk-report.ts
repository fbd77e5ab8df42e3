import type { DiskReport } from '../../../base/core/agent-protocol.ts';
import type { NodeObservation } from './shard-observation.ts';

/** In ms; an agent sends something every 500 ms, so older reports are not used. */
export const freshReportMs = 1600;

export type DiskTrouble = Exclude<DiskReport['state'], 'room' | 'low'>;

type Reported = Pick<NodeObservation, 'agent'>;

/** The last report about a node's disks; null if it is missing or too old. */
function diskOf({ agent }: Reported): DiskReport | null {
  if (agent === null || agent.silentMs > freshReportMs) return null;
  return agent.instance?.disk ?? null;
}

/** Why the server of a node cannot write, as its agent reports; null if no fault is known. */
export function diskTrouble(reported: Reported): DiskTrouble | null {
  const state = diskOf(reported)?.state ?? null;
  return state === null || state === 'room' || state === 'low' ? null : state;
}

/** Whether there is enough free disk space for additional work. */
export function hasRoom(reported: Reported): boolean {
  const state = diskOf(reported)?.state ?? 'room';
  return state === 'room';
}

/** Describes the disk fault, as the end of a sentence about the node. */
export function diskText(reported: Reported): string {
  const disk = diskOf(reported);
  const left = disk?.availableMb === null || disk === null ? '' : ` (${String(disk.availableMb)} MiB free)`;
  switch (diskTrouble(reported)) {
    case 'full':
      return `has a full disk${left}`;
    case 'frozen':
      return `has a disk that does not respond (${disk?.reason ?? ''})`;
    case 'failing':
      return `has a disk that refuses writes (${disk?.reason ?? ''})`;
    case null:
      return 'can write';
  }
}
