import type { Source } from './builds.ts';
import { Conda, condaAdvice } from './conda.ts';
import { isDebian } from './private-apt.ts';
import { Unavailable } from './report.ts';

/**
 * Debian's packages on Debian, because most tests run them; otherwise conda-forge.
 * @param byHand the advice for a user who wants no conda
 * @throws Unavailable
 */
export async function chooseSource(title: string, byHand: string, remark = ''): Promise<Source> {
  if (await isDebian()) return 'debian';
  if (await Conda.isOnPath()) return 'conda-forge';
  throw new Unavailable(
    `setup has no source for ${title}: this system is not Debian, and has no conda${remark}`,
    `${condaAdvice} ${byHand}`,
  );
}
