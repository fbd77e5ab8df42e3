import { someNames } from '../../../core/definitions.ts';
import type { Finding } from '../../../core/findings.ts';
import { shownName, type PlannedTable } from '../../../core/plan.ts';
import type { Read } from './reading.ts';

const hasUsableKey = ({ rowKey, columns }: PlannedTable): boolean =>
  rowKey !== null && !columns.some(({ name, isGenerated }) => isGenerated && rowKey.includes(name));

export function keyFindings(tables: readonly PlannedTable[]): readonly Finding[] {
  const names = tables
    .filter((table) => !hasUsableKey(table) && table.replicaIdentity !== 'full')
    .map(shownName);
  if (names.length === 0) return [];
  return [
    {
      severity: 'note',
      topic: 'definition',
      object: 'tables without a key',
      problem: `They get REPLICA IDENTITY FULL on the source while they are followed, so it logs whole rows: ${someNames(names)}.`,
      advice: 'A primary key makes their UPDATE and DELETE faster to follow.',
    },
  ];
}

/** PostgreSQL refuses updates of a published table whose replica identity has a virtual column. */
export function virtualFindings(
  tables: readonly PlannedTable[],
  columns: Read['virtualTables'],
): readonly Finding[] {
  const names = new Map(columns.map(({ oid, name }) => [oid, name]));
  return tables
    .filter(
      (table) =>
        names.has(table.oid) && (!hasUsableKey(table) || ['full', 'nothing'].includes(table.replicaIdentity)),
    )
    .map((table) => ({
      severity: 'error',
      topic: 'definition',
      object: `table ${shownName(table)}`,
      problem: `It has the virtual column ${names.get(table.oid) ?? ''}, so its changes can only be followed by a key.`,
      advice: 'Give it a primary key without generated columns, and REPLICA IDENTITY DEFAULT.',
    }));
}
