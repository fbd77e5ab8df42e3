import { KlusterError } from '../../core/errors/kluster-error.ts';

/** Settings of which ALTER SYSTEM takes each text as one name (GUC_LIST_QUOTE), and that clients may change. */
export const nameLists: ReadonlySet<string> = new Set(['search_path', 'temp_tablespaces']);

const element = /\s*(?:"((?:[^"]|"")*)"|'((?:[^']|'')*)'|([^\s,"']+))\s*(,|$)/uy;

/**
 * The names of a list as SHOW prints it or SET takes it. An empty list is one empty name, as in SET.
 * @throws KlusterError variable_write
 */
export function namesOf(list: string): readonly string[] {
  if (list.trim() === '') return [''];
  const names: string[] = [];
  const reader = new RegExp(element);
  for (let found = reader.exec(list); found !== null; found = reader.exec(list)) {
    const [, quoted, text, bare = '', separator] = found;
    const folded = bare.replaceAll(/[A-Z]/gu, (letter) => letter.toLowerCase());
    names.push(quoted?.replaceAll('""', '"') ?? text?.replaceAll("''", "'") ?? folded);
    if (separator === '') return names;
  }
  throw new KlusterError(
    'variable_write',
    'the value must be names with commas between them, such as app, "My Schema"',
  );
}
