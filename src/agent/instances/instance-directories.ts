import { lstat, readdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { hasCode, unlessMissing } from '../../base/core/errors/has-code.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { InstanceId } from '../../base/core/ids.ts';
import {
  makeBaseDirectory,
  makeOwnDirectory,
  removeTree,
  syncDirectory,
} from '../../base/system/file-tree.ts';
import type { EngineUser } from '../../base/engines/installation/installation.ts';
import { moveFile, readPlainFile } from '../../base/system/plain-file.ts';
import { replaceFile } from '../../base/system/replace-file.ts';
import { isTemporary } from '../../base/system/socket-path.ts';
import type { InstanceOptions } from './instance-options.ts';

/** A file in every directory of an instance, with the token of its record. */
export const markerFile = '.kluster-instance';

export interface OwnedDirectories {
  readonly instanceId: InstanceId;
  readonly directories: readonly string[];
  /** A random token per instance. */
  readonly token: string;
}

export const ownedBy = ({
  record,
  engine,
}: Pick<InstanceOptions, 'record' | 'engine'>): OwnedDirectories => ({
  instanceId: record.instanceId,
  directories: engine.directories,
  token: record.token,
});

async function readMarker(directory: string): Promise<string | null> {
  return readPlainFile(join(directory, markerFile));
}

/**
 * A temporary name. A directory is created, marked and emptied under this name. So a directory with its final
 * name always has the marker, even if the agent dies at any moment.
 */
function privateName(directory: string, token: string): string {
  return join(dirname(directory), `.${basename(directory)}.${token}`);
}

export const isOwned = async (directory: string, { token }: OwnedDirectories): Promise<boolean> =>
  (await readMarker(directory)) === token;

/** @throws KlusterError instance_conflict when a directory has no marker or the marker of another instance */
export async function assertOwned({ directories, instanceId, token }: OwnedDirectories): Promise<void> {
  for (const directory of directories.filter((path) => !isTemporary(path))) {
    if ((await readMarker(directory)) === token) continue;
    throw new KlusterError('instance_conflict', `${directory} was not made for instance ${instanceId}`);
  }
}

async function exists(path: string): Promise<boolean> {
  return (await unlessMissing(lstat(path))) !== undefined;
}

async function makeOne(directory: string, owned: OwnedDirectories, user: EngineUser): Promise<void> {
  if (await exists(directory)) {
    throw new KlusterError(
      'instance_conflict',
      `${directory} exists already and does not belong to instance ${owned.instanceId}`,
    );
  }
  const parent = dirname(directory);
  await makeBaseDirectory(parent);
  const making = privateName(directory, owned.token);
  await makeOwnDirectory(making, user);
  await replaceFile(join(making, markerFile), owned.token);
  await moveFile(making, directory);
  await syncDirectory(parent);
}

/**
 * Creates and marks the directories.
 * @throws KlusterError instance_conflict when one exists already
 */
export async function makeDirectories(owned: OwnedDirectories, user: EngineUser): Promise<void> {
  for (const directory of owned.directories) await makeOne(directory, owned, user);
}

/**
 * Creates directories again that were deleted together with temporary files of the system.
 * @throws KlusterError instance_conflict when another user has created something in their place
 */
export async function restoreTemporary(owned: OwnedDirectories, user: EngineUser): Promise<void> {
  for (const directory of owned.directories.filter(isTemporary)) {
    if ((await readMarker(directory)) !== owned.token) await makeOne(directory, owned, user);
  }
}

const privatePattern = /^\.(.+)\.([0-9a-f-]{36})$/;

/** Directories directly below `base` that an agent created for an unknown instance. */
export async function strayDirectories(
  base: string,
  owned: readonly OwnedDirectories[],
): Promise<readonly string[]> {
  const tokens = new Set(owned.map(({ token }) => token));
  const names = await readdir(base).catch((error: unknown) => {
    if (hasCode(error, 'ENOENT', 'ENOTDIR')) return [];
    throw error;
  });
  const strays: string[] = [];
  for (const name of names) {
    const path = join(base, name);
    const token = (await readMarker(path)) ?? privatePattern.exec(name)?.[2];
    if (token !== undefined && !tokens.has(token)) strays.push(path);
  }
  return strays;
}

/**
 * Removes the directories of the instance.
 * @returns directories with its names that it did not create; they are left alone
 */
export async function removeDirectories(owned: OwnedDirectories): Promise<readonly string[]> {
  const foreign: string[] = [];
  for (const directory of owned.directories) {
    const aside = privateName(directory, owned.token);
    await removeTree(aside);
    if ((await readMarker(directory)) === owned.token) {
      await moveFile(directory, aside);
      await removeTree(aside);
    } else if (await exists(directory)) {
      foreign.push(directory);
    }
  }
  return foreign;
}
