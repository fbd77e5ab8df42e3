/** A problem with a solution for the administrator. */
export class SetupError extends Error {
  override readonly name = 'SetupError';
  readonly advice: string;

  constructor(message: string, advice: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.advice = advice;
  }
}

/** No source of this machine has the program. Setup itself works. */
export class Unavailable extends SetupError {}

/** Prints a line about the progress. */
export function progress(line: string): void {
  process.stderr.write(`setup: ${line}\n`);
}
