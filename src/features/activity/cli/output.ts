import type { ActivityJson } from '../../../base/core/api/activity-json.ts';
import { printable } from '../../../base/core/printable.ts';
import { formatTable, shortened, displayWidth, type Column } from '../../../control/cli/table.ts';
import { remark, type Terminal } from '../../../control/cli/terminal.ts';

/** In columns; on a narrow terminal a line rather wraps than shows less of its statement. */
const shortestStatement = 40;

export const oneLine = (text: string): string => printable(text).replaceAll(/\s+/g, ' ').trim();

/** Keeps the lines of a statement or a plan, and indents them. */
export const indented = (text: string): string =>
  text
    .trimEnd()
    .split(/\r?\n/)
    .map((line) => `  ${printable(line.replaceAll('\t', '    '))}`)
    .join('\n');

/** A table whose last column is a statement. For people it is cut to the width of the terminal; pipes get all of it. */
export function statementTable<Row>(
  terminal: Terminal,
  columns: readonly Column<Row>[],
  { rows, statement }: { readonly rows: readonly Row[]; readonly statement: (row: Row) => string | null },
): string {
  const [head = ''] = formatTable([...columns, { title: '|', value: () => '|' }], rows).split('\n', 1);
  const room = Math.max(shortestStatement, terminal.columns() - displayWidth(head));
  const value = (row: Row): string => {
    const text = oneLine(statement(row) ?? '');
    return terminal.interactive ? shortened(text, room) : text;
  };
  return formatTable([...columns, { title: 'statement', value }], rows);
}

/** @param hidden what a viewer does not see */
export function remarkGaps(terminal: Terminal, reply: ActivityJson, hidden?: string): void {
  for (const reason of reply.missing) remark(terminal, `incomplete: ${printable(reason)}`);
  if (reply.values_hidden && hidden !== undefined)
    remark(terminal, `note: ${hidden} can contain data, so they need a token with the role operator`);
}
