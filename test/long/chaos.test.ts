import { describe, expect, it } from 'vitest';
import { scratchDirectory } from '../support/scratch.ts';
import { chaos } from '../chaos/support/chaos-run.ts';
import { whyNot } from '../chaos/support/possible.ts';
import { Timeline } from '../chaos/support/timeline.ts';

const impossible = await whyNot();
if (impossible !== null) process.stderr.write(`chaos is skipped: ${impossible}\n`);

/** Longer runs with other seeds: `npm run chaos`. */
const seed = 1;
/** Faults after which writes continue soon. */
const words = ['kill the primary', 'kill a backend', 'packets', 'separate', 'clock'];
const faultsMs = 25_000;
const testMs = 480_000;

describe.skipIf(impossible !== null)('a shard with many faults', () => {
  it(
    'keeps every acknowledged write exactly once and never has two writers',
    { timeout: testMs },
    async () => {
      const timeline = new Timeline();
      const directory = await scratchDirectory();
      const result = await chaos({ seed, milliseconds: faultsMs, directory, timeline, words }).catch(
        (error: unknown) => {
          throw new Error(`seed ${String(seed)}\n${timeline.toString()}`, { cause: error });
        },
      );
      expect(result.broken, `seed ${String(seed)}\n${timeline.toString()}`).toEqual([]);
      expect([...result.faults.values()].some((count) => count > 0)).toBe(true);
      // The clients could write, also on a busy machine.
      expect(result.acknowledged).toBeGreaterThan(25);
      expect(result.rounds).toBeGreaterThan(25);
    },
  );
});
