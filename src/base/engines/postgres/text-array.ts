/** The text form of a PostgreSQL array (manual, 8.15.2), for parameters. */
export function textArray(values: readonly (string | null)[]): string {
  const elements = values.map((value) =>
    value === null ? 'NULL' : `"${value.replaceAll('\\', String.raw`\\`).replaceAll('"', String.raw`\"`)}"`,
  );
  return `{${elements.join(',')}}`;
}
