import { withDeadline } from '../../../../base/core/abort.ts';
import type { AgentPlace } from '../../../../base/core/model.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { missingAt, missingImages, type ImageName } from '../backup-storage/missing-images.ts';
import {
  answerMs,
  NotSeen,
  looksForStored,
  presentMachines,
  sharingAdvice,
  untilSeen,
} from '../backup-storage/same-storage.ts';
import { requirePlace } from './place.ts';

/**
 * The manager must find new images, because machines join and mounts go after a storage was tested.
 * @throws KlusterError backups_not_found
 */
export async function requireImages(
  { services, signal }: Pick<Context, 'services' | 'signal'>,
  storage: string,
  images: readonly (ImageName & { readonly name: string })[],
  looks = looksForStored,
): Promise<void> {
  const { address } = await requirePlace(services, storage, signal);
  const look = async (): Promise<void> => {
    const missing = await missingImages(services, address, [{ images }], signal);
    if (missing.size === 0) return;
    const names = images.filter(({ image }) => missing.has(image)).map(({ name }) => name);
    throw new NotSeen(
      'backups_not_found',
      `the manager on ${services.metadata.hostaddr} does not find the images that the machines of ${names.join(', ')} have stored in the backup storage ${storage}. ${sharingAdvice}`,
    );
  };
  await untilSeen(signal, look, looks);
}

/**
 * Each node may have to store binary logs, for example after a failover. The images can be restored without them, so this is no
 * reason to give up the backup.
 */
export async function noteSeparateMachines(
  { services, signal, note }: Pick<Context, 'services' | 'signal' | 'note'>,
  { storage, image }: { readonly storage: string; readonly image: ImageName },
  nodes: readonly AgentPlace[],
): Promise<void> {
  const { address } = await requirePlace(services, storage, signal);
  if (address.kind !== 'directory') return;
  const machines = presentMachines(services, nodes);
  // A machine that cannot look fails with an error of its own when it has to store logs.
  const looks = await Promise.allSettled(
    machines.map((machine) =>
      withDeadline(answerMs, signal, (within) =>
        missingAt(services.agents.of(machine), address, [image], within),
      ),
    ),
  );
  signal.throwIfAborted();
  const isSeparate = looks.map((look) => look.status === 'fulfilled' && look.value.size > 0);
  const names = machines.filter((_, index) => isSeparate[index]).map(({ hostaddr }) => hostaddr);
  if (names.length === 0) return;
  await note(
    `this backup is not visible on ${names.join(', ')}, so restores will lack the binary logs that are stored from there in ${storage}. ${sharingAdvice}`,
  );
}
