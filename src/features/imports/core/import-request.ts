import Type, { type Static } from 'typebox';
import { SealedSource } from '../../../base/core/imports/source-address.ts';

/** What the request of every operation of an import has. */
export const ImportRequest = Type.Object({
  /** `kluster_import_<id>_<8 random digits>`. The names of all objects that the import makes begin with it. */
  name: Type.String({ pattern: '^kluster_import_[a-z0-9_]{1,24}$' }),
  sealedSource: SealedSource,
  /** The active compute nodes, that of the agent's own machine first. */
  comps: Type.Array(Type.Object({ hostaddr: Type.String(), port: Type.Integer() }), { minItems: 1 }),
  /** The database of the cluster. */
  database: Type.String(),
  /** `ImportAccounts` as encrypted JSON. */
  sealedAccounts: Type.String({ maxLength: 10_000, pattern: '^[\\w-]+$' }),
  /**
   * Each operation that the manager starts has a higher number than all earlier ones of the import. An agent that was given
   * up may still work: it must not write after an operation with a higher number has begun.
   */
  turn: Type.Integer({ minimum: 1 }),
});
export type ImportRequest = Static<typeof ImportRequest>;

const Account = Type.Object({ user: Type.String(), password: Type.String() });

/** The superuser of the compute nodes, and the account that reads the binary logs of the shards. */
export const ImportAccounts = Type.Object({ compute: Account, log: Account });
export type ImportAccounts = Static<typeof ImportAccounts>;
