import { shown, type Result } from '../page/result.ts';
import { report, type Figures, type Targets } from '../support/targets.ts';
import { names, type Servers } from './servers.ts';
import type { Subject } from './subject.ts';

/** One row of the comparison. */
export interface Part {
  readonly work: string;
  readonly cell: (subject: Subject) => string;
  /** In words. */
  readonly target: string;
  readonly method: string;
  readonly figures: Figures;
  readonly targets: Targets;
  /** Wrong answers and wrong rows. */
  readonly faults: readonly string[];
}

/** The figure of a subject, and for Kluster also its ratio to the peer's. */
export const figureOf = (what: string, subject: string): string => `${what}: ${subject}`;
export const ratioToPeer = (what: string): string => `${what}: ${names.kluster} ÷ ${names.peer}`;

export const toPeer = (what: string) =>
  ({ [ratioToPeer(what)]: [figureOf(what, names.kluster), figureOf(what, names.peer)] }) as const;

/** The row of a rate whose target is a multiple of that of Citus. */
export function besideCitus(
  { kluster, peer }: Servers,
  what: string,
  figures: Figures,
  atLeast: number,
): Pick<Part, 'cell' | 'target' | 'targets' | 'figures'> {
  const ratio = figures[ratioToPeer(what)];
  return {
    cell: (subject) =>
      shown(figures[figureOf(what, subject.name)]) +
      (subject === kluster && ratio !== undefined ? ` (${shown(ratio)})` : ''),
    target: `≥ ${String(atLeast)} × Citus`,
    targets: peer?.kind === 'citus' ? { [ratioToPeer(what)]: { atLeast } } : {},
    figures,
  };
}

/** Prints all figures, and makes one table of the parts. */
export function resultOf(bench: string, { all }: Servers, parts: readonly Part[]): Result {
  report(
    bench,
    Object.fromEntries(parts.flatMap(({ figures }) => Object.entries(figures))),
    Object.fromEntries(parts.flatMap(({ targets }) => Object.entries(targets))),
  );
  return {
    table: [
      ['work', ...all.map(({ title }) => title), 'target'],
      ...parts.map(({ work, cell, target }) => [work, ...all.map((subject) => cell(subject)), target]),
    ],
    method: parts.map(({ method }) => method).join('\n'),
    faults: parts.flatMap(({ faults }) => faults),
  };
}
