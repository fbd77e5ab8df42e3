import { join } from 'node:path';
import { installApplications } from '../../test/compat/applications/run.ts';
import { figureOf, type Part } from '../distributed/part.ts';
import { names, type Servers } from '../distributed/servers.ts';
import { Schema } from '../distributed/subject.ts';
import type { BenchOptions } from '../options.ts';
import { roundsOf, shown } from '../page/result.ts';
import { median } from '../support/statistics.ts';

/** DDL on small tables. The peer is left out, because each application needs a database of its own. */
const sizes = { full: { tables: 10, rounds: 9 }, quick: { tables: 2, rounds: 1 } } as const;
const targets = { tables: 5, applications: 4, copies: 0.5 } as const;

/** Their programs, in the directory of `installApplications`. */
const applications = {
  Miniflux: 'bin/miniflux.app',
  Synapse: 'synapse/bin/python',
  MLflow: 'mlflow-env/bin/python',
} as const;

/** For PostgreSQL and for Kluster. */
type Both<T> = readonly [T, T];

export async function measureMigrations(servers: Servers, { quick, rounds }: BenchOptions): Promise<Part[]> {
  const size = sizes[quick ? 'quick' : 'full'];
  const schemas: Both<Schema> = [
    await servers.postgres.createSchema('migrations'),
    await servers.kluster.createSchema('migrations'),
  ];
  const parts = [await smallTablesPart(schemas, size.tables, rounds ?? size.rounds)];
  return quick ? parts : [...parts, ...(await applicationParts(schemas, servers.directory))];
}

function partOf(work: string, [plain, own]: Both<number>, atMost: number, method: string): Part {
  const ratio = figureOf(work, `${names.kluster} ÷ ${names.postgres}`);
  const cells = new Map<string, string>([
    [names.postgres, shown(plain)],
    [names.kluster, `${shown(own)} (${shown(own / plain)})`],
  ]);
  return {
    work: `${work}, ms`,
    cell: ({ name }) => cells.get(name) ?? '',
    target: `≤ ${String(atMost)} × ${names.postgres}`,
    method,
    figures: {
      [figureOf(work, names.postgres)]: plain,
      [figureOf(work, names.kluster)]: own,
      [ratio]: own / plain,
    },
    targets: { [ratio]: { atMost } },
    faults: [],
  };
}

/** Each table refers to the one before it, and the first one to itself. */
function createTables(schema: Schema, count: number, round: number): Promise<number> {
  return schema.withSession(async (session) => {
    const name = (at: number): string =>
      session.escapeIdentifier(`t${String(round)}_${String(Math.max(at, 0))}`);
    const begun = performance.now();
    await session.query('BEGIN');
    for (let at = 0; at < count; at += 1) {
      await session.query(
        `CREATE TABLE ${name(at)} (id bigserial PRIMARY KEY, parent bigint REFERENCES ${name(at - 1)},
           code varchar(40) NOT NULL UNIQUE, title text, created timestamptz NOT NULL DEFAULT now())`,
      );
      await session.query(`CREATE INDEX ON ${name(at)} (parent)`);
      await session.query(`CREATE INDEX ON ${name(at)} (title)`);
    }
    await session.query('COMMIT');
    return performance.now() - begun;
  });
}

async function smallTablesPart(schemas: Both<Schema>, count: number, rounds: number): Promise<Part> {
  const seen: Both<number[]> = [[], []];
  for (let round = 0; round < rounds; round += 1)
    for (const side of [0, 1] as const) seen[side].push(await createTables(schemas[side], count, round));
  return partOf(
    'ten small tables with keys and indexes in one transaction',
    [median(seen[0]), median(seen[1])],
    targets.tables,
    `Small tables: ${roundsOf(rounds)}; each has a primary, a unique and a foreign key, and two \`CREATE INDEX\`.`,
  );
}

/** Returns the milliseconds, and the number of columns and indexes that it has made. */
async function migrate(beside: Schema, name: string, file: string, directories: Both<string>) {
  const [installed, workspace] = directories;
  await beside.withSession((session) =>
    session.query(
      `CREATE DATABASE ${session.escapeIdentifier(name)} TEMPLATE template0 ENCODING 'UTF8' LOCALE 'C'`,
    ),
  );
  const schema = new Schema(beside.subject, { ...beside.login, database: name }, 'public');
  const command =
    name === 'miniflux'
      ? { file: 'env', args: [`DATABASE_URL=dbname=${name}`, join(installed, file), '-migrate'] }
      : { file: join(installed, file), args: [join(installed, 'migrate.py'), name] };
  const begun = performance.now();
  const output = await schema.run(command, workspace);
  const milliseconds = Number(/^milliseconds (.+)$/m.exec(output)?.[1] ?? performance.now() - begun);
  console.error(`${figureOf(name, beside.subject.name)}: ${shown(milliseconds)} ms`);
  const { rowCount: objects } = await schema.withSession((session) =>
    session.query(`SELECT FROM information_schema.columns WHERE table_schema = 'public'
                   UNION ALL SELECT FROM pg_indexes WHERE schemaname = 'public'`),
  );
  return { milliseconds, objects };
}

const copy = (beside: Schema, name: string): Promise<number> =>
  beside.withSession(async (session) => {
    const begun = performance.now();
    await session.query(
      `CREATE DATABASE ${session.escapeIdentifier(`${name}_copy`)} TEMPLATE ${session.escapeIdentifier(name)}`,
    );
    return performance.now() - begun;
  });

function copiesPart(copies: Both<number>, migrations: number, each: readonly string[]): Part {
  const work = 'copies of these three databases with `TEMPLATE`';
  const share = figureOf(work, 'copies ÷ migrations');
  const part = partOf(
    work,
    copies,
    targets.copies,
    `Copies: each right after its migrations; copy ÷ migrations in ms, ${each.join(', ')}.`,
  );
  return {
    ...part,
    target: `≤ ${String(targets.copies)} × the migrations`,
    figures: { ...part.figures, [share]: copies[1] / migrations },
    targets: { [share]: { atMost: targets.copies } },
  };
}

async function applicationParts(schemas: Both<Schema>, workspace: string): Promise<Part[]> {
  const installed = await installApplications(Object.keys(applications).map((title) => title.toLowerCase()));
  const sums: [number, number] = [0, 0];
  const each: string[] = [];
  const copies: [number, number] = [0, 0];
  const eachCopy: string[] = [];
  const faults: string[] = [];
  for (const [title, file] of Object.entries(applications)) {
    const plain = await migrate(schemas[0], title.toLowerCase(), file, [installed, workspace]);
    const own = await migrate(schemas[1], title.toLowerCase(), file, [installed, workspace]);
    const copied = await copy(schemas[1], title.toLowerCase());
    copies[0] += await copy(schemas[0], title.toLowerCase());
    copies[1] += copied;
    eachCopy.push(`${title} ${shown(copied)} ÷ ${shown(own.milliseconds)}`);
    sums[0] += plain.milliseconds;
    sums[1] += own.milliseconds;
    each.push(`${title} ${shown(own.milliseconds)} ÷ ${shown(plain.milliseconds)}`);
    if (own.objects !== plain.objects)
      faults.push(
        `${title} has ${String(own.objects)} columns and indexes instead of ${String(plain.objects)}`,
      );
  }
  const method = `Migrations: one run in an empty database, without the start of Python; in ms, ${each.join(', ')}.`;
  return [
    {
      ...partOf('all migrations of Miniflux, Synapse and MLflow', sums, targets.applications, method),
      faults,
    },
    copiesPart(copies, sums[1], eachCopy),
  ];
}
