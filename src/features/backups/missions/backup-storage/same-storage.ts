import { randomUUID } from 'node:crypto';
import { runOnce } from '../../../../base/client/agent-operation.ts';
import { withDeadline } from '../../../../base/core/abort.ts';
import { errorText, KlusterError, toKlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { AgentPlace } from '../../../../base/core/model.ts';
import { retry } from '../../../../base/core/retry.ts';
import type { BackupStorage } from '../../../../control/catalog/backups/backup-storages.ts';
import type { StepContext } from '../../../../control/jobs/plan.ts';
import { isAway, type Services } from '../../../../control/jobs/services.ts';
import { missingAt, type ImageName } from './missing-images.ts';

type Context = Pick<StepContext<Services>, 'services' | 'signal' | 'note'>;
type Storage = Pick<BackupStorage, 'name' | 'address'>;

/** In ms; for one small object. */
export const answerMs = 15_000;
/** Some network file systems show a new file to other machines only after many seconds. */
const patientLooks = { attempts: 7, firstDelayMs: 500, maximumDelayMs: 15_000 };
/** For a name that cannot be changed between the looks, so they outlast the minute for which NFS remembers that it was missing. */
export const looksForStored = { ...patientLooks, attempts: 10 };

/** A machine does not find what another one has stored. */
export class NotSeen extends KlusterError {}

/** Repeats `look` while it throws `NotSeen`. */
export const untilSeen = (
  signal: AbortSignal,
  look: () => Promise<void>,
  looks = looksForStored,
): Promise<void> => retry({ ...looks, signal, when: (error) => error instanceof NotSeen }, look);

/** The manager with the metadata server may still have an earlier version. Only its words tell this from other refusals. */
export const isUnknownOperation = (error: unknown): boolean =>
  error instanceof KlusterError &&
  error.kind === 'manager_refused' &&
  error.message.includes('does not know the operation');

export const sharingAdvice =
  'Mount the same file system there on the machines of all nodes and managers, or use a storage that all of them reach, such as S3';

/** Each machine once, without those that are away. */
export function presentMachines(
  { liveness }: Services,
  places: readonly AgentPlace[],
): readonly AgentPlace[] {
  const present = places.filter((place) => !isAway(liveness, place));
  return [...new Map(present.map((place) => [place.hostaddr, place])).values()];
}

/**
 * One path can be another directory on each machine. So the manager writes a mark, and the machines look for it. A machine that
 * is away or cannot look is passed over: it stores nothing, or fails with an error of its own when it tries.
 * @throws KlusterError vault_refused if a machine does not find the mark; the error of the storage if the manager cannot write it
 */
export async function requireSameStorage(
  context: Context,
  storage: Storage,
  machines: readonly AgentPlace[],
  looks = patientLooks,
): Promise<void> {
  const { services, signal } = context;
  let unsure = presentMachines(services, machines);
  if (unsure.length === 0) return;
  const marks: ImageName[] = [];
  try {
    const look = async (): Promise<void> => {
      // NFS remembers for up to a minute that a name was missing. So each look also gets a path that is new from its first part on.
      const id = randomUUID();
      const mark = { folder: `probe-${id}`, image: id };
      marks.push(mark);
      if (!(await putMark(context, storage, mark))) return;
      const lacks = await Promise.all(unsure.map((one) => lacksMarks(context, storage, one, marks)));
      unsure = unsure.filter((_, index) => lacks[index]);
      if (unsure.length === 0) return;
      const names = unsure.map(({ hostaddr }) => hostaddr).join(', ');
      throw new NotSeen(
        'vault_refused',
        `${names} and the manager on ${services.metadata.hostaddr} do not see the same files in the backup storage ${storage.name}, so backups there could not be restored. ${sharingAdvice}`,
      );
    };
    await untilSeen(signal, look, looks);
  } finally {
    await removeMarks(services, storage, marks);
  }
}

/** @returns false if another manager runs the operations and refuses this one, as those of earlier versions do */
async function putMark(context: Context, storage: Storage, mark: ImageName): Promise<boolean> {
  const { services, signal } = context;
  try {
    await changeMarks(services, storage, { put: [mark], remove: [] }, signal);
    return true;
  } catch (error) {
    signal.throwIfAborted();
    const { kind, message } = toKlusterError(error);
    const reason = `the manager on ${services.metadata.hostaddr}: ${message}`;
    if (!isUnknownOperation(error)) throw new KlusterError(kind, reason, { cause: error });
    await context.note(`it was not tested whether all machines share ${storage.name}: ${reason}`);
    return false;
  }
}

async function lacksMarks(
  context: Context,
  { name, address }: Storage,
  machine: AgentPlace,
  marks: readonly ImageName[],
): Promise<boolean> {
  const { services, signal } = context;
  try {
    const missing = await withDeadline(answerMs, signal, (within) =>
      missingAt(services.agents.of(machine), address, marks, within),
    );
    return missing.size === marks.length;
  } catch (error) {
    signal.throwIfAborted();
    // It has missed the earlier marks.
    if (marks.length > 1) return true;
    await context.note(`it was not tested whether ${machine.hostaddr} shares ${name}: ${errorText(error)}`);
    return false;
  }
}

/** Also after an abort of the step. A mark that stays is only a small file, and must not hide the result. */
async function removeMarks(services: Services, storage: Storage, marks: readonly ImageName[]): Promise<void> {
  try {
    await withDeadline(answerMs, undefined, (within) =>
      changeMarks(services, storage, { put: [], remove: marks }, within),
    );
  } catch (error) {
    services.logger.warn({ storage: storage.name, reason: errorText(error) }, 'test files may be left');
  }
}

async function changeMarks(
  { metadata: { operations } }: Services,
  { address }: Storage,
  { put, remove }: Record<'put' | 'remove', readonly ImageName[]>,
  signal: AbortSignal,
): Promise<void> {
  const sealedAddress = operations.seal('vault-address', JSON.stringify(address));
  const request = { sealedAddress, put: [...put], remove: [...remove] };
  await runOnce(operations, { name: 'mark-storage', kind: 'mark-storage', request }, signal);
}
