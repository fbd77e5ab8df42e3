import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { serverAccess } from '../../../src/control/cli/server-access.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { TestInstallation } from '../../support/installation.ts';
import { ownDirectory, scratchDirectory } from '../../support/scratch.ts';
import { startS3, type VaultServer } from '../../support/vaults/servers.ts';
import type { S3Address } from '../../../src/base/vault/s3/address.ts';

/** Both machines store backups; the second one has no agent at first. */
const first = '127.0.52.11';
const second = '127.0.52.12';

let installation: TestInstallation;
let s3: VaultServer<S3Address>;
let path: string;

beforeAll(async () => {
  const directory = await scratchDirectory();
  installation = await TestInstallation.prepare(directory, { network: '127.0.52', machines: 2 });
  await installation.startAgent(first);
  await installation.startManager();
  path = join(await ownDirectory(), 'backups');
  s3 = await startS3({ hostaddr: '127.0.52.1', port: 15_711 });
});
afterAll(async () => {
  await s3?.stop();
  await installation?.close();
});

/** The API's reply to a request, and the end of the job if it was accepted. */
async function emit(jobType: string, paras: Readonly<Record<string, unknown>>): Promise<unknown> {
  const reply = await installation.emit({ version: '1.0', job_type: jobType, user_name: 'test', paras });
  const { job_id: id, error_code: code, error_info: info } = reply;
  if (reply['status'] !== 'accept') return { code, info };
  await installation.ended(Number(id));
  const end = await installation.emit({ job_type: 'get_status', job_id: id });
  return { code: end['error_code'], info: end['error_info'] };
}

async function places(): Promise<unknown> {
  const reply = await installation.emit({ job_type: 'get_backup_storage', paras: {} });
  return reply['attachment'];
}

const s3Paras = (changes: Readonly<Record<string, unknown>> = {}): Record<string, unknown> => ({
  name: 'bucket',
  stype: 'S3',
  hostaddr: '127.0.52.1',
  port: '15711',
  tls: '0',
  bucket: 'backups',
  user_name: 'S3RVER',
  passwd: 'S3RVER',
  ...changes,
});

test('a backup storage needs a storage machine that can use it', async () => {
  const local = { name: 'local', stype: 'LOCAL', path };
  expect(await emit('create_backup_storage', local)).toMatchObject({
    info: expect.stringContaining('there is no storage machine'),
  });
  await installation.register(installation.machine(first));
  expect(await emit('create_backup_storage', local)).toEqual({
    code: '0',
    info: 'create backup storage successfully',
  });
  expect(await readdir(path)).toEqual([]);
  expect(await places()).toEqual({
    list_backup_storage: [{ hostaddr: '', name: 'local', port: '', stype: 'LOCAL' }],
  });
});

test.each([
  [{ name: undefined }, '70101', 'paras.name'],
  [{ stype: 'TAPE' }, '70203', 'paras.stype'],
  [{ bucket: undefined, passwd: undefined }, '70101', /paras\.bucket is missing.*paras\.passwd is missing/],
  [{ name: 'local' }, '70201', 'local'],
  [{ user_name: 'nobody' }, '70204', /S3 http:\/\/127\.0\.52\.1:15711\/backups: cannot write/],
])('with %o it is refused with %s', async (changes, code, words) => {
  expect(await emit('create_backup_storage', s3Paras(changes))).toEqual({
    code,
    info: expect.stringMatching(words) as string,
  });
});

test('a bucket is registered, changed and forgotten, and its secret key is nowhere in the clear', async () => {
  expect(await emit('create_backup_storage', s3Paras())).toMatchObject({ code: '0' });
  expect(await emit('update_backup_storage', s3Paras({ bucket: 'missing' }))).toMatchObject({
    code: '70204',
  });
  expect(await emit('update_backup_storage', s3Paras({ path: 'kluster' }))).toMatchObject({ code: '0' });
  expect(await places()).toMatchObject({
    list_backup_storage: [{}, { hostaddr: '127.0.52.1', name: 'bucket', port: '15711', stype: 'S3' }],
  });
  const signal = AbortSignal.timeout(10_000);
  const access = await serverAccess(installation.home, { metadata: true }, signal);
  const shown = await withMysql({ ...access, database: 'kunlun_metadata_db' }, signal, (session) =>
    session.rows(
      `SELECT name, conn_str, passwd, extra FROM backup_storage UNION ALL
       SELECT job_type, job_info, memo, '' FROM cluster_general_job_log`,
    ),
  );
  expect(JSON.stringify(shown)).not.toContain('"S3RVER"');
  expect(JSON.stringify(shown)).toContain('bucket');
  expect(await emit('delete_backup_storage', { name: 'bucket' })).toMatchObject({ code: '0' });
  expect(await emit('delete_backup_storage', { name: 'bucket' })).toMatchObject({ code: '70202' });
});

test('the error names a machine that cannot use the storage', async () => {
  await installation.startAgent(second);
  await installation.register(installation.machine(second));
  await installation.stopAgent(second);
  expect(await emit('create_backup_storage', s3Paras())).toMatchObject({
    code: '70003',
    info: expect.stringContaining(second) as string,
  });
});
