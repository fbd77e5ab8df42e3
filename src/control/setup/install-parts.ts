import { errorText, KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { Part } from './parts.ts';
import { SetupError, Unavailable, progress } from './report.ts';
import { endInterruption, interruptPrograms } from './run-program.ts';

type Installable = Omit<Part, 'present'> & Partial<Pick<Part, 'present'>>;

const signals = ['SIGINT', 'SIGTERM'] as const;

/**
 * Installs all parts. Continues after a failure, so that one run reports everything that is missing.
 * `onlyMissing`: prints only missing parts.
 * @returns whether all required parts are installed, and no update has failed
 */
export async function installParts(
  parts: readonly Installable[],
  { onlyMissing }: { readonly onlyMissing: boolean },
): Promise<boolean> {
  for (const signal of signals) process.on(signal, interruptPrograms);
  try {
    let isComplete = true;
    for (const part of parts) {
      if (!(await installPart(part, onlyMissing))) isComplete = false;
    }
    return isComplete;
  } finally {
    for (const signal of signals) process.off(signal, interruptPrograms);
    endInterruption();
  }
}

/** @returns false after a failure that counts */
async function installPart(part: Installable, onlyMissing: boolean): Promise<boolean> {
  try {
    if (onlyMissing && (await part.present?.())?.isComplete === true) return true;
    progress(`${part.name}: ${await part.install()}`);
    return true;
  } catch (error) {
    // A machine can do without an optional part. But one that is installed must get its fixes.
    const isInstalled =
      part.withoutIt !== undefined && (await part.present?.().catch(() => undefined))?.isComplete === true;
    const withoutIt = isInstalled ? undefined : part.withoutIt;
    const isLeftOut = error instanceof Unavailable && withoutIt !== undefined;
    progress(`${part.name}: ${isLeftOut ? 'not installed' : 'FAILED'}: ${errorText(error)}`);
    if (error instanceof SetupError) progress(`  ${error.advice}`);
    else if (error instanceof KlusterError) progress(`  ${error.hint}`);
    if (withoutIt !== undefined) progress(`  ${withoutIt}`);
    return withoutIt !== undefined;
  }
}
