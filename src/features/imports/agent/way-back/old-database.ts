import type { ChangedRows } from '../../../../base/changes/rows/change-queue.ts';
import type { ChangeTarget, Transaction } from '../../../../base/changes/pipeline/follow.ts';
import { copySequencesToSource } from '../../engines/postgres/gate/sequences.ts';
import { applyChanges, type Applying } from '../../engines/postgres/way-back/apply-changes.ts';
import { ChangedKeys } from '../../engines/postgres/way-back/changed-keys.ts';
import { HiddenRows } from '../../engines/postgres/way-back/hidden-rows.ts';
import { NetChanges } from '../../engines/postgres/way-back/net-changes.ts';
import {
  beginAsWriter,
  commitPosition,
  lastAsked,
  type Sides,
  type Writer,
} from '../../engines/postgres/way-back/state.ts';
import type { Beginning } from './beginning.ts';
import type { ClusterLogs, LoggedPart } from './cluster-logs.ts';
import type { CurrentRows } from './current-rows.ts';
import { KeyCollector, type Collecting } from './key-collector.ts';
import { stageRows, type Staging } from './stage-rows.ts';

/** In ms; there can be thousands of sequences. */
const sequencesMs = 1000;

export interface Writing extends Sides {
  readonly writer: Writer;
  readonly beginning: Beginning;
  readonly logs: ClusterLogs;
  readonly rows: CurrentRows;
}

/**
 * Gives the old database a state that the cluster has had, in one transaction for each round.
 *
 * The logs tell only which rows have changed; their values come from a snapshot of all shards. Nobody knows the exact place
 * of a snapshot in the logs. So these are read before it and again after it, and the late keys count in this round and in
 * the next one.
 */
export class OldDatabase implements ChangeTarget<ChangedRows<LoggedPart>, unknown> {
  readonly #writing: Writing;
  readonly #staging: Staging;
  readonly #applying: Applying;
  readonly #collecting: Collecting;
  #collector: KeyCollector;
  #isOpen = false;
  #isFirst = true;
  #hasCarried = true;
  #answered = -1;
  #sequencesAt = -Infinity;
  /** Whether the old database may have rows with values that its sequences have not reached. */
  #areSequencesBehind = false;

  constructor(writing: Writing) {
    const { source, writer, beginning, rows } = writing;
    const { parts, tables, stale, trustsMoves } = beginning;
    const hidden = new HiddenRows(source);
    const keys = new ChangedKeys(source, writer.name, parts);
    this.#writing = writing;
    this.#staging = { parts, keys, rows, net: new NetChanges(source, writer.name, hidden) };
    this.#applying = { source, hidden, tables: new Map(tables.map((table) => [table.oid, table])) };
    this.#collecting = {
      parts,
      store: async (logged) => {
        await this.#open();
        return keys.add(logged);
      },
    };
    this.#collector = new KeyCollector(this.#collecting, stale, trustsMoves);
  }

  begin(transaction: Transaction): void {
    this.#collector.begin(transaction);
  }

  change(changes: readonly ChangedRows<LoggedPart>[]): Promise<void> {
    return this.#collector.change(changes);
  }

  async commit(mustStore: boolean): Promise<{ readonly isStored: boolean }> {
    const { source, writer, beginning, logs } = this.#writing;
    const collector = this.#collector;
    const answered = await lastAsked(source, writer);
    await logs.requireSamePrimaries();
    await beginning.requireSameTables(collector.hasDefinitions);
    collector.hasDefinitions = false;
    const hasChanges = this.#isOpen || this.#hasCarried || !collector.isEmpty;
    this.#areSequencesBehind ||= hasChanges && beginning.sequences.length > 0;
    const withSequences =
      answered !== this.#answered ||
      (this.#areSequencesBehind && performance.now() - this.#sequencesAt > sequencesMs);
    if (!hasChanges && !withSequences && !mustStore) return { isStored: false };
    await this.#open();
    const currentAt = Date.now();
    await this.#write(collector);
    if (withSequences) await this.#copySequences();
    const position = { read: logs.positions, stale: [...collector.staleLater], currentAt };
    await commitPosition(source, writer.name, {
      position,
      layouts: this.#isFirst ? beginning.layouts : null,
      answered,
    });
    [this.#isOpen, this.#isFirst, this.#answered] = [false, false, answered];
    this.#collector = new KeyCollector(this.#collecting, collector.staleLater, true);
    this.#collector.hasDefinitions = collector.hasDefinitions;
    return { isStored: true };
  }

  /** So the old database can take writes again without a return, as when the cluster is lost. */
  async #copySequences(): Promise<void> {
    const { source, cluster, beginning } = this.#writing;
    await copySequencesToSource(cluster, source, beginning.sequences);
    [this.#sequencesAt, this.#areSequencesBehind] = [performance.now(), false];
  }

  async #open(): Promise<void> {
    if (this.#isOpen) return;
    await beginAsWriter(this.#writing.source, this.#writing.writer);
    this.#isOpen = true;
    if (this.#hasCarried) await this.#staging.keys.takeCarried();
  }

  async #write(collector: KeyCollector): Promise<void> {
    const { keys, rows, net } = this.#staging;
    const { stale, staleLater } = collector;
    await rows.begin();
    collector.isLate = true;
    await this.#writing.logs.readPastSnapshot(collector);
    await collector.flush();
    for (const table of stale) await keys.forget(table, !staleLater.has(table));
    const { hasCarried, shrunk } = await stageRows(this.#staging, stale);
    await rows.end();
    // If a table has got other partitions since the check before the snapshot, rows that were not found may still exist.
    await this.#writing.beginning.requireSameTables(collector.hasDefinitions);
    this.#hasCarried = hasCarried;
    for (const [table, isNumbered] of shrunk) await net.deleteFormer(table, isNumbered);
    for (const table of this.#applying.tables.values())
      if (stale.has(table.oid)) await net.deleteOthers(table);
    await applyChanges(this.#applying);
  }
}
