import { join } from 'node:path';
import { CommanderError } from 'commander';
import { withValues } from '../core/user-values.ts';
import { packageRoot } from '../system/package-root.ts';
import { ManagerClient } from '../client/manager.ts';
import { errorCatalogue } from '../core/errors/catalogue.ts';
import { hasCode } from '../core/errors/has-code.ts';
import { errorText, KlusterError, userValuesOf } from '../core/errors/kluster-error.ts';
import type { CliContext } from './context.ts';
import { CommandExit, exitCodeOf } from './exit.ts';
import { jobCommands } from './job-commands.ts';
import { createProgram } from './program.ts';
import { trustingFetch } from '../trust/cli/trusting-fetch.ts';
import { startAgentServer, startManagerServer } from './servers.ts';
import { processTerminal, remark, type Terminal } from './terminal.ts';

/** Prints the error and its hint. */
function report(terminal: Terminal, thrown: unknown): void {
  // Commander has printed its own errors already; a command that throws CommandExit has printed everything.
  if (thrown instanceof CommanderError || thrown instanceof CommandExit) return;
  remark(terminal, `error: ${withValues(errorText(thrown), userValuesOf(thrown))}`);
  if (thrown instanceof KlusterError) remark(terminal, `hint: ${errorCatalogue[thrown.kind].hint}`);
}

/** Runs a command line and returns the exit code. */
export async function run(words: readonly string[], terminal: Terminal): Promise<number> {
  const interrupt = new AbortController();
  const onInterrupt = (): void => {
    interrupt.abort(new KlusterError('interrupted', 'interrupted'));
  };
  process.once('SIGINT', onInterrupt);
  const context: CliContext = {
    terminal,
    environment: process.env,
    interrupted: interrupt.signal,
    jobs: jobCommands,
    program: join(packageRoot(), 'bin', 'kluster'),
    connect: ({ url, token, trust, verify }) =>
      new ManagerClient({
        url,
        fetch: async (target, request) => {
          await verify(target);
          return trustingFetch(await trust())(target, request);
        },
        ...(token === undefined ? {} : { token }),
      }),
    startManager: startManagerServer,
    startAgent: startAgentServer,
  };
  try {
    await createProgram(context).parseAsync([...words], { from: 'user' });
    return 0;
  } catch (error) {
    // The error only says that something was aborted; the reason is in the signal.
    const aborted = interrupt.signal.aborted && error instanceof Error && error.name === 'AbortError';
    const cause: unknown = aborted ? interrupt.signal.reason : error;
    report(terminal, cause);
    return exitCodeOf(cause);
  } finally {
    process.off('SIGINT', onInterrupt);
  }
}

/** If a reader such as `head` closes the pipe early, this is not an error. */
function endQuietlyWithoutReader(terminal: Terminal): void {
  terminal.stdout.on('error', (error) => {
    if (!hasCode(error, 'EPIPE')) throw error;
    process.exit(0);
  });
}

/** `bin/kluster`. */
export async function main(): Promise<void> {
  endQuietlyWithoutReader(processTerminal);
  process.exitCode = await run(process.argv.slice(2), processTerminal);
}
