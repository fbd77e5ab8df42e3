import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { findMysql } from '../../../src/base/engines/installation/installation.ts';
import { optionLines } from '../../../src/base/engines/mysql/options.ts';
import { scratchDirectory } from '../../support/scratch.ts';

test.each([String.raw`/it's "a\b"`, '/a" # b', '/a\\', String.raw`/a\" #; ü`])(
  'MySQL reads %s from its option file',
  async (datadir) => {
    const path = join(await scratchDirectory(), 'mysqld.cnf');
    await writeFile(path, `[mysqld]\n${optionLines({ datadir, port: '1' })}`, { mode: 0o644 });
    const { file, args } = (await findMysql()).command('mysqld', [
      `--defaults-file=${path}`,
      '--print-defaults',
    ]);
    const { stdout } = await promisify(execFile)(file, args);
    expect(stdout).toContain(`--datadir=${datadir} --port=1`);
  },
);
