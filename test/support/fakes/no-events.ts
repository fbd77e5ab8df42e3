import type { EventDirectory } from '../../../src/control/http/event-directory.ts';

/** An event directory without events. */
export const noEvents: EventDirectory = {
  newest: () => Promise.resolve(0),
  // eslint-disable-next-line require-yield
  async *follow() {
    await Promise.resolve();
  },
  topology: () => Promise.resolve({ machines: [], clusters: [] }),
  topologyAt: () => Promise.resolve({ machines: [], clusters: [] }),
  list: () => Promise.resolve([]),
};
