import { formatTable } from '../../../control/cli/table.ts';
import { printable } from '../../../base/core/printable.ts';
import type { CheckReport } from '../core/findings.ts';
import type { ImportPhase, ImportStatus } from '../../../base/core/imports/import-status.ts';
import { sizeText } from '../../../base/core/size-text.ts';

function durationText(seconds: number): string {
  if (seconds < 120) return `${String(Math.ceil(seconds))} s`;
  return seconds < 7200 ? `${String(Math.round(seconds / 60))} min` : `${(seconds / 3600).toFixed(1)} h`;
}

const counted = (number: number, word: string): string =>
  `${String(number)} ${word}${number === 1 ? '' : 's'}`;

/** The result of the check. The verdict comes last, where a terminal shows it. */
export function reportText({ findings, tables, definitions, bytes, rows, seconds }: CheckReport): string {
  const count = (severity: string): number => findings.filter((one) => one.severity === severity).length;
  const placements = formatTable<CheckReport['tables'][number]>(
    [
      { title: 'table', value: ({ name }) => name },
      { title: 'size', value: (table) => sizeText(table.bytes) },
      { title: 'rows (about)', value: (table) => Math.round(table.rows) },
      { title: 'goes to', value: ({ placement }) => placement },
    ],
    tables,
  );
  const details = findings.flatMap(({ severity, object, problem, advice }) =>
    [`${severity}: ${object}`, `  why    ${problem}`, ...(advice === '' ? [] : [`  to do  ${advice}`])].map(
      printable,
    ),
  );
  const amount = `${counted(definitions, 'definition')}, about ${String(Math.round(rows))} rows, ${sizeText(bytes)}.`;
  const verdict =
    count('error') === 0
      ? `The database can be imported, with ${counted(count('warning'), 'warning')}.`
      : `The database cannot be imported: ${counted(count('error'), 'error')}.`;
  return [
    ...(tables.length === 0 ? [] : [placements, '']),
    ...(details.length === 0 ? [] : [...details, '']),
    ...(definitions === 0 ? [] : [`${amount} The copy takes roughly ${durationText(seconds)}.`]),
    `${verdict} Nothing was changed.`,
  ].join('\n');
}

const nextCommands: Readonly<Partial<Record<ImportPhase, string>>> = {
  following:
    '`kluster import cut-over` gives the writes to the cluster; `kluster import cancel` undoes the import',
  cut_over:
    '`kluster import finish` ends the way back; `kluster import return` gives the writes to the source',
  returned: '`kluster import finish` removes what the import has made on the source',
};

function linesOf(one: ImportStatus): Readonly<Record<string, string | null>> {
  const { phase, lag_seconds: lag, lag_bytes: behind, slot_bytes: kept, pause_ms: pauseMs } = one;
  const flows = ['comparing', 'following', 'cut_over'].includes(phase) && !one.is_stopped;
  const lagText = lag === null ? 'unknown' : `${lag.toFixed(1)} s`;
  const equal = `${String(one.compared_rows)} rows`;
  const compared = one.compared_at === null ? null : `all rows were equal at ${one.compared_at}`;
  return {
    source: one.source,
    phase: one.is_stopped ? `stopped while ${phase}` : phase.replace('_', ' '),
    problem: one.problem,
    writes: one.writes === null ? 'are being switched' : `go to the ${one.writes}`,
    copied:
      phase === 'copying' ? `${String(one.copied_rows)} of about ${String(one.estimated_rows)} rows` : null,
    compared: phase === 'comparing' ? equal : compared,
    lag: flows ? `${lagText}${behind === null ? '' : `, ${sizeText(behind)} of WAL`}` : null,
    slot: kept === null ? null : `keeps ${sizeText(kept)} of at most ${sizeText(one.slot_limit_bytes)}`,
    pause: pauseMs === null ? null : `${String(pauseMs)} ms at the last switch`,
    next: one.is_stopped ? '`kluster import cancel`, then start it again' : (nextCommands[phase] ?? null),
  };
}

export function statusText(one: ImportStatus): string {
  return [
    `import ${String(one.import_id)} into the database ${one.database} of cluster ${String(one.cluster_id)}`,
    ...Object.entries(linesOf(one)).flatMap(([name, text]) =>
      text === null ? [] : `  ${name.padEnd(9)} ${text}`,
    ),
  ]
    .map(printable)
    .join('\n');
}
