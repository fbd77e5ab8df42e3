import type { MachineType } from './model.ts';

/** The metrics of a node are served on the port of the node plus this number (port scheme of the API). */
export const exporterPortOffset = { storage: 1, computer: 2 } as const satisfies Record<MachineType, number>;
