import { join } from 'node:path';
import { errorText } from '../../../src/base/core/errors/kluster-error.ts';
import type { Attempt } from './attempt.ts';
import { Ground, type GroundOptions } from './ground.ts';

export interface SweepOptions extends GroundOptions {
  /** In the order of `missionCases`, because each case prepares the next ones. */
  readonly attempts: readonly Attempt[];
  readonly note: (text: string) => void;
  /** In ms; attempts that have not started by then are left out. */
  readonly budgetMs?: number;
  /** Ends the sweep. The attempt that is running then does not count as a failure. */
  readonly signal?: AbortSignal;
  /** Directory for the logs of installations with errors. */
  readonly logs?: string;
}

export interface SweepResult {
  /** Number of started attempts. */
  readonly begun: number;
  readonly kills: number;
  /** Jobs that have not ended correctly, or have left something. */
  readonly failures: readonly string[];
}

/** The replicas of the metadata server stay, and updates have other versions of MySQL. */
function needsNewGround({ attempts }: SweepOptions, index: number): boolean {
  const [former, next] = attempts.slice(Math.max(0, index - 1), index + 1).map(({ mission }) => mission.part);
  return (
    next !== undefined && next !== former && (former === 'metadata' || [former, next].includes('updates'))
  );
}

async function ended(ground: Ground | null): Promise<null> {
  await ground?.end();
  return null;
}

/**
 * Runs jobs and kills a part of the installation at their fault points. Each job must either succeed or be
 * undone completely, and the doctor must find no differences. After an error, the next job uses a new
 * installation.
 */
export async function sweep(options: SweepOptions): Promise<SweepResult> {
  const failures: string[] = [];
  let begun = 0;
  let kills = 0;
  let ground: Ground | null = null;
  const until = performance.now() + (options.budgetMs ?? Infinity);
  const isInterrupted = (): boolean => options.signal?.aborted === true;
  const isOver = (): boolean => performance.now() > until || isInterrupted();
  try {
    for (const [index, attempt] of options.attempts.entries()) {
      if (isOver()) break;
      begun += 1;
      const began = performance.now();
      const seconds = (): string => `${((performance.now() - began) / 1000).toFixed(0)} s`;
      if (needsNewGround(options, index)) ground = await ended(ground);
      const what = `${attempt.mission.name}, ${attempt.way}, killing ${attempt.victim}s`;
      try {
        ground ??= await Ground.prepare(options, index, attempt.mission.part);
        const outcome = await ground.run(attempt, index);
        kills += outcome.kills;
        const { status, error } = outcome.job;
        const [killed, points, jobs] = [outcome.kills, outcome.points, outcome.rounds].map(String);
        const count = `${killed ?? ''} kills at ${points ?? ''} points in ${jobs ?? ''} jobs`;
        options.note(`${what}: ${status} after ${count}, ${seconds()} ${error?.message ?? ''}`);
      } catch (error) {
        if (isInterrupted()) break;
        failures.push(`${what}: ${errorText(error)}`);
        options.note(`FAILED (${seconds()}) ${failures.at(-1) ?? ''}`);
        await ground?.end();
        if (options.logs !== undefined)
          await ground?.keepLogs(join(options.logs, what.replaceAll(', ', '-')));
        ground = null;
      }
    }
    return { begun, kills, failures };
  } finally {
    await ground?.end();
  }
}
