import { describe, expect, it } from 'vitest';
import { noChoices, type ImportChoices } from '../../../src/features/imports/core/findings.ts';
import { copiedTables, leaveOut } from '../../../src/features/imports/core/left-out.ts';
import { placementText, placeTables } from '../../../src/features/imports/core/placement.ts';
import type { PlannedTable } from '../../../src/features/imports/core/plan.ts';

const mebibyte = 1024 * 1024;
let lastOid = 16_384;

function table(name: string, mebibytes: number, more: Partial<PlannedTable> = {}): PlannedTable {
  lastOid += 1;
  const own = { oid: lastOid, schema: more.schema ?? 'public', name };
  const column = {
    type: 'integer',
    baseType: 'int4',
    typmod: -1,
    isNullable: false,
    isCollatable: false,
    isGenerated: false,
  } as const;
  return {
    ...own,
    root: own,
    owner: 'owner',
    columns: ['id', 'tenant'].map((one) => Object.assign({ name: one, identity: 'no' as const }, column)),
    primaryKey: ['id'],
    rowKey: ['id'],
    replicaIdentity: 'default',
    replicaIndex: null,
    uniqueKeys: [{ name: `${name}_pkey`, columns: ['id'], isPlain: true, isDeferrable: false }],
    foreignKeys: [],
    inherits: [],
    hasChildren: false,
    isUnlogged: false,
    bytes: mebibytes * mebibyte,
    indexBytes: 0,
    rows: 0,
    placement: { kind: 'automatic' },
    ...more,
  };
}

const refersTo = (referenced: PlannedTable): Partial<PlannedTable> => ({
  foreignKeys: [
    {
      name: 'key',
      columns: ['id'],
      referenced,
      referencedColumns: ['id'],
      isDeferrable: false,
      onDelete: 'a',
      onUpdate: 'a',
    },
  ],
});

const orders = table('orders', 500);
const part = table('part_1', 900, { root: { oid: 1, schema: 'public', name: 'part' } });
const tables = [
  orders,
  table('line', 300, refersTo(orders)),
  table('event', 400, { primaryKey: null, uniqueKeys: [] }),
  table('tiny', 1),
  table('twin', 0, { schema: 'a' }),
  table('twin', 0, { schema: 'b' }),
  part,
];

const place = (choices: Partial<ImportChoices>) => placeTables(tables, { ...noChoices, ...choices }, [7, 3]);
const places = (choices: Partial<ImportChoices>) =>
  place(choices).tables.map(({ placement }) => placementText(placement));

describe('the placement of imported tables', () => {
  it('keeps connected and small tables together, and gives a large group another shard', () => {
    expect(places({})).toEqual([
      'shard 7',
      'shard 7',
      'shard 3',
      'shard 7',
      'shard 7',
      'shard 7',
      'partitions spread over the shards',
    ]);
  });

  it('follows the choices, with names as in SQL', () => {
    const chosen = places({ distribute: [{ table: 'Orders', by: ['ID'] }], mirror: ['"a".twin', 'part'] });
    expect([chosen[0], chosen[4], chosen[6]]).toEqual(['distributed by id', 'mirrored', 'mirrored']);
  });

  it('distributes a table whose key lacks the column, and says what this costs', () => {
    const choices = { distribute: [{ table: 'orders', by: ['tenant'] }] };
    expect(places(choices)[0]).toBe('distributed by tenant');
    expect(place(choices).findings.map(({ severity, problem }) => `${severity}: ${problem}`)).toEqual([
      expect.stringMatching(/^note: Its key orders_pkey lacks/u),
    ]);
  });

  it.each<[Partial<ImportChoices>, string]>([
    [{ distribute: [{ table: 'order', by: ['id'] }] }, 'Did you mean orders?'],
    [{ distribute: [{ table: 'orders', by: ['nothing'] }] }, 'no column nothing'],
    [{ distribute: [{ table: 'orders', by: ['id', 'id'] }] }, 'a column twice'],
    [{ distribute: [{ table: 'part', by: ['id'] }] }, 'partitions already'],
    [{ distribute: [{ table: 'orders', by: ['id'] }], mirror: ['public.orders'] }, 'named twice'],
    [{ mirror: ['part_1'] }, 'Name its table, public.part.'],
    [{ mirror: ['twin'] }, 'a.twin, b.twin'],
    [{ mirror: ['event'] }, 'needs a primary key'],
  ])('refuses %j', (choices, text) => {
    const said = place(choices).findings.map(
      ({ severity, problem, advice }) => `${severity}: ${problem} ${advice}`,
    );
    expect(said).toEqual([expect.stringContaining(text)]);
    expect(said[0]).toMatch(/^error/u);
  });

  it('does not leave out rows to which copied rows refer', () => {
    const names = new Map(tables.map(({ oid, name }) => [`pg_class/${String(oid)}`, `table ${name}`]));
    const definitions = Array.from(names, ([id, name]) => ({
      name,
      ids: [id],
      needs: [],
      statements: [],
      rights: [],
    }));
    const severities = (wanted: readonly string[]) =>
      copiedTables(tables, (id) => names.get(id) ?? id, leaveOut(definitions, wanted)).findings.map(
        ({ severity }) => severity,
      );
    expect(severities(['rows of table orders'])).toEqual(['warning', 'error']);
    expect(severities(['rows of table orders', 'rows of table line'])).toEqual(['warning', 'warning']);
  });
});
