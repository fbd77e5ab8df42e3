/** By what statements can be sorted. The highest value comes first. */
export const statementOrders = [
  'total',
  'calls',
  'p50',
  'p99',
  'max',
  'errors',
  'rows',
  'rows_read',
  'round_trips',
] as const;
export type StatementOrder = (typeof statementOrders)[number];

/** Each end is a time, or a duration before now such as `15m`. */
export interface StatementPeriod {
  /** Default: one hour before `until`. */
  readonly since?: string | undefined;
  /** Default: now. */
  readonly until?: string | undefined;
}

export interface StatementQuery extends StatementPeriod {
  /** Default: `total`. */
  readonly sort?: StatementOrder | undefined;
  /** Default: 50. */
  readonly limit?: number | undefined;
  /** Only statements in this database. */
  readonly database?: string | undefined;
  /** Only statements that contain this text, in upper or lower case. */
  readonly search?: string | undefined;
}
