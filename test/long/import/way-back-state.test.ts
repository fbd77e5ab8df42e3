import { describe, expect, it, onTestFinished } from 'vitest';
import { findPostgres } from '../../../src/base/engines/installation/installation.ts';
import type { SqlSession } from '../../../src/base/engines/sql.ts';
import { withSource } from '../../../src/features/imports/engines/postgres/source-connection.ts';
import {
  createState,
  openState,
  schemaOf,
} from '../../../src/features/imports/engines/postgres/way-back/state-tables.ts';
import { otherSourceVersions } from '../../support/import/definition-ground.ts';
import { startSourceServer } from '../../support/import/source-server.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const name = 'kluster_import_1';
const schema = schemaOf(name);
const installations = [await findPostgres(), ...(await otherSourceVersions())];

describe.each(installations)('the state of the way back in $directory', (installation) => {
  it('survives a crash', { timeout: 240_000 }, async () => {
    const server = await startSourceServer(await scratchDirectory(), { installation });
    onTestFinished(() => server.stop());
    const inSource = <T>(work: (session: SqlSession) => Promise<T>) =>
      withSource(server.address, AbortSignal.timeout(120_000), work);
    await inSource((session) => createState(session, name));
    await server.query(`UPDATE ${schema}.state SET position = '{"stale": []}', layouts = '{}', scope = '[1]';
      INSERT INTO ${schema}.undo (tab, statement) VALUES (1, 'quiet'); UPDATE ${schema}.state SET turn = 3, layouts = '[2]'`);
    const carry = (bytes: number) =>
      inSource((session) =>
        session.query(`INSERT INTO ${schema}.carried VALUES (7, ${String(bytes)}, 'a', '{1}', ARRAY[NULL, repeat('"', ${String(bytes)})], 0);
          UPDATE ${schema}.state SET answered = answered + 1`),
      );
    const state = () =>
      inSource(async (session) => {
        await openState(session, name);
        return session.query(
          `SELECT state::text, position ->> 'stale' AS stale, ARRAY(SELECT carried FROM ${schema}.carried)::text AS carried,
                  ARRAY(SELECT statement FROM ${schema}.undo) AS undo FROM ${schema}.state`,
        );
      });
    await carry(3);
    const before = await state();
    await server.crash();
    expect(await state()).toEqual(before);
    await carry(9_000_000);
    await server.crash();
    expect(await state()).toMatchObject([
      { carried: '{}', stale: expect.stringMatching(/\b7\b/u), undo: expect.stringContaining('quiet') },
    ]);
  });
});
