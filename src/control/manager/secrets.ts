import { randomBytes, randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { chmod, link, open, rm } from 'node:fs/promises';
import Type from 'typebox';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import {
  installationSecrets,
  isMachineKeys,
  machineKeysText,
  type InstallationSecrets,
  type MachineKeys,
} from '../../base/core/trust/machine-keys.ts';
import { replaceFile } from '../../base/system/replace-file.ts';
import type { Home } from './home.ts';
import { readJsonFile, readTextFile, writeJsonFile } from '../../base/system/json-file.ts';

const secretBytes = 32;

/** The account that administers the metadata servers, and their addresses. */
export const metadataCredentialsSchema = Type.Object(
  {
    nodes: Type.Array(
      Type.Object({ hostaddr: Type.String(), port: Type.Integer({ minimum: 1, maximum: 65_535 }) }),
      { minItems: 1 },
    ),
    user: Type.String({ minLength: 1 }),
    password: Type.String({ minLength: 1 }),
  },
  { additionalProperties: false },
);

export type MetadataCredentials = Type.Static<typeof metadataCredentialsSchema>;

export function readMetadataCredentials(home: Home): Promise<MetadataCredentials | undefined> {
  return readJsonFile(home.metadataCredentialsFile, metadataCredentialsSchema);
}

export async function writeMetadataCredentials(home: Home, credentials: MetadataCredentials): Promise<void> {
  await writeJsonFile<typeof metadataCredentialsSchema>(home.metadataCredentialsFile, credentials);
}

/**
 * The secret that all managers of one installation share; created if missing.
 * @throws KlusterError configuration on a machine that was invited without a manager
 */
export async function installationSecret(home: Home): Promise<string> {
  await requireManagersHome(home);
  return (await readOrCreate(home.secretFile)).first;
}

/** The secret from which the keys of machines follow, as this home knows it: see `MachineSecret`. */
export async function machineSecret(home: Home): Promise<string> {
  await requireManagersHome(home);
  return (await readOrCreate(home.secretFile)).present;
}

/** @param present replaces `first` for the keys of machines */
export async function storeMachineSecret(
  home: Home,
  { first, present }: { readonly first: string; readonly present: string },
): Promise<void> {
  await replaceFile(home.secretFile, `${[...new Set([first, present])].join('\n')}\n`);
}

/** Whether this home has what only managers may have. An agent replaces the installation's secret in other homes. */
export const isManagersHome = (home: Home): boolean =>
  existsSync(home.keyFile) || existsSync(home.metadataCredentialsFile);

/** Stores the keys of a machine without a manager, in place of the installation's secret. */
export async function storeMachineKeys(home: Home, keys: MachineKeys): Promise<void> {
  // A copied file may have another mode, which `replaceFile` would keep.
  if (existsSync(home.secretFile)) await chmod(home.secretFile, 0o600);
  await replaceFile(home.secretFile, `${machineKeysText(keys)}\n`);
}

/**
 * The key that encrypts credentials in the catalog; created if missing.
 * @throws KlusterError configuration on a machine that was invited without a manager
 */
export async function catalogKey(home: Home): Promise<string> {
  await requireManagersHome(home);
  return (await readOrCreate(home.keyFile)).first;
}

async function requireManagersHome(home: Home): Promise<void> {
  if (!isMachineKeys((await readTextFile(home.secretFile)) ?? '')) return;
  throw new KlusterError(
    'configuration',
    `${home.directory} belongs to a machine without a manager. To run one here, invite it: \`kluster machine invite --manager\``,
  );
}

async function readOrCreate(path: string): Promise<InstallationSecrets> {
  const secrets = installationSecrets((await readTextFile(path)) ?? (await create(path)));
  const { length } = secrets.first;
  if (length >= secretBytes) return secrets;
  throw new KlusterError(
    'configuration',
    `${path} holds ${String(length)} characters; a secret has at least ${String(secretBytes)}`,
  );
}

/**
 * Manager and agent may start at the same moment. The link fails if the other process was first; its secret
 * is used then.
 */
async function create(path: string): Promise<string> {
  const secret = randomBytes(secretBytes).toString('base64url');
  const temporary = `${path}.${randomUUID()}.tmp`;
  const file = await open(temporary, 'wx', 0o600);
  try {
    await file.writeFile(`${secret}\n`);
    await file.sync();
  } finally {
    await file.close();
  }
  try {
    await link(temporary, path);
    return secret;
  } catch (error) {
    const winner = await readTextFile(path);
    if (winner === undefined) throw error;
    return winner.trim();
  } finally {
    await rm(temporary, { force: true });
  }
}

/** Stores the secrets of the installation that this home joins. */
export async function storeSecrets(
  home: Home,
  given: {
    readonly secret: string;
    readonly machineSecret?: string;
    readonly catalogKey: string;
    readonly metadata: MetadataCredentials;
  },
): Promise<void> {
  // The key first: see `isManagersHome`.
  await replaceFile(home.keyFile, `${given.catalogKey}\n`);
  const { secret: first, machineSecret: present = first } = given;
  await storeMachineSecret(home, { first, present });
  await writeMetadataCredentials(home, given.metadata);
}
