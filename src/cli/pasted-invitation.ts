import { createInterface } from 'node:readline';
import type { CliContext } from './context.ts';
import { remark } from './terminal.ts';

/**
 * Not an argument, because every user of a machine can read the arguments of all processes.
 * @param command the one that has printed it
 */
export async function pastedInvitation(
  { terminal, interrupted }: CliContext,
  command: string,
): Promise<string> {
  if (process.stdin.isTTY) remark(terminal, `Paste the invitation that \`${command}\` has printed:`);
  const lines = createInterface({ input: process.stdin, signal: interrupted });
  const line = await lines[Symbol.asyncIterator]().next();
  lines.close();
  interrupted.throwIfAborted();
  return line.done === true ? '' : line.value.trim();
}
