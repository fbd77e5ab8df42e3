import { keepPreviousData, queryOptions } from '@tanstack/react-query';
import type { StatementOrder } from '../../../src/base/client/index.ts';
import { statementOrders } from '../../../src/base/core/api/statement-query.ts';
import { client } from './client.ts';

export const periods = ['15m', '1h', '6h', '24h', '7d'] as const;
export type Period = (typeof periods)[number];

/** The part of a URL that belongs to the page of statements. */
export interface StatementSearch {
  /** Default: `1h`. */
  readonly since?: Period;
  /** Default: `total`. */
  readonly sort?: StatementOrder;
  /** Only statements with this text. */
  readonly find?: string;
  /** Id of the statement that is shown with its plan. */
  readonly statement?: string;
}

export function statementSearch(given: Readonly<Record<string, unknown>>): StatementSearch {
  const since = periods.find((period) => period === given['since']);
  const sort = statementOrders.find((order) => order === given['sort']);
  const { find, statement } = given;
  return {
    ...(since !== undefined && { since }),
    ...(sort !== undefined && { sort }),
    ...(typeof find === 'string' && find !== '' && { find }),
    ...(typeof statement === 'string' && statement !== '' && { statement }),
  };
}

/** In ms; no event tells about new statements or sessions. */
const statementsMs = 10_000;
const sessionsMs = 3000;

export const statementsQuery = (cluster: number, { since = '1h', sort, find }: StatementSearch) =>
  queryOptions({
    queryKey: ['statements', cluster, since, sort, find],
    queryFn: ({ signal }) =>
      client.statements(cluster, { since, sort, search: find, limit: 100 }, { signal }),
    placeholderData: keepPreviousData,
    refetchInterval: statementsMs,
    staleTime: 0,
  });

export const statementQuery = (cluster: number, id: string, since: Period = '1h') =>
  queryOptions({
    queryKey: ['statement', cluster, id, since],
    queryFn: ({ signal }) => client.statement(cluster, { id, since }, { signal }),
    refetchInterval: statementsMs,
    staleTime: 0,
  });

export const sessionsQuery = (cluster: number) =>
  queryOptions({
    queryKey: ['sessions', cluster],
    queryFn: ({ signal }) => client.sessions(cluster, { signal }),
    refetchInterval: sessionsMs,
    // Returning to the page must not show sessions that ended long ago.
    gcTime: 0,
  });

/** Characters that change the direction of writing would show another statement than the one that runs. */
export const inOrder = (text: string): string => text.replaceAll(/\p{Bidi_Control}/gu, '\uFFFD');
