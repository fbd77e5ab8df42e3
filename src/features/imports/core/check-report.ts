import type { CheckReport, Finding } from './findings.ts';
import { placementText } from './placement.ts';
import { shownName, type PlannedTable } from './plan.ts';

/** What a cluster on two cores takes of tables and their indexes, roughly. */
const usualBytesPerSecond = 20_000_000;

const ranks = { error: 0, warning: 1, note: 2 } as const;

const sum = (tables: readonly PlannedTable[], figure: 'bytes' | 'indexBytes' | 'rows'): number =>
  tables.reduce((total, table) => total + table[figure], 0);

export interface Checked {
  readonly findings: readonly Finding[];
  readonly tables: readonly PlannedTable[];
  readonly definitions: number;
  /** How long the trial took. */
  readonly definitionSeconds: number;
  /** The limit of the copy. */
  readonly bytesPerSecond: number | null;
}

export function reportOf({
  findings,
  tables,
  definitions,
  definitionSeconds,
  bytesPerSecond,
}: Checked): CheckReport {
  const bytes = sum(tables, 'bytes');
  const copySeconds = Math.max(
    (bytes + sum(tables, 'indexBytes')) / usualBytesPerSecond,
    bytes / (bytesPerSecond ?? Infinity),
  );
  const shown = [...Map.groupBy(tables, ({ root }) => shownName(root))].map(([name, parts]) => ({
    name,
    bytes: sum(parts, 'bytes'),
    rows: sum(parts, 'rows'),
    placement: placementText(parts[0]?.placement ?? { kind: 'automatic' }),
  }));
  return {
    findings: findings.toSorted((one, other) => ranks[one.severity] - ranks[other.severity]),
    tables: shown.toSorted((one, other) => other.bytes - one.bytes),
    definitions,
    bytes,
    rows: sum(tables, 'rows'),
    seconds: Math.ceil(definitionSeconds + copySeconds),
  };
}
