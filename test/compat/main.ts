import { mkdir } from 'node:fs/promises';
import { parseArgs } from 'node:util';
import { runApplications } from './applications/run.ts';
import { runIsolation } from './isolation/run.ts';
import { runMappers } from './mappers/run.ts';
import { runRegression } from './regression.ts';
import { django } from './suites/django.ts';
import { runSuite } from './suites/run.ts';
import { sqlalchemy } from './suites/sqlalchemy.ts';

const suites = [django, sqlalchemy];

/**
 * Tests that others wrote, on a compute node beside a plain server.
 *
 * `npm run compat [-- --record] [--details <directory>] [<test>…]`: PostgreSQL's regression tests. Fails when a statement
 * has a worse verdict than in `verdicts.json`. `--record` replaces these verdicts. With `--suite isolation`: the same for its isolation specs,
 * on one compute node and on two; `--nodes 1` or `--nodes 2` runs only one of these.
 *
 * `npm run compat -- --suite mappers [<mapper>…]`: small applications with TypeORM, Sequelize and Drizzle.
 *
 * `npm run compat -- --suite applications [<application>…]`: those of `applications/run.ts`, over two compute nodes.
 *
 * `npm run compat -- --suite django|sqlalchemy [--details <directory>] [<part>…]`: fails when a test fails only on the
 * compute node, for a reason that `suites/differences.ts` does not have.
 */
async function main(): Promise<void> {
  const { values, positionals: chosen } = parseArgs({
    options: {
      record: { type: 'boolean', default: false },
      details: { type: 'string' },
      nodes: { type: 'string' },
      suite: { type: 'string' },
    },
    allowPositionals: true,
  });
  const { details } = values;
  if (details !== undefined) await mkdir(details, { recursive: true });
  const order = { chosen, records: values.record, details };
  if (values.suite === undefined) return runRegression(order);
  if (values.suite === 'isolation') return runIsolation(order, values.nodes);
  if (values.suite === 'mappers') return runMappers(chosen);
  if (values.suite === 'applications') return runApplications(chosen);
  const suite = suites.find(({ name }) => name === values.suite);
  if (suite === undefined)
    throw new Error(
      `--suite ${values.suite} is none of isolation, mappers, applications, ${suites.map(({ name }) => name).join(', ')}`,
    );
  return runSuite(suite, { chosen, details });
}

await main();
