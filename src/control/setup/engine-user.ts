import { lookUpUser, type EngineUser } from '../../base/system/engine-user.ts';
import { SetupError, progress } from './report.ts';
import { runOrFail, runProgram } from './run-program.ts';

/** Marks the users that setup has created. */
const comment = 'Kluster database engines';

/**
 * Creates a system user for engines. Not needed without root: the agent then runs engines as its own user.
 */
export async function makeEngineUser(name: string): Promise<EngineUser | undefined> {
  const present = await lookUpUser(name);
  if (present !== undefined || process.getuid?.() !== 0) return present;
  progress(`making the system user ${name}`);
  await runOrFail(
    [
      'useradd',
      '--system',
      '--user-group',
      '--no-create-home',
      '--home-dir=/nonexistent',
      '--shell=/usr/sbin/nologin',
      `--comment=${comment}`,
      name,
    ],
    `Make a system user named ${name} with the tools of this system, then run setup again.`,
  );
  const made = await lookUpUser(name);
  if (made === undefined)
    throw new SetupError(`the user ${name} is not found after it was made`, 'Report this.');
  return made;
}

/** The system user with this name, unless somebody else has created it. */
export async function findMadeUser(name: string): Promise<EngineUser | undefined> {
  const { stdout } = await runProgram(['getent', 'passwd', '--', name]);
  return stdout.split(':')[4] === comment ? lookUpUser(name) : undefined;
}

export async function removeEngineUser(name: string): Promise<void> {
  await runOrFail(['userdel', name], `Remove the system user ${name} with the tools of this system.`);
}
