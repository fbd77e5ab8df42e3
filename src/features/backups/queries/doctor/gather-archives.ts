import { Check } from 'typebox/value';
import type { DoctorCheck } from '../../../../control/queries/doctor/check.ts';
import { archiveKey, archivesOf, type Archive } from '../../catalog/archives.ts';
import { whyNotRestorable } from '../../../../control/catalog/backups/backups.ts';
import type { OperationHost } from '../../../../base/client/agent-operation.ts';
import type { OperationView } from '../../../../base/core/agent-protocol.ts';
import { ArchiveFacts } from '../../core/operations.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { metadataStorers } from '../../../../control/jobs/metadata-storers.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { ShardFacts } from '../../../../control/queries/doctor/facts.ts';
import { mapParallel } from '../../../../control/queries/doctor/map-parallel.ts';
import {
  compareArchives,
  compareBackups,
  type DamagedBackup,
  type FailingArchive,
} from './compare-archives.ts';

const deadlineMs = 4000;

type Trouble = Pick<FailingArchive, 'error' | 'missing'>;
const none: Trouble = { error: '', missing: 0 };

function troubleOf({ progress, error }: OperationView): Trouble {
  if (error !== null) return { error: error.message, missing: 0 };
  const facts = progress?.facts;
  if (!Check(ArchiveFacts, facts)) return none;
  return { error: facts.error, missing: GtidSet.parse(facts.missing).size };
}

/**
 * The error of an archive; none if it works, if another server stores the logs, or if the server does not
 * answer, which is reported separately.
 */
async function archivingTrouble(
  host: OperationHost,
  archive: Archive,
  signal: AbortSignal,
): Promise<Trouble> {
  try {
    return troubleOf(await host.operation(archiveKey(archive), { signal, deadlineMs }));
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof KlusterError)) throw error;
    return none;
  }
}

/** Asks the servers that store binary logs whether this works. */
async function gatherArchives(
  services: Services,
  shards: readonly ShardFacts[],
  signal: AbortSignal,
): Promise<readonly FailingArchive[]> {
  const { catalog, agents } = services;
  const metadata = (await metadataStorers(services, signal)).map(({ host }) => host);
  const archives = await catalog.database.read((sql) => archivesOf(services, sql), signal);
  const found = await mapParallel(archives, async (archive): Promise<readonly FailingArchive[]> => {
    const facts = shards.find(({ shard }) => shard.id === archive.shard);
    if (archive.shard !== null && facts === undefined) return [];
    const hosts = facts === undefined ? metadata : facts.nodes.map(({ node }) => agents.of(node));
    const troubles = await Promise.all(hosts.map((host) => archivingTrouble(host, archive, signal)));
    const subject = {
      clusterId: facts?.cluster.id ?? null,
      shardName: facts?.shard.name ?? null,
      storage: archive.storage.name,
    };
    return troubles
      .filter(({ error, missing }) => error !== '' || missing > 0)
      .map((trouble) => ({ ...subject, ...trouble }));
  });
  return found.flat();
}

async function gatherDamagedBackups(
  { catalog }: Services,
  signal: AbortSignal,
): Promise<readonly DamagedBackup[]> {
  const newest = await catalog.database.read((sql) => catalog.backups.scheduled(sql), signal);
  return newest
    .map((one) => ({
      clusterId: one.id,
      takenAt: one.backedUpAt.toISOString(),
      error: whyNotRestorable(one),
    }))
    .filter(({ error }) => error !== '');
}

export const backupsCheck: DoctorCheck = {
  run: async (services, { shards }, { signal }) => ({
    findings: [
      ...compareArchives(await gatherArchives(services, shards, signal)),
      ...compareBackups(await gatherDamagedBackups(services, signal)),
    ],
  }),
};
