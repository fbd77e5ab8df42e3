import type { InstanceView } from '../../../base/core/agent-protocol.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress } from '../../../base/core/model.ts';
import { sleep } from '../../../base/core/timing.ts';
import { preparedBranches } from '../../../base/engines/mysql/replication/xa.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';

/** In MiB; an upgrade copies the data dictionary and the system tables, but no tables of applications. */
const neededDiskMb = 256;
/** A commit over several shards keeps its branches prepared for milliseconds. */
const inDoubt = { looks: 30, everyMs: 100 };
const mostShown = 20;

export function diskObstacles({ disk, ...server }: InstanceView): readonly string[] {
  const at = colonAddress(server);
  if (disk === undefined) return [];
  if (disk.state === 'frozen' || disk.state === 'failing')
    return [`the disk of ${at} does not accept writes`];
  if (disk.availableMb === null || disk.availableMb >= neededDiskMb) return [];
  return [`${at} has ${String(disk.availableMb)} MiB of free disk space, and needs ${String(neededDiskMb)}`];
}

/**
 * Transactions that nobody ends. Those of running commits do not matter: a branch stays prepared during an upgrade, and
 * the replica then ends it as its primary has done (seen from 8.4.2 to 9.7.4).
 */
export async function branchObstacles(session: SqlSession, signal: AbortSignal): Promise<readonly string[]> {
  let left = await preparedBranches(session);
  for (let look = 0; look < inDoubt.looks && left.length > 0; look += 1) {
    await sleep(inDoubt.everyMs, signal);
    const still = new Set(await preparedBranches(session));
    left = left.filter((name) => still.has(name));
  }
  return left.map((name) => `the XA transaction ${name} stays prepared: commit it or roll it back`);
}

/** @throws KlusterError update_refused with all of them, so that the operator can remove them at once */
export function refuseIfAny(obstacles: readonly string[]): void {
  if (obstacles.length === 0) return;
  const more = obstacles.length > mostShown ? [`and ${String(obstacles.length - mostShown)} more`] : [];
  throw new KlusterError('update_refused', [...obstacles.slice(0, mostShown), ...more].join('; '));
}
