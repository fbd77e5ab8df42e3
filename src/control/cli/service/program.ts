import { execFile } from 'node:child_process';
import { realpath } from 'node:fs/promises';
import { isDeepStrictEqual, promisify } from 'node:util';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { foreignWriter } from '../../../base/system/foreign-writer.ts';
import type { Home } from '../../manager/home.ts';
import type { CliContext } from '../context.ts';
import { remark } from '../terminal.ts';
import { isService, readUnit, systemctl, writeUnit } from './systemd.ts';
import { programOfUnit, serverRoles, unitName, withProgram, type Program, type ServerRole } from './units.ts';

const deadlineMs = 60_000;

export async function ownProgram(context: CliContext): Promise<Program> {
  return [await realpath(process.execPath), await realpath(context.program)];
}

/** The services run as root. */
export async function requireSafe(paths: readonly string[]): Promise<void> {
  for (const path of paths) {
    const writable = await foreignWriter(path);
    if (writable === undefined) continue;
    throw new KlusterError(
      'configuration',
      `the services run as root and need ${path}, but another user can write to ${writable}`,
    );
  }
}

/**
 * Lets the services run this program if their own no longer starts, or if their Node.js is too old for it. A newer Node.js is
 * often installed in another place than the old one, and its npm puts the package in another place too.
 * @returns the roles whose services may run another package
 */
export async function repairServices(context: CliContext, home: Home): Promise<ReadonlySet<ServerRole>> {
  const others = new Set<ServerRole>();
  for (const role of serverRoles) {
    const text = (await isService(home, role)) ? await readUnit(role) : undefined;
    if (text === undefined) continue;
    const [present, own] = [programOfUnit(text), await ownProgram(context)];
    if (present === undefined) {
      others.add(role);
      remark(
        context.terminal,
        `the command of ${unitName(role)} was edited: check that it runs ${own.join(' ')}`,
      );
      continue;
    }
    if (isDeepStrictEqual(present, own)) continue;
    if ((await starts(present)) && (await starts([present[0], own[1]]))) {
      if (present[1] === own[1]) continue;
      // The other package may be the newer one.
      others.add(role);
      remark(
        context.terminal,
        `${unitName(role)} runs ${present[1]}, and not this package: \`kluster service install\` changes that`,
      );
      continue;
    }
    await requireSafe(own);
    await writeUnit(role, withProgram(text, own));
    await systemctl('daemon-reload').catch(async (error: unknown) => {
      // Otherwise the next attempt would find nothing to do.
      await writeUnit(role, text);
      throw error;
    });
    remark(context.terminal, `${unitName(role)} now runs ${own.join(' ')} instead of ${present.join(' ')}`);
  }
  return others;
}

function starts([node, file]: Program): Promise<boolean> {
  return promisify(execFile)(node, [file, '--version'], { timeout: deadlineMs }).then(
    () => true,
    () => false,
  );
}
