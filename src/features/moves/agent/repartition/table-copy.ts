import { isDeepStrictEqual } from 'node:util';
import type { LoggedStatement } from '../../../../base/core/binary-log/branch-steps.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { SourceChanged } from '../../../../base/engines/faults.ts';
import { quoteTable } from '../../../../base/engines/mysql/session/quote.ts';
import type { TableName as TableInMysql } from '../../../../base/engines/mysql/user-tables.ts';
import { readTableShape, type TableShape } from '../../../../base/engines/postgres/table-shape.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import { compareRows } from './compare-rows.ts';
import { copiedTable, type CopiedTable } from '../../../../base/changes/postgres/copied-table.ts';
import { ClusterChanges, type ClusterSource, type LoggedPart } from './cluster-changes.ts';
import {
  changedMeanwhile,
  nameOf,
  noNotes,
  shardOf,
  withParts,
  withShards,
  type NotedPart,
  type RepartitionNotes,
} from './repartition-notes.ts';
import { RowPlaces } from './row-places.ts';
import { RowReplacer } from './row-replacer.ts';
import { rowWriters } from './row-writer.ts';
import type { ChangedRows } from '../../../../base/changes/rows/change-queue.ts';
import { replaces } from '../../../../base/changes/rows/definitions.ts';
import { copyRows } from '../../../../base/changes/pipeline/copy.ts';
import { Follower } from '../../../../base/changes/pipeline/follow.ts';
import { SourcePart } from '../../../../base/changes/postgres/source-part.ts';
import { SourceShards } from '../../../../base/changes/postgres/source-shards.ts';
import { targetOf, TargetTable, type Targets } from './target-table.ts';

type TableName = Pick<TableShape, 'schema' | 'name'>;

export interface TableCopyOptions extends Pick<ClusterSource, 'logAccount' | 'until' | 'signal'> {
  /** A session with a compute node of the source. */
  readonly source: SqlSession;
  /** Sessions with compute nodes of the target; each runs one transaction at a time. */
  readonly writers: readonly SqlSession[];
  readonly tables: readonly { readonly from: TableName; readonly to: TableName }[];
  /** Null: nothing was copied yet. */
  readonly notes: RepartitionNotes | null;
  readonly keep: (notes: RepartitionNotes) => Promise<void>;
  readonly report: (doing: string, rows: number, lagMs: number | null) => void;
}

const keepMs = 1000;
/** In ms, between rounds while a prepared transaction waits for its decision. */
const idleMs = 100;

/**
 * Copies tables while they are in use. The sessions contain temporary definitions of the source tables, so an
 * object works only as long as its sessions.
 */
export class TableCopy {
  readonly #options: TableCopyOptions;
  readonly #tables: readonly CopiedTable[];
  readonly #parts: readonly SourcePart[];
  readonly #writers: readonly Targets[];
  readonly #targets: Targets;
  readonly #replacer: RowReplacer;
  readonly #follower: Follower<ChangedRows<LoggedPart>, unknown>;
  #notes: RepartitionNotes;
  #readsSnapshot = false;

  private constructor(
    options: TableCopyOptions,
    {
      tables,
      parts,
      places,
      notes,
    }: {
      tables: readonly CopiedTable[];
      parts: readonly SourcePart[];
      places: RowPlaces;
      notes: RepartitionNotes;
    },
  ) {
    this.#options = options;
    this.#tables = tables;
    this.#parts = parts;
    this.#notes = notes;
    this.#writers = options.writers.map(
      (session): Targets => new Map(tables.map((table) => [table, new TargetTable(session, table)])),
    );
    this.#targets = this.#writers[0] ?? new Map();
    const { source, logAccount, until, signal } = options;
    const changes = new ClusterChanges({
      ...notes,
      shards: new SourceShards(source),
      parts,
      logAccount,
      until,
      signal,
    });
    this.#replacer = new RowReplacer(this.#writers, places, async (statements) => {
      if (statements.length > 0) await this.#checkDefinitions(statements);
      // The logs are ahead of a snapshot, so a later attempt must read these changes again.
      if (this.#readsSnapshot) return;
      this.#notes = { ...this.#notes, applied: changes.position };
      await this.#keep();
    });
    this.#follower = new Follower(changes, this.#replacer, signal);
  }

  /** @throws KlusterError copied_table_changed */
  static async open(options: TableCopyOptions): Promise<TableCopy> {
    const { source, writers, signal } = options;
    // Keys from binary logs have this form, and the two databases may have different locales.
    for (const session of [source, ...writers]) await session.query("SET lc_monetary = 'C'");
    const tables: CopiedTable[] = [];
    for (const { from, to } of options.tables) {
      const there = await require(source, from);
      const [writer] = writers;
      if (writer === undefined) throw new TypeError('nobody writes');
      tables.push(copiedTable(there, await require(writer, to)));
    }
    const earlier = await withShards(options.notes ?? noNotes, new SourceShards(source), signal);
    let notes = withParts(earlier, tables);
    const known = await openParts(source, tables, notes, (number) => number < earlier.parts.length);
    if (options.notes !== null && notes.parts.length > earlier.parts.length) {
      // Before a table became a partition, it may have had another name, shard or layout. All its rows are copied
      // afterwards, so the logs up to now are read without it.
      const without = new TableCopy(options, {
        tables,
        parts: known,
        places: await RowPlaces.open(source, known),
        notes: { ...notes, parts: notes.parts.slice(0, earlier.parts.length) },
      });
      await without.#follower.round(without.#lag('following changes'));
      notes = { ...notes, applied: without.#notes.applied };
    }
    // Stored before the first row of a part is read.
    await options.keep(notes);
    const parts = [
      ...known,
      ...(await openParts(source, tables, notes, (number) => number >= earlier.parts.length)),
    ];
    return new TableCopy(options, { tables, parts, places: await RowPlaces.open(source, parts), notes });
  }

  get notes(): RepartitionNotes {
    return this.#notes;
  }

  /** Copies all existing rows, then applies changes until few remain, then compares all rows. */
  async copy(): Promise<void> {
    await this.#complete(this.#parts);
    await this.#follower.catchUp(this.#lag('copying the last changes'));
  }

  /**
   * Copies and compares the partitions that were added since `copy`, and applies the last changes, at least up to `until`.
   * @throws KlusterError copied_rows_differ
   */
  async finish(): Promise<void> {
    const late = this.#parts.filter((part) => {
      const { copied, isCompared = copied === 'all' } = this.#noted(part);
      return !isCompared;
    });
    if (late.length > 0) await this.#complete(late);
    await this.#follower.toEnd(idleMs, this.#lag('copying the last changes'));
    await this.#endAtSnapshot();
    // The catalog changes later than the shards, and sometimes without any statement in their logs.
    await this.#checkDefinitions([]);
    for (const target of this.#targets.values()) await target.advanceSequences();
  }

  /**
   * Other rounds read each row at another moment, so the target can have parts of transactions. This one reads from one
   * snapshot of all shards, and replaces all rows that have changed up to it, and some more.
   */
  async #endAtSnapshot(): Promise<void> {
    const { source, signal } = this.#options;
    // An error is better than snapshots of different moments. The first extensions lack the setting.
    await source.query(
      "SELECT set_config(name, 'on', false) FROM pg_settings WHERE name = 'kluster.consistent_reads'",
    );
    await source.query('BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY');
    this.#readsSnapshot = true;
    // A cluster with one shard takes the snapshot only with the first statement there.
    await this.#parts[0]?.digests.next(null, 1);
    const shards = new SourceShards(source);
    for (const id of Object.keys(this.#notes.applied)) await shards.untilSnapshotIsLogged(Number(id), signal);
    await this.#follower.round(this.#lag('copying the last changes'));
    await this.#compareCounts();
    await source.query('COMMIT');
  }

  async #compareCounts(): Promise<void> {
    for (const table of this.#tables) {
      const target = targetOf(this.#targets, table);
      const parts = this.#parts.filter((part) => part.table === table);
      let rows = 0;
      for (const part of parts) rows += await part.count();
      const there = await target.count();
      if (there !== rows)
        throw new KlusterError(
          'copied_rows_differ',
          `${table.to.schema}.${table.to.name} has ${String(there)} rows instead of ${String(rows)}`,
        );
    }
  }

  async #complete(parts: readonly SourcePart[]): Promise<void> {
    for (const part of parts) await this.#copyPart(part);
    await this.#keep();
    await this.#follower.catchUp(this.#lag('following changes'));
    let compared = 0;
    for (const part of parts) {
      await compareRows({
        part,
        target: targetOf(this.#targets, part.table),
        follow: async () => {
          await this.#follower.round();
          return (key) => this.#replacer.hasReplaced(part, key);
        },
        compared: (rows) => {
          compared += rows;
          this.#options.report('comparing', compared, null);
        },
      });
      this.#noted(part).isCompared = true;
    }
  }

  #noted({ followed }: SourcePart): NotedPart {
    const noted = this.#notes.parts.find(({ name }) => name === nameOf(followed));
    if (noted === undefined) throw new TypeError('a part has no notes');
    return noted;
  }

  async #copyPart(part: SourcePart): Promise<void> {
    const { database, table } = part.followed;
    const noted = this.#noted(part);
    if (noted.copied === 'all') return;
    noted.isCompared = false;
    let keepAt = performance.now() + keepMs;
    const targets = this.#writers.map((tables) => targetOf(tables, part.table));
    await copyRows({
      source: part.rows,
      targets: rowWriters(targets, this.#options.notes !== null),
      signal: this.#options.signal,
      after: noted.copied,
      reached: async (key, rows) => {
        noted.copied = key === null ? 'all' : [...key];
        this.#notes.rows += rows;
        this.#options.report(`copying ${database}.${table}`, this.#notes.rows, null);
        if (performance.now() < keepAt) return;
        keepAt = performance.now() + keepMs;
        await this.#keep();
      },
    });
  }

  #lag(doing: string): (lagMs: number) => void {
    return (lagMs) => this.#options.report(doing, this.#notes.rows, lagMs);
  }

  async #checkDefinitions(statements: readonly LoggedStatement[]): Promise<void> {
    // The binary log does not name the rows that have changed in this way.
    const replaced = this.#parts.find(({ followed }) => statements.some((one) => replaces(one, followed)));
    if (replaced !== undefined)
      throw changedMeanwhile(`${nameOf(replaced.followed)} was rewritten or truncated`);
    const renamed = this.#parts.find(({ followed }) => statements.some((one) => renames(one, followed)));
    if (renamed !== undefined) throw changedMeanwhile(`${nameOf(renamed.followed)} was moved or renamed`);
    const now: CopiedTable[] = [];
    for (const { from, to } of this.#tables)
      now.push(copiedTable(await require(this.#options.source, from), to));
    const { parts } = withParts(this.#notes, now);
    const opened = new Set(this.#tables.flatMap(({ from }) => from.parts.map((part) => nameOf(part))));
    if (parts.some(({ name }) => !opened.has(name))) throw new SourceChanged('a partition was added');
    const overflows = new Map(
      now.flatMap(({ from }) => from.parts.map((part) => [nameOf(part), part.overflows])),
    );
    if (this.#parts.some((part) => !isDeepStrictEqual(part.overflows, overflows.get(nameOf(part.followed)))))
      throw new SourceChanged('a key column stores its long values in another way');
  }

  #keep(): Promise<void> {
    return this.#options.keep(this.#notes);
  }
}

async function openParts(
  source: SqlSession,
  tables: readonly CopiedTable[],
  notes: RepartitionNotes,
  isWanted: (number: number) => boolean,
): Promise<readonly SourcePart[]> {
  const parts: SourcePart[] = [];
  for (const table of tables) {
    for (const part of table.from.parts) {
      const number = notes.parts.findIndex(({ name }) => name === nameOf(part));
      if (isWanted(number))
        parts.push(await SourcePart.open(source, table, { ...part, number, at: shardOf(part, notes) }));
    }
  }
  return parts;
}

async function require(session: SqlSession, name: TableName): Promise<TableShape> {
  const found = await readTableShape(session, name);
  if (found !== null) return found;
  throw new KlusterError('copied_table_changed', `there is no table ${name.schema}.${name.name}`);
}

/**
 * Whether a statement takes the name of a table, or gives this name to another one. Changes are found by this name and on one
 * shard, so all are missed until the table is back. The catalog then shows no difference.
 */
const renames = ({ text }: LoggedStatement, table: TableInMysql): boolean =>
  /(^|;)\s*RENAME |\bRENAME TO `/.test(text) && text.includes(quoteTable(table));
