import { Bell } from '../../../base/system/bell.ts';
import type { Sql } from './sql.ts';

/** Tables that only record what has happened, and are written all the time. No loop waits for their rows. */
const history =
  /^\s*(?:INSERT (?:IGNORE )?INTO|REPLACE INTO|UPDATE|DELETE FROM) `?(?:kluster_job|cluster_general_job_log|kluster_events|kluster_topology_snapshots|kluster_audit|kluster_commit_marks|kluster_sequences|kluster_all_shared_sequences|commit_log_)/;

/** Tables that change often, and say nothing about machines, clusters and nodes. */
const beside =
  /^\s*(?:INSERT (?:IGNORE )?INTO|REPLACE INTO|UPDATE|DELETE FROM) (?:kluster_backups|cluster_coldbackups|kluster_side|cluster_rcr_|kluster_import|table_move_jobs|kluster_all_table_changes)/;

export type Bells = Readonly<Record<'changes' | 'layoutChanges', Bell>>;

export function newBells(): Bells {
  const bells = { changes: new Bell(), layoutChanges: new Bell() };
  bells.layoutChanges.listen(() => bells.changes.ring());
  return bells;
}

/** Collects the bells that must ring after these statements. Any statement that it does not know rings both. */
export function noticingChanges(sql: Sql, due: Set<keyof Bells>): Sql {
  return {
    ...sql,
    async execute(text, parameters) {
      const change = await sql.execute(text, parameters);
      if (change.affectedRows > 0 && !history.test(text))
        due.add(beside.test(text) ? 'changes' : 'layoutChanges');
      return change;
    },
  };
}

/** In ms; limits how long a change by another program stays unnoticed. */
const usualAgeMs = 300_000;

/** Results of reads, each until the catalog changes. Only for the leader, because only it hears of changes. */
export class Remembered<Key, Value> {
  readonly #changes: Bell;
  readonly #ageMs: number;
  readonly #read: (key: Key, signal: AbortSignal) => Promise<Value>;
  readonly #values = new Map<Key, { readonly value: Value; readonly until: number }>();
  #rings = 0;

  constructor(changes: Bell, read: (key: Key, signal: AbortSignal) => Promise<Value>, ageMs = usualAgeMs) {
    this.#changes = changes;
    this.#read = read;
    this.#ageMs = ageMs;
  }

  async get(key: Key, signal: AbortSignal): Promise<Value> {
    const { rings } = this.#changes;
    if (rings !== this.#rings) this.#values.clear();
    this.#rings = rings;
    const known = this.#values.get(key);
    if (known !== undefined && performance.now() < known.until) return known.value;
    const value = await this.#read(key, signal);
    if (rings === this.#changes.rings)
      this.#values.set(key, { value, until: performance.now() + this.#ageMs });
    return value;
  }
}
