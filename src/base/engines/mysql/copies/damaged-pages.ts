import { join } from 'node:path';
import { KlusterError, errorText } from '../../../core/errors/kluster-error.ts';
import { filesBelow } from '../../../system/file-tree.ts';
import type { EngineUser, MysqlInstallation } from '../../installation/installation.ts';
import { runProgram } from '../../../system/run-program.ts';
import { reportProgress, stalledMs } from '../../../core/progress.ts';
import { unlessStalled } from '../../../core/abort.ts';
import { longestStatementMs } from '../../long-statement.ts';

interface StoppedServer {
  readonly installation: MysqlInstallation;
  /** No server may use it meanwhile. */
  readonly data: string;
  readonly user: EngineUser;
}

const tablespaces = /(^|\/)(ibdata\d+|undo_\d+|[^/]+\.(ibd|ibu))$/;
/** Few programs for many small tables, and no list of arguments that is too long. */
const filesAtOnce = 100;

const isDamage = /page \d+ invalid/;

/**
 * Checks the checksum of every page. CHECK TABLE does not read all of them, e.g. not those of long texts.
 * @throws KlusterError backup_damaged with the files that have damaged pages
 */
export async function requireSoundPages(server: StoppedServer, signal: AbortSignal): Promise<void> {
  const files = (await filesBelow(server.data))
    .map(({ path }) => path)
    .filter((path) => tablespaces.test(path));
  const damaged: string[] = [];
  for (let first = 0; first < files.length; first += filesAtOnce) {
    const some = files.slice(first, first + filesAtOnce);
    if ((await damageIn(server, some, signal)) === null) continue;
    // The program does not say in which of several files the page is.
    for (const file of some) {
      const damage = await damageIn(server, [file], signal);
      if (damage !== null) damaged.push(`${file}: ${damage}`);
    }
  }
  if (damaged.length > 0)
    throw new KlusterError('backup_damaged', `files have damaged pages: ${damaged.join('; ')}`);
}

/** The first damaged page; null if there is none. */
async function damageIn(
  { installation, data, user }: StoppedServer,
  files: readonly string[],
  signal: AbortSignal,
): Promise<string | null> {
  const paths = files.map((file) => join(data, file));
  const command = installation.command('innochecksum', paths);
  try {
    const run = { ...command, user, cwd: data, deadlineMs: longestStatementMs, reportsProgress: true };
    await unlessStalled(stalledMs, signal, (working) =>
      runProgram('innochecksum', { ...run, signal: working }),
    );
    reportProgress(signal);
    return null;
  } catch (error) {
    const found = isDamage.exec(errorText(error));
    if (found === null) throw error;
    return found[0];
  }
}
