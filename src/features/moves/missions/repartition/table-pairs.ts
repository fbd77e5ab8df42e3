import { parseTables, tablesText, type NamedTables } from '../../../../base/core/parameters/table-name.ts';
import type { Violation } from '../../../../base/core/errors/kluster-error.ts';
import { shownValue } from '../../../../base/core/parameters/parse.ts';
import { splitOutsideQuotes } from '../../../../base/core/parameters/sql-name.ts';
import type { TableName } from './prepared.ts';

export interface TablePair {
  readonly from: TableName;
  readonly to: TableName;
}

export interface TablePairs {
  readonly fromDatabase: string;
  readonly toDatabase: string;
  readonly pairs: readonly TablePair[];
}

export const pairViolation = (value: string, rule: string): Violation => ({
  field: 'paras.repartition_tables',
  value: shownValue(value),
  rule,
  code: 70_517,
});

const arrow = '=>';

interface Named {
  readonly text: string;
  readonly database: string;
  readonly name: TableName;
}

function named(text: string): Named | null {
  const found: NamedTables | undefined = parseTables(text.trim(), 'table');
  if (found === undefined || found.schema === null || found.table === null) return null;
  return {
    text: tablesText(found),
    database: found.database,
    name: { schema: found.schema, name: found.table },
  };
}

/** Parses the requested pairs of tables, or returns every violated rule. */
export function parsePairs(text: string, isSameCluster: boolean): TablePairs | readonly Violation[] {
  const violations: Violation[] = [];
  const found: { readonly from: Named; readonly to: Named }[] = [];
  for (const pair of splitOutsideQuotes(text, ',')) {
    const [left = '', right = '', ...more] = splitOutsideQuotes(pair, arrow);
    const [from, to] = [named(left), named(right)];
    if (from === null || to === null || more.length > 0)
      violations.push(
        pairViolation(
          pair,
          'must be db_$$_schema.table=>db_$$_schema.table, or db.schema.table on each side',
        ),
      );
    else found.push({ from, to });
  }
  const repeated = (names: readonly string[], what: string): void => {
    for (const name of new Set(names.filter((one, index) => names.indexOf(one) < index)))
      violations.push(pairViolation(name, `must not be given twice ${what}`));
  };
  repeated(
    found.map(({ from }) => from.text),
    'before =>',
  );
  repeated(
    found.map(({ to }) => to.text),
    'behind =>',
  );
  if (isSameCluster)
    for (const { to } of found.filter(({ to }) => found.some(({ from }) => from.text === to.text)))
      violations.push(pairViolation(to.text, 'must not stand on both sides of =>'));
  const [first] = found;
  if (first === undefined || violations.length > 0) return violations;
  for (const side of ['from', 'to'] as const)
    for (const one of found.filter((pair) => pair[side].database !== first[side].database))
      violations.push(
        pairViolation(one[side].text, `must be in database ${first[side].database} like the others`),
      );
  if (violations.length > 0) return violations;
  return {
    fromDatabase: first.from.database,
    toDatabase: first.to.database,
    pairs: found.map(({ from, to }) => ({ from: from.name, to: to.name })),
  };
}
