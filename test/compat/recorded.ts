import { readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { format } from 'prettier';
import { Type } from 'typebox';
import { Value } from 'typebox/value';
import { isolationVerdicts } from './isolation/permutations.ts';
import { verdicts } from './judge.ts';

/** For each verdict, the lines at which its statements end, or the numbers of its permutations; and the number of all. */
const fileResult = Type.Object({
  statements: Type.Integer(),
  different: Type.Record(Type.String(), Type.Array(Type.Integer())),
});
const allResults = Type.Record(Type.String(), fileResult);
export type FileResult = Type.Static<typeof fileResult>;
export type Results = Type.Static<typeof allResults>;

/** A statement or permutation that has a worse verdict than in the recorded run. */
interface Regression {
  readonly line: number;
  readonly before: string;
  readonly now: string;
}

/** The verdicts of the last recorded run of one kind of tests, by test file. */
export class Records<Verdict extends string> {
  /** The best first. */
  readonly verdicts: readonly Verdict[];
  /** What the tests of a file are called, in the singular. */
  readonly unit: string;
  readonly #path: string;

  constructor(path: string, verdicts: readonly Verdict[], unit: string) {
    this.#path = resolve(path);
    this.verdicts = verdicts;
    this.unit = unit;
  }

  read(): Results {
    return Value.Parse(allResults, JSON.parse(readFileSync(this.#path, 'utf8')));
  }

  /** Replaces what is recorded of these files. */
  async write(results: Results): Promise<void> {
    const all = Object.entries({ ...this.read(), ...results }).toSorted(([a], [b]) => a.localeCompare(b));
    const text = JSON.stringify(Object.fromEntries(all));
    writeFileSync(this.#path, await format(text, { parser: 'json', printWidth: 110 }));
  }

  regressions(name: string, now: FileResult): readonly Regression[] {
    const recorded = this.read()[name];
    if (recorded === undefined) return [];
    const before = this.#ranks(recorded);
    const verdictAt = (rank: number): string => this.verdicts[rank] ?? '';
    return [...this.#ranks(now)].flatMap(([line, rank]) => {
      const former = before.get(line) ?? 0;
      return rank > former ? [{ line, before: verdictAt(former), now: verdictAt(rank) }] : [];
    });
  }

  #ranks({ different }: FileResult): ReadonlyMap<number, number> {
    return new Map(
      this.verdicts.flatMap((verdict, rank) =>
        (different[verdict] ?? []).map((line) => [line, rank] as const),
      ),
    );
  }
}

export const regressionRecords = new Records('test/compat/verdicts.json', verdicts, 'statement');
/** With every table distributed by its first column that fits. */
export const distributedRecords = new Records('test/compat/distributed/verdicts.json', verdicts, 'statement');
export const isolationRecords = new Records(
  'test/compat/isolation/verdicts.json',
  isolationVerdicts,
  'permutation',
);
/** With the sessions spread over two compute nodes. */
export const spreadRecords = new Records(
  'test/compat/isolation/verdicts-two-nodes.json',
  isolationVerdicts,
  'permutation',
);
