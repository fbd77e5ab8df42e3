import { execFile } from 'node:child_process';
import { userInfo } from 'node:os';
import { promisify } from 'node:util';
import { hasCode } from '../core/errors/has-code.ts';
import { KlusterError } from '../core/errors/kluster-error.ts';

const run = promisify(execFile);
const lookupDeadlineMs = 10_000;

export interface EngineUser {
  readonly name: string;
  readonly uid: number;
  readonly gid: number;
}

/**
 * Finds a user in the user database of the machine (passwd, LDAP or others). Undefined if there is none:
 * getent(1) then exits with status 2.
 */
export async function lookUpUser(name: string): Promise<EngineUser | undefined> {
  const entry = await run('getent', ['passwd', '--', name], { timeout: lookupDeadlineMs }).catch(
    (error: unknown) => {
      if (hasCode(error, '2')) return undefined;
      throw error;
    },
  );
  const fields = entry?.stdout.trim().split(':') ?? [];
  const [found, , uid, gid] = fields;
  if (found === undefined || uid === undefined || gid === undefined) return undefined;
  return { name: found, uid: Number(uid), gid: Number(gid) };
}

/** Runs storage nodes and metadata servers, and owns their data. */
export const storageUser = 'kluster';

/**
 * The user for the processes of an engine. If this process is root, it is the system user of the engine,
 * because mysqld and postgres refuse to run as root; otherwise it is the user of this process.
 * @throws KlusterError engine_missing when this process is root and the machine has no such user.
 */
export async function engineUser(systemUser = storageUser): Promise<EngineUser> {
  const { username, uid, gid } = userInfo();
  if (uid !== 0) return { name: username, uid, gid };
  const user = await lookUpUser(systemUser);
  if (user !== undefined) return user;
  throw new KlusterError(
    'engine_missing',
    `This machine has no user "${systemUser}", who must exist to run database servers when the agent is root`,
  );
}
