/** The answer to GET /api/v1/series: recorded figures of nodes and machines. */
export interface SeriesJson {
  /** Time of the first value. */
  readonly from: string;
  /** Time between two values. */
  readonly step_seconds: number;
  readonly points: number;
  /** In the order of the request. */
  readonly nodes: readonly NodeSeriesJson[];
}

/** The answer to GET /api/v1/series/live: figures of the last second. */
export interface LiveFiguresJson {
  readonly nodes: readonly {
    readonly node: string;
    /** Null if a figure is not known (yet). Empty if the node does not answer. */
    readonly figures: Readonly<Record<string, number | null>>;
  }[];
}

export interface NodeSeriesJson {
  /** `ip:port` of a node, or the address of a machine. */
  readonly node: string;
  /** One value per point, by name; null if there is none. docs/tasks/monitoring.md lists the names. */
  readonly figures: Readonly<Record<string, readonly (number | null)[]>>;
  readonly gaps: readonly SeriesGapJson[];
}

/** A time without figures. */
export interface SeriesGapJson {
  readonly from: string;
  readonly to: string;
  /**
   * `down`: the server did not answer. `not_recorded`: the agent did not run, or the server did not exist.
   * `no_answer`: the machine does not answer now, so its figures cannot be read.
   */
  readonly reason: 'down' | 'not_recorded' | 'no_answer';
  readonly detail: string | null;
}
