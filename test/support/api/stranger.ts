import { spawn } from 'node:child_process';
import { once } from 'node:events';

/** Only root can run programs as another user. */
export const isRoot = process.getuid?.() === 0;
/** The user `daemon` exists on every Linux system and has no rights in any installation. */
export const stranger = { uid: 1, name: 'daemon' };

/** Runs a small program as a user without rights, and returns its output. */
export async function asStranger(program: string, ...values: readonly string[]): Promise<string> {
  const child = spawn(process.execPath, ['--input-type=module', '-e', program, ...values], {
    uid: stranger.uid,
    gid: stranger.uid,
    cwd: '/',
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
  await once(child, 'close');
  return output;
}
