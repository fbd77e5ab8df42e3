import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { storageRequest, vaultAddress } from '../../../base/vault/address.ts';
import type { StorageRequest } from '../../../base/vault/storage-request.ts';
import type { BackupStorage } from '../../../control/catalog/backups/backup-storages.ts';
import { parameterOf } from '../core/section.ts';
import { secretKeysOf, withoutSecrets } from '../core/storage-secrets.ts';
import { wholeFile, type Comparison, type Difference } from './comparison.ts';
import type { FileStorage } from './read-file.ts';
import type { StorageSecrets } from './read-secrets.ts';

/**
 * The given secrets, or else the stored ones. These go only to the server and the account that have had them: otherwise a
 * file could send them anywhere.
 * @param wanted in the spelling of `storageRequest`
 */
export function secretsFor(
  wanted: Readonly<Record<string, unknown>>,
  present: BackupStorage | undefined,
  given: StorageSecrets = {},
): StorageSecrets {
  if (present === undefined || Object.keys(given).length > 0) return given;
  const stored = storageRequest(present.address);
  const secret = secretKeysOf(present.type);
  const account = ['hostaddr', 'port', 'tls', 'user_name', 'host_key'] as const;
  if (account.some((key) => !secret.includes(key) && wanted[key] !== stored[key])) return {};
  return Object.fromEntries(Object.entries(stored).filter(([key]) => secret.includes(key)));
}

/** With all defaults, and in one spelling. Undefined if something is missing. */
function spelledOut(
  { section, request }: FileStorage,
  secrets: StorageSecrets,
): Omit<StorageRequest, 'stype'> | undefined {
  if (request === undefined) return undefined;
  try {
    return storageRequest(vaultAddress({ ...request, ...secrets }));
  } catch (error) {
    if (!(error instanceof KlusterError) || error.violations.length === 0) throw error;
    for (const violation of error.violations) {
      const key = parameterOf(violation);
      // A wrong value has been reported.
      if (violation.value === undefined && (section.value(key) ?? null) !== null) continue;
      const advice = secretKeysOf(request.stype).includes(key)
        ? ' at a new address or account: give it with the secrets (--secrets-file)'
        : '';
      section.report(key, violation.value, violation.rule + advice);
    }
    return undefined;
  }
}

function storageDifferences({ fleet, secrets }: Comparison, wanted: FileStorage): readonly Difference[] {
  const { name, section, request } = wanted;
  const present = fleet.storages.find((storage) => storage.name === name);
  // Only the spelling of the other fields matters here.
  const spelled = spelledOut(wanted, request?.user_name === undefined ? {} : { passwd: '-' });
  if (request === undefined || spelled === undefined) return [];
  const given = secrets.storages.get(name)?.values;
  if (given?.user_name !== undefined && !secretKeysOf(request.stype).includes('user_name'))
    section.report('user_name', 'in the secrets', `it is no secret for ${request.stype}: write it only here`);
  const to = spelledOut(wanted, secretsFor(spelled, present, given));
  if (to === undefined) return [];
  const open = withoutSecrets(request.stype, to);
  for (const key of Object.keys(request).filter((one) => one !== 'stype' && !(one in to)))
    section.report(key, 'without effect', `${request.stype} does not use it`);
  const common = { of: name, subject: 'storage', paras: { ...open, name, stype: request.stype } };
  const at = { place: section.place, isDependent: false };
  if (present === undefined)
    return [
      {
        ...at,
        change: {
          ...common,
          jobType: 'create_backup_storage',
          title: `register the backup storage (${request.stype})`,
        },
      },
    ];
  const before = new Map(Object.entries({ stype: present.type, ...storageRequest(present.address) }));
  const after = new Map(Object.entries({ stype: request.stype, ...to }));
  const secretKeys = new Set([request.stype, present.type].flatMap((type) => secretKeysOf(type)));
  const changed = [...new Set([...before.keys(), ...after.keys()])]
    .filter((key) => before.get(key) !== after.get(key))
    .map((key) =>
      secretKeys.has(key)
        ? key
        : `${key} from ${String(before.get(key) ?? 'none')} to ${String(after.get(key) ?? 'none')}`,
    );
  if (changed.length === 0) return [];
  return [
    { ...at, change: { ...common, jobType: 'update_backup_storage', title: `change ${changed.join(', ')}` } },
  ];
}

export const compareStorages = (comparison: Comparison): readonly Difference[] =>
  comparison.file.storages.flatMap((storage) => storageDifferences(comparison, storage));

export function surplusStorages({ fleet, file, note }: Comparison): readonly Difference[] {
  const used = new Set([
    ...file.storages.map(({ name }) => name),
    ...file.clusters.map(({ backup }) => backup.storage),
  ]);
  return fleet.storages
    .filter(({ name }) => !used.has(name))
    .flatMap(({ name, hasBackups }) => {
      if (hasBackups) {
        note(
          `the backup storage ${name} is not in the file, but stays while it has backups or copies of tables`,
        );
        return [];
      }
      const change = {
        of: name,
        subject: 'storage',
        jobType: 'delete_backup_storage',
        paras: { name },
        removes: true,
      };
      return {
        change: { ...change, title: 'remove the backup storage' },
        place: wholeFile('backup_storages'),
        isDependent: false,
      };
    });
}
