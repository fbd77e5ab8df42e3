import Type, { type Static } from 'typebox';
import { unseal } from '../../../trust/core/seal.ts';
import { withMysql } from '../../../engines/mysql/session/connection.ts';
import { withLargePackets } from '../../../engines/mysql/session/large-packets.ts';
import type { SqlAddress, SqlSession } from '../../../engines/sql.ts';
import { parseBody } from '../../../agent/bodies.ts';
import type { OperationContext } from '../../../agent/operations/operation.ts';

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

/** Opens sessions with the source server, or with the target server. */
export type Opener = <T>(
  server: 'from' | 'to',
  work: (session: SqlSession) => Promise<T>,
  options?: Pick<SqlAddress, 'severalStatements'>,
) => Promise<T>;

export function openerOf(
  { signal, secret }: Pick<OperationContext, 'signal' | 'secret'>,
  request: Static<typeof ServerPair>,
): Opener {
  const text = unseal(secret, 'operation-passwords', request.sealedAccount);
  const account = parseBody(Account, JSON.parse(text));
  return (server, work, options) =>
    (server === 'to' ? withLargePackets : withMysql)(
      { ...request[server], ...account, ...options },
      signal,
      work,
    );
}
