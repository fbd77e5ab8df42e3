import type { LoggedStatement } from '../../core/binary-log/branch-steps.ts';
import type { RemoteTable } from './row-events.ts';

const harmless =
  /^\s*(BEGIN|COMMIT|ROLLBACK|SAVEPOINT|XA|ANALYZE|CREATE\s+USER|ALTER\s+USER|DROP\s+USER|GRANT|REVOKE|FLUSH)\b/i;
/** It changes an existing table only by a foreign key that refers to it. */
const creation = /^\s*CREATE\s+(DATABASE|SCHEMA|TABLE)\b(?!.*\bREFERENCES\b)/is;
const changeOfDatabase = /^\s*(DROP|ALTER)\s+(DATABASE|SCHEMA)\b/i;

/**
 * Whether a statement changes the definition of a table, or lets another table refer to it. May also match by accident,
 * for example if a column has the name of the table.
 */
export function mayDefine({ text, database }: LoggedStatement, table: RemoteTable): boolean {
  if (harmless.test(text) || creation.test(text)) return false;
  const isSameDatabase = names(text, table.database);
  if (changeOfDatabase.test(text)) return isSameDatabase;
  return names(text, table.table) && (isSameDatabase || database === table.database);
}

/** Whether a compute node puts the table aside, so that one with other rows gets its name (`ddl_swap.c`). */
export function replaces(statement: LoggedStatement, table: RemoteTable): boolean {
  return /\bRENAME TO .*`kluster_dropped_\d+_\d+`/s.test(statement.text) && mayDefine(statement, table);
}

function names(statement: string, name: string): boolean {
  const text = statement.toLowerCase();
  // Names are quoted in statements.
  const wanted = name.replaceAll('`', '``').toLowerCase();
  for (let at = text.indexOf(wanted); at !== -1; at = text.indexOf(wanted, at + 1)) {
    if (!isWord(text[at - 1]) && !isWord(text[at + wanted.length])) return true;
  }
  return false;
}

const isWord = (character: string | undefined): boolean =>
  character !== undefined && /[\p{L}\p{N}_$]/u.test(character);
