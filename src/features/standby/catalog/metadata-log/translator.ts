import Value from 'typebox/value';
import { definitionLogTable } from '../../../../control/catalog/logs/cluster-logs.ts';
import { readEntries, type NumberedDefinition } from '../../../../control/catalog/logs/definitions.ts';
import { DefinitionIntent, SharedSequence } from '../../../../base/core/definition-rows.ts';
import { branchName } from '../../../../base/core/global-transaction.ts';
import { numberOf, textOf, type SqlSession } from '../../../../base/engines/sql.ts';
import type { ChangedRows } from '../../../../base/changes/rows/change-queue.ts';
import type { MetadataChange, MetadataPosition, MetadataTransaction } from '../../core/metadata-log.ts';
import { rowChanges, type LoggedRow, type LoggedTable, type RowChange } from './logged-rows.ts';
import { planOfMove, type LoggedCluster } from './present-state.ts';

type Events = readonly ChangedRows<LoggedTable>[];
type Translated = Pick<MetadataTransaction, 'changes' | 'commits' | 'endsRound'>;

/** The end of `rerouteStatement`. */
const reroute = /\(SET shard '(\d+)'\)$/;
const decidedToCommit = '1';

/** Finds the changes of one cluster in the transactions of the metadata server, and keeps the position but for its GTIDs. */
export class Translator {
  readonly #session: SqlSession;
  readonly #cluster: LoggedCluster;
  readonly #shards: Set<number>;
  readonly #inUse: Set<number>;
  #entry: number;
  #token: string | null;

  constructor(session: SqlSession, cluster: LoggedCluster, from: MetadataPosition) {
    this.#session = session;
    this.#cluster = cluster;
    this.#shards = new Set(from.shards);
    this.#inUse = new Set(from.inUse);
    this.#entry = from.entry ?? 0;
    this.#token = from.token;
  }

  positionAt(gtids: string): MetadataPosition {
    return {
      gtids,
      entry: this.#entry,
      token: this.#token,
      shards: [...this.#shards],
      inUse: [...this.#inUse],
    };
  }

  /** Null if the transaction does not concern the standby. */
  async translate(events: Events): Promise<Translated | null> {
    // Most transactions are decisions about rows, which the logs of the shards show too.
    if (events.every(({ table }) => table.subject === 'decisions')) return null;
    const shardsBefore = this.#shardsText();
    const changes: MetadataChange[] = [];
    const commits: string[] = [];
    let newest = this.#entry;
    for (const event of events) {
      const { subject } = event.table;
      for (const change of rowChanges(event)) {
        const { after } = change;
        if (subject === 'entries') newest = Math.max(newest, Number(after?.['id'] ?? 0));
        else if (subject === 'decisions') commits.push(...committedBy(after));
        else if (subject === 'table_move_jobs') changes.push(...(await this.#move(change)));
        else if (subject === 'shards' || subject === 'kluster_mirrors_only') this.#noteShard(subject, change);
        else if ((after ?? change.before)?.['cluster_id'] === String(this.#cluster.id))
          changes.push(...translators[subject](change));
      }
    }
    const entries = await this.#entriesUpTo(newest);
    if (changes.length + entries.length === 0 && this.#shardsText() === shardsBefore) return null;
    return {
      changes: [
        ...entries.map(({ entry }) => ({ kind: 'entry', entry, isCopied: false }) as const),
        ...changes,
      ],
      commits,
      // Applications may call setval() all the time.
      endsRound: entries.some(({ entry }) => entry.objtype !== 'seq'),
    };
  }

  #shardsText(): string {
    return `${[...this.#shards].join()} ${[...this.#inUse].join()}`;
  }

  /** A shard is recorded in one transaction with its mark. The log does not show that a mark is deleted with its shard. */
  #noteShard(subject: 'shards' | 'kluster_mirrors_only', { before, after }: RowChange): void {
    const row = after ?? before;
    if (row === null || (before !== null && after !== null)) return;
    if (subject === 'kluster_mirrors_only') {
      const shard = numberOf(row, 'shard_id');
      if (after !== null) this.#inUse.delete(shard);
      else if (this.#shards.has(shard)) this.#inUse.add(shard);
    } else if (numberOf(row, 'db_cluster_id') === this.#cluster.id) {
      for (const shards of [this.#shards, this.#inUse]) {
        if (after === null) shards.delete(numberOf(row, 'id'));
        else shards.add(numberOf(row, 'id'));
      }
    }
  }

  async #move({ before, after }: RowChange): Promise<MetadataChange[]> {
    if (after === null || !this.#shards.has(Number(after['src_shard']))) return [];
    if (before?.['when_ended'] === after['when_ended']) return [];
    const job = numberOf(after, 'id');
    const plan = await planOfMove(this.#session, this.#cluster.id, job);
    return plan === null ? [] : [{ kind: 'move', job, plan, hasEnded: after['when_ended'] !== null }];
  }

  /** Entries never change, so they are read from their table, which has the names of the enumerations. */
  async #entriesUpTo(upTo: number): Promise<NumberedDefinition[]> {
    if (upTo <= this.#entry) return [];
    const found = await readEntries(this.#session, definitionLogTable(this.#cluster.name), {
      after: this.#entry,
      upTo,
    });
    this.#entry = upTo;
    for (const { entry } of found) {
      if (entry.txn_id !== '0') this.#token = entry.txn_id;
      const target = entry.optype === 'remap_shardid' ? Number(reroute.exec(entry.sql_src)?.[1]) : 0;
      if (this.#shards.has(target)) this.#inUse.add(target);
    }
    return found;
  }
}

function committedBy(decision: LoggedRow | null): string[] {
  if (decision?.['next_txn_cmd'] !== decidedToCommit) return [];
  const transaction = {
    compId: numberOf(decision, 'comp_node_id'),
    number: BigInt(textOf(decision, 'txn_id')),
  };
  return [branchName(transaction)];
}

const intentOf = (row: LoggedRow): DefinitionIntent =>
  Value.Parse(DefinitionIntent, Value.Clean(DefinitionIntent, { ...row }));
const sequenceOf = (row: LoggedRow): SharedSequence =>
  Value.Parse(SharedSequence, Value.Clean(SharedSequence, { ...row }));

const translators = {
  kluster_all_shared_sequences: ({ after }: RowChange): MetadataChange[] =>
    after === null ? [] : [{ kind: 'sequence', sequence: sequenceOf(after) }],

  kluster_all_ddl_intents({ before, after }: RowChange): MetadataChange[] {
    if (before === null) return after === null ? [] : [{ kind: 'intent', intent: intentOf(after) }];
    if (after === null) return [{ kind: 'intent ended', intent: intentOf(before) }];
    return [{ kind: 'intent changed', intent: intentOf(before), atCommit: intentOf(after).at_commit }];
  },

  /** Readers of the standby need not wait for LOCK TABLE. */
  kluster_all_lockers({ before, after }: RowChange): MetadataChange[] {
    const row = after ?? before;
    if (row === null || row['defines'] === '0') return [];
    const token = textOf(row, 'token');
    if (after === null) return [{ kind: 'locker ended', token }];
    if (before?.['serial'] === after['serial']) return [];
    const locks = { locks: textOf(row, 'locks'), settled: numberOf(row, 'settled') };
    return [{ kind: 'locker', locker: { token, database: textOf(row, 'db_name'), ...locks } }];
  },
};
