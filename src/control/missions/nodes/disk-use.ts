import type { DiskUse } from '../../../base/core/agent-protocol.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ShardId } from '../../../base/core/ids.ts';
import { colonAddress } from '../../../base/core/model.ts';
import { dataBytes } from '../../../base/engines/mysql/copies/data-copies.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { StepContext } from '../../jobs/plan.ts';
import { isAway, type Services } from '../../jobs/services.ts';
import { readShard, type NodePlace, type ShardNow } from './shard-now.ts';

export type SizeContext = Pick<StepContext<Services>, 'services' | 'signal' | 'note'>;

/** DDL that waits for an acknowledgement can block the question for the size, and only a new replica ends this wait. */
const sizeLimit = { timeoutMs: 15_000 };

/** Two ways to the same number of bytes. */
export interface Measure {
  /** Null if the files do not tell it. */
  ofFiles(use: DiskUse): number | null;
  ofServer(session: SqlSession, limit: typeof sizeLimit): Promise<number>;
}

/** Every server has tablespaces. An agent finds none if their directory is missing, or is a symbolic link. */
export const copiedData: Measure = { ofFiles: (use) => use.dataBytes || null, ofServer: dataBytes };

/**
 * The agent measures the files, which no lock of the server can prevent. The server is asked only if its agent cannot
 * tell. An unknown size stops no job, because the job may be the repair that the shard waits for.
 * @returns null if neither tells it; then the job has a note
 */
export async function sizeMb(
  context: SizeContext,
  { access }: ShardNow,
  node: NodePlace,
  measure: Measure,
): Promise<number | null> {
  const { services, signal } = context;
  const ofFiles = async (): Promise<number | null> =>
    measure.ofFiles(await services.agents.of(node).diskUse(node.instanceId, { signal }));
  const ofServer = (): Promise<number> =>
    access.mysql(node, signal, (session) => measure.ofServer(session, sizeLimit));
  const reasons: string[] = [];
  for (const ask of isAway(services.liveness, node) ? [ofServer] : [ofFiles, ofServer]) {
    try {
      const bytes = await ask();
      if (bytes !== null) return Math.ceil(bytes / 2 ** 20);
      reasons.push('its agent finds no data');
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof KlusterError)) throw error;
      reasons.push(errorText(error));
    }
  }
  await context.note(
    `the size of ${colonAddress(node)} is unknown, so a disk may lack room for the copy: ${reasons.join('; ')}`,
  );
  return null;
}

/** The size of a copy of the shard; 0, with a note of the job, if it is unknown. */
export async function shardDataMb(context: SizeContext, id: ShardId): Promise<number> {
  const now = await readShard(context.services, id, context.signal);
  return (await sizeMb(context, now, now.primary, copiedData)) ?? 0;
}
