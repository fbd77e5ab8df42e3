import Type, { type Static } from 'typebox';
import { Address } from '../../../base/core/pairs/side.ts';

/** The server of the primary cluster that is cloned. */
export const Donor = Type.Object({
  ...Address.properties,
  /** Of MySQL. */
  version: Type.String(),
  bytes: Type.Integer(),
  /** PEM. */
  authority: Type.String(),
});
export type Donor = Static<typeof Donor>;

/** The result of the operation `fetch-shard`. */
export const Fetched = Type.Object({
  /** The transactions of the copy; null if nothing was fetched, because the copy fits only in the place of the present data. */
  gtids: Type.Union([Type.String(), Type.Null()]),
});
export type Fetched = Static<typeof Fetched>;
