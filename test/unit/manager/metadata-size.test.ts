import { expect, it } from 'vitest';
import { metadataVariables } from '../../../src/base/core/metadata-size.ts';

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
