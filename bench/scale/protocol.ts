/** Messages between the benchmark and the process that simulates the machines. */
export type SimulatorOrder =
  | {
      readonly kind: 'listen';
      readonly agents: number;
      readonly secret: string;
      /** Directory of the backups. */
      readonly storage: string;
      /** Certificate of the simulated MySQL servers, as PEM. */
      readonly certificate: string;
      readonly key: string;
    }
  /** Ends the process of the node, and its agent reports this. */
  | { readonly kind: 'exit'; readonly node: number }
  /** The node works again. */
  | { readonly kind: 'return'; readonly node: number }
  | { readonly kind: 'count' };

export interface SimulatorCounts {
  /** In ms since 1970; time of these values. */
  readonly at: number;
  /** Number of open event streams. */
  readonly streams: number;
  /** Number of logins since the start. */
  readonly logins: number;
  /** Number of answered statements since the start. */
  readonly statements: number;
  /** In ms; time from the last exit until the manager has queried a node of the same shard; null before. */
  readonly askedAfterMs: number | null;
  /** Statements without a known answer. */
  readonly unknown: readonly string[];
}
