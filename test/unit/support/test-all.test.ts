import { join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { Part } from '../../../scripts/test-all/parts.ts';
import { pendingParts, report } from '../../../scripts/test-all/results.ts';
import { runPart } from '../../../scripts/test-all/run-part.ts';
import { schedule } from '../../../scripts/test-all/schedule.ts';
import { ownDirectory } from '../../support/scratch.ts';

const partOf = (name: string, script = ''): Part => ({
  name,
  command: ['-e', script],
  isExclusive: name === 'alone',
});
const result = (part: string, sources: string, passed: boolean) => ({
  part,
  sources,
  passed,
  seconds: 1,
  summary: '',
});
const { signal } = new AbortController();

test('a run continues with the parts that have not passed on these sources, failed ones last', () => {
  const parts = ['broken', 'good', 'stale', 'new'].map((name) => partOf(name));
  const results = [
    result('stale', 'old', true),
    result('broken', 'now', true),
    result('broken', 'now', false),
    result('good', 'now', true),
  ];
  const history = { results, accepted: new Set(['now']) };
  expect(pendingParts(parts, history).map(({ name }) => name)).toEqual(['stale', 'new', 'broken']);
  expect(report(parts, history)).toMatch(/stale +not run +old.*\n1 passed, 1 failed, 2 not run$/s);
});

test('parts share the machine unless they are exclusive', async () => {
  const running = new Set<string>();
  const seen: string[] = [];
  await schedule(
    ['a', 'b', 'alone', 'c'].map((name) => partOf(name)),
    { workers: 3, signal },
    async ({ name }, worker) => {
      seen.push([...running.add(name + worker)].join());
      await turn();
      running.delete(name + worker);
    },
  );
  expect(seen).toEqual(['a1', 'a1,b2', 'alone1', 'c1']);
});

test('a part passes only if it ends well by itself', async () => {
  const run = { worker: 1, log: join(await ownDirectory(), 'log'), signal };
  const counts = "console.log('2 passed, 0 failed, 1 skipped');";
  expect(await runPart(partOf('a', counts), run)).toMatchObject({
    passed: true,
    summary: '2 passed, 0 failed, 1 skipped',
  });
  expect(await runPart(partOf('a', `${counts} process.exitCode = 1`), run)).toMatchObject({ passed: false });
  const endless = partOf('a', "process.on('SIGINT', () => process.exit(0)); setInterval(() => {}, 1000)");
  expect(await runPart(endless, { ...run, signal: AbortSignal.timeout(500) })).toMatchObject({
    passed: false,
  });
});

test('neither a skipped part nor an earlier failure is hidden', () => {
  const results = [
    result('flaky', 'now', false),
    result('flaky', 'now', true),
    { ...result('idle', 'now', true), summary: '0 passed, 0 failed, 7 skipped' },
  ];
  const text = report([partOf('flaky'), partOf('idle')], { results, accepted: new Set(['now']) });
  expect(text).toMatch(/flaky +passed +now +1 .*idle +skipped +never.*\n1 passed, 0 failed, 1 skipped$/s);
});
