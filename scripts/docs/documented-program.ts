import type { Command } from 'commander';
import type { CliContext } from '../../src/control/cli/context.ts';
import { jobCommands } from '../../src/main/commands.ts';
import { createProgram } from '../../src/control/cli/program.ts';
import { processTerminal } from '../../src/control/cli/terminal.ts';
import { features } from '../../src/main/features.ts';

const unused = (): never => {
  throw new Error('this program only describes its commands');
};

/** All commands with their descriptions and options, for documents. None of them can be run. */
export function documentedProgram(): Command {
  const context: CliContext = {
    terminal: processTerminal,
    environment: {},
    interrupted: new AbortController().signal,
    jobs: jobCommands,
    program: 'kluster',
    connect: unused,
    startManager: unused,
    startAgent: unused,
  };
  return createProgram(context, features);
}
