import { expect, test } from 'vitest';
import { positionAfter, SequenceSpans } from '../../../src/features/standby/core/metadata-log.ts';
import {
  positionAfterGap,
  type SequenceDefinition,
} from '../../../src/features/standby/core/sequence-gap.ts';

const up: SequenceDefinition = { id: 's', start: 1n, increment: 1n, minimum: 1n, maximum: 2n ** 63n - 1n };
const down: SequenceDefinition = { id: 's', start: -1n, increment: -5n, minimum: -(2n ** 63n), maximum: -1n };
const small: SequenceDefinition = { ...up, maximum: 32_767n };

const at = (value: bigint | number, exhausted = '1') => ({ id: 's', next_value: String(value), exhausted });
const span = (lowest: number, highest: number) => ({
  id: 's',
  lowest: String(lowest),
  highest: String(highest),
});

test.each([
  ['an ascending one', up, at(100), undefined, at(1100)],
  ['a descending one', down, at(-100), undefined, at(-5100)],
  ['one without reserved values', up, undefined, undefined, at(1001, '0')],
  ['one beyond 2^53', up, at(2n ** 60n + 1n), undefined, at(2n ** 60n + 1001n)],
  ['a nearly used one, by a tenth of the rest', small, at(32_667), undefined, at(32_677)],
  ['no used one', small, at(32_767), undefined, at(32_767)],
  ['one from its furthest value in the spool', up, at(100), span(1, 900), at(1900)],
  ['a descending one from its furthest value', down, at(-100), span(-900, -1), at(-5900)],
  ['one that was restarted later from its own value', up, at(100), span(1, 50), at(1100)],
  ['one whose bound was raised later to its bound', small, at(100), span(100, 50_000), at(32_767)],
])('a promotion moves %s', (...[, definition, stored, seen, expected]) => {
  expect(positionAfterGap(definition, { stored, span: seen }, 1000)).toEqual(expected);
});

test('the spans have the extremes of each sequence', () => {
  const spans = new SequenceSpans();
  const changes = [500, 900, 1, 100].map((value) => ({ kind: 'sequence', sequence: at(value) }) as const);
  spans.add({ committedAt: 1, commits: [], endsRound: false, changes, position: positionAfter(null) });
  expect(spans.list()).toEqual([span(1, 900)]);
});
