import { printable } from '../../base/core/printable.ts';

export type Cell = string | number | boolean | null | undefined;

export interface Column<Row> {
  readonly title: string;
  readonly value: (row: Row) => Cell;
}

const graphemes = new Intl.Segmenter(undefined, { granularity: 'grapheme' });
const wide =
  /^[\p{Script=Han}\p{Script=Hiragana}\p{Script=Katakana}\p{Script=Hangul}\p{Emoji_Presentation}\uFF01-\uFF60]/u;

/** Width of a text in terminal columns. */
export function displayWidth(text: string): number {
  return Array.from(graphemes.segment(text), ({ segment }) => (wide.test(segment) ? 2 : 1)).reduce<number>(
    (total, width) => total + width,
    0,
  );
}

/** The start of a text that fits into so many terminal columns, with `…` if there is more. */
export function shortened(text: string, columns: number): string {
  let [width, fitting] = [0, 0];
  for (const { segment, index } of graphemes.segment(text)) {
    if (width < columns) fitting = index;
    width += wide.test(segment) ? 2 : 1;
    if (width > columns) return `${text.slice(0, fitting)}…`;
  }
  return text;
}

function cellText(cell: Cell): string {
  return cell === null || cell === undefined || cell === '' ? '-' : printable(String(cell));
}

/** A table with aligned columns and without borders, so that other tools can cut its lines. */
export function formatTable<Row>(columns: readonly Column<Row>[], rows: readonly Row[]): string {
  const lines = [
    columns.map((column) => column.title.toUpperCase()),
    ...rows.map((row) => columns.map((column) => cellText(column.value(row)))),
  ];
  const widths = columns.map((_, index) => Math.max(...lines.map((line) => displayWidth(line[index] ?? ''))));
  return lines
    .map((line) =>
      line
        .map((text, index) => text + ' '.repeat((widths[index] ?? 0) - displayWidth(text)))
        .join('  ')
        .trimEnd(),
    )
    .join('\n');
}
