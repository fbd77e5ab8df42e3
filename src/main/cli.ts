import { join } from 'node:path';
import { CommanderError } from 'commander';
import { withValues } from '../base/core/user-values.ts';
import { packageRoot } from '../base/system/package-root.ts';
import { ManagerClient } from '../base/client/manager.ts';
import { errorCatalogue } from '../base/core/errors/catalogue.ts';
import { hasCode } from '../base/core/errors/has-code.ts';
import { errorText, KlusterError, userValuesOf } from '../base/core/errors/kluster-error.ts';
import type { CliContext } from '../control/cli/context.ts';
import { CommandExit, exitCodeOf } from '../control/cli/exit.ts';
import { jobCommands } from './commands.ts';
import { createProgram } from '../control/cli/program.ts';
import { trustingFetch } from '../control/cli/trusting-fetch.ts';
import { features } from './features.ts';
import { startAgentServer, startManagerServer } from './servers.ts';
import { processTerminal, remark, type Terminal } from '../control/cli/terminal.ts';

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
    await createProgram(context, features).parseAsync([...words], { from: 'user' });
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
