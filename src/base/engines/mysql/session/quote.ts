/**
 * The only place where names and texts become parts of MySQL statements, for statements without parameters
 * (CREATE USER, GRANT, SET PERSIST …). All others use parameters.
 */

/** A name in backticks (MySQL manual, "Schema Object Names"): at most 64 characters, without NUL. */
export function quoteIdentifier(name: string): string {
  if (name === '' || name.length > 64 || name.includes('\0')) {
    throw new RangeError(`not a MySQL identifier: ${JSON.stringify(name)}`);
  }
  return `\`${name.replaceAll('`', '``')}\``;
}

export function quoteTable({
  database,
  table,
}: {
  readonly database: string;
  readonly table: string;
}): string {
  return `${quoteIdentifier(database)}.${quoteIdentifier(table)}`;
}

/**
 * A text as a value, which is the same in every SQL mode. Sessions of compute nodes have NO_BACKSLASH_ESCAPES, and
 * others do not, so a text with a backslash is written as bytes (MySQL manual, "Hexadecimal Literals").
 */
export function quoteText(text: string): string {
  return /[\\\0]/.test(text) ? `_utf8mb4 X'${Buffer.from(text).toString('hex')}'` : quoteOption(text);
}

/**
 * A text where the grammar takes nothing but quotes: a password, a file, a part of an account. It ends at its last quote
 * in every SQL mode. Only for sessions of `logIn`, because with NO_BACKSLASH_ESCAPES its backslashes count twice.
 */
export function quoteOption(text: string): string {
  return `'${text.replaceAll(/['\\]/g, '$&$&')}'`;
}

/** `'user'@'host'` */
export function quoteAccount(user: string, host: string): string {
  return `${quoteOption(user)}@${quoteOption(host)}`;
}
