/** Body of `POST /api/v1/clusters/:id/sql`. */
export interface StatementRequestJson {
  /** One statement. */
  readonly statement: string;
  /** Default: postgres. */
  readonly database?: string;
  /** Maximum number of rows; default 1000. */
  readonly limit?: number;
  /** Starts a transaction that may change data, and stays open. Default: false. */
  readonly write?: boolean;
  /** Continues this open transaction. */
  readonly transaction?: string;
}

export interface ColumnJson {
  readonly name: string;
  readonly numeric: boolean;
}

export interface OpenTransactionJson {
  readonly id: string;
  /** Then it is rolled back; each statement extends it. */
  readonly ends_at: string;
}

export interface StatementResultJson {
  readonly columns: readonly ColumnJson[];
  /** Texts as psql shows them. */
  readonly rows: readonly (readonly (string | null)[])[];
  /** False if there are more rows. */
  readonly complete: boolean;
  /** Such as SELECT or INSERT; empty if there are more rows. */
  readonly command: string;
  /** Number of rows that the statement has returned or changed; null if it does neither, or if there are more. */
  readonly row_count: number | null;
  readonly notices: readonly string[];
  readonly milliseconds: number;
  /** Null if nothing is open. */
  readonly transaction: OpenTransactionJson | null;
}
