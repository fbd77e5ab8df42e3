import type { Logger } from 'pino';
import type { Catalog } from '../../catalog/catalog.ts';
import { jobsUnderLock } from '../../catalog/jobs.ts';
import type { ShardRecord } from '../../catalog/shard-records.ts';
import type { AgentClients } from '../../../base/client/agent.ts';
import { errorText } from '../../../base/core/errors/kluster-error.ts';
import { groupBy } from '../../../base/core/group-by.ts';
import { GtidSet } from '../../../base/core/gtid-set.ts';
import type { MachineId, ShardId, StorageNodeId } from '../../../base/core/ids.ts';
import type { Machine, StorageNode } from '../../../base/core/model.ts';
import {
  binaryLogs,
  executedBefore,
  purgeBefore,
} from '../../../base/engines/mysql/replication/binary-logs.ts';
import { executedGtids } from '../../../base/engines/mysql/replication/gtid.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';

export interface BinaryLogRoomOptions {
  readonly catalog: Catalog;
  readonly agents: AgentClients;
  readonly logger: Logger;
  /** Part of a disk that should be free of binary logs. */
  readonly free?: number;
  /** In ms; for this time the other nodes keep the logs that an unreachable node needs. */
  readonly awayMs?: number;
}

const mebibyte = 1024 * 1024;
const usualFree = 0.2;
/** In ms; after this time the node must be rebuilt from a copy. */
const usualAwayMs = 24 * 3_600_000;
const sessionMs = 5_000;
/**
 * In ms; how often nodes with enough disk space are asked for their transactions. The answer is used if a
 * node becomes unreachable later.
 */
const calmIntervalMs = 600_000;
const limits = { connectTimeoutMs: sessionMs, statementTimeoutMs: sessionMs };

interface Progress {
  readonly executed: GtidSet;
  /** Time of the answer on the monotonic clock. */
  readonly at: number;
}

/**
 * Deletes the oldest binary logs before the end of their seven days if a disk lacks free space. It deletes
 * only logs whose transactions all other nodes of the shard have executed. For an unreachable node its last
 * answer counts.
 */
export class BinaryLogRoom {
  readonly #options: BinaryLogRoomOptions;
  readonly #began = performance.now();
  readonly #progress = new Map<StorageNodeId, Progress>();
  /** Time of the last question to the nodes of each shard, on the monotonic clock. */
  readonly #asked = new Map<ShardId, number>();

  constructor(options: BinaryLogRoomOptions) {
    this.#options = options;
  }

  /** Asks the agents about free disk space, then the nodes of each shard with a nearly full disk. */
  async check(signal: AbortSignal): Promise<void> {
    const { catalog, logger } = this.#options;
    const { machines, nodes } = await catalog.database.read(
      async (sql) => ({
        machines: await catalog.machines.list(sql, { machineType: 'storage' }),
        nodes: groupBy(await catalog.storageNodes.list(sql), ({ shardId }) => shardId),
      }),
      signal,
    );
    const lacking = new Map(
      await Promise.all(
        machines.map(async (machine) => [machine.id, await this.#lackingBytes(machine, signal)] as const),
      ),
    );
    for (const id of this.#asked.keys()) if (!nodes.has(id)) this.#asked.delete(id);
    for (const [id, members] of nodes) {
      const isShort = members.some(({ machineId }) => (lacking.get(machineId) ?? 0) > 0);
      const askedAt = this.#asked.get(id) ?? Number.NEGATIVE_INFINITY;
      if (!isShort && performance.now() - askedAt < calmIntervalMs) continue;
      this.#asked.set(id, performance.now());
      await this.#shard(id, lacking, signal).catch((error: unknown) => {
        signal.throwIfAborted();
        // The shard may be being created or deleted.
        logger.info({ shard: id, reason: errorText(error) }, 'the binary logs of a shard are kept for now');
      });
    }
  }

  async #shard(id: ShardId, lackingOn: ReadonlyMap<MachineId, number>, signal: AbortSignal): Promise<void> {
    const { catalog, logger } = this.#options;
    const context = await catalog.shardRecords.get(id, signal);
    // A job may be creating a node that needs the other nodes' logs and is not in the catalog yet.
    const lock = `cluster:${String(context.cluster.id)}`;
    if ((await catalog.database.read((sql) => jobsUnderLock(sql, lock), signal)).length > 0) return;
    await Promise.all(context.nodes.map((node) => this.#ask(context, node, signal)));
    for (const node of context.nodes) {
      const others = this.#needed(context.nodes.filter((other) => other !== node));
      if (others === null || !this.#answersNow(node)) continue;
      const lacking = lackingOn.get(node.machineId) ?? 0;
      if (lacking <= 0) continue;
      const log = await context.access.mysql(
        node,
        signal,
        (session) => purge(session, others, lacking),
        limits,
      );
      if (log !== null)
        logger.info(
          { shard: id, node: node.id, before: log },
          'old binary logs are removed, because the disk is nearly full',
        );
    }
  }

  async #ask(context: ShardRecord, node: StorageNode, signal: AbortSignal): Promise<void> {
    try {
      const executed = GtidSet.parse(await context.access.mysql(node, signal, executedGtids, limits));
      this.#progress.set(node.id, { executed, at: performance.now() });
    } catch (error) {
      signal.throwIfAborted();
      this.#options.logger.debug(
        { node: node.id, reason: errorText(error) },
        'the progress of a node is unknown',
      );
    }
  }

  #answersNow({ id }: StorageNode): boolean {
    return performance.now() - (this.#progress.get(id)?.at ?? -Infinity) < 2 * sessionMs;
  }

  /** The executed transactions of each node; null if they are unknown for an unreachable node. */
  #needed(nodes: readonly StorageNode[]): readonly GtidSet[] | null {
    const { awayMs = usualAwayMs } = this.#options;
    const isRecent = (at: number): boolean => performance.now() - at < awayMs;
    const sets: GtidSet[] = [];
    for (const { id } of nodes) {
      const progress = this.#progress.get(id);
      if (progress === undefined && isRecent(this.#began)) return null;
      if (progress !== undefined && isRecent(progress.at)) sets.push(progress.executed);
    }
    return sets;
  }

  /** Bytes to free on the fullest disk of a machine with binary logs; 0 if its agent gives no answer. */
  async #lackingBytes(machine: Machine, signal: AbortSignal): Promise<number> {
    const { agents, logger, free = usualFree } = this.#options;
    const stats = await agents
      .of(machine)
      .stats({ signal })
      .catch((error: unknown) => {
        signal.throwIfAborted();
        logger.debug(
          { machine: machine.hostaddr, reason: errorText(error) },
          'the free space of a machine is unknown',
        );
        return null;
      });
    const lacking = (stats?.paths ?? [])
      .filter(({ path }) => machine.logdir.includes(path))
      .map(({ totalMb, availableMb }) => (free * totalMb - availableMb) * mebibyte);
    return Math.max(0, ...lacking);
  }
}

/**
 * Deletes the oldest logs until enough space is free.
 * @returns the oldest remaining log; null if none may be deleted
 */
async function purge(
  session: SqlSession,
  others: readonly GtidSet[],
  lackingBytes: number,
): Promise<string | null> {
  let oldest: string | null = null;
  let freed = 0;
  const logs = await binaryLogs(session);
  for (const [index, { name }] of logs.entries()) {
    if (index === 0) continue;
    const before = await executedBefore(session, name);
    if (before === null || !others.every((executed) => executed.contains(before))) break;
    oldest = name;
    freed += logs[index - 1]?.bytes ?? 0;
    if (freed >= lackingBytes) break;
  }
  if (oldest !== null) await purgeBefore(session, oldest);
  return oldest;
}
