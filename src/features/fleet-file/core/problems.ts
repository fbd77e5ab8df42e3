import { throwIfAny, type Violation } from '../../../base/core/errors/kluster-error.ts';

export const fleetCode = 70_005;

/** Where something stands in a file. */
export interface Place {
  readonly line: number;
  /** Such as `clusters.shop.nodes`; empty for the whole line. */
  readonly path: string;
}

/** Collects what is wrong with a file, so that one error can name all of it. */
export class Problems {
  readonly #found = new Map<string, { readonly line: number; readonly violation: Violation }>();
  /** For a file of secrets: no message may repeat anything of it. */
  readonly isSecret: boolean;

  constructor({ isSecret = false } = {}) {
    this.isSecret = isSecret;
  }

  /** @param value completes "is …"; undefined: it is missing */
  add({ line, path }: Place, value: string | undefined, rule: string): void {
    const field = `line ${String(line)}${this.isSecret ? ' of the secrets' : ''}${path === '' ? '' : `: ${path}`}`;
    this.#found.set(`${field} ${rule}`, { line, violation: { field, value, rule, code: fleetCode } });
  }

  get violations(): readonly Violation[] {
    return [...this.#found.values()].toSorted((a, b) => a.line - b.line).map(({ violation }) => violation);
  }

  /** @throws KlusterError invalid_parameters */
  throwIfAny(): void {
    throwIfAny(this.violations);
  }
}
