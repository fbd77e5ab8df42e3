import { loadavg } from 'node:os';
import { isDeadlineError, withDeadline } from '../../src/base/core/abort.ts';
import { errorText } from '../../src/base/core/errors/kluster-error.ts';
import { medians, rounded } from '../support/statistics.ts';
import type { Figures } from '../support/targets.ts';

/**
 * Runs the parts of a benchmark and prints each figure as soon as it is known, so that an interruption loses little.
 */
export class Report {
  readonly #figures: Record<string, number> = {};
  readonly #endsAt: number;

  /** @param longestMs time limit for all parts together */
  constructor(longestMs: number) {
    this.#endsAt = performance.now() + longestMs;
  }

  get figures(): Figures {
    return this.#figures;
  }

  note(name: string, value: number): void {
    this.#figures[name] = rounded(value, 2);
    console.error(`  ${name}: ${String(this.#figures[name])}`);
  }

  /** Notes the median of each figure. */
  async noteRounds(rounds: number, round: (number: number) => Promise<Figures>): Promise<void> {
    const all: Figures[] = [];
    for (let number = 1; number <= rounds; number += 1) {
      const figures = await round(number);
      all.push(figures);
      const values = Object.values(figures).map((value) => rounded(value, 2));
      console.error(`  round ${String(number)}: ${values.join(', ')}`);
    }
    for (const [name, value] of Object.entries(medians(all))) this.note(name, value);
  }

  /**
   * A part that fails does not lose the figures of the others.
   * @throws when the part has not ended in time, because what it has begun would disturb the next one
   */
  async part(name: string, work: () => Promise<void>): Promise<void> {
    const leftMs = Math.max(0, Math.round(this.#endsAt - performance.now()));
    const load = (loadavg()[0] ?? 0).toFixed(1);
    console.error(`${name}: load ${load}, at most ${String(Math.round(leftMs / 1000))} s`);
    try {
      await withDeadline(leftMs, undefined, work);
    } catch (error) {
      console.error(`${name} failed: ${errorText(error)}`);
      process.exitCode = 1;
      if (!isDeadlineError(error)) return;
      // What the part has begun fails when its servers are ended. Nobody waits for it any more.
      process.on('unhandledRejection', () => undefined);
      throw error;
    }
  }
}
