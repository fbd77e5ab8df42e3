import type { LogServer } from '../../../base/changes/log-stream.ts';
import { withDeadline } from '../../../base/core/abort.ts';
import type { AlarmType } from '../../../base/core/api/alarm-json.ts';
import { errorText } from '../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../base/core/gtid-set.ts';
import { type ShardId, metadataShardId } from '../../../base/core/ids.ts';
import { colonAddress } from '../../../base/core/model.ts';
import { byDisk, diskOf } from '../../../base/core/placement/disks.ts';
import { eachAtOnce } from '../../../base/core/worker-pool.ts';
import { Remembered } from '../../catalog/database/changes.ts';
import type { Problem } from '../../catalog/history/alarms.ts';
import { isStaleEpoch } from '../../jobs/environment.ts';
import {
  isUpToDate,
  type LogSettings,
  type PurgeOrder,
  type Purged,
  purgeLogs,
  takeOverExpiry,
  type ReaderOfLogs,
} from '../act/purge-logs.ts';
import {
  type MysqlServer,
  type ServerSource,
  machineRoomOf,
  metadataServers,
  onServer,
} from '../observe/mysql-servers.ts';

/** Gives those who read the logs of a shard, beside its nodes. */
export type ReadersOfShard = (shard: Pick<MysqlServer, 'clusterId' | 'shardId'>) => readonly ReaderOfLogs[];

export interface BinaryLogRoomOptions extends ServerSource {
  readonly readers: (signal: AbortSignal) => Promise<ReadersOfShard>;
  /** Part of a disk that should be free of binary logs. */
  readonly free?: number;
  /** In MiB, for a disk of this size. With less free space, readers lose their logs. */
  readonly leastMb?: (totalMb: number) => number;
  /** In ms; for this time the other nodes keep the logs that an unreachable node needs. */
  readonly awayMs?: number;
}

const mebibyte = 1024 * 1024;
const usualFree = 0.2;
const usualLeastMb = (totalMb: number): number => Math.min(10_240, totalMb / 20);
/** In ms; after this time the node must be rebuilt from a copy. */
const usualAwayMs = 24 * 3_600_000;
/** In ms; for shards with enough disk space, unless their logs expire sooner. */
const calmIntervalMs = 1_800_000;
/** So many of these shards are looked at in one round. All are due when a term begins, and each costs two logins for each node. */
const calmPerRound = (shards: number): number => Math.max(10, Math.ceil(shards / 50));
/** In ms; a reader that holds a log for less is not worth an alarm. */
const patienceMs = 900_000;
const alarmMs = 5000;
const machinesAtOnce = 8;
const shardsAtOnce = 4;

interface Disk {
  readonly totalMb: number;
  availableMb: number;
}

/** Directories on one disk share its object, so that each sees what the others have freed. */
interface Directory {
  readonly path: string;
  readonly disk: Disk;
}

interface Watched {
  dueAt: number;
  /** The last answer of each node by its address, with its time on the monotonic clock. */
  answers: ReadonlyMap<string, { readonly settings: LogSettings | null; readonly at: number }>;
  problem: Problem | null;
}

interface Round {
  readonly signal: AbortSignal;
  readonly directoriesOf: (server: MysqlServer) => readonly Directory[];
  readonly readersOf: ReadersOfShard;
  /** Deletions of needed logs, in case that all others leave too little room. */
  readonly lastResorts: { readonly bytes: number; readonly run: () => Promise<void> }[];
}

const machineKey = ({ hostaddr, agentPort }: MysqlServer): string => `${hostaddr} ${String(agentPort)}`;

/**
 * Deletes the binary logs of storage nodes and metadata servers when they expire, and earlier if a disk lacks free space. Both
 * end at the slowest reader. Readers lose logs only if the disk would be full otherwise, and never without an alarm.
 */
export class BinaryLogRoom {
  readonly #options: BinaryLogRoomOptions;
  readonly #shards = new Map<ShardId, Watched>();
  /** Alarms that are not stored yet. */
  readonly #losses = new Map<string, Problem>();
  readonly #nodes: Remembered<null, readonly MysqlServer[]>;

  constructor(options: BinaryLogRoomOptions) {
    const { catalog } = options;
    this.#options = options;
    this.#nodes = new Remembered(catalog.database.layoutChanges, (_, signal) =>
      catalog.readStorageNodes({}, signal),
    );
  }

  /** Readers that hold logs back. */
  get problems(): readonly Problem[] {
    return [...this.#shards.values()].flatMap(({ problem }) => problem ?? []);
  }

  /** Asks the machines about free disk space, then the nodes of the shards that lack it or are due. */
  async check(signal: AbortSignal): Promise<void> {
    await this.#raiseLosses(signal);
    const servers = [
      ...(await metadataServers(this.#options, signal)),
      ...(await this.#nodes.get(null, signal)),
    ];
    const machines = new Map<string, readonly Directory[]>();
    await eachAtOnce(
      new Map(servers.map((one) => [machineKey(one), one])),
      machinesAtOnce,
      async ([key, one]) => {
        const paths = (await machineRoomOf(this.#options, one, signal))?.paths ?? [];
        const directories = byDisk(paths).flatMap((sharing) => {
          const [{ usedMb, availableMb }] = sharing;
          // Without reserved blocks, as in the percentage of df.
          const disk = { totalMb: usedMb + availableMb, availableMb };
          return sharing.map(({ path }) => ({ path, disk }));
        });
        machines.set(key, directories);
      },
    );
    const directoriesOf = (server: MysqlServer): readonly Directory[] =>
      machines.get(machineKey(server)) ?? [];
    const shards = Map.groupBy(servers, ({ shardId }) => shardId);
    for (const id of this.#shards.keys()) if (!shards.has(id)) this.#shards.delete(id);
    const dueAt = (id: ShardId): number => this.#shards.get(id)?.dueAt ?? 0;
    const chosen = new Map([
      ...[...shards].filter(([, nodes]) =>
        nodes.flatMap(directoriesOf).some(({ disk }) => this.#lacking(disk) > 0),
      ),
      ...[...shards]
        .filter(([id]) => dueAt(id) <= performance.now())
        .toSorted(([one], [other]) => dueAt(one) - dueAt(other))
        .slice(0, calmPerRound(shards.size)),
    ]);
    if (chosen.size === 0) return;
    const round: Round = { signal, directoriesOf, readersOf: await this.#readers(signal), lastResorts: [] };
    await eachAtOnce(chosen, shardsAtOnce, ([id, nodes]) => this.#shard(id, nodes, round));
    for (const { run } of round.lastResorts.toSorted((one, other) => other.bytes - one.bytes)) await run();
  }

  #lacking({ totalMb, availableMb }: Disk): number {
    return ((this.#options.free ?? usualFree) * totalMb - availableMb) * mebibyte;
  }

  async #shard(id: ShardId, nodes: readonly MysqlServer[], round: Round): Promise<void> {
    const began = performance.now();
    const watched: Watched = this.#shards.get(id) ?? { dueAt: 0, answers: new Map(), problem: null };
    this.#shards.set(id, watched);
    const asking = nodes.map(async (node) => {
      const settings = await this.#attempt(node, round, ({ session }) => takeOverExpiry(session));
      const last = settings === null ? watched.answers.get(colonAddress(node)) : undefined;
      return { node, settings, answer: last ?? { settings, at: began } };
    });
    const asked = await Promise.all(asking);
    watched.answers = new Map(asked.map(({ node, answer }) => [colonAddress(node), answer]));
    const { awayMs = usualAwayMs } = this.#options;
    const data = asked.flatMap(({ node, settings }) =>
      node.status === 'creating' ? [] : (settings?.executed ?? []),
    );
    // An emptied node needs a copy, and the job that makes it is a reader of its own.
    const needsLogs = ({ node, answer }: (typeof asked)[number]): boolean =>
      node.status !== 'creating' ||
      data.length === 0 ||
      data.some((set) => answer.settings?.executed.intersect(set).isEmpty !== true);
    const members = asked.filter(needsLogs).map(({ node, settings, answer }): Member => ({
      name: `the node ${colonAddress(node)}`,
      has: answer.settings?.executed ?? GtidSet.empty,
      state: settings !== null ? 'present' : began - answer.at < awayMs ? 'away' : 'gone',
    }));
    const problems: Problem[] = [];
    for (const { node, settings } of asked)
      if (settings !== null) problems.push(...(await this.#node(node, settings, members, round)));
    watched.problem = problems[0] ?? null;
    const expiries = asked.map(({ settings }) => (settings?.expiryMs ?? Infinity) / 4);
    watched.dueAt = watched.problem === null ? began + Math.min(calmIntervalMs, ...expiries) : began;
  }

  async #node(
    node: MysqlServer,
    settings: LogSettings,
    members: readonly Member[],
    round: Round,
  ): Promise<readonly Problem[]> {
    const { logger, leastMb = usualLeastMb } = this.#options;
    const disk = diskOf(round.directoriesOf(node), settings.base)?.disk ?? { totalMb: 0, availableMb: 0 };
    const those = (wanted: Member['state']): readonly ReaderOfLogs[] =>
      members.filter(({ state }) => state === wanted);
    const others = [...those('away'), ...round.readersOf(node)];
    const purge = async (
      order: Pick<PurgeOrder, 'bytes' | 'expiryMs' | 'readers' | 'givenUp'>,
    ): Promise<Purged['held']> => {
      const warn = (names: readonly string[]): Promise<void> => this.#warn(node, names, round.signal);
      const purged = await this.#attempt(node, round, (server) =>
        purgeLogs(server, { ...settings, ...order, warn }),
      );
      if (purged === null) return null;
      disk.availableMb += purged.freedBytes / mebibyte;
      if (purged.freedBytes > 0 && order.bytes > 0)
        logger.info(
          { node: colonAddress(node), bytes: purged.freedBytes },
          'old binary logs are removed, because the disk is nearly full',
        );
      return purged.held;
    };
    const held = await purge({
      bytes: this.#lacking(disk),
      expiryMs: settings.expiryMs,
      readers: [...those('present'), ...others],
      givenUp: those('gone'),
    });
    if (held === null) return [];
    const run = async (): Promise<void> => {
      const bytes = (leastMb(disk.totalMb) - disk.availableMb) * mebibyte;
      // Never what a running node lacks: commits wait for it, and errant transactions exist only in these logs.
      if (bytes > 0)
        await purge({
          bytes,
          expiryMs: Infinity,
          readers: [...those('present'), ...others.filter(isUpToDate)],
          givenUp: [...those('gone'), ...others],
        });
    };
    round.lastResorts.push({ bytes: held.bytes, run });
    if (held.ageMs < patienceMs) return [];
    return [
      problemOf(
        node,
        'binary_logs_held',
        `its old binary logs cannot be deleted, because they are needed by ${held.by.join(' and ')}`,
      ),
    ];
  }

  async #warn(node: MysqlServer, names: readonly string[], signal: AbortSignal): Promise<void> {
    for (const name of names) {
      const message = `binary logs were deleted that may be needed by ${name}`;
      this.#options.logger.warn({ node: colonAddress(node) }, message);
      this.#losses.set(`${String(node.shardId)} ${name}`, problemOf(node, 'binary_logs_lost', message));
    }
    await this.#raiseLosses(signal);
  }

  /** A failure must not prevent the purge, because the metadata server may have the full disk. */
  async #raiseLosses(signal: AbortSignal): Promise<void> {
    const { catalog, logger } = this.#options;
    try {
      for (const [key, problem] of this.#losses) {
        await withDeadline(alarmMs, signal, (bounded) =>
          catalog.database.write((sql) => catalog.alarms.raise(sql, problem), bounded),
        );
        this.#losses.delete(key);
      }
    } catch (error) {
      if (signal.aborted || isStaleEpoch(error)) throw error;
      logger.warn({ reason: errorText(error) }, 'the alarm about deleted binary logs is stored later');
    }
  }

  /** If they cannot be found, logs are deleted only as the last resort. */
  #readers(signal: AbortSignal): Promise<ReadersOfShard> {
    return this.#options.readers(signal).catch((error: unknown) => {
      if (signal.aborted || isStaleEpoch(error)) throw error;
      this.#options.logger.warn({ reason: errorText(error) }, 'the readers of binary logs are unknown');
      return () => [{ name: 'readers that the manager cannot list', has: 0 }];
    });
  }

  /** Null after an error: the node may be down, or its shard is being created or deleted. */
  #attempt<T>(
    node: MysqlServer,
    { signal }: Round,
    work: (server: LogServer) => Promise<T>,
  ): Promise<T | null> {
    return onServer(this.#options, node, signal, work).catch((error: unknown) => {
      if (signal.aborted || isStaleEpoch(error)) throw error;
      this.#options.logger.info(
        { node: colonAddress(node), reason: errorText(error) },
        'the binary logs of a node are kept for now',
      );
      return null;
    });
  }
}

interface Member extends ReaderOfLogs {
  readonly state: 'present' | 'away' | 'gone';
}

function problemOf(
  { hostaddr, port, clusterId, shardId }: MysqlServer,
  type: AlarmType,
  message: string,
): Problem {
  return {
    key: `logs:${String(shardId)}`,
    type,
    level: type === 'binary_logs_held' ? 'WARNING' : 'ERROR',
    ...(shardId === metadataShardId ? { clusterId: null, shardId: null } : { clusterId, shardId }),
    computeNodeId: null,
    info: { ip: hostaddr, port: String(port), message },
  };
}
