import type { Client } from 'pg';
import type { BenchOptions } from '../options.ts';
import { roundsOf, shown, type Result } from '../page/result.ts';
import { median } from '../support/statistics.ts';
import type { Figures } from '../support/targets.ts';
import { figureOf, type Part } from './part.ts';
import { announced } from './rounds.ts';
import type { Servers } from './servers.ts';
import type { Schema, Subject } from './subject.ts';
import { attempt, type Attempt } from './tpch-answers.ts';
import { generateTpch, type TpchQuery } from './tpch-sources.ts';
import { loadTpch } from './tpch-tables.ts';

/** The queries of TPC-H in one session, with each answer compared with PostgreSQL's. */
export const tpchMean = 'time ÷ PostgreSQL, geometric mean';
const worst = 'time ÷ PostgreSQL, worst';
const failures = ['refused', 'timed out', 'different'] as const;
const bounds = { mean: 2.2, worst: 10 };

/** One query on one server. After a timeout, the figures are lower bounds. A refused query has none. */
interface Measured {
  readonly end: Attempt['end'] | 'different';
  readonly ms: number;
  readonly ratio: number;
}

type BySubject<T> = ReadonlyMap<Subject, T>;

/** @param references the attempts of PostgreSQL in the same rounds */
function measuredOf(attempts: readonly Attempt[], references: readonly Attempt[]): Measured {
  const msOf = (one: Attempt | undefined): number =>
    one === undefined || one.end === 'refused' ? Number.NaN : one.ms;
  const [reference] = references;
  if (reference?.end !== 'answered')
    throw new Error(`PostgreSQL has no answer: ${JSON.stringify(reference)}`);
  const differs = attempts.some((one) => one.end === 'answered' && one.answer !== reference.answer);
  const end = differs ? 'different' : (attempts.at(-1)?.end ?? 'refused');
  return {
    end,
    ms: median(attempts.map(msOf)),
    ratio: median(attempts.map((one, round) => msOf(one) / msOf(references[round] ?? reference))),
  };
}

/** The servers alternate. One that has given no answer is not asked again. */
async function measure(
  sessions: BySubject<Client>,
  postgres: Subject,
  { name, text }: TpchQuery,
  rounds: number,
): Promise<BySubject<Measured>> {
  const attempts = new Map<Subject, readonly Attempt[]>();
  for (let round = 0; round < rounds; round += 1)
    for (const [subject, session] of sessions) {
      const earlier = attempts.get(subject) ?? [];
      if (earlier.some(({ end }) => end !== 'answered')) continue;
      const latest = await attempt(session, text);
      attempts.set(subject, [...earlier, latest]);
      if (latest.end === 'refused') console.error(`${subject.name} refuses ${name}: ${latest.reason}`);
    }
  const references = attempts.get(postgres) ?? [];
  return new Map([...attempts].map(([subject, own]) => [subject, measuredOf(own, references)]));
}

async function withEach<T>(
  [schema, ...others]: readonly Schema[],
  work: (sessions: BySubject<Client>) => Promise<T>,
): Promise<T> {
  if (schema === undefined) return work(new Map());
  return schema.withSession((session) =>
    withEach(others, (rest) => work(new Map([[schema.subject, session], ...rest]))),
  );
}

function cellOf(measured: Measured | undefined, figure: 'ms' | 'ratio'): string {
  if (measured?.end === 'refused' || measured?.end === 'different') return measured.end;
  return `${measured?.end === 'timed out' ? 'over ' : ''}${shown(measured?.[figure])}`;
}

function summaryOf(subject: string, measured: readonly Measured[]): Figures {
  const ratios = measured.filter(({ end }) => end !== 'refused').map(({ ratio }) => ratio);
  return {
    [figureOf(tpchMean, subject)]: Math.exp(
      ratios.reduce((sum, ratio) => sum + Math.log(ratio), 0) / ratios.length,
    ),
    [figureOf(worst, subject)]: Math.max(...ratios),
    ...Object.fromEntries(
      failures.map((failure) => [
        figureOf(failure, subject),
        measured.filter(({ end }) => end === failure).length,
      ]),
    ),
  };
}

/** `1.1, worst 3.4; 3 refused` */
function summaryCell(figures: Figures, subject: string): string {
  const of = (what: string): number | undefined => figures[figureOf(what, subject)];
  const failed = failures
    .filter((failure) => of(failure) !== 0)
    .map((failure) => `${shown(of(failure))} ${failure}`);
  return [`${shown(of(tpchMean))}, worst ${shown(of(worst))}`, ...failed].join('; ');
}

/** The row of the comparison, and a table with each query. */
export async function measureTpch(
  servers: Servers,
  queries: readonly TpchQuery[],
  options: BenchOptions,
): Promise<Part & { readonly details: Result['table'] }> {
  const { directory, all, postgres, kluster } = servers;
  const { scale = options.quick ? 0.01 : 0.1, rounds = scale < 1 ? 3 : 1 } = options;
  const timeoutSeconds = Math.ceil(Math.max(20, 60 * scale));
  const files = await generateTpch(directory, scale);
  const schemas: Schema[] = [];
  for (const subject of all)
    schemas.push(await announced(`${subject.name}: TPC-H loaded`, () => loadTpch(subject, directory, files)));
  const results = new Map<string, BySubject<Measured>>();
  await withEach(schemas, async (sessions) => {
    for (const session of sessions.values())
      await session.query(`SET statement_timeout = '${String(timeoutSeconds)}s'`);
    for (const query of queries) {
      const measured = await measure(sessions, postgres, query, rounds);
      results.set(query.name, measured);
      console.error(
        `${query.name}, ms: ${all.map((one) => `${one.name} ${cellOf(measured.get(one), 'ms')}`).join(', ')}`,
      );
      if (options.only === undefined || measured.get(kluster)?.end === 'refused') continue;
      const plan = await sessions
        .get(kluster)
        ?.query({ text: `EXPLAIN VERBOSE ${query.text}`, rowMode: 'array' });
      console.error(`${plan?.rows.join('\n') ?? ''}\n`);
    }
  });
  const others = all.filter((subject) => subject !== postgres);
  const figures = Object.fromEntries(
    others.flatMap((subject) =>
      Object.entries(
        summaryOf(
          subject.name,
          [...results.values()].flatMap((measured) => measured.get(subject) ?? []),
        ),
      ),
    ),
  );
  return {
    work: `TPC-H at scale ${String(scale)}, time ÷ PostgreSQL`,
    cell: (subject) => (subject === postgres ? '1' : summaryCell(figures, subject.name)),
    target: `≤ ${String(bounds.mean)}, worst ≤ ${String(bounds.worst)}; none refused`,
    method: `TPC-H: ${roundsOf(rounds)} of ${String(queries.length)} queries, with a timeout of ${String(timeoutSeconds)} s.`,
    figures,
    targets: {
      [figureOf(tpchMean, kluster.name)]: { atMost: bounds.mean },
      [figureOf(worst, kluster.name)]: { atMost: bounds.worst },
      ...Object.fromEntries(failures.map((failure) => [figureOf(failure, kluster.name), { atMost: 0 }])),
    },
    faults: [...results]
      .filter(([, measured]) => measured.get(kluster)?.end === 'different')
      .map(([name]) => `Kluster's answer to ${name} of TPC-H is not that of PostgreSQL`),
    details: [
      ['TPC-H', 'PostgreSQL, ms', ...others.map(({ title }) => `${title} ÷ PostgreSQL`)],
      ...[...results].map(([name, measured]) => [
        name,
        cellOf(measured.get(postgres), 'ms'),
        ...others.map((subject) => cellOf(measured.get(subject), 'ratio')),
      ]),
    ],
  };
}
