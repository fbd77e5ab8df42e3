import { columnText } from '../../../../base/changes/rows/column-text.ts';
import {
  readColumnForms,
  readRows,
  readTableName,
  tableNumber,
} from '../../../../base/changes/rows/row-events.ts';
import type { GtidEvent } from '../../../../base/core/binary-log/gtid-events.ts';
import { logEvents, rowEvents } from '../../../../base/core/binary-log/log-events.ts';
import { metadataDatabaseName } from '../../../../control/catalog/database/database.ts';
import { definitionLogTable } from '../../../../control/catalog/logs/cluster-logs.ts';
import type { LoggedIntent } from '../../core/definitions-cut.ts';
import type { EventReader } from '../../vault/logs/read-events.ts';

/** The places of columns, from 0. The log has no names, so migrations may add columns only at the end of these tables. */
const entryToken = 14;
const intentColumns = {
  id: 0,
  cluster: 1,
  comp: 2,
  token: 3,
  shard: 4,
  undo: 5,
  database: 6,
  table: 7,
  mark: 8,
  atCommit: 9,
} as const;
/** The second is the name before migration 0010. */
const intentTables = new Set(['kluster_all_ddl_intents', 'kluster_ddl_intents']);
/** The `comp_id` of intents that a restore or a standby has taken from another cluster, whose shards have done the work. */
const inherited = new Set(['0', String(0x7f_ff_ff_ff)]);

type Row = readonly (string | null)[];

/** Finds the intents of a cluster and the commits of its DDL in the logs of the metadata server. */
export class LoggedDefinitions implements EventReader {
  readonly unpacks = true;
  /** The time of the entries of each token; -Infinity: before the logs that were read. */
  readonly commits = new Map<string, number>();
  /** The last commit that was read. */
  end = 0;
  readonly #cluster: { readonly id: number; readonly name: string };
  readonly #intents = new Map<string, Omit<LoggedIntent, 'committed'>>();
  readonly #maps = new Map<number, { readonly isIntent: boolean; readonly map: Buffer }>();

  constructor(cluster: { readonly id: number; readonly name: string }) {
    this.#cluster = cluster;
  }

  get intents(): readonly LoggedIntent[] {
    return [...this.#intents.values()].map((intent) => ({
      ...intent,
      committed: this.commits.get(intent.token) ?? Infinity,
    }));
  }

  begin(_: GtidEvent, at: number): void {
    this.end = at;
    this.#maps.clear();
  }

  read(type: number, body: Buffer): void {
    if (type === logEvents.tableMap) {
      const { database, table } = readTableName(body);
      const isIntent = intentTables.has(table);
      if (database === metadataDatabaseName && (isIntent || table === definitionLogTable(this.#cluster.name)))
        this.#maps.set(tableNumber(body), { isIntent, map: body });
    }
    const found = rowEvents.has(type) ? this.#maps.get(tableNumber(body)) : undefined;
    if (found === undefined) return;
    const wanted = found.isIntent ? Object.values(intentColumns) : [entryToken];
    const isUpdate = type === logEvents.rowsUpdated;
    for (const values of readRows(body, readColumnForms(found.map), { wanted, isUpdate })) {
      const row = values.map((value) => value && columnText(value.bytes, value.form, 'unsigned'));
      const token = row[0] ?? '';
      if (found.isIntent) this.#readIntent(type, row);
      // A compaction deletes old entries, and then writes the token of the last one again.
      else if (!this.commits.has(token))
        this.commits.set(token, type === logEvents.rowsWritten ? this.end : -Infinity);
    }
  }

  #readIntent(type: number, row: Row): void {
    const cell = (name: keyof typeof intentColumns): string | null => row[intentColumns[name]] ?? null;
    if (Number(cell('cluster')) !== this.#cluster.id || inherited.has(cell('comp') ?? '')) return;
    const id = cell('id') ?? '';
    this.#intents.set(id, {
      token: cell('token') ?? '',
      shard: Number(cell('shard')),
      subject: [cell('database'), cell('table')].filter((name) => name !== null).join('.') || 'a database',
      mark: cell('mark'),
      undo: cell('undo'),
      atCommit: cell('atCommit'),
      stored: type === logEvents.rowsWritten ? this.end : (this.#intents.get(id)?.stored ?? -Infinity),
      forgotten: type === logEvents.rowsDeleted ? this.end : Infinity,
    });
  }
}
