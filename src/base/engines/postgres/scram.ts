import { createHash, createHmac, pbkdf2Sync, randomBytes } from 'node:crypto';
import { escapeIdentifier, escapeLiteral } from 'pg';
import type { SqlSession } from '../sql.ts';

/** As in PostgreSQL. */
const defaultIterations = 4096;
const saltBytes = 16;
const digestBytes = 32;

/**
 * The stored form of a password (pg_authid.rolpassword, RFC 5803). CREATE ROLE gets this form, so the
 * password cannot appear in a server log. The password must be printable ASCII, which SASLprep does not
 * change.
 * @param iterations work for each login of a client, and for each guess of an attacker. The server does not repeat it.
 */
export function scramVerifier(password: string, iterations = defaultIterations): string {
  const salt = randomBytes(saltBytes);
  const salted = pbkdf2Sync(password, salt, iterations, digestBytes, 'sha256');
  const clientKey = createHmac('sha256', salted).update('Client Key').digest();
  const storedKey = createHash('sha256').update(clientKey).digest('base64');
  const serverKey = createHmac('sha256', salted).update('Server Key').digest('base64');
  return `SCRAM-SHA-256$${String(iterations)}:${salt.toString('base64')}$${storedKey}:${serverKey}`;
}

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
