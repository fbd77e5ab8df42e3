import type { PathSpace } from '../../../base/core/agent-protocol.ts';
import type { ShardId } from '../../../base/core/ids.ts';
import { dataBytes } from '../../../base/engines/mysql/copies/data-copies.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { HostPort } from '../../../base/core/model.ts';
import type { StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { readShard, type ShardNow } from './shard-now.ts';

/** DDL that waits for an acknowledgement can block the question for the size, and only a new replica ends this wait. */
const sizeLimit = { timeoutMs: 15_000 };

/** Null if the server does not tell it. */
export async function sizeMb(
  { access }: ShardNow,
  node: HostPort,
  signal: AbortSignal,
  read: (session: SqlSession, limit: { readonly timeoutMs: number }) => Promise<number> = dataBytes,
): Promise<number | null> {
  try {
    return Math.ceil((await access.mysql(node, signal, (session) => read(session, sizeLimit))) / 2 ** 20);
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof EngineSqlError) return null;
    throw error;
  }
}

/** The size of a copy of the shard; 0 if it is unknown. */
export async function shardDataMb(
  { services, signal }: Pick<StepContext<Services>, 'services' | 'signal'>,
  id: ShardId,
): Promise<number> {
  const now = await readShard(services, id, signal);
  return (await sizeMb(now, now.primary, signal)) ?? 0;
}

/** The innermost of a machine's directories that has the file. */
export const diskOf = (paths: readonly PathSpace[], file: string): PathSpace | undefined =>
  paths
    .toSorted((one, other) => other.path.length - one.path.length)
    .find(({ path }) => file.startsWith(`${path}/`));
