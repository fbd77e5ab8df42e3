import type { AuditEntryJson, AuditVerdictJson } from '../../../base/core/api/rest-types.ts';
import { auditCode } from '../../../base/core/trust/seal.ts';
import { firstRow, numberOf, textOf, type Sql, type SqlRow } from '../database/sql.ts';

export type AuditEntry = Omit<AuditEntryJson, 'id'>;

interface AuditRow {
  readonly id: number;
  readonly entry: string;
  readonly code: string;
}

const nothing: AuditRow = { id: 0, entry: '', code: '' };
const rowsAtOnce = 1000;

const rowOf = (row: SqlRow): AuditRow => ({
  id: numberOf(row, 'id'),
  entry: textOf(row, 'entry'),
  code: textOf(row, 'code'),
});

/**
 * The audit log (kluster_audit). The code of each row depends on all earlier rows, so that changes are
 * detected.
 */
export class Audit {
  readonly #key: string;

  constructor(key: string) {
    this.#key = key;
  }

  /** Appends entries. A lock allows one writer at a time. */
  async append(sql: Sql, entries: readonly AuditEntry[]): Promise<void> {
    const newest = 'SELECT id, entry, code FROM kluster_audit ORDER BY id DESC LIMIT 1';
    let last = (await firstRow(sql, newest, [], rowOf)) ?? nothing;
    for (const entry of entries) {
      last = this.#after(last, JSON.stringify(entry));
      await sql.execute('INSERT INTO kluster_audit (id, entry, code) VALUES (?, ?, ?)', [
        last.id,
        last.entry,
        last.code,
      ]);
    }
  }

  /** Newest first. */
  list(
    sql: Sql,
    { limit, before }: { readonly limit: number; readonly before: number },
  ): Promise<readonly AuditEntryJson[]> {
    return sql.rows(
      'SELECT id, entry, code FROM kluster_audit WHERE id < ? ORDER BY id DESC LIMIT ?',
      [before, limit],
      (row) => {
        const { id, entry } = rowOf(row);
        return { id, ...(JSON.parse(entry) as AuditEntry) };
      },
    );
  }

  /**
   * Finds rows that were changed, added or deleted by somebody else. Deleted rows at the end cannot be
   * detected.
   */
  async verify(sql: Sql): Promise<AuditVerdictJson> {
    for (let last = nothing; ;) {
      const rows = await sql.rows(
        'SELECT id, entry, code FROM kluster_audit WHERE id > ? ORDER BY id LIMIT ?',
        [last.id, rowsAtOnce],
        rowOf,
      );
      for (const row of rows) {
        const expected = this.#after(last, row.entry);
        if (row.id !== expected.id || row.code !== expected.code)
          return { rows: last.id, first_wrong: expected.id };
        last = row;
      }
      if (rows.length < rowsAtOnce) return { rows: last.id, first_wrong: null };
    }
  }

  #after(last: AuditRow, entry: string): AuditRow {
    const id = last.id + 1;
    return { id, entry, code: auditCode(this.#key, `${last.code}\n${String(id)}\n${entry}`) };
  }
}
