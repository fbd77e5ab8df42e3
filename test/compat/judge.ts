import type { Answer } from './statements.ts';

/**
 * How the answer of a compute node compares with the one of a plain server, the best first. `table.ts` says what
 * each means.
 */
export const verdicts = [
  'equal',
  'plan',
  'partitions',
  'described',
  'code',
  'refused',
  'follows',
  'storage',
  'unordered',
  'lenient',
  'error',
  'rows',
  'accepted',
  'internal',
] as const;
export type Verdict = (typeof verdicts)[number];

const namesAnObject =
  /(?:\b(?:table|into|update|from|join|view|sequence|type|domain|function|procedure|schema|index|trigger|on|like|references|of|cursor|execute|prepare|declare|call|vacuum|analyze|copy|cluster|reindex)\s+|\\d\S*\s+|\binherits\s*\(\s*)(?:if\s+(?:not\s+)?exists\s+)?(?:only\s+)?([\w."]+)/giu;
const isExplained = /^\s*(?:explain\b|select\s.*\bexplain\w*\s*\()/imu;
/** Sizes and files of tables on the server itself, where a compute node has no rows. */
const isAboutFiles =
  /\b(?:pg_(?:table|indexes|total_relation|relation)_size|pg_relation_filenode|relfilenode)\b/iu;
/** An object does not exist, or the transaction has failed: only after a statement that was refused. */
const followingCodes = new Set(['42P01', '42703', '42704', '42883', '3F000', '3D000', '3B001', '25P02']);
const lostConnection = /connection to server was lost/u;
const isNotice = /^(?:NOTICE|WARNING|INFO|LOG|DEBUG|DETAIL|HINT|CONTEXT):/u;

const errorOf = (printed: readonly string[]): string | undefined =>
  printed
    .map((line) => /^(?:ERROR|FATAL|PANIC):\s+(\w{5})/u.exec(line)?.[1])
    .find((code) => code !== undefined);

const isBroken = (printed: readonly string[]): boolean =>
  errorOf(printed) === 'XX000' || printed.some((line) => lostConnection.test(line));

const withoutNotices = (printed: readonly string[]): readonly string[] =>
  printed.filter((line) => !isNotice.test(line));

const objectsIn = (statement: string): readonly string[] =>
  [...statement.matchAll(namesAnObject)].map(([, name]) =>
    (name ?? '').toLowerCase().replace(/^public\./u, ''),
  );

/**
 * Does the statement order its rows? An ORDER BY in a bracketed part of a UNION ALL does not, because the parts are read at the same time.
 */
function hasOrder(statement: string): boolean {
  const ordersOnlyAPart = /\bunion\s+all\b/iu.test(statement) && /\border\s+by\s+\w+\)\)/iu.test(statement);
  return (ordersOnlyAPart ? /\border\s+by\b[^)]*$/iu : /\border\s+by\b/iu).test(statement);
}

const isSame = (one: readonly string[], other: readonly string[]): boolean =>
  one.length === other.length && one.every((line, index) => line === other[index]);

/**
 * Judges the statements of all files in their order, because a later one may need what an earlier one defines, also in
 * another file.
 */
export class Judge {
  /** Objects that the compute node lacks, or that have other contents there. */
  readonly #affected = new Set<string>();

  verdict(plain: Answer | undefined, compute: Answer | undefined): Verdict {
    const statement = (plain ?? compute)?.statement ?? '';
    const verdict = this.#compare(statement, plain?.printed ?? [], compute?.printed ?? []);
    if (verdict !== 'equal' && verdict !== 'plan' && verdict !== 'code')
      for (const name of objectsIn(statement)) this.#affected.add(name);
    return verdict;
  }

  #compare(statement: string, plain: readonly string[], compute: readonly string[]): Verdict {
    const isOrdered = hasOrder(statement);
    const same = (one: readonly string[], other: readonly string[]): boolean =>
      isSame(one, other) || (!isOrdered && isSame(one.toSorted(), other.toSorted()));
    if (same(plain, compute)) return 'equal';
    if (isBroken(compute) && !isBroken(plain)) return 'internal';
    const isRefused = errorOf(compute) === '0A000' && errorOf(plain) !== '0A000';
    if (isExplained.test(statement) && !isRefused) return 'plan';
    if (same(withoutNotices(plain), withoutNotices(compute))) return 'plan';
    if (isAboutFiles.test(statement) && errorOf(plain) === undefined && errorOf(compute) === undefined)
      return 'plan';
    // The transaction had failed before.
    if (compute.at(0) === 'ROLLBACK') return 'follows';
    return this.#difference(statement, errorOf(plain), errorOf(compute));
  }

  #difference(statement: string, expected: string | undefined, found: string | undefined): Verdict {
    if (found === 'XX000') return 'internal';
    if (found === '0A000' && expected === undefined) return 'refused';
    if (objectsIn(statement).some((name) => this.#affected.has(name))) return 'follows';
    if (expected === undefined && found !== undefined && followingCodes.has(found)) return 'follows';
    if (found !== undefined) return expected === undefined ? 'error' : 'code';
    if (expected !== undefined) return 'accepted';
    return /^\s*\\d/mu.test(statement) ? 'described' : 'rows';
  }
}
