import { expect, test } from 'vitest';
import { noticeFindings } from '../../../src/features/imports/engines/postgres/check/trial.ts';
import { partly } from '../../support/fakes/partly.ts';

test.each([
  ['Shard 3 can make this change only while writes to the table wait.', 0],
  ['The copy does not wait for the replica at 10.0.0.2:57001. It is too far behind.', 0],
  ['Each new value of key "feeds_url_key" is checked on all shards.', 1],
])('the notice "%s" gives %i warnings in the check of an import', (problem, warnings) => {
  expect(noticeFindings('table public.feeds', [partly({ problem })])).toHaveLength(warnings);
});
