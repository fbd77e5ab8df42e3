import { execFile } from 'node:child_process';
import { realpath } from 'node:fs/promises';
import { isDeepStrictEqual, promisify } from 'node:util';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { foreignWriter } from '../../../base/system/foreign-writer.ts';
import type { Home } from '../../manager/home.ts';
import type { CliContext } from '../context.ts';
import { remark } from '../terminal.ts';
import { isService, readUnit, systemctl, writeUnit } from './systemd.ts';
import { programOfUnit, serverRoles, unitName, withProgram, type Program } from './units.ts';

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
 * Lets the services run this program if their own no longer starts. A new version may need a newer Node.js, which is often
 * installed in another place than the old one.
 */
export async function repairServices(context: CliContext, home: Home): Promise<void> {
  for (const role of serverRoles) {
    const text = (await isService(home, role)) ? await readUnit(role) : undefined;
    const present = programOfUnit(text ?? '');
    if (text === undefined || present === undefined) continue;
    const own = await ownProgram(context);
    if (isDeepStrictEqual(present, own) || (await starts(present))) continue;
    await requireSafe(own);
    await writeUnit(role, withProgram(text, own));
    await systemctl('daemon-reload');
    remark(
      context.terminal,
      `${present.join(' ')} does not start, so ${unitName(role)} now runs ${own.join(' ')}`,
    );
  }
}

function starts([node, file]: Program): Promise<boolean> {
  return promisify(execFile)(node, [file, '--version'], { timeout: deadlineMs }).then(
    () => true,
    () => false,
  );
}
