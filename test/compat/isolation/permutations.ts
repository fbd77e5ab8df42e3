/** What one order of steps has printed. */
export interface Permutation {
  /** The names of the steps in their order. */
  readonly order: string;
  /** The lines of each step, sorted, without notices and without the marks for waiting. */
  readonly steps: ReadonlyMap<string, readonly string[]>;
  /** A step waited for a lock that only a later step releases, and the tester has cancelled it. */
  readonly isStuck: boolean;
}

/** How a permutation on a compute node compares with the one on a plain server, the best first. */
export const isolationVerdicts = ['equal', 'conflict', 'waits', 'refused', 'rows'] as const;
export type IsolationVerdict = (typeof isolationVerdicts)[number];

const isNoise = /^(?:[-+]*|\w+: (?:NOTICE|WARNING): .*|(?:DETAIL|HINT): .*)$/u;
const conflict = /^ERROR: (?:could not serialize|deadlock detected|tuple to be)/u;
const refusal = /^ERROR: .*(?:sharded table|not supported)/u;
/** Plans and the places of rows in files differ anyway. */
const showsStorage = /\bexplain\b|\bctid,/iu;

/** Reads the output of PostgreSQL's isolationtester. */
export const permutationsIn = (output: string): readonly Permutation[] =>
  output.split('starting permutation: ').slice(1).map(permutationOf);

function permutationOf(text: string): Permutation {
  const [order = '', ...lines] = text.split('\n');
  const steps = new Map<string, string[]>();
  let printed: string[] = [];
  for (const line of lines) {
    const [, name, rest = line] = /^step (\w+): ?(.*)/u.exec(line) ?? [];
    if (name !== undefined) steps.set(name, (printed = steps.get(name) ?? []));
    const plain = rest
      .replace(/<waiting \.{3}>|<\.{3} completed>| in relation "\w+"$/u, '')
      .replaceAll(/\s*\|\s*/gu, '|')
      .replaceAll(/\s+/gu, ' ')
      .trim();
    if (!isNoise.test(plain)) printed.push(plain);
  }
  for (const one of steps.values()) one.sort();
  return { order, steps, isStuck: text.includes('isolationtester: canceling step') };
}

/** @param compute undefined if the tester has not reached this permutation */
export function isolationVerdict(plain: Permutation, compute: Permutation | undefined): IsolationVerdict {
  if (compute === undefined) return 'refused';
  if (compute.isStuck) return 'waits';
  const different = [...plain.steps].flatMap(([name, expected]) => {
    const found = compute.steps.get(name) ?? [];
    const isSame =
      expected.join('\n') === found.join('\n') || expected.some((line) => showsStorage.test(line));
    return isSame ? [] : [...expected, ...found];
  });
  if (different.length === 0) return 'equal';
  if (different.some((line) => refusal.test(line))) return 'refused';
  return different.some((line) => conflict.test(line)) ? 'conflict' : 'rows';
}
