import { expect, test } from 'vitest';
import { KlusterCommand } from '../../../src/control/cli/kluster-command.ts';

test('the rest of a value without quotes is named', () => {
  const program = new KlusterCommand('kluster').exitOverride().configureOutput({ writeErr: () => undefined });
  program.command('restore').argument('<id>').option('--time <time>');
  expect(() => program.parse(['restore', '1', '--time', '2026-12-17', '12:30:14'], { from: 'user' })).toThrow(
    /for 'restore': '12:30:14'\nhint: put quotes/,
  );
});
