interface Column {
  readonly name: string;
  readonly numeric: boolean;
}

/** Spreadsheets run a cell that starts like this as a formula, also after blanks, and also in quotes. */
const formula = /^\s*[-=+@＝＋－＠]|^[\t\r\n]/;
/** Texts that spreadsheets would turn into another number: leading zeros, more than 15 digits, exponents. */
const changedNumber = /^(0\d+|\d{16,}|\d+(\.\d+)?e[-+]?\d+)$/i;
const number = /^-?\d+(\.\d+)?(e[-+]?\d+)?$/i;

/** NULL is an empty field, and an empty text a quoted one, as in PostgreSQL's COPY. */
function field(value: string | null, isNumeric: boolean): string {
  if (value === null) return '';
  if (isNumeric && number.test(value)) return value;
  const text = formula.test(value) || changedNumber.test(value) ? `'${value}` : value;
  // In many countries spreadsheets split at semicolons.
  return text === '' || /[",;\t\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

/**
 * CSV (RFC 4180) for spreadsheets. An apostrophe before a text keeps it a text. Without the byte order mark, Excel does
 * not read UTF-8.
 */
export function spreadsheetCsv(
  columns: readonly Column[],
  rows: readonly (readonly (string | null)[])[],
): string {
  const lines = [
    columns.map(({ name }) => field(name, false)),
    ...rows.map((row) => row.map((value, index) => field(value, columns[index]?.numeric ?? false))),
  ];
  return `\uFEFF${lines.map((line) => `${line.join(',')}\r\n`).join('')}`;
}
