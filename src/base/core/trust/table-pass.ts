import { markOf } from './machine-keys.ts';
import { requestSignature } from './seal.ts';

/**
 * Permission to read the table files of one instance on another machine. A manager gives it to the agent that copies
 * them. The other agent derives the same key from its own one, so it needs no list of permissions.
 */
export interface TablePass {
  /** Signs the requests. */
  readonly key: string;
  /** In ms since 1970. */
  readonly until: number;
  readonly instanceId: string;
}

/** Header with the end of the permission. */
export const passHeader = 'x-kluster-pass';

/** @param machineKey of the machine with the instance */
export const tablePass = (machineKey: string, instanceId: string, until: number): TablePass => ({
  key:
    markOf(machineKey) +
    requestSignature(machineKey, ['kluster-table-pass-1', instanceId, String(until)].join('\n')),
  until,
  instanceId,
});
