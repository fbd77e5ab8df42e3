import { loadavg } from 'node:os';
import { rounded } from './statistics.ts';

/** By name. */
export type Figures = Readonly<Record<string, number>>;

type Bound = { readonly atLeast: number } | { readonly atMost: number };
/** By the name of the figure. */
export type Targets = Readonly<Record<string, Bound>>;

interface Judged {
  readonly target: string;
  /** Null if the benchmark could not measure it. */
  readonly reached: number | null;
  readonly verdict: 'met' | 'not met' | 'not measured';
}

export function judge(targets: Targets, figures: Figures): readonly Judged[] {
  return Object.entries(targets).map(([name, bound]) => {
    const [text, isMet] =
      'atLeast' in bound
        ? [`≥ ${String(bound.atLeast)}`, (figure: number) => figure >= bound.atLeast]
        : [`≤ ${String(bound.atMost)}`, (figure: number) => figure <= bound.atMost];
    const figure = figures[name];
    const target = `${name} ${text}`;
    if (figure === undefined) return { target, reached: null, verdict: 'not measured' };
    return { target, reached: rounded(figure, 2), verdict: isMet(figure) ? 'met' : 'not met' };
  });
}

/** Prints the figures and whether they meet their targets; the last line has the same as JSON. */
export function report(bench: string, measured: Figures, wanted: Targets): void {
  const figures = Object.fromEntries(
    Object.entries(measured).map(([name, value]) => [name, rounded(value, 2)]),
  );
  const targets = judge(wanted, figures);
  console.table(figures);
  console.table(targets);
  console.log(JSON.stringify({ bench, figures, targets, load: rounded(loadavg()[0] ?? 0, 1) }));
}
