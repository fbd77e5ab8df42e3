import { realpath } from 'node:fs/promises';
import { machine } from 'node:os';
import { isAtLeast } from '../../base/core/versions/version-order.ts';
import { findEachPostgres, ifInstalled } from '../../base/engines/installation/installation.ts';
import { installedExtension } from '../../base/engines/installation/postgres-extension.ts';
import {
  majorOf,
  newestPostgres,
  oldestPostgres,
  postgresIn,
  type PostgresInstallation,
} from '../../base/engines/installation/postgres-installation.ts';
import { addBuild, isOutdated, ownBuilds } from './builds.ts';
import { installExtensionInto } from './compute-extension.ts';
import { Conda } from './conda.ts';
import { whileFilling } from './private-prefix.ts';
import { SetupError, progress } from './report.ts';

/** The extension is built with warnings as errors, so a new compiler must be tried before users get it. */
const compiler = 'gcc=16';
/** The C library for which conda-forge builds PostgreSQL. Its headers include xlocale.h, which later ones lack. */
const systemHeaders = `sysroot_linux-${process.arch === 'x64' ? '64' : machine()}=2.17`;
const buildTools = ['mariadb-connector-c', compiler, systemHeaders, 'make'];
/** 730 MB, half of it the compiler. It stays, so that updates of Kluster need no network. */
const neededBytes = 1000 * 1024 * 1024;

/**
 * Installs PostgreSQL with a compiler and the extension, unless the present packages are installed already.
 * @param wanted another major version than the newest one that the extension supports
 */
export async function installCondaPostgres(engines: string, wanted?: number): Promise<PostgresInstallation> {
  const conda = await Conda.require('PostgreSQL from conda-forge');
  return whileFilling({ title: 'PostgreSQL', engines, neededBytes }, async (filling) => {
    await requirePlainPath(engines);
    const [from, to] = [wanted ?? oldestPostgres, wanted ?? newestPostgres];
    const spec = `postgresql>=${String(from)},<${String(to + 1)}.0a0`;
    const offer = await conda.offer('postgresql', [spec, ...buildTools], filling);
    if (offer === undefined) {
      throw new SetupError(
        `conda-forge does not offer ${[spec, ...buildTools].join(' with ')} for this machine`,
        'Check the network and your settings of conda. Or install PostgreSQL with its server headers, MariaDB Connector/C with headers, gcc and make yourself.',
      );
    }
    const place = { engine: 'postgres', version: String(Number.parseInt(offer.version, 10)) };
    const own = (await ownBuilds(engines, 'postgres')).find(({ version }) => version === place.version);
    if (own?.source === 'conda-forge') {
      // A build that no longer runs is replaced.
      const present = await ifInstalled(postgresIn(own.path));
      if (present !== undefined && !(isAtLeast(offer.version, present.version) && isOutdated(own, offer)))
        return present;
    } else await warnOfTakeover(Number(place.version), engines);
    const path = await addBuild(engines, place, offer, async (prefix) => {
      await conda.create(prefix, offer, filling);
      // Compute nodes start with this build as soon as it is complete.
      await installExtensionInto(await postgresIn(prefix));
    });
    return postgresIn(path);
  });
}

/** PostgreSQL's makefiles pass their paths to the shell and the linker without quotes. */
async function requirePlainPath(engines: string): Promise<void> {
  for (const path of [engines, await realpath(engines)]) {
    const odd = /[\s!"#$%&'()*,:;<=>?[\\\]`{|}]/.exec(path)?.[0];
    if (odd === undefined) continue;
    throw new SetupError(
      `the extension cannot be built for a PostgreSQL in ${path}, because this path has the character ${JSON.stringify(odd)}`,
      'Set KLUSTER_ENGINES to a directory whose path has only letters, digits and the characters / . _ -',
    );
  }
}

/** Compute nodes keep only their major version, and the builds of setup come first. */
async function warnOfTakeover(major: number, engines: string): Promise<void> {
  const other = (await findEachPostgres('used')).find((one) => majorOf(one) === major);
  if (other === undefined || (await installedExtension(other)) === undefined) return;
  progress(
    `warning: compute nodes that use ${other.directory} change to the PostgreSQL from conda-forge at their next start. ` +
      `It has other libraries for collations, and lacks extensions that you have added. To avoid this, delete the new postgres-${String(major)}-buildN in ${engines} before they restart`,
  );
}
