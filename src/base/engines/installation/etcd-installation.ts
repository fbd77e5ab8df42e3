import { join } from 'node:path';
import { KlusterError, errorText } from '../../core/errors/kluster-error.ts';
import { enginesDirectory, firstUsable, type FindOptions } from './installation.ts';
import { isProgram, printedVersion } from '../../system/programs.ts';
import { isAtLeast } from '../../core/versions/version-order.ts';
import { findVersion } from './engine-installation.ts';

/** etcd, with which the managers of an installation elect their leader. */
export interface EtcdInstallation {
  readonly version: string;
  readonly directory: string;
  /** The program `etcd`. */
  readonly program: string;
}

/** Older versions cannot add a member as a learner, which catches up first. */
export const oldestEtcd = '3.5';

/** Turns off the comparison of a peer's address with its certificate. 3.5 knows only the old name, 3.7 only the new one. */
export const anyPeerAddressFlag = (version: string): string =>
  `--${isAtLeast(version, '3.6') ? '' : 'experimental-'}peer-skip-client-san-verification`;

async function etcdIn(directory: string): Promise<EtcdInstallation> {
  const program = join(directory, 'bin', 'etcd');
  if (!(await isProgram(program))) throw new KlusterError('engine_missing', `no etcd in ${directory}/bin`);
  const printed = await printedVersion(program, ['--version']);
  const version = findVersion(printed, 'etcd Version: ');
  if (version === undefined || !isAtLeast(version, oldestEtcd)) {
    const [first = ''] = printed.split('\n');
    throw new KlusterError(
      'engine_missing',
      `${program} says "${first}", but ${oldestEtcd} or newer is needed`,
    );
  }
  return { version, directory, program };
}

/**
 * Finds etcd 3.5 or newer: in the given directory, otherwise the one installed by setup, otherwise the host's own.
 * @throws KlusterError engine_missing with each searched directory and the reason why it is not usable.
 */
export async function findEtcd({ directory }: FindOptions = {}): Promise<EtcdInstallation> {
  const usual = [join(enginesDirectory(), 'etcd', 'usr'), '/usr/local', '/usr'];
  return firstUsable('etcd', directory === undefined ? usual : [directory], etcdIn).catch(
    (error: unknown) => {
      throw new KlusterError('engine_missing', `several managers need etcd: ${errorText(error)}`, {
        cause: error,
      });
    },
  );
}
