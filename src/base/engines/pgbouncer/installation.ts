import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { KlusterError } from '../../core/errors/kluster-error.ts';
import { isAtLeast } from '../../core/versions/version-order.ts';
import { findVersion, type EngineInstallation } from '../installation/engine-installation.ts';
import { enginesDirectory, firstUsable, type FindOptions } from '../installation/installation.ts';
import { isProgram, knownVersion, programPath, programsIn } from '../../system/programs.ts';
import type { ProgramCommand } from '../../system/run-program.ts';

/**
 * Older ones lose prepared statements when clients share a connection (before 1.21), and have no signal that ends them
 * at once (before 1.23).
 */
export const oldestPgbouncer = '1.23';

/**
 * Links in a copy that setup has unpacked: to the dynamic loader and to the libraries of its packages, because they need a
 * newer C library than the host may have.
 */
export const ownLoader = 'loader';
export const ownLibraries = 'libraries';

async function pgbouncerIn(given: string): Promise<EngineInstallation> {
  const directory = await realpath(given).catch((error: unknown) => {
    throw new KlusterError('engine_missing', `no PgBouncer in ${given}`, { cause: error });
  });
  const programs = await programsIn([join(directory, 'sbin'), join(directory, 'bin')]);
  const loader = join(directory, ownLoader);
  const hasLoader = await isProgram(loader);
  const command = (name: string, args: readonly string[]): ProgramCommand => {
    const program = programPath(programs, name, directory);
    if (!hasLoader) return { file: program, args };
    return { file: loader, args: ['--library-path', join(directory, ownLibraries), program, ...args] };
  };
  const { file, args } = command('pgbouncer', ['--version']);
  const [printed = ''] = (await knownVersion(file, args)).split('\n');
  const version = findVersion(printed, 'PgBouncer ');
  if (version === undefined || !isAtLeast(version, oldestPgbouncer)) {
    throw new KlusterError(
      'engine_missing',
      `PgBouncer in ${directory} says "${printed}", but ${oldestPgbouncer} or newer is needed`,
    );
  }
  return { engine: 'pgbouncer', version, directory, command };
}

/**
 * Finds PgBouncer: in the given directory, otherwise the one installed by setup, otherwise the host's own.
 * @throws KlusterError engine_missing with each searched directory and the reason why it is not usable.
 */
export async function findPgbouncer({ directory }: FindOptions = {}): Promise<EngineInstallation> {
  const usual = [join(enginesDirectory(), 'pgbouncer', 'usr'), '/usr/local', '/usr'];
  return firstUsable('PgBouncer', directory === undefined ? usual : [directory], pgbouncerIn);
}
