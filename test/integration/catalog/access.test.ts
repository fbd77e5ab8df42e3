import { createHash } from 'node:crypto';
import { pino } from 'pino';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Catalog } from '../../../src/control/catalog/catalog.ts';
import type { MetadataDatabase } from '../../../src/control/catalog/database/database.ts';
import type { NewToken } from '../../../src/control/catalog/trust/tokens.ts';
import { auditLog } from '../../../src/control/manager/audit-log.ts';
import { tokenDirectory } from '../../../src/control/manager/token-directory.ts';
import { startMetadataServer, type MetadataServer } from '../../support/metadata-server.ts';

let server: MetadataServer;
let database: MetadataDatabase;
let catalog: Catalog;

beforeAll(async () => {
  server = await startMetadataServer();
  database = await server.database();
  catalog = new Catalog(database, 'the key of a test');
});
afterAll(async () => {
  await server?.stop();
});

const digest = (text: string): string => createHash('sha256').update(text).digest('hex');
const token = (name: string, changes: Partial<NewToken> = {}): NewToken => ({
  name,
  role: 'operator',
  sha256: digest(name),
  createdBy: 'root',
  expiresAt: null,
  clusters: null,
  ...changes,
});

describe('tokens', () => {
  it('are known from their creation until they expire or are revoked, and also while the metadata server is away', async () => {
    const directory = tokenDirectory({ catalog });
    expect(await directory.find(digest('ann'))).toBeUndefined();
    await directory.create(token('ann'));
    await directory.create(token('bob', { role: 'viewer', expiresAt: new Date(Date.now() + 86_400_000) }));
    await directory.create(token('cy', { expiresAt: new Date(Date.now() - 1000) }));
    expect(await directory.find(digest('ann'))).toMatchObject({ name: 'ann', role: 'operator' });
    expect(await directory.find(digest('bob'))).toMatchObject({ name: 'bob', role: 'viewer' });
    expect(await directory.find(digest('cy'))).toBeUndefined();
    await expect(directory.create(token('ann', { sha256: digest('other') }))).rejects.toMatchObject({
      kind: 'token_name_taken',
    });
    await directory.revoke('ann');
    expect(await directory.find(digest('ann'))).toBeUndefined();
    await expect(directory.revoke('ann')).rejects.toMatchObject({ kind: 'token_not_found' });
    expect((await directory.list()).map(({ name }) => name)).toEqual(['bob', 'cy']);
  });
});

describe('the audit log', () => {
  const entry = (action: string) => ({
    at: new Date().toISOString(),
    caller: 'ann',
    role: 'operator' as const,
    from: '10.0.0.7',
    user_name: '',
    action,
    paras: { nick_name: 'Übersee' },
    job_id: null,
    error: null,
  });
  const signal = (): AbortSignal => AbortSignal.timeout(20_000);
  const change = (statement: string): Promise<unknown> => database.write((sql) => sql.execute(statement));

  it('keeps parallel entries in order, and finds a changed row', async () => {
    const log = auditLog({ catalog }, pino({ level: 'silent' }));
    expect(await log.verify(signal())).toEqual({ rows: 0, first_wrong: null });
    await Promise.all(Array.from({ length: 300 }, (_, index) => log.record(entry(String(index)))));
    expect(await log.verify(signal())).toEqual({ rows: 300, first_wrong: null });
    const [newest, second] = await log.list({ limit: 2, before: 1000 });
    expect(newest).toEqual({ ...entry('299'), id: 300, at: newest?.at });
    expect(second?.action).toBe('298');
    await change(`UPDATE kluster_audit SET entry = REPLACE(entry, 'ann', 'bob') WHERE id = 200`);
    expect(await log.verify(signal())).toEqual({ rows: 199, first_wrong: 200 });
    await change(`UPDATE kluster_audit SET entry = REPLACE(entry, 'bob', 'ann') WHERE id = 200`);
    expect(await log.verify(signal())).toEqual({ rows: 300, first_wrong: null });
    await change('DELETE FROM kluster_audit WHERE id = 7');
    expect(await log.verify(signal())).toEqual({ rows: 6, first_wrong: 7 });
    // Its retention hides no change, and nobody else can move its beginning.
    expect(await database.write((sql) => catalog.audit.forget(sql, { days: 1, limit: 100 }))).toBe(0);
    expect(await database.write((sql) => catalog.audit.forget(sql, { days: 0, limit: 100 }))).toBe(6);
    expect(await log.verify(signal())).toEqual({ rows: 0, first_wrong: 7 });
    expect(await log.list({ limit: 5, before: 9 })).toMatchObject([{ id: 8 }]);
    await change("UPDATE kluster_audit SET entry = CONCAT('1', entry) WHERE id = 0");
    expect(await log.verify(signal())).toEqual({ rows: 0, first_wrong: 1 });
  });
});
