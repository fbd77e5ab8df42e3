import { distributesBy } from '../support/compute-engines.ts';
import { distributedVerdict } from './distributed/judge.ts';
import { distributedReasons } from './distributed/reviewed.ts';
import type { RegressionSession } from './psql.ts';
import { regressionRecords, type FileResult } from './recorded.ts';
import { verdicts, type Judge, type Verdict } from './judge.ts';
import { reasonIn, reviewed } from './reviewed.ts';
import type { TestFile } from './schedule.ts';
import type { Compared } from './servers.ts';
import { answersIn, type Answer } from './statements.ts';

/** A statement with its answers. Undefined: that server has printed nothing. */
export interface Judged {
  readonly line: number;
  readonly verdict: Verdict;
  readonly plain: Answer | undefined;
  readonly compute: Answer | undefined;
}

/** Runs a file on both servers at the same time and judges each of its statements. */
export async function judgeFile(
  servers: Compared<RegressionSession>,
  judge: Judge,
  { name, text }: TestFile,
): Promise<readonly Judged[]> {
  const [plain, compute] = await Promise.all(
    [servers.plain, servers.compute].map(async (session) =>
      byLine(answersIn(text, await session.run(name, text))),
    ),
  );
  const lines = [...new Set([...(plain?.keys() ?? []), ...(compute?.keys() ?? [])])].toSorted(
    (a, b) => a - b,
  );
  const recorded = regressionRecords.read()[name]?.different ?? {};
  return lines.map((line) => {
    const answers = { plain: plain?.get(line), compute: compute?.get(line) };
    const verdict =
      distributesBy === undefined
        ? reviewed(name, line, judge.verdict(answers.plain, answers.compute))
        : distributedVerdict(answers.plain, answers.compute, {
            usual: verdicts.find((each) => recorded[each]?.includes(line) === true),
            reviewed: reasonIn(distributedReasons, name, line),
          });
    return { line, verdict, ...answers };
  });
}

const byLine = (answers: readonly Answer[]): ReadonlyMap<number, Answer> =>
  new Map(answers.map((answer) => [answer.line, answer]));

export function resultOf(judged: readonly Judged[]): FileResult {
  const different: Record<string, number[]> = {};
  for (const { line, verdict } of judged) if (verdict !== 'equal') (different[verdict] ??= []).push(line);
  return { statements: judged.length, different };
}

const shownLines = 40;

/** Everything that is not equal, for somebody who looks for the reason. */
export function detailsOf(judged: readonly Judged[]): string {
  const shown = (answer: Answer | undefined): string =>
    (answer?.printed ?? []).slice(0, shownLines).join('\n');
  return judged
    .filter(({ verdict }) => verdict !== 'equal')
    .map(({ line, verdict, plain, compute }) => {
      const statement = (plain ?? compute)?.statement ?? '';
      return `### ${String(line)} ${verdict}\n${statement}\n--- PostgreSQL\n${shown(plain)}\n--- compute node\n${shown(compute)}\n`;
    })
    .join('\n');
}
