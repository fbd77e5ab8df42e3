import { lstat, readlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { hasCode } from '../../base/core/errors/has-code.ts';
import type { RefusedPath } from '../../base/core/agent-protocol.ts';
import { markerFile } from './instance-directories.ts';

/** Files that identify the data directory of a server, of Kluster or any other. */
const signsOfServers = [markerFile, 'PG_VERSION', 'ibdata1', 'auto.cnf'];

async function kindOf(path: string): Promise<'directory' | 'link' | 'other' | 'missing'> {
  try {
    const found = await lstat(path);
    if (found.isSymbolicLink()) return 'link';
    return found.isDirectory() ? 'directory' : 'other';
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return 'missing';
    throw error;
  }
}

/** Ordered from the directory below the root down to the path itself. */
function partsOf(path: string): readonly string[] {
  const parent = dirname(path);
  return parent === path ? [] : [...partsOf(parent), path];
}

async function brokenRule(path: string, stateDirectory: string): Promise<string | undefined> {
  if (`${path}/`.startsWith(`${stateDirectory}/`))
    return `must not be below ${stateDirectory}, which belongs to the agent`;
  for (const part of partsOf(path)) {
    const kind = await kindOf(part);
    if (kind === 'missing') return undefined;
    if (kind === 'link') {
      return `must not contain a symbolic link: ${part} is a link to ${await readlink(part)}; give that directory instead`;
    }
    if (kind === 'other') return `must be a directory, but ${part} is not`;
    for (const sign of signsOfServers) {
      if ((await kindOf(join(part, sign))) !== 'missing') {
        return `must not be in the directory of a database server: ${part} has ${sign}`;
      }
    }
  }
  return undefined;
}

/** The paths that cannot be used for instances, each with the violated rule. */
export async function refusedPaths(
  paths: readonly string[],
  stateDirectory: string,
): Promise<readonly RefusedPath[]> {
  const rules = await Promise.all(paths.map((path) => brokenRule(path, stateDirectory)));
  return paths.flatMap((path, index) => {
    const rule = rules[index];
    return rule === undefined ? [] : [{ path, rule }];
  });
}
