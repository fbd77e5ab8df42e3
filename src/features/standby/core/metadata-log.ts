/**
 * The metadata log: the changes of one cluster in the metadata database of its installation. A manager of the primary cluster
 * reads them from the binary log, and the follower applies them together with the changes of the shards.
 */
import Type, { type Static } from 'typebox';
import {
  DefinitionIntent,
  Digits,
  LoggedDefinition,
  SharedSequence,
} from '../../../base/core/definition-rows.ts';
import { definePeerCall } from '../../../base/core/pairs/peer.ts';

/**
 * The id of the compute node in the entries and the lockers that come from the primary cluster
 * (`compute/src/cluster/locks/followed.h`).
 */
export const followedNode = 0x7f_ff_ff_ff;

export const MetadataPosition = Type.Object({
  /** Of the primary's metadata. Null while the definitions are being copied: the standby is not consistent then. */
  gtids: Type.Union([Type.String(), Type.Null()]),
  /** The last entry of the primary's DDL log; null: not known yet. */
  entry: Type.Union([Type.Integer(), Type.Null()]),
  /** The last transaction in the DDL log, which has this token in the logs of both sides; null: none. */
  token: Type.Union([Digits, Type.Null()]),
  /** The shards that the primary cluster has. */
  shards: Type.Array(Type.Integer()),
  /** Those that applications use. The others are being added or deleted. */
  inUse: Type.Array(Type.Integer()),
});
export type MetadataPosition = Static<typeof MetadataPosition>;

/** For a standby that gets a copy of all definitions after this transaction of the DDL log; null: from the start. */
export const positionAfter = (token: string | null): MetadataPosition => ({
  gtids: null,
  entry: null,
  token,
  shards: [],
  inUse: [],
});

/** A transaction with DDL, and the locks that it has or wants (`compute/src/cluster/locks/lockers.h`). */
export const Locker = Type.Object({
  token: Digits,
  database: Type.String(),
  locks: Type.String(),
  /** So many of them are granted. */
  settled: Type.Integer(),
});
export type Locker = Static<typeof Locker>;

const change = <Kind extends string, Properties extends Type.TProperties>(
  kind: Kind,
  properties: Properties,
) => Type.Object({ kind: Type.Literal(kind), ...properties });

export const MetadataChange = Type.Union([
  /** Intents, sequences and moves are replaced by those that follow. Only these lockers stay. */
  change('reset', { lockers: Type.Array(Digits) }),
  /** `isCopied`: the rows were there before it. */
  change('entry', { entry: LoggedDefinition, isCopied: Type.Boolean() }),
  change('sequence', { sequence: SharedSequence }),
  change('intent', { intent: DefinitionIntent }),
  change('intent changed', { intent: DefinitionIntent, atCommit: DefinitionIntent.properties.at_commit }),
  change('intent ended', { intent: DefinitionIntent }),
  change('locker', { locker: Locker }),
  change('locker ended', { token: Digits }),
  /** `plan`: JSON of `ExpandPrepared`. */
  change('move', { job: Type.Integer(), plan: Type.String(), hasEnded: Type.Boolean() }),
]);
export type MetadataChange = Static<typeof MetadataChange>;

export const MetadataTransaction = Type.Object({
  /** In µs since 1970, by the clock of the primary's metadata server. 0: before all further changes of the shards. */
  committedAt: Type.Integer(),
  /** The branches on the shards that it commits: those of a transaction with both DDL and rows. */
  commits: Type.Array(Type.String()),
  /** Rows that were committed after it need its definitions, so they belong to a later round. */
  endsRound: Type.Boolean(),
  changes: Type.Array(MetadataChange),
  /** After it. */
  position: MetadataPosition,
});
export type MetadataTransaction = Static<typeof MetadataTransaction>;

export const MetadataBatch = Type.Object({
  /** In the order of the log. */
  transactions: Type.Array(MetadataTransaction),
  /** For the next call. It is also behind the transactions that do not concern the cluster. */
  position: MetadataPosition,
  /** False: it has all that was committed when the call arrived. */
  hasMore: Type.Boolean(),
  /** In µs since 1970, by the same clock: all that was committed until then is in this batch or in an earlier one. */
  completeUntil: Type.Integer(),
});
export type MetadataBatch = Static<typeof MetadataBatch>;

/** Does not wait for new transactions. It is cheap if `from` is the position of the last answer. */
export const readMetadataLog = definePeerCall({
  name: 'read-metadata-log',
  change: null,
  request: Type.Object({ from: MetadataPosition }),
  answer: MetadataBatch,
  deadlineMs: 60_000,
});

/** The positions that a sequence had in a part of the log. */
export const SequenceSpan = Type.Object({ id: Type.String(), lowest: Digits, highest: Digits });
export type SequenceSpan = Static<typeof SequenceSpan>;

/** Collects the values of sequences in transactions that a promotion leaves out. Applications may have seen them. */
export class SequenceSpans {
  readonly #spans = new Map<string, readonly [bigint, bigint]>();

  add({ changes }: MetadataTransaction): void {
    for (const one of changes) {
      if (one.kind !== 'sequence') continue;
      const value = BigInt(one.sequence.next_value);
      const [lowest, highest] = this.#spans.get(one.sequence.id) ?? [value, value];
      this.#spans.set(one.sequence.id, [value < lowest ? value : lowest, value > highest ? value : highest]);
    }
  }

  list(): SequenceSpan[] {
    return [...this.#spans].map(([id, [low, high]]) => ({ id, lowest: String(low), highest: String(high) }));
  }
}
