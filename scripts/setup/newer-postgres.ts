import { join } from 'node:path';
import { enginesDirectory } from '../../src/base/engines/installation/installation.ts';
import {
  majorOf,
  newestPostgres,
  packagedPostgres,
  postgresIn,
  unpackedPostgres,
  type PostgresInstallation,
} from '../../src/base/engines/installation/postgres-installation.ts';
import { installExtensionInto, presentIn } from '../../src/control/setup/compute-extension.ts';
import { presentPostgres } from '../../src/control/setup/postgres.ts';
import { whileLocked } from '../../src/control/setup/setup-lock.ts';
import { unpackPostgres } from '../../src/control/setup/unpacked-postgres.ts';

/** Agents do not search here, so only one test uses the newer version. */
const directory = (): string => join(enginesDirectory(), 'test-tools');

/** Without the extension, it serves as a plain PostgreSQL. */
export async function unpackedNewerPostgres(
  major = newestPostgres,
): Promise<PostgresInstallation | undefined> {
  const place = join(directory(), unpackedPostgres(major), packagedPostgres(major));
  return postgresIn(place).catch(() => undefined);
}

/** If the system itself has the newest version, there is no newer one for the test. */
export async function isNewestPostgresUsed(): Promise<boolean> {
  const used = await presentPostgres();
  return used !== undefined && majorOf(used) === newestPostgres;
}

export async function hasNewerPostgres(): Promise<boolean> {
  return (await isNewestPostgresUsed()) || (await unpackedNewerPostgres()) !== undefined;
}

export async function installNewerPostgres(): Promise<void> {
  if (!(await hasNewerPostgres())) await unpackPostgres(directory());
}

/**
 * The newer PostgreSQL with the extension from the current sources. Built on demand, because only one test
 * needs it.
 * @throws Error with the command that installs it
 */
export async function newerPostgres(): Promise<PostgresInstallation> {
  const newer = await unpackedNewerPostgres();
  if (newer === undefined) {
    throw new Error(
      `this test needs PostgreSQL ${String(newestPostgres)} in ${directory()}: run ` +
        '`npm test` once with a network; it fetches what is missing, or says why it cannot',
    );
  }
  return withExtension(newer);
}

/** Any major version that Debian has, with the extension from the current sources. Fetched on demand. */
export async function postgresOfTests(major: number): Promise<PostgresInstallation> {
  return withExtension((await unpackedNewerPostgres(major)) ?? (await unpackPostgres(directory(), major)));
}

async function withExtension(postgres: PostgresInstallation): Promise<PostgresInstallation> {
  await whileLocked(join(directory(), 'extension.lock'), async () => {
    if (!(await presentIn({ original: postgres, used: postgres })).isCurrent)
      await installExtensionInto(postgres);
  });
  return postgres;
}
