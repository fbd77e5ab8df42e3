/**
 * The only place where names and texts become parts of PostgreSQL statements, for statements without
 * parameters (CREATE ROLE …). All others use parameters.
 */

/**
 * A name in double quotes (PostgreSQL manual, 4.1.1). At most 63 bytes; the server would truncate longer
 * names silently.
 */
export function quoteIdentifier(name: string): string {
  if (name === '' || Buffer.byteLength(name) > 63 || name.includes('\0')) {
    throw new RangeError(`not a PostgreSQL identifier: ${JSON.stringify(name)}`);
  }
  return `"${name.replaceAll('"', '""')}"`;
}

/** A text in quotes (PostgreSQL manual, 4.1.2). The E form does not depend on standard_conforming_strings. */
export function quoteText(text: string): string {
  if (text.includes('\0')) throw new RangeError('a PostgreSQL text cannot hold a zero byte');
  return `E'${text.replaceAll('\\', '\\\\').replaceAll("'", String.raw`\'`)}'`;
}

/** For `--dbname` of psql and pg_dump. libpq takes a name with `=` or `://` for a connection string, which could name another host. */
export const databaseArgument = (name: string): string =>
  `dbname='${name.replaceAll(/['\\]/g, String.raw`\$&`)}'`;
