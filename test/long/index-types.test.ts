import type { Client } from 'pg';
import { beforeAll, expect, test } from 'vitest';
import { startComputeNode } from '../support/compute-node.ts';
import { faultsOfIndex, prepareIndexComparison } from '../support/index-comparison.ts';
import { indexCases } from '../support/index-values.ts';

let session: Client;

beforeAll(async () => {
  session = await (await startComputeNode(15_912, ['autovacuum=off'])).session();
  await prepareIndexComparison(session);
});

test.for(Object.entries(indexCases))('an index finds the rows of PostgreSQL: %s', async ([, tried]) => {
  expect(await faultsOfIndex(session, tried)).toEqual([]);
});
