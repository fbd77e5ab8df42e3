import Type, { type Static } from 'typebox';
import { BackupPlace } from '../../core/operations.ts';
import { CopyOrder, TestedCopy } from './store-copy.ts';

/** The image process gets the target of a fetch as an open directory, so that it follows no path. */
export const directoryDescriptor = 4;

const FetchOrder = Type.Object({
  place: BackupPlace,
  /** Decrypts the place. */
  secret: Type.String(),
  image: Type.String(),
});
export type FetchOrder = Static<typeof FetchOrder>;

/** What an agent asks of its image process. */
export const ImageOrder = Type.Union([
  Type.Object({ kind: Type.Literal('store'), ...CopyOrder.properties }),
  Type.Object({ kind: Type.Literal('fetch'), ...FetchOrder.properties }),
]);
export type ImageOrder = Static<typeof ImageOrder>;

/** What follows an order to store. */
export const StoreUpdate = Type.Union([
  Type.Object({ type: Type.Literal('tested'), copy: TestedCopy }),
  /** Null: no limit. */
  Type.Object({ type: Type.Literal('limit'), mibPerSecond: Type.Union([Type.Number(), Type.Null()]) }),
]);
export type StoreUpdate = Static<typeof StoreUpdate>;

/** What the process answers. */
export const ImageMessage = Type.Union([
  Type.Object({ type: Type.Literal('progress'), done: Type.Number(), total: Type.Number() }),
  Type.Object({ type: Type.Literal('done'), result: Type.Unknown() }),
  Type.Object({ type: Type.Literal('failed'), kind: Type.String(), message: Type.String() }),
]);
export type ImageMessage = Static<typeof ImageMessage>;
