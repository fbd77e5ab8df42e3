import { keepPreviousData, queryOptions } from '@tanstack/react-query';
import type { AlarmQuery, EventJson } from '../../../src/base/client/index.ts';
import { client } from './client.ts';
import { readJobTypes } from './job-types.ts';

/** The data of the pages. Events tell when they must be read again (`live.tsx`). */
export const keys = {
  topology: ['topology'],
  jobs: ['jobs'],
  job: (id: number) => ['job', id],
  history: ['history'],
  failovers: ['failovers'],
  alarms: ['alarms'],
} as const;

/**
 * All clusters, but only nodes with problems, because an installation can have ten thousand nodes. `whole`: the cluster
 * with all its nodes. Pages read it with `useTopology`.
 */
export const topologyQuery = (whole: number | null) =>
  queryOptions({
    queryKey: [...keys.topology, 'now', whole],
    queryFn: ({ signal }) =>
      client.topology({ detail: 'trouble', ...(whole !== null && { whole }) }, { signal }),
    placeholderData: keepPreviousData,
    // Returning to a cluster must not show its former state.
    gcTime: 0,
  });

/** All nodes of all clusters; only for the search. */
export const everythingQuery = queryOptions({
  queryKey: [...keys.topology, 'everything'],
  queryFn: ({ signal }) => client.topology({}, { signal }),
});

/** A cluster as it was at an earlier moment. Null: it did not exist. */
export const pastClusterQuery = (id: number, at: string) =>
  queryOptions({
    queryKey: ['past topology', id, at],
    queryFn: async ({ signal }) =>
      (await client.topology({ cluster: id, at }, { signal })).clusters[0] ?? null,
    staleTime: Number.POSITIVE_INFINITY,
    // The map does not disappear while the next state is read.
    placeholderData: keepPreviousData,
  });

export interface JobFilter {
  readonly status?: string;
  readonly cluster?: number;
  readonly before?: number;
  readonly limit?: number;
}

export const jobsQuery = (filter: JobFilter = {}) =>
  queryOptions({
    queryKey: [...keys.jobs, filter],
    queryFn: ({ signal }) => client.jobs({ limit: 50, ...filter }, { signal }),
  });

export const jobQuery = (id: number) =>
  queryOptions({ queryKey: keys.job(id), queryFn: ({ signal }) => client.job(id, { signal }) });

/** Events of the job tell about new lines, but a step can work for a long time without any event. */
const newLinesMs = 2000;

export const jobLogQuery = (id: number, step: string | undefined, isRunning: boolean) =>
  queryOptions({
    queryKey: [...keys.job(id), 'log', step],
    queryFn: ({ signal }) => client.jobLog(id, step, { signal }),
    refetchInterval: isRunning && newLinesMs,
  });

export interface HistoryFilter {
  readonly cluster?: number;
  readonly types?: readonly EventJson['type'][];
  readonly before?: number;
  readonly limit?: number;
}

export const historyQuery = (filter: HistoryFilter) =>
  queryOptions({
    queryKey: [...keys.history, filter],
    queryFn: ({ signal }) => client.history(filter, { signal }),
  });

export const failoversQuery = (cluster: number) =>
  queryOptions({
    queryKey: [...keys.failovers, cluster],
    queryFn: ({ signal }) => client.failovers(cluster, { signal }),
  });

export const jobTypesQuery = queryOptions({
  queryKey: ['job types'],
  queryFn: ({ signal }) => readJobTypes(signal),
  staleTime: Number.POSITIVE_INFINITY,
});

export const sessionQuery = queryOptions({
  queryKey: ['session'],
  queryFn: ({ signal }) => client.session({ signal }),
  staleTime: 60_000,
});

/** The databases to which the application's account can connect. */
export const databasesQuery = (cluster: number) =>
  queryOptions({
    queryKey: ['databases', cluster],
    queryFn: async ({ signal }) => {
      const statement = `SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate ORDER BY datname`;
      const { rows } = await client.runStatement(cluster, { statement }, { signal });
      return rows.flatMap(([name]) => name ?? []);
    },
  });

/** In ms; alarms, managers and metadata servers have no events. */
const pollMs = 5000;

export const alarmsQuery = (filter: AlarmQuery) =>
  queryOptions({
    queryKey: [...keys.alarms, filter],
    queryFn: ({ signal }) => client.alarms(filter, { signal }),
    refetchInterval: pollMs,
  });

export const lastingAlarmsQuery = alarmsQuery({ lasting: true, limit: 500 });

export const managersQuery = queryOptions({
  queryKey: ['managers'],
  queryFn: ({ signal }) => client.managers({ signal }),
  refetchInterval: pollMs,
  staleTime: 0,
});
