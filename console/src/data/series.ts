import { queryOptions } from '@tanstack/react-query';
import type { SeriesJson } from '../../../src/base/client/index.ts';
import { client } from './client.ts';

/** The lengths of time that charts can show, in hours. */
export const spans = [1, 6, 24] as const;
export type Span = (typeof spans)[number];

const hourMs = 3_600_000;
const pointsShown = 360;

/** Figures of nodes and machines until now. Read again whenever there is a new point. */
export const seriesQuery = (nodes: readonly string[], figures: readonly string[], hours: Span) =>
  queryOptions({
    queryKey: ['series', nodes.join(), figures.join(), hours],
    queryFn: ({ signal }) => {
      const now = Date.now();
      const [from, to] = [now - hours * hourMs, now].map((time) => new Date(time).toISOString());
      return client.series(
        { nodes, figures, points: pointsShown, ...(from && { from }), ...(to && { to }) },
        { signal },
      );
    },
    enabled: nodes.length > 0,
    refetchInterval: (hours * hourMs) / pointsShown,
    // Another length of time does not empty the page while it is read. Another node does.
    placeholderData: (before: SeriesJson | undefined, query) =>
      query?.queryKey[1] === nodes.join() ? before : undefined,
  });
