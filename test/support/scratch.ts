import { chmod, chown, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TestRunner, onTestFinished } from 'vitest';
import { engineUser } from '../../src/base/engines/installation/installation.ts';
import { afterFile } from './run/after-file.ts';

const removeDirectory = (directory: string): Promise<void> =>
  rm(directory, { recursive: true, force: true, maxRetries: 5, retryDelay: 100 });

/**
 * Creates an empty directory for engines: it belongs to their user, everybody can enter it, and its path is
 * short enough for Unix sockets. It is deleted after the test that has created it, or after the last test of
 * the file if a beforeAll hook has created it. Processes in it must be ended before.
 */
export async function scratchDirectory(): Promise<string> {
  const { uid, gid } = await engineUser();
  const directory = await mkdtemp(join(tmpdir(), 's-'));
  if (TestRunner.getCurrentTest() === undefined) afterFile(() => removeDirectory(directory));
  else onTestFinished(() => removeDirectory(directory));
  await chmod(directory, 0o755);
  await chown(directory, uid, gid);
  return directory;
}

/** The same, but only this process can write to it. */
export async function ownDirectory(): Promise<string> {
  const directory = await scratchDirectory();
  await chown(directory, process.getuid?.() ?? 0, process.getgid?.() ?? 0);
  return directory;
}

/** The path for a backup storage. Clusters write their logs there also after the test, so it stays until the end of the file. */
export async function storagePath(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 's-'));
  afterFile(() => removeDirectory(directory));
  await chmod(directory, 0o755);
  return join(directory, 'backups');
}

/** A directory of a test that needs the file system of a disk. The other directories may be in memory. */
export async function diskDirectory(): Promise<string> {
  const directory = await mkdtemp('/var/tmp/kluster-test-');
  onTestFinished(() => removeDirectory(directory));
  return directory;
}
