import type { RoutineWork } from '../server-routine.ts';

/**
 * Lets running servers use a new certificate of the machine without a restart, also those that did not answer when it
 * came. New servers read it at their start.
 */
export const certificateWatch: RoutineWork = {
  intervalMs: 10_000,
  serverMs: 5_000,
  failure: 'the server does not use the new certificate yet',
  run: async (engine, signal) => engine.useCertificate?.(signal),
};
