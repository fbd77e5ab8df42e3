import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { JobJson } from '../../src/base/core/api/rest-types.ts';
import type { SqlAddress } from '../../src/base/engines/sql.ts';
import type { Figures } from '../support/targets.ts';
import { withClient, type Sides } from './sides.ts';

/** The steps that do what a dump and a restore do. */
const copyingSteps = /\/(?:define|copy|complete)$/u;

function secondsOf({ steps }: JobJson, paths: RegExp): number {
  return steps
    .filter(({ path }) => paths.test(path))
    .reduce(
      (sum, step) => sum + (Date.parse(step.ended_at ?? '') - Date.parse(step.started_at ?? '')) / 1000,
      0,
    );
}

/** Into the database `dumped`. Returns its seconds. */
async function dumpAndRestore(sides: Sides): Promise<number> {
  await withClient(sides.onCluster('postgres'), (client) => client.query('CREATE DATABASE dumped'));
  const start = (program: string, address: SqlAddress, options: readonly string[]) => {
    const { hostaddr, port, user, password, database = '' } = address;
    const login = ['-h', hostaddr, '-p', String(port), '-U', user, '-d', database];
    const { file, args } = sides.source.installation.command(program, [...login, ...options]);
    return spawn(file, [...args], {
      env: { ...process.env, PGPASSWORD: password },
      stdio: ['pipe', 'pipe', 'inherit'],
    });
  };
  const begun = performance.now();
  const dump = start('pg_dump', sides.onSource('shop'), ['--no-owner', '--no-privileges']);
  const restore = start('psql', sides.onCluster('dumped'), [
    '-Xq',
    '-v',
    'ON_ERROR_STOP=1',
    '-o',
    '/dev/null',
  ]);
  dump.stdout.pipe(restore.stdin);
  await Promise.all([once(dump, 'exit'), once(restore, 'exit')]);
  if (dump.exitCode !== 0 || restore.exitCode !== 0) throw new Error('pg_dump | psql has failed');
  return (performance.now() - begun) / 1000;
}

/** Afterwards the import of `shop` follows its changes. */
export async function measureCopies(sides: Sides, scale: number): Promise<Figures> {
  await sides.source.addDatabase('small');
  await sides.pgbench(sides.onSource('small')).initialise(Math.ceil(scale / 10));
  await sides.pgbench(sides.onSource('shop')).initialise(scale);
  await sides.source.query(`
    CREATE TABLE probe (id int PRIMARY KEY); CREATE TABLE visit (id int PRIMARY KEY);
    CREATE TABLE bulk (id int PRIMARY KEY, body text); GRANT ALL ON probe, visit, bulk TO PUBLIC`);
  const [, few] = await sides.withPeaks(() => sides.import('small'));
  await sides.run('cancel_import', 'small');
  const dumped = await dumpAndRestore(sides);
  const [{ job, wallMs }, many] = await sides.withPeaks(() => sides.import('shop'));
  const copied = secondsOf(job, copyingSteps);
  return {
    'copy, s': copied,
    'pg_dump | psql, s': dumped,
    'speed of the copy ÷ pg_dump | psql': dumped / copied,
    'check, s': secondsOf(job, /\/check$/u),
    'comparison, s': secondsOf(job, /\/compare$/u),
    'whole import with check and comparison, s': wallMs / 1000,
    'agent with a tenth of the rows, MiB': few.agent,
    'agent, MiB': many.agent,
    'agent: memory ÷ with a tenth of the rows': many.agent / few.agent,
    'manager with a tenth of the rows, MiB': few.manager,
    'manager, MiB': many.manager,
    'manager: memory ÷ with a tenth of the rows': many.manager / few.manager,
  };
}
