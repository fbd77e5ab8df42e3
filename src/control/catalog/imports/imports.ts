import Type, { type Static, type TSchema } from 'typebox';
import Value from 'typebox/value';
import { dateOf, oneOf } from '../database/columns.ts';
import {
  firstRow,
  numberOf,
  textOf,
  textOrNull,
  type Sql,
  type SqlRow,
  type SqlValue,
} from '../database/sql.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { clusterId, type ClusterId } from '../../../base/core/ids.ts';
import { seal, unseal } from '../../../base/core/trust/seal.ts';
import { importPhases, orNull, type ImportPhase } from '../../../base/core/imports/import-status.ts';
import { SourceAddress, sourceUrl } from '../../../base/core/imports/source-address.ts';

/** An operation that an agent may have. */
const Worker = Type.Object({
  hostaddr: Type.String(),
  agentPort: Type.Integer(),
  turn: Type.Integer(),
  kind: Type.String(),
  /** Digests of its request: what the user has set, and the addresses and accounts of the cluster. */
  settings: Type.String(),
  access: Type.String(),
  /** In ms since 1970. */
  startedAt: Type.Number(),
  /** How many before it have failed in a row. */
  failures: Type.Integer(),
});
export type Worker = Static<typeof Worker>;

/** `at` is in ms since 1970. */
const WorkSeen = Type.Object({
  at: Type.Number(),
  copiedRows: Type.Number(),
  comparedRows: Type.Number(),
  lagMs: orNull(Type.Number()),
  problem: orNull(Type.String()),
  problemValues: Type.Optional(Type.Array(Type.String())),
});
export type WorkSeen = Static<typeof WorkSeen>;

const SlotSeen = Type.Object({
  at: Type.Number(),
  keptBytes: Type.Number(),
  lagBytes: orNull(Type.Number()),
});

const sourceEnds = ['usual', 'open', 'lost'] as const;

/** What can change while an import runs. */
interface Changeable {
  readonly phase: ImportPhase;
  readonly failure: string | null;
  readonly failureKind: string | null;
  readonly failureValues: readonly string[];
  readonly hasSlot: boolean;
  /** Whether the cluster has the definitions that had to wait for the cut-over. */
  readonly isActivated: boolean;
  /** What happens to the source at the end. `open`: it accepts writes in any case. `lost`: nothing. */
  readonly sourceEnd: (typeof sourceEnds)[number];
  /** Nothing happens to the cluster at the end. */
  readonly isClusterLost: boolean;
  readonly slotLimitBytes: number;
  readonly bytesPerSecond: number | null;
  /** The number of the last comparison that was asked for. */
  readonly comparison: number;
  readonly turn: number;
  /** Only the one with the newest turn should work. The others wait for their removal. */
  readonly workers: readonly Worker[];
  readonly workSeen: WorkSeen | null;
  readonly slotSeen: Static<typeof SlotSeen> | null;
  readonly pauseMs: number | null;
  readonly comparedAt: Date | null;
  readonly cutOverAt: Date | null;
  readonly returnedAt: Date | null;
}
export type ImportChange = Partial<Changeable>;

export interface ImportRecord extends Changeable {
  readonly id: number;
  readonly cluster: ClusterId;
  readonly database: string;
  readonly name: string;
  readonly sourceUrl: string;
  readonly totalRows: number;
  /** By the subject of the watch. */
  readonly watchErrors: Readonly<Record<string, string>>;
  readonly startedAt: Date;
  readonly endedAt: Date | null;
}

export interface NewImport extends Pick<
  ImportRecord,
  'id' | 'cluster' | 'database' | 'name' | 'totalRows' | 'slotLimitBytes' | 'bytesPerSecond'
> {
  readonly source: SourceAddress;
  readonly plan: object;
}

const columns: Readonly<Record<keyof Changeable, string>> = {
  phase: 'phase',
  failure: 'failure',
  failureKind: 'failure_kind',
  failureValues: 'failure_values',
  hasSlot: 'has_slot',
  isActivated: 'is_activated',
  sourceEnd: 'source_end',
  isClusterLost: 'is_cluster_lost',
  slotLimitBytes: 'slot_limit_bytes',
  bytesPerSecond: 'bytes_per_second',
  comparison: 'comparison',
  turn: 'turn',
  workers: 'workers',
  workSeen: 'work_seen',
  slotSeen: 'slot_seen',
  pauseMs: 'pause_ms',
  comparedAt: 'compared_at',
  cutOverAt: 'cut_over_at',
  returnedAt: 'returned_at',
};

const selectImports = `SELECT id, cluster_id, db_name, name, source_url, total_rows, watch_errors, started_at, ended_at,
  ${Object.values(columns).join(', ')} FROM kluster_imports`;

/** In characters. A text column has 64 KiB. */
const longestText = 8000;

function stored(value: Changeable[keyof Changeable]): SqlValue {
  if (typeof value === 'string') return value.slice(0, longestText);
  return value === null || value instanceof Date || typeof value !== 'object' ? value : JSON.stringify(value);
}

function parseImport(row: SqlRow): ImportRecord {
  const optional = <T>(column: string, read: (from: SqlRow, name: string) => T): T | null =>
    textOrNull(row, column) === null ? null : read(row, column);
  const json = <Schema extends TSchema>(column: string, schema: Schema): Static<Schema> =>
    Value.Parse(schema, JSON.parse(textOrNull(row, column) ?? 'null'));
  return {
    id: numberOf(row, 'id'),
    cluster: clusterId(numberOf(row, 'cluster_id')),
    database: textOf(row, 'db_name'),
    name: textOf(row, 'name'),
    sourceUrl: textOf(row, 'source_url'),
    totalRows: numberOf(row, 'total_rows'),
    phase: oneOf(row, 'phase', importPhases),
    failure: textOrNull(row, 'failure'),
    failureKind: textOrNull(row, 'failure_kind'),
    failureValues: json('failure_values', orNull(Type.Array(Type.String()))) ?? [],
    hasSlot: numberOf(row, 'has_slot') === 1,
    isActivated: numberOf(row, 'is_activated') === 1,
    sourceEnd: oneOf(row, 'source_end', sourceEnds),
    isClusterLost: numberOf(row, 'is_cluster_lost') === 1,
    watchErrors: json('watch_errors', Type.Record(Type.String(), Type.String())),
    slotLimitBytes: numberOf(row, 'slot_limit_bytes'),
    bytesPerSecond: optional('bytes_per_second', numberOf),
    comparison: numberOf(row, 'comparison'),
    turn: numberOf(row, 'turn'),
    workers: json('workers', Type.Array(Worker)),
    workSeen: json('work_seen', orNull(WorkSeen)),
    slotSeen: json('slot_seen', orNull(SlotSeen)),
    pauseMs: optional('pause_ms', numberOf),
    startedAt: dateOf(row, 'started_at'),
    comparedAt: optional('compared_at', dateOf),
    cutOverAt: optional('cut_over_at', dateOf),
    returnedAt: optional('returned_at', dateOf),
    endedAt: optional('ended_at', dateOf),
  };
}

const ended = (id: number): KlusterError =>
  new KlusterError('import_wrong_phase', `import ${String(id)} has ended`);

/** Databases that are imported, and those that were (kluster_imports, kluster_import_plans). */
export class Imports {
  readonly #key: string;

  constructor(key: string) {
    this.#key = key;
  }

  async add(sql: Sql, { id, source, plan, ...one }: NewImport): Promise<void> {
    await sql.execute(
      `INSERT INTO kluster_imports
         (id, cluster_id, db_name, name, source_url, phase, slot_limit_bytes, bytes_per_second, total_rows)
       VALUES (?, ?, ?, ?, ?, 'defining', ?, ?, ?)`,
      [
        id,
        one.cluster,
        one.database,
        one.name,
        sourceUrl(source),
        one.slotLimitBytes,
        one.bytesPerSecond,
        one.totalRows,
      ],
    );
    await this.setSource(sql, id, source);
    await sql.execute('INSERT INTO kluster_import_plans (id, plan) VALUES (?, ?)', [
      id,
      JSON.stringify(plan),
    ]);
  }

  find(sql: Sql, id: number): Promise<ImportRecord | undefined> {
    return firstRow(sql, `${selectImports} WHERE id = ?`, [id], parseImport);
  }

  /** Newest first. Without a cluster: those of all clusters. */
  list(sql: Sql, cluster?: number): Promise<readonly ImportRecord[]> {
    return sql.rows(
      `${selectImports} WHERE cluster_id = COALESCE(?, cluster_id) ORDER BY id DESC`,
      [cluster ?? null],
      parseImport,
    );
  }

  /** Those that have not ended, and those of which an agent may still have an operation. */
  watched(sql: Sql): Promise<readonly ImportRecord[]> {
    return sql.rows(`${selectImports} WHERE ended_at IS NULL OR workers <> '[]'`, [], parseImport);
  }

  /** @throws KlusterError import_under_way if the cluster, or this database of it, has an import that has not ended */
  async requireNone(sql: Sql, cluster: number, database?: string): Promise<void> {
    const found = (await this.list(sql, cluster)).find(
      (one) => one.endedAt === null && (database === undefined || one.database === database),
    );
    if (found === undefined) return;
    throw new KlusterError(
      'import_under_way',
      `the database ${found.database} of cluster ${String(cluster)} is being imported from ${found.sourceUrl} (import ${String(found.id)}, ${found.phase.replace('_', ' ')})`,
    );
  }

  /**
   * @param phases the change is made only in one of them; default: in any
   * @returns whether it was made
   */
  async change(
    sql: Sql,
    id: number,
    change: ImportChange,
    phases: readonly ImportPhase[] = importPhases,
  ): Promise<boolean> {
    const values = new Map(Object.entries(change));
    const set = Object.entries(columns).filter(([member]) => values.has(member));
    if (set.length === 0) return true;
    const { affectedRows } = await sql.execute(
      `UPDATE kluster_imports SET ${set.map(([, column]) => `${column} = ?`).join(', ')}
        WHERE id = ? AND FIND_IN_SET(phase, ?)`,
      [...set.map(([member]) => stored(values.get(member) ?? null)), id, phases.join(',')],
    );
    return affectedRows > 0;
  }

  /** @param error null if the check has succeeded */
  async setWatchError(sql: Sql, id: number, subject: string, error: string | null): Promise<void> {
    const patch = JSON.stringify({ [subject]: error?.slice(0, longestText / 4) ?? null });
    await sql.execute(
      'UPDATE kluster_imports SET watch_errors = JSON_MERGE_PATCH(watch_errors, ?) WHERE id = ?',
      [patch, id],
    );
  }

  /** Forgets the password and the plan. */
  async end(sql: Sql, id: number, phase: 'cancelled' | 'finished'): Promise<void> {
    await sql.execute(
      `UPDATE kluster_imports SET phase = ?, sealed_source = NULL, has_slot = 0, ended_at = CURRENT_TIMESTAMP(3)
        WHERE id = ? AND ended_at IS NULL`,
      [phase, id],
    );
    await sql.execute('DELETE FROM kluster_import_plans WHERE id = ?', [id]);
  }

  async setSource(sql: Sql, id: number, source: SourceAddress): Promise<void> {
    await sql.execute(
      'UPDATE kluster_imports SET sealed_source = ?, source_url = ? WHERE id = ? AND ended_at IS NULL',
      [seal(this.#key, 'import-source', JSON.stringify(source)), sourceUrl(source), id],
    );
  }

  /** @throws KlusterError import_wrong_phase after the end */
  async source(sql: Sql, id: number): Promise<SourceAddress> {
    const [source] = await this.sources(sql, id);
    if (source === undefined) throw ended(id);
    return source;
  }

  /** Without an id: those of all imports that have not ended. */
  sources(sql: Sql, id?: number): Promise<readonly SourceAddress[]> {
    return sql.rows(
      'SELECT sealed_source FROM kluster_imports WHERE id = COALESCE(?, id) AND sealed_source IS NOT NULL',
      [id ?? null],
      (row) =>
        Value.Parse(
          SourceAddress,
          JSON.parse(unseal(this.#key, 'import-source', textOf(row, 'sealed_source'))),
        ),
    );
  }

  async setPlan(sql: Sql, id: number, plan: object): Promise<void> {
    await sql.execute('UPDATE kluster_import_plans SET plan = ? WHERE id = ?', [JSON.stringify(plan), id]);
  }

  /** @throws KlusterError import_wrong_phase after the end */
  async plan(sql: Sql, id: number): Promise<unknown> {
    const text = await firstRow(sql, 'SELECT plan FROM kluster_import_plans WHERE id = ?', [id], (row) =>
      textOf(row, 'plan'),
    );
    if (text === undefined) throw ended(id);
    return JSON.parse(text);
  }
}
