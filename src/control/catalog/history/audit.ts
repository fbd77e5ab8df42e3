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

const entryOf = ({ entry }: AuditRow): AuditEntry => JSON.parse(entry) as AuditEntry;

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

  /** Reads only the ends of the log, because its ids have no gaps. */
  async count(sql: Sql): Promise<number> {
    const [count = 0] = await sql.rows(
      'SELECT COALESCE(MAX(id) - MIN(id) + 1, 0) AS count FROM kluster_audit WHERE id > 0',
      [],
      (row) => numberOf(row, 'count'),
    );
    return count;
  }

  /** Newest first. */
  list(
    sql: Sql,
    { limit, before }: { readonly limit: number; readonly before: number },
  ): Promise<readonly AuditEntryJson[]> {
    return sql.rows(
      'SELECT id, entry, code FROM kluster_audit WHERE id > 0 AND id < ? ORDER BY id DESC LIMIT ?',
      [before, limit],
      (row) => {
        const found = rowOf(row);
        return { id: found.id, ...entryOf(found) };
      },
    );
  }

  /**
   * Finds rows that were changed, added or deleted by somebody else. Deleted rows at the end cannot be
   * detected.
   */
  async verify(sql: Sql): Promise<AuditVerdictJson> {
    const start = await this.#start(sql);
    for (let last = start; ;) {
      const rows = await sql.rows(
        'SELECT id, entry, code FROM kluster_audit WHERE id > ? ORDER BY id LIMIT ?',
        [last.id, rowsAtOnce],
        rowOf,
      );
      for (const row of rows) {
        const expected = this.#after(last, row.entry);
        if (row.id !== expected.id || row.code !== expected.code)
          return { rows: last.id - start.id, first_wrong: expected.id };
        last = row;
      }
      if (rows.length < rowsAtOnce) return { rows: last.id - start.id, first_wrong: null };
    }
  }

  /**
   * Deletes the oldest entries, but neither the newest one, nor one from a changed entry on. Row 0 says where the log begins then.
   * @returns the number of deleted entries
   */
  async forget(
    sql: Sql,
    { days, limit }: { readonly days: number; readonly limit: number },
  ): Promise<number> {
    const start = await this.#start(sql);
    const rows = await sql.rows(
      'SELECT id, entry, code FROM kluster_audit WHERE id > ? ORDER BY id LIMIT ?',
      [start.id, String(limit + 1)],
      rowOf,
    );
    let last = start;
    for (const row of rows.slice(0, -1)) {
      if (row.id !== last.id + 1 || row.code !== this.#after(last, row.entry).code) break;
      if (Date.parse(entryOf(row).at) > Date.now() - days * 86_400_000) break;
      last = row;
    }
    if (last === start) return 0;
    const entry = `${String(last.id)} ${last.code}`;
    await sql.execute('DELETE FROM kluster_audit WHERE id <= ?', [last.id]);
    await sql.execute('INSERT INTO kluster_audit (id, entry, code) VALUES (0, ?, ?)', [
      entry,
      auditCode(this.#key, entry),
    ]);
    return last.id - start.id;
  }

  /** The last deleted row, without its entry. */
  async #start(sql: Sql): Promise<AuditRow> {
    const row = await firstRow(sql, 'SELECT id, entry, code FROM kluster_audit WHERE id = 0', [], rowOf);
    if (row === undefined || row.code !== auditCode(this.#key, row.entry)) return nothing;
    const [id, code = ''] = row.entry.split(' ');
    return { id: Number(id), entry: '', code };
  }

  #after(last: AuditRow, entry: string): AuditRow {
    const id = last.id + 1;
    return { id, entry, code: auditCode(this.#key, `${last.code}\n${String(id)}\n${entry}`) };
  }
}
