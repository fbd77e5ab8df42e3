import type { StatementSearch } from './activity.ts';
import type { Span } from './series.ts';

export const clusterTabs = [
  'map',
  'statements',
  'sessions',
  'failovers',
  'history',
  'jobs',
  'connect',
  'tables',
  'backups',
  'standby',
  'import',
  'sql',
  'actions',
] as const;

export interface ClusterSearch extends StatementSearch {
  readonly tab?: (typeof clusterTabs)[number];
  /** `s4`: storage node 4; `c1`: compute node 1. */
  readonly node?: string;
  /** Id of a failover. */
  readonly task?: string;
  /** The map shows this moment; default: now. */
  readonly at?: string;
  /** Length of time of the charts; default: 1. */
  readonly hours?: Span;
}
