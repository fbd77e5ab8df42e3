import { readFile } from 'node:fs/promises';
import Type from 'typebox';
import { expect } from 'vitest';
import type { SqlSession } from '../../../src/base/engines/sql.ts';
import type { ImportPlan } from '../../../src/features/imports/core/plan.ts';
import { typedRows } from '../../../src/features/imports/engines/postgres/definitions/catalog-query.ts';
import { readFingerprint } from '../../../src/features/imports/engines/postgres/definitions/fingerprint.ts';

const Digests = Type.Object({ digest: Type.String(), objects: Type.Record(Type.String(), Type.String()) });

/** The fingerprint that an earlier build would store now. The search path of the session must be empty. */
export async function firstFingerprint(source: SqlSession): Promise<ImportPlan['fingerprint']> {
  const query = await readFile(new URL('../fixtures/first-fingerprint.sql', import.meta.url), 'utf8');
  const { lazyColumns, objects } = await readFingerprint(source);
  const roles = Object.keys(objects).flatMap((name) => /^role (.*)$/u.exec(name)?.[1] ?? []);
  const parameters = [lazyColumns, roles, []].map((list) => JSON.stringify(list));
  const [digests] = await typedRows(source, Digests, query, parameters);
  return { ...(digests ?? expect.fail('there is no fingerprint')), lazyColumns, ignored: [] };
}
