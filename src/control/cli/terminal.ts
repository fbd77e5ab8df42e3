import type { Writable } from 'node:stream';
import { printableLines } from '../../base/core/printable.ts';

/** The terminal or program that gets the output. */
export interface Terminal {
  readonly stdout: Writable;
  readonly stderr: Writable;
  /** Whether this is a terminal that can move the cursor, with a person in front of it. */
  readonly interactive: boolean;
  /** Width of the terminal in columns. */
  readonly columns: () => number;
}

export const processTerminal: Terminal = {
  stdout: process.stdout,
  stderr: process.stderr,
  interactive: process.stdout.isTTY && process.stderr.isTTY && process.env['TERM'] !== 'dumb',
  columns: () => process.stderr.columns || 80,
};

/** No text reaches a terminal with its escapes, wherever it has come from. */
export function printLine(terminal: Terminal, text: string): void {
  terminal.stdout.write(`${printableLines(text)}\n`);
}

/** JSON.stringify escapes only the control characters below the space, but terminals obey others too. */
export function printJson(terminal: Terminal, value: unknown): void {
  const escaped = (character: string): string =>
    `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  printLine(
    terminal,
    JSON.stringify(value, null, 2).replaceAll(/[\u007f-\u009f\p{Bidi_Control}]/gu, escaped),
  );
}

/** Prints a note on stderr, for people; results go to stdout. */
export function remark(terminal: Terminal, text: string): void {
  terminal.stderr.write(`${printableLines(text)}\n`);
}
