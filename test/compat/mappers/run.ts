import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import type { SqlAddress } from '../../../src/base/engines/sql.ts';
import { runOrFail, runProgram } from '../../../src/control/setup/run-program.ts';
import { reportDistributedTables } from '../distributed/tables.ts';
import { runStatements, withServers } from '../servers.ts';
import { installTool } from '../shared-tool.ts';

const mappers = ['typeorm', 'sequelize', 'drizzle'];
const deadlineMs = 600_000;

/**
 * Runs a small application of each mapper on both servers: schema, relations, upsert, locks, and a migration with a changed
 * enumeration. Sets the exit code if it fails, or prints something else on the compute node.
 */
export async function runMappers(chosen: readonly string[]): Promise<void> {
  const directory = await installTool('mappers', installMappers);
  await withServers(async ({ plain, compute }) => {
    for (const mapper of chosen.length === 0 ? mappers : chosen) {
      const [expected, found] = [
        await printedOn(plain, mapper, directory),
        await printedOn(compute, mapper, directory),
      ];
      const isSame = expected.isDone && found.isDone && found.text === expected.text;
      console.log(
        `${mapper}: ${isSame ? 'the same' : `different\n--- PostgreSQL\n${expected.text}\n--- compute node\n${found.text}`}`,
      );
      if (!isSame) process.exitCode = 1;
      await reportDistributedTables(compute, mapper);
    }
  });
}

async function installMappers(directory: string): Promise<void> {
  await cp(join('test', 'compat', 'mappers', 'applications'), directory, { recursive: true });
  await runOrFail(['npm', 'install', '--ignore-scripts', '--no-audit'], 'It needs the registry of npm.', {
    directory,
    deadlineMs,
  });
}

async function printedOn(server: SqlAddress, mapper: string, directory: string) {
  await runStatements(server, 'postgres', [`CREATE DATABASE ${mapper}`]);
  const { hostaddr, port, user, password } = server;
  const environment = {
    DATABASE_URL: `postgres://${user}:${encodeURIComponent(password)}@${hostaddr}:${String(port)}/${mapper}`,
  };
  const { status, stdout, stderr } = await runProgram([process.execPath, `${mapper}.mjs`], {
    directory,
    environment,
    deadlineMs,
  });
  // drizzle-kit draws a spinner, as often as time permits.
  const lines = stdout.split('\n').filter((line) => /^[a-z]/u.test(line));
  return { isDone: status === 0, text: `${lines.join('\n')}${status === 0 ? '' : `\n${stderr}`}` };
}
