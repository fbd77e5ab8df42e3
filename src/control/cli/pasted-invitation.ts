import { createInterface } from 'node:readline';
import { invitationIn, longestMail } from '../../base/core/wrapped-invitation.ts';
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
  let text = '';
  for await (const line of lines) {
    text += `${line}\n`;
    const hasGivenUp =
      process.stdin.isTTY && line.trim() === '' && (text.trim() === '' || text.includes('kluster-'));
    if (hasGivenUp || text.length > longestMail || invitationIn(text) !== undefined) break;
  }
  lines.close();
  interrupted.throwIfAborted();
  return invitationIn(text) ?? text.trim();
}
