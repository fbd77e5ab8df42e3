import Type, { type Static } from 'typebox';
import { unseal } from '../../../../base/core/trust/seal.ts';
import type { SqlAddress } from '../../../../base/engines/sql.ts';
import { parseBody } from '../../../../agent/bodies.ts';
import type { OperationContext } from '../../../../agent/operations/operation.ts';

const Address = Type.Object({ hostaddr: Type.String(), port: Type.Integer() });
const Account = Type.Object({ user: Type.String(), password: Type.String() });
export const Table = Type.Object({ database: Type.String(), table: Type.String() });

/** Parts of the request of an operation that copies from one storage node to another. */
export const ServerPair = Type.Object({
  /** The source server, on this machine. */
  instanceId: Type.String(),
  from: Address,
  /** The target server. */
  to: Address,
  /** Account for both servers as encrypted JSON. */
  sealedAccount: Type.String({ maxLength: 10_000, pattern: '^[\\w-]+$' }),
  tables: Type.Array(Type.Object({ from: Table, to: Table }), { minItems: 1 }),
});

export type Addresses = Readonly<Record<'from' | 'to', SqlAddress>>;

export function addressesOf(
  { secret }: Pick<OperationContext, 'secret'>,
  { from, to, sealedAccount }: Static<typeof ServerPair>,
): Addresses {
  const account = parseBody(Account, JSON.parse(unseal(secret, 'operation-passwords', sealedAccount)));
  return { from: { ...from, ...account }, to: { ...to, ...account } };
}
