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

const escapes: Readonly<Record<string, string>> = {
  '\0': String.raw`\0`,
  '\b': String.raw`\b`,
  '\t': String.raw`\t`,
  '\n': String.raw`\n`,
  '\r': String.raw`\r`,
  '\x1a': String.raw`\Z`,
  "'": String.raw`\'`,
  '\\': '\\\\',
};

/**
 * A text in quotes (MySQL manual, "String Literals"). Sessions must not use the SQL mode
 * NO_BACKSLASH_ESCAPES.
 */
export function quoteText(text: string): string {
  // oxlint-disable-next-line no-control-regex -- these are the characters that need escaping
  return `'${text.replaceAll(/[\0\b\t\n\r\x1A'\\]/g, (character) => escapes[character] ?? character)}'`;
}

/** `'user'@'host'` */
export function quoteAccount(user: string, host: string): string {
  return `${quoteText(user)}@${quoteText(host)}`;
}
