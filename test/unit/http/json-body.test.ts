import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { nestsDeeperThan } from '../../../src/base/core/json-text.ts';
import { parseJsonBody } from '../../../src/control/http/json-body.ts';
import { nearNames } from '../../../src/base/core/near-names.ts';

function depthOf(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 0;
  return 1 + Math.max(0, ...Object.values(value).map(depthOf));
}

describe('nesting', () => {
  it('is measured exactly, also with brackets and quotes in texts', async () => {
    await fc.assert(
      fc.property(fc.jsonValue({ maxDepth: 12 }), fc.integer({ min: 0, max: 12 }), (value, limit) => {
        for (const text of [JSON.stringify(value), JSON.stringify(value, null, 2)]) {
          // Text cannot be nested more deeply than its length.
          expect(nestsDeeperThan(text, limit)).toBe(depthOf(value) > limit);
        }
      }),
      { examples: [[['"[[[\\', { '[{': '\\"[' }], 2]] },
    );
  });

  it('is allowed up to 64 levels', () => {
    const nested = (levels: number): Buffer => Buffer.from('['.repeat(levels) + ']'.repeat(levels));
    expect(parseJsonBody(nested(64))).toBeInstanceOf(Array);
    expect(() => parseJsonBody(nested(65))).toThrow(expect.objectContaining({ kind: 'bad_request' }));
  });
});

describe('syntax errors', () => {
  it('contain the position, but no text of the body, which may contain a password', () => {
    const body = Buffer.from('{"computer_password":"hunter2" oops}');
    expect(() => parseJsonBody(body)).toThrow(/not JSON \(at position 31, in line 1\)/);
    expect(() => parseJsonBody(body)).not.toThrow(/hunter2|oops/);
  });
});

describe('near names', () => {
  const names = ['create_cluster', 'delete_cluster', 'create_machine', 'get_status'];

  it('finds similar names, nearest first', () => {
    expect(nearNames('create_clutser', names)[0]).toBe('create_cluster');
    expect(nearNames('GET_STATUS', names)).toEqual(['get_status']);
  });

  it('suggests nothing for a word without similar names', () => {
    expect(nearNames('make_coffee', names)).toEqual([]);
    expect(nearNames('', names)).toEqual([]);
  });
});
