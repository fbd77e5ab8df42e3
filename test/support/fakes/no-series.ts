import type { SeriesReader } from '../../../src/control/queries/series.ts';

/** For servers without agents. */
export const noSeries: Pick<SeriesReader, 'read' | 'live'> = {
  read: () => Promise.reject(new Error('there are no agents')),
  live: () => Promise.resolve({ nodes: [] }),
};
