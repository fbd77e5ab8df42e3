import { execFile } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  homeOfUnit,
  programOfUnit,
  serverRoles,
  unitName,
  unitText,
  withProgram,
  type Service,
} from '../../../src/control/cli/service/units.ts';

const run = promisify(execFile);

const serviceFor = (home: string, role: Service['role']): Service => ({
  role,
  home,
  logFile: join(home, 'log', `${role}.log`),
  command: [process.execPath, join(process.cwd(), 'bin', 'kluster'), role, '--home', home],
  engines: '/data/my engines',
});

describe('systemd units', () => {
  const home = '/data/50% of $HOME';

  test('are valid, also for paths with blanks and special characters', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'kluster-units-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    const files = serverRoles.map((role) => join(directory, unitName(role)));
    for (const [index, role] of serverRoles.entries())
      await writeFile(files[index] ?? '', unitText(serviceFor(home, role)));
    const verify = ['verify', '--man=no', '--recursive-errors=no', ...files];
    const { stderr } = await run('systemd-analyze', verify);
    expect(stderr).toBe('');
  });

  test('name the home that they serve', () => {
    expect(homeOfUnit(unitText(serviceFor(home, 'agent')))).toBe(home);
    expect(homeOfUnit('[Service]\nExecStart=/bin/true\n')).toBeUndefined();
  });

  test('can get another program, and keep the rest', () => {
    const [old, next] = [
      ['/usr/bin/node', '/a/kluster'],
      ['/50%% $$&/node', '/my $1/kluster'],
    ] as const;
    const textWith = (program: readonly string[]): string =>
      unitText({ ...serviceFor(home, 'agent'), command: [...program, 'agent', '--home', home] });
    expect(withProgram(textWith(old), next)).toBe(textWith(next));
    expect(programOfUnit(textWith(next))).toEqual(next);
    expect(programOfUnit(textWith([old[0], '--max-old-space-size=512', old[1]]))).toBeUndefined();
    expect(programOfUnit(textWith(['/usr/bin/nice', ...old]))).toBeUndefined();
    expect(programOfUnit(textWith(['/usr/bin/nice', '/usr/bin/kluster']))).toBeUndefined();
    expect(programOfUnit('[Service]\nExecStart=/bin/true\n')).toBeUndefined();
  });

  test('refuse paths that would need escapes', () => {
    for (const path of ['/data/"x"', '/data/\\x', '/data/x\nExecStartPre=/bin/false'])
      expect(() => unitText(serviceFor(path, 'agent'))).toThrow('cannot have quotation marks');
  });
});
