import { describe, expect, it } from 'vitest';
import type { TableShape } from '../../../../src/base/engines/postgres/table-shape.ts';
import { parsePairs } from '../../../../src/features/moves/missions/repartition/table-pairs.ts';
import { columnRules } from '../../../../src/features/moves/missions/repartition/table-rules.ts';

describe('pairs of tables', () => {
  it('are read with all allowed table names', () => {
    expect(parsePairs('shop_$$_S$1.My "t".x=>other_$$_public.t, shop_$$_b.t=>other_$$_b.t', true)).toEqual({
      fromDatabase: 'shop',
      toDatabase: 'other',
      pairs: [
        { from: { schema: 'S$1', name: 'My "t".x' }, to: { schema: 'public', name: 't' } },
        { from: { schema: 'b', name: 't' }, to: { schema: 'b', name: 't' } },
      ],
    });
  });

  it.each([
    ['a_$$_s.t', 'must be db_$$_schema.table=>db_$$_schema.table, or db.schema.table on each side'],
    [
      'a_$$_s.t=>a_$$_s.u=>a_$$_s.v',
      'must be db_$$_schema.table=>db_$$_schema.table, or db.schema.table on each side',
    ],
    ['a_$$_s.t=>a_$$_s.u,a_$$_s.t=>a_$$_s.v', 'must not be given twice before =>'],
    ['a_$$_s.t=>a_$$_s.u,b_$$_s.t=>a_$$_s.v', 'must be in database a like the others'],
  ])('%s is refused', (text, rule) => {
    expect(parsePairs(text, true)).toMatchObject([{ field: 'paras.repartition_tables', rule }]);
  });
});

describe('columns of two tables', () => {
  const shape = (columns: readonly [string, string, boolean][]): TableShape => ({
    schema: 'public',
    name: 't',
    columns: columns.map(([name, type, isGenerated]) => ({
      name,
      type,
      baseType: type,
      isGenerated,
      sequence: null,
    })),
    key: ['a'],
    parts: [],
  });

  it('may be in another order, and generated in the first only', () => {
    const from = shape([
      ['a', 'integer', false],
      ['b', 'text', true],
    ]);
    const to = shape([
      ['b', 'text', false],
      ['a', 'integer', false],
    ]);
    expect(columnRules(from, to)).toEqual([]);
    expect(columnRules(to, from)).toEqual([
      'column b must not be generated in the second, because it is not in the first',
    ]);
  });
});
