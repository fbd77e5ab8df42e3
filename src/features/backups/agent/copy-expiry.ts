import type { RoutineWork } from '../../../agent/server-routine.ts';

/** Lets servers stop tracking their changes when they no longer make backups. The list of changes would grow forever. */
export const copyExpiry: RoutineWork = {
  intervalMs: 3_600_000,
  serverMs: 60_000,
  failure: 'the server may still track its changes for a backup',
  run: async (engine, signal) => engine.copies?.forgetExpired(signal),
};
