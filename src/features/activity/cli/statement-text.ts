import { millisecondsText } from '../core/activity-text.ts';
import type {
  StatementDetailJson,
  StatementJson,
  StatementListJson,
} from '../../../base/core/api/activity-json.ts';
import { printable } from '../../../base/core/printable.ts';
import type { Column } from '../../../control/cli/table.ts';
import type { Terminal } from '../../../control/cli/terminal.ts';
import { indented, oneLine, statementTable } from './output.ts';

const duration = (milliseconds: number | null): string =>
  milliseconds === null ? '-' : millisecondsText(milliseconds);
const percent = (share: number): string => `${String(Math.round(share * 100))}%`;
const moment = (time: string): string => `${time.slice(0, 19).replace('T', ' ')} UTC`;
const periodText = ({ since, until }: Pick<StatementListJson, 'since' | 'until'>): string =>
  `from ${moment(since)} to ${moment(until)}`;
const about = (row: StatementJson): string => (row.shard_rows_estimated ? '~' : '');
const readsTooMuch = 'reads far more rows on the shards than it returns';

const columns: readonly Column<StatementJson>[] = [
  { title: 'id', value: ({ id }) => id },
  { title: 'total', value: (row) => duration(row.total_ms) },
  { title: 'share', value: ({ share }) => percent(share) },
  { title: 'calls', value: ({ calls }) => calls },
  { title: 'p50', value: (row) => duration(row.p50_ms) },
  { title: 'p99', value: (row) => duration(row.p99_ms) },
  { title: 'errors', value: ({ errors }) => errors },
  { title: 'rows', value: ({ rows }) => rows },
  {
    title: 'read',
    value: (row) => `${about(row)}${String(row.shard_rows_read)}${row.reads_too_much ? '!' : ''}`,
  },
  { title: 'trips', value: (row) => row.round_trips },
];

/** The same text can appear several times, for other databases and roles. */
const ownerColumns: readonly Column<StatementJson>[] = [
  { title: 'database', value: ({ database }) => database },
  { title: 'role', value: ({ role }) => role },
];

export function statementListText(terminal: Terminal, list: StatementListJson): string {
  const { statements: rows } = list;
  if (rows.length === 0) return `No statements were found ${periodText(list)}.`;
  const differing = ownerColumns.filter(({ value }) => new Set(rows.map(value)).size > 1);
  return statementTable(terminal, [...columns, ...differing], { rows, statement: ({ query }) => query });
}

/** What people need to read the table. */
export function statementListNotes(list: StatementListJson): readonly string[] {
  const { statements, complete } = list;
  if (statements.length === 0) return [];
  return [
    `${complete ? 'All' : `The first ${String(statements.length)}`} statements ${periodText(list)}. ` +
      '`kluster statements ID` shows one with its plan.',
    ...(statements.some((row) => row.shard_rows_estimated) ? ['~ estimated from some of the calls'] : []),
    ...(statements.some((row) => row.reads_too_much) ? [`! ${readsTooMuch}`] : []),
  ];
}

function planLines({ plan, values_hidden: isHidden }: StatementDetailJson): readonly string[] {
  if (plan === null) return ['', 'No plan was captured.'];
  if (isHidden) return [];
  const origin = [
    plan.duration_ms === null ? '' : ` that took ${duration(plan.duration_ms)}`,
    plan.compute_node === null ? '' : ` on ${printable(plan.compute_node)}`,
    plan.captured_at === null ? '' : ` at ${moment(plan.captured_at)}`,
  ].join('');
  return [
    ...(plan.example === null ? [] : ['', `A call${origin}:`, indented(plan.example)]),
    ...(plan.plan === null
      ? []
      : ['', plan.example === null ? `Plan of a call${origin}:` : 'Its plan:', indented(plan.plan)]),
  ];
}

export function statementDetailText(detail: StatementDetailJson): string {
  const { statement: row } = detail;
  const withMean = (count: number): string =>
    `${String(count)} (${String(Number((count / Math.max(1, row.calls)).toFixed(1)))} per call)`;
  const facts: readonly (readonly [string, string | null])[] = [
    ['period', periodText(detail)],
    ['database', row.database],
    ['role', row.role],
    ['compute nodes', row.compute_nodes.join(', ')],
    ['calls', String(row.calls)],
    ['total time', `${duration(row.total_ms)} (${percent(row.share)} of all statements)`],
    ['p50, p99, max', [row.p50_ms, row.p99_ms, row.max_ms].map(duration).join(', ')],
    ['rows', withMean(row.rows)],
    [
      'rows read',
      `${about(row)}${withMean(row.shard_rows_read)}${row.reads_too_much ? `: it ${readsTooMuch}` : ''}`,
    ],
    ['round trips', withMean(row.round_trips)],
    ['errors', String(row.errors)],
    ['last error', row.last_error],
  ];
  return [
    `Statement ${printable(row.id)}:`,
    indented(row.query),
    '',
    ...facts.flatMap(([name, value]) => (value === null ? [] : `${name.padEnd(15)}${oneLine(value)}`)),
    ...planLines(detail),
  ].join('\n');
}
