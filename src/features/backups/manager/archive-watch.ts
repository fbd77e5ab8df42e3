import { Check } from 'typebox/value';
import type { FindLogReaders } from '../../../control/manager/feature.ts';
import { archiveKey, archivesOf, type Archive } from '../catalog/archives.ts';
import type { OperationHost } from '../../../base/client/agent-operation.ts';
import type { OperationView } from '../../../base/core/agent-protocol.ts';
import { ArchiveFacts } from '../core/operations.ts';
import { errorText } from '../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../base/core/gtid-set.ts';
import {
  type InstanceId,
  type ShardId,
  type StorageNodeId,
  metadataShardId,
} from '../../../base/core/ids.ts';
import type { StorageNode } from '../../../base/core/model.ts';
import type { ArchiveState, ArchiveStates } from '../../../control/queries/archive-states.ts';
import type { NextCheck } from '../../../control/ha/watch/check-queue.ts';
import { spread, WatchLoop, type WatchContext } from '../../../control/ha/watch/watch-loop.ts';
import { metadataStorers } from '../../../control/jobs/metadata-storers.ts';
import { isAway, type Services } from '../../../control/jobs/services.ts';
import type { JobChange } from '../../../control/jobs/environment.ts';
import { endArchive } from '../missions/backup-storage/end-archive.ts';
import { sealPlace } from '../missions/backup/place.ts';

interface ArchiveWatchOptions extends WatchContext {
  readonly services: Services;
  readonly archives: ArchiveStates;
}

const intervalMs = 10_000;
/** More are asked half as often. Their reports still count as fresh. */
const manyArchives = 200;
/** In ms; for an archive that has just begun and has not reported anything yet. */
const firstReportMs = 1000;
const refreshMs = 15_000;

interface Watched {
  readonly archive: Archive;
  /** The node that archives on the order of this manager; null: none yet. */
  archiver: StorageNodeId | null;
}

/**
 * Ensures that one node of every shard with a backup stores its binary logs. It prefers a replica, because a
 * replica only has acknowledged transactions. If the node is lost, another one continues.
 */
export class ArchiveWatch {
  readonly #services: Services;
  readonly #states: ArchiveStates;
  readonly #watched = new Map<string, Watched>();
  /** Archives that must be stopped, because there is a new series of backups or another storage. */
  readonly #ending = new Map<string, Archive>();
  readonly #loop: WatchLoop<string>;

  constructor(options: ArchiveWatchOptions) {
    this.#services = options.services;
    this.#states = options.archives;
    this.#loop = new WatchLoop(options, {
      subject: 'archives of binary logs',
      limits: { routine: 16, urgent: 8 },
      refreshMs,
      refresh: (signal) => this.#refresh(signal),
      check: (key, { signal }) => this.#check(key, signal),
      failed: (key, error) => this.#failed(key, error),
    });
  }

  start(): void {
    this.#loop.start();
  }

  async stop(): Promise<void> {
    await this.#loop.stop();
  }

  /** The first backup of a cluster begins its archives: until then, all later commits could be lost. */
  noteJob({ job, events }: JobChange): void {
    const hasEnded = events.some((event) => event.type === 'job' && event.phase === 'ended');
    if (hasEnded && job.jobType === 'manual_backup_cluster') this.#loop.refreshSoon();
  }

  async #refresh(signal: AbortSignal): Promise<void> {
    const { database } = this.#services.catalog;
    const archives = await database.read((sql) => archivesOf(this.#services, sql), signal);
    const keys = new Set(archives.map(archiveKey));
    for (const archive of archives) {
      const key = archiveKey(archive);
      this.#watched.set(key, { archive, archiver: this.#watched.get(key)?.archiver ?? null });
      this.#loop.add(key);
    }
    for (const key of this.#loop.removeOthers(keys)) {
      const watched = this.#watched.get(key);
      if (watched !== undefined) this.#ending.set(key, watched.archive);
      this.#watched.delete(key);
    }
    this.#states.keep(new Map(archives.map((archive) => [archiveKey(archive), archive])));
    for (const [key, archive] of this.#ending) if (!keys.has(key)) await this.#end(key, archive, signal);
    if ([...this.#ending.keys()].some((key) => !keys.has(key))) this.#loop.refreshAgain();
  }

  async #end(key: string, archive: Archive, signal: AbortSignal): Promise<void> {
    try {
      await endArchive(this.#services, archive, signal);
      this.#ending.delete(key);
    } catch (error) {
      this.#failed(key, error);
    }
  }

  async #check(key: string, signal: AbortSignal): Promise<NextCheck> {
    const watched = this.#watched.get(key);
    if (watched === undefined) return spread(intervalMs);
    const { shard } = watched.archive;
    const view = await (shard === null
      ? this.#archiveMetadata(watched.archive, signal)
      : this.#archiveShard(shard, watched, signal));
    return view?.progress === null
      ? { inMs: firstReportMs }
      : spread(this.#watched.size > manyArchives ? 2 * intervalMs : intervalMs);
  }

  /** Null if the shard has no node that could store its logs. */
  async #archiveShard(shard: ShardId, watched: Watched, signal: AbortSignal): Promise<OperationView | null> {
    const { catalog, agents, liveness } = this.#services;
    const nodes = (await catalog.rememberedShards.get(shard, signal))?.nodes ?? [];
    const present = nodes.filter((node) => !isAway(liveness, node));
    const chosen = archiverOf(present, watched.archiver) ?? archiverOf(nodes, watched.archiver);
    if (chosen === undefined) return null;
    const at = { host: agents.of(chosen), instanceId: chosen.instanceId };
    const view = await archiveAt(watched.archive, at, signal);
    this.#note(archiveKey(watched.archive), { cluster: chosen.clusterId, shard }, view);
    if (watched.archiver === chosen.id) return view;
    // Stops the archiving on all other nodes, which an earlier leader may have started. Until then two nodes
    // may archive, which does no harm.
    for (const node of present.filter(({ id }) => id !== chosen.id))
      await agents.of(node).removeOperation(archiveKey(watched.archive), { signal });
    // A machine that is away may come back with its operation.
    watched.archiver = present.length === nodes.length ? chosen.id : null;
    return view;
  }

  async #archiveMetadata(archive: Archive, signal: AbortSignal): Promise<OperationView> {
    const { metadata } = this.#services;
    const [storer, ...others] = await metadataStorers(this.#services, signal);
    const view = await archiveAt(archive, storer, signal);
    this.#note(archiveKey(archive), { cluster: null, shard: null }, view);
    const former = others.map(({ host }) => host);
    if (storer.host !== metadata.operations) former.push(metadata.operations);
    for (const host of former) await host.removeOperation(archiveKey(archive), { signal });
    return view;
  }

  #note(key: string, of: Pick<ArchiveState, 'cluster' | 'shard'>, { progress }: OperationView): void {
    const facts = progress?.facts;
    if (!Check(ArchiveFacts, facts)) return;
    const { storedAt, missing, error } = facts;
    this.#states.note(key, {
      ...of,
      storedAt: storedAt === 0 ? null : storedAt,
      missing: GtidSet.parse(missing).size,
      error,
    });
  }

  #failed(key: string, error: unknown): NextCheck {
    const reason = errorText(error);
    this.#services.logger.warn({ archive: key, reason }, 'binary logs may not be archived at the moment');
    return spread(intervalMs);
  }
}

/** Prefers the current node, then a replica, then the primary. */
function archiverOf(nodes: readonly StorageNode[], current: StorageNodeId | null): StorageNode | undefined {
  const serving = nodes.filter(({ status }) => status === 'active');
  const replicas = serving.filter(({ memberState }) => memberState === 'replica');
  return replicas.find(({ id }) => id === current) ?? replicas[0] ?? serving[0];
}

/** Makes a node store its logs. Has no effect if it does so already. */
async function archiveAt(
  archive: Archive,
  at: { readonly host: OperationHost; readonly instanceId: InstanceId },
  signal: AbortSignal,
): Promise<OperationView> {
  const { storage, folder, key } = archive;
  const place = sealPlace(at.host, { address: storage.address, folder, key });
  const request = { instanceId: at.instanceId, place };
  return at.host.beginOperation(archiveKey(archive), { kind: 'archive-logs', request }, { signal });
}

export const archiveReaders: FindLogReaders = ({ archives }) =>
  Promise.resolve(({ shardId }) => {
    const has = archives.storedUntil(({ shard }) => (shard ?? metadataShardId) === shardId);
    return has === null ? [] : [{ name: 'the archive for restores', has }];
  });
