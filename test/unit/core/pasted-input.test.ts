import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import Type from 'typebox';
import { expect, test } from 'vitest';
import { printLine, remark } from '../../../src/control/cli/terminal.ts';
import { errorText } from '../../../src/base/core/errors/kluster-error.ts';
import { maskedStatement } from '../../../src/base/core/masked-statement.ts';
import { parseTime } from '../../../src/base/core/parameters/time.ts';
import { invitationIn } from '../../../src/base/core/wrapped-invitation.ts';
import { parseSourceUrl } from '../../../src/base/core/imports/source-address.ts';
import { readJsonFile } from '../../../src/base/system/json-file.ts';
import { scratchDirectory } from '../../support/scratch.ts';

test.each([
  ['shop_db_0', 'shop_db_0', 5432],
  ['shop_db_1', 'shop_db_1', 5432],
  ['shop_db_1:6432', 'shop_db_1', 6432],
  ['10.0.0.1_47001', '10.0.0.1', 47_001],
])('the server %s of a URL is %s, port %i', (server, hostaddr, port) => {
  expect(parseSourceUrl(`postgres://u@${server}/shop`)).toMatchObject({ hostaddr, port });
});

test('only an offset that exists is accepted', () => {
  for (const offset of ['+80:00', '-1600', '+08:60', 'GMT+24'])
    expect(parseTime(`2026-12-17 12:00:00 ${offset}`), offset).toBeUndefined();
  expect(parseTime('2026-12-17 14:00:00+14:00')).toBe(Date.UTC(2026, 11, 17) * 1000);
  expect(parseTime('0026-12-17 14:00:00')).toBeUndefined();
});

test.each(['kluster-invitation-', 'kluster-machine-', 'kluster-standby-1.'])(
  '%s is found in a mail',
  (kind) => {
    const whole =
      kind + Buffer.from(JSON.stringify({ a: { b: 'x'.repeat(200) }, c: 1 })).toString('base64url');
    for (const width of [7, 72])
      for (const start of ['', '  ', '> > ']) {
        const lines = whole.match(new RegExp(`.{1,${String(width)}}`, 'g')) ?? [];
        const mail = ['Here it is', '', ...lines, 'Regards'].map((line) => `${start}${line}\r\n`).join('');
        expect(invitationIn(mail)).toBe(whole);
      }
    expect(invitationIn(whole.slice(0, -4))).toBeUndefined();
  },
);

test.each(['{\n"tokens": [{"token": "Xq7Lm2"},]}', '{\n"token": Xq7Lm2}', '{\n"token": "Xq7Lm2" "a": 1}'])(
  'the error about the file %j has the line, and none of the text',
  async (text) => {
    const path = join(await scratchDirectory(), 'config.json');
    await writeFile(path, text);
    const said = await readJsonFile(path, Type.Unknown()).catch(errorText);
    expect(said).toContain('in line 2');
    expect(said).not.toContain('Lm2');
  },
);

test.each([printLine, remark])('no escape reaches the terminal', (print) => {
  const stream = new PassThrough({ encoding: 'utf8' });
  print({ stdout: stream, stderr: stream, interactive: true, columns: () => 80 }, 'a\u001B[2J\rb\u202E\n\tc');
  expect(stream.read()).toBe('a [2J b \n\tc\n');
});

test.each([
  'SET app.key = word',
  'alter role r set "app.key" to "a word"',
  'SET LOCAL a.b /* c */ = x, word',
])('the value of %s is masked', (statement) => {
  expect(maskedStatement(statement)).toMatch(/(?:=|to) '…'(?:, '…')?$/);
});
