import { expect, test } from 'vitest';
import { AioBudget } from '../../../src/base/engines/mysql/native-aio.ts';

const limit = 65_536;

test('servers that start together get no more requests than the kernel has', () => {
  const budget = new AioBudget();
  const native = Array.from({ length: 60 }, () => budget.take({ used: 0, limit }, 0)).filter(Boolean);
  expect(native.length).toBeGreaterThan(0);
  expect(native.length).toBeLessThan(25);
  // None of them has started after all.
  expect(budget.take({ used: 0, limit }, 60_000)).toBe(true);
});

test('a server does without them when others have used them up, unless the limit was raised', () => {
  expect(new AioBudget().take({ used: 64_000, limit }, 0)).toBe(false);
  expect(new AioBudget().take({ used: 64_000, limit: 1_048_576 }, 0)).toBe(true);
});
