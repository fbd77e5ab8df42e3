import { expect, it } from 'vitest';
import { metadataVariables } from '../../../src/base/core/metadata-size.ts';
import type { Sql } from '../../../src/control/catalog/database/sql.ts';
import { raiseMetadataMemory } from '../../../src/control/catalog/nodes/node-sizes.ts';
import { partly } from '../../support/fakes/partly.ts';

it('metadata servers stay small for one cluster, and grow with the fleet within their machines', () => {
  expect(metadataVariables({ clusters: 1, dataMb: 50 }, 65_536)).toBeNull();
  const fleet = { clusters: 50, dataMb: 2000 };
  expect(metadataVariables(fleet, 65_536)).toMatchObject({
    innodb_buffer_pool_size: 2 ** 30,
    replica_parallel_workers: 16,
    table_open_cache: 1600,
  });
  expect(metadataVariables(fleet, 2000)).toMatchObject({ innodb_buffer_pool_size: 2 ** 28 });
});

it('a reservation that is large enough matches no row, because a match counts as a change of the catalog', async () => {
  const execute: Sql['execute'] = async (text, values) => {
    expect(text).toMatch(/WHERE .* AND instance\.memory_mb < \?$/);
    expect(values).toEqual([456, '10.0.0.1', 1, 456]);
    return { insertId: 0, affectedRows: 0 };
  };
  await raiseMetadataMemory(partly<Sql>({ execute }), { hostaddr: '10.0.0.1', port: 1 }, 456);
});
