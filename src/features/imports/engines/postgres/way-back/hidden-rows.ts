import type { SqlSession } from '../../../../../base/engines/sql.ts';
import type { OldTable } from './old-tables.ts';

/**
 * Lifts `FORCE ROW LEVEL SECURITY` within a transaction. Readers wait meanwhile, so none of them sees more than the policies
 * allow.
 */
export class HiddenRows {
  readonly #source: SqlSession;
  readonly #shown = new Set<OldTable>();

  constructor(source: SqlSession) {
    this.#source = source;
  }

  async show(table: OldTable): Promise<void> {
    if (!table.hidesRows || this.#shown.has(table)) return;
    await this.#source.query(`ALTER TABLE ONLY ${table.name} NO FORCE ROW LEVEL SECURITY`);
    this.#shown.add(table);
  }

  /** Call it before the commit. */
  async hideAll(): Promise<void> {
    // A table cannot be altered while deferred checks wait.
    if (this.#shown.size > 0) await this.#source.query('SET CONSTRAINTS ALL IMMEDIATE');
    for (const { name } of this.#shown)
      await this.#source.query(`ALTER TABLE ONLY ${name} FORCE ROW LEVEL SECURITY`);
    this.#shown.clear();
  }
}
