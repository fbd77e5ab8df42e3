import { escapeIdentifier, escapeLiteral } from 'pg';
import type { SqlSession } from '../../../engines/sql.ts';
import { scramVerifier } from './scram.ts';

/** Sets the password of the superuser with which the manager logs in, on this compute node alone. */
export async function setSuperuserPassword(
  session: SqlSession,
  { user, password }: { readonly user: string; readonly password: string },
): Promise<void> {
  await session.query('SET kluster.local_ddl = on');
  await session.query(
    `ALTER ROLE ${escapeIdentifier(user)} PASSWORD ${escapeLiteral(scramVerifier(password))}`,
  );
}
