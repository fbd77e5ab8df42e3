import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { tidyLogText } from '../../../src/base/engines/mysql/replication/tidy-log-text.ts';

const step = (name: string, id: string): string => `XA ${name} X'${id}',X'',1\n/*!*/;\n`;
const whole = `# at 9\n${step('START', '32')}### @1='a\r\xFF'\n${step('END', '32')}${step('COMMIT', '32')}`;
const log = `# at 4\n# at 5\n# at 6\n${step('COMMIT', '31')}# at 7\n# at 8\n${whole}end`;

const tidied = (partLength: number, withoutLoneEnds: boolean): Promise<string> => {
  const parts = log.match(new RegExp(`[^]{1,${String(partLength)}}`, 'gu')) ?? [];
  return text(Readable.from(tidyLogText(Readable.from(parts), withoutLoneEnds)));
};

test.for([1, 7, 1000])('only the last of several positions stays, in parts of %i', async (length) => {
  expect(await tidied(length, false)).toBe(`# at 6\n${step('COMMIT', '31')}${whole}end`);
});

test('the end of a branch without its start becomes an empty transaction', async () => {
  expect(await tidied(7, true)).toBe(
    `# at 6\n# Its changes have arrived: XA COMMIT X'31',X'',1\nBEGIN\n/*!*/;\nCOMMIT\n/*!*/;\n${whole}end`,
  );
});
