import Type, { type Static } from 'typebox';
import { formatTable } from '../../src/control/cli/table.ts';
import type { Part } from './parts.ts';

const Result = Type.Object({
  part: Type.String(),
  /** See `presentSources`. */
  sources: Type.String(),
  passed: Type.Boolean(),
  seconds: Type.Integer(),
  /** The counts that it has printed, if any. */
  summary: Type.String(),
});
export type Result = Static<typeof Result>;

/** Oldest first. */
export const Results = Type.Array(Result);

/** The results so far, and the sources whose results count. */
export interface History {
  readonly results: readonly Result[];
  readonly accepted: ReadonlySet<string>;
}

type State = 'passed' | 'failed' | 'skipped' | 'not run';

const resultOf = ({ name }: Part, { results, accepted }: History): Result | undefined =>
  results.findLast(({ part, sources }) => part === name && accepted.has(sources));

/** Tests skip themselves on a machine that lacks something. */
const hasTested = ({ summary }: Result): boolean => !summary.startsWith('0 passed');

function stateOf(part: Part, history: History): State {
  const result = resultOf(part, history);
  if (result === undefined) return 'not run';
  if (!result.passed) return 'failed';
  return hasTested(result) ? 'passed' : 'skipped';
}

/** Failed parts come last, so that a run that is often interrupted still gets to all others. */
export const pendingParts = (parts: readonly Part[], history: History): readonly Part[] =>
  ['not run', 'skipped', 'failed'].flatMap((state) =>
    parts.filter((part) => stateOf(part, history) === state),
  );

export function report(parts: readonly Part[], history: History): string {
  const lastPass = ({ name }: Part) =>
    history.results.findLast((result) => result.part === name && result.passed && hasTested(result));
  const table = formatTable<Part>(
    [
      { title: 'part', value: ({ name }) => name },
      { title: 'state', value: (part) => stateOf(part, history) },
      { title: 'last passed on', value: (part) => lastPass(part)?.sources ?? 'never' },
      {
        title: 'failures',
        value: ({ name }) =>
          history.results.filter(
            (one) => one.part === name && !one.passed && history.accepted.has(one.sources),
          ).length,
      },
      { title: 'seconds', value: (part) => resultOf(part, history)?.seconds ?? '' },
      { title: 'tests', value: (part) => resultOf(part, history)?.summary ?? '' },
    ],
    parts,
  );
  const count = (state: State): number => parts.filter((part) => stateOf(part, history) === state).length;
  const others = (['skipped', 'not run'] as const)
    .filter((state) => count(state) > 0)
    .map((state) => `, ${count(state)} ${state}`);
  return `${table}\n\n${count('passed')} passed, ${count('failed')} failed${others.join('')}`;
}
