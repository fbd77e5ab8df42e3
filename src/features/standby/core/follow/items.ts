import Type, { type Static } from 'typebox';
import { parseBranchName } from '../../../../base/core/global-transaction.ts';
import { MetadataPosition } from '../metadata-log.ts';

// What a spool has of a log. All times are in µs, by the follower's own clock (`clocks.ts`).

const times = {
  /** When it happened in the primary cluster. */
  at: Type.Number(),
  /** When the follower knew that it had happened. It happened before, whatever the clocks say. */
  knownAt: Type.Number(),
};

/** Where the data of a transaction are in its segment. */
const data = { from: Type.Integer(), to: Type.Integer() };

/** All that the server had committed at `at` is before it in the spool. */
export const Mark = Type.Object({
  kind: Type.Literal('mark'),
  ...times,
  /** So is all that it had committed when the follower asked it. 0: the answer was incomplete. */
  askedAt: Type.Number(),
  /** How far the server's clock was ahead. */
  offset: Type.Number(),
  /** Only in the metadata log. */
  position: Type.Optional(MetadataPosition),
});
export type Mark = Static<typeof Mark>;

const Branch = Type.Object({ step: Type.Enum(['prepare', 'commit', 'rollback']), name: Type.String() });
export type Branch = Static<typeof Branch>;

/** Each step of a branch (XA) is one. */
const ShardTransaction = Type.Object({
  kind: Type.Literal('transaction'),
  ...times,
  ...data,
  source: Type.String(),
  number: Type.Number(),
  branch: Type.Union([Branch, Type.Null()]),
  /** Its data begin with a DDL statement. */
  defines: Type.Boolean(),
  /** The pieces of rows that it has rolled back itself: the first one, and the one behind the last. */
  undone: Type.Array(Type.Tuple([Type.Integer(), Type.Integer()])),
});
export type ShardTransaction = Static<typeof ShardTransaction>;

/** Its data are a `MetadataTransaction` as JSON. */
const MetadataItem = Type.Object({
  kind: Type.Literal('metadata'),
  ...times,
  ...data,
  commits: Type.Array(Type.String()),
  endsRound: Type.Boolean(),
  /** Whether its order with the changes of the shards matters. */
  isOrdered: Type.Boolean(),
  position: MetadataPosition,
});

export const Item = Type.Union([ShardTransaction, Mark, MetadataItem]);
export type Item = Static<typeof Item>;

export type Spooled<Kind extends Item = Item> = Kind & { readonly segment: number };

/** Only compute nodes give the same name to the branches of one transaction, and never use it again. */
export const isShared = (name: string): boolean => parseBranchName(name) !== undefined;

const none: readonly string[] = [];

function namesAt(item: Item, step: Branch['step']): readonly string[] {
  if (item.kind === 'metadata') return item.commits;
  if (item.kind === 'mark' || item.branch?.step !== step) return none;
  return isShared(item.branch.name) ? [item.branch.name] : none;
}

/** The transactions over several logs that are incomplete without this item. */
export const partsOf = (item: Item): readonly string[] => namesAt(item, 'prepare');

/** The transactions over several logs that this item shows to be committed. */
export const commitsOf = (item: Item): readonly string[] => namesAt(item, 'commit');
