import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress } from '../../../base/core/model.ts';
import { architectureRefusal } from '../../../base/core/placement/architecture.ts';
import { diskOf, isSameDisk } from '../../../base/core/placement/disks.ts';
import { binaryLogs } from '../../../base/engines/mysql/replication/binary-logs.ts';
import { numberOf, textOf } from '../../../base/engines/sql.ts';
import type { StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { sourceRefusal } from './clone-source.ts';
import { copiedData, sizeMb, type Measure, type SizeContext } from './disk-use.ts';
import { versionForCopy } from './node-versions.ts';
import type { NodePlace, ShardNow } from './shard-now.ts';

/** What every job checks before it deletes data that a clone must bring back. */
type Context = Pick<StepContext<Services>, 'services' | 'signal'>;

interface Copy {
  readonly source: NodePlace;
  readonly target: NodePlace;
  /** Other nodes that get a copy at the same time, and still have their old data. */
  readonly beside?: readonly NodePlace[];
}

const refused = ({ source, target }: Copy, why: string): KlusterError =>
  new KlusterError(
    'clone_refused',
    `${colonAddress(target)} cannot get a copy of ${colonAddress(source)}: ${why}`,
  );

/**
 * For a node that is replaced by a copy of the present data of `source`.
 * @throws KlusterError clone_refused
 */
export async function requireRebuild(context: SizeContext, now: ShardNow, copy: Copy): Promise<void> {
  await requireProcessor(context, copy);
  const why =
    (await sourceRefusal(now, copy.source, context.signal)) ?? (await lackOfRoom(context, now, copy));
  if (why !== null) throw refused(copy, why);
}

/**
 * For a shard whose primary gets other data, which its replicas then copy. No server needs to run.
 * @throws KlusterError clone_refused, version_mismatch
 */
export async function requireReplicaMachines(
  context: Context,
  { nodes }: Pick<ShardNow, 'nodes'>,
): Promise<void> {
  const { services, signal } = context;
  const source = nodes.find(({ memberState }) => memberState === 'source');
  if (source === undefined) return;
  const { engineVersion } = await services.agents.of(source).instance(source.instanceId, { signal });
  for (const target of nodes.filter(({ id }) => id !== source.id)) {
    await versionForCopy(context, target, engineVersion);
    await requireProcessor(context, { source, target });
  }
}

/** A source works without its agent, so this one is not asked. */
async function requireProcessor({ services, signal }: Context, copy: Copy): Promise<void> {
  const { architecture } = await services.agents.of(copy.target).about({ signal });
  const why = architectureRefusal(services.liveness.instance(copy.source)?.architecture, architecture);
  if (why !== null)
    throw refused(copy, `${why}. Add a node on a machine with the same processor, and delete this one`);
}

/** In MiB, beside the copied tablespaces: the system and temporary ones, doublewrite files, and the first writes. */
const serverMb = 64;

/** Only a certain lack counts: a refusal may leave the shard without a replica. */
export async function lackOfRoom(
  context: SizeContext,
  now: ShardNow,
  { source, target, beside = [] }: Copy,
): Promise<string | null> {
  const { services, signal } = context;
  const agent = services.agents.of(target);
  const datadirOf = async ({ instanceId }: NodePlace): Promise<string> =>
    (await agent.instance(instanceId, { signal })).datadir;
  const datadir = await datadirOf(target);
  const { paths } = await agent.stats({ signal });
  const disk = diskOf(paths, datadir);
  if (disk === undefined) {
    await context.note(`the disk of ${colonAddress(target)} is unknown, so it may lack room for the copy`);
    return null;
  }
  const dataMb = await sizeMb(context, now, source, copiedData);
  if (dataMb === null) return null;
  const neededMb = dataMb + serverMb;
  const isOnDisk = (file: string): boolean => isSameDisk(diskOf(paths, file) ?? disk, disk);
  const sharing = [target];
  for (const node of beside.filter(({ hostaddr }) => hostaddr === target.hostaddr)) {
    const own = diskOf(paths, await datadirOf(node));
    if (own !== undefined && isSameDisk(own, disk)) sharing.push(node);
  }
  if (neededMb * sharing.length <= disk.availableMb) return null;
  const [freedMb, ...others] = await Promise.all(
    sharing.map((node) => sizeMb(context, now, node, freedData(isOnDisk))),
  );
  // Another node that shrinks may do so too late.
  const takenMb = sum(others.map((ownMb) => Math.max(0, neededMb - (ownMb ?? neededMb))));
  // Again, because logs that were purged meanwhile would count neither as free nor as freed.
  const { availableMb, usedMb } = diskOf((await agent.stats({ signal })).paths, datadir) ?? disk;
  const roomMb = Math.max(0, availableMb + (freedMb ?? usedMb) - takenMb);
  if (neededMb <= roomMb) return null;
  const shared = takenMb > 0 ? ' beside the other copies' : '';
  return `the copy needs ${String(neededMb)} MiB, but ${disk.path} has at most ${String(roomMb)} MiB for it${shared}: free disk space there`;
}

const sum = (sizes: readonly number[]): number => sizes.reduce((total, bytes) => total + bytes, 0);

/** What the deletion of a node's data frees on the disk of these data. */
const freedData = (isOnDisk: (file: string) => boolean): Measure => ({
  ofFiles: ({ directories }) =>
    sum(directories.filter(({ path }) => isOnDisk(path)).map(({ bytes }) => bytes)),
  async ofServer(session, limit) {
    const [own = {}] = await session.query(
      'SELECT SUM(FILE_SIZE) AS bytes, @@log_bin_basename AS logs FROM information_schema.INNODB_TABLESPACES',
      limit,
    );
    if (!isOnDisk(textOf(own, 'logs'))) return numberOf(own, 'bytes');
    return sum([
      numberOf(own, 'bytes'),
      ...(await binaryLogs(session)).map(({ bytes }) => bytes),
      ...(await session.query('SHOW REPLICA STATUS')).map((row) => numberOf(row, 'Relay_Log_Space')),
    ]);
  },
});
