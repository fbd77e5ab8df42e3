/** The published client of the manager's REST interface. */
export { ManagerClient } from './manager.ts';
export type {
  EventOptions,
  EventQuery,
  JobListQuery,
  SeriesQuery,
  SignJson,
  SubmitOptions,
  TopologyQuery,
  WatchOptions,
} from './manager.ts';
export type { SessionSignal } from '../core/api/session-id.ts';
export type { StatementOrder, StatementPeriod, StatementQuery } from '../core/api/statement-query.ts';
export type { CallOptions, ManagerClientOptions } from './manager-connection.ts';
export { KlusterError, type SqlFaultJson, type Violation } from '../core/errors/kluster-error.ts';
export type * from '../core/api/rest-types.ts';
