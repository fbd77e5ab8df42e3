import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { backupStorageParas } from '../../../src/features/backups/missions/backup-storage/parameters.ts';
import { maskedStatement } from '../../../src/base/core/masked-statement.ts';
import { parseParameters } from '../../../src/base/core/parameters/parse.ts';
import { looksSecret } from '../../../src/base/core/parameters/secrecy.ts';
import { invitationIn } from '../../../src/base/core/wrapped-invitation.ts';
import { checkParas } from '../../../src/features/imports/missions/parameters.ts';
import { shownParas } from '../../../src/control/jobs/secrets.ts';

const filled = (part: string, length = 1_000_000): string => part.repeat(length / part.length);

test.each<[string, () => unknown]>([
  ['a server with many slashes', () => shownParas(backupStorageParas, { hostaddr: `s3://h${filled('/')}x` })],
  ['a long source with a fragment', () => shownParas(checkParas, { from: `postgres://${filled('a')}#` })],
  [
    'a short server with many @',
    () => parseParameters(backupStorageParas, { hostaddr: `s3://u:${filled('@')}#` }),
  ],
  ['a server with many colons', () => shownParas(backupStorageParas, { hostaddr: `${filled(':')}x` })],
  ['a text with many beginnings of URLs', () => looksSecret(filled('://a:'))],
  ['a statement with many comments that end in SET', () => maskedStatement(filled('-- set\n'))],
  ['a statement with SET many times in one comment', () => maskedStatement(filled('SET --'))],
  ['a statement with SET many times in one name', () => maskedStatement(filled('SET$'))],
  ['a statement with a long list of values', () => maskedStatement(`SET a.b = ${filled('x, ')}x`)],
  [
    'a mail with many beginnings of invitations',
    () => invitationIn(filled('kluster-a-eyJ', 15_000) + filled(' !')),
  ],
])('%s does not block the process', (_, work) => {
  // With quadratic time this takes minutes. Only `vm` can interrupt a regular expression.
  expect(() => runInNewContext('work()', { work }, { timeout: 20_000 })).not.toThrow();
});
