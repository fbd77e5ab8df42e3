import { expect, test } from 'vitest';
import { isMysqldConfined } from '../../../src/base/engines/installation/apparmor.ts';
import { writeFiles, type Files } from '../../support/update/package-sources.ts';
import { ownDirectory } from '../../support/scratch.ts';

const [profile, local] = ['etc/apparmor.d/usr.sbin.mysqld', 'etc/apparmor.d/local/usr.sbin.mysqld'];
const kernel = 'sys/kernel/security/apparmor';
const installed = {
  [profile]: '#include <tunables/global>\n/usr/sbin/mysqld {\n  /var/lib/mysql/** rwk,\n}\n',
  [local]: '# Site-specific additions\n',
};
const asUser = { ...installed, [`${kernel}/features`]: '' };
const asRoot = { ...installed, [`${kernel}/profiles`]: 'man (enforce)\n/usr/sbin/mysqld (enforce)\n' };

test.each<[string, Files, boolean]>([
  ['an enforced profile', asRoot, true],
  ["a profile, for a user who cannot read the kernel's list", asUser, true],
  [
    'a profile that only complains',
    { ...asRoot, [`${kernel}/profiles`]: '/usr/sbin/mysqld (complain)\n' },
    false,
  ],
  ['a disabled profile', { ...asUser, 'etc/apparmor.d/disable/usr.sbin.mysqld': '' }, false],
  ['rules of the administrator', { ...asRoot, [local]: '/srv/data/** rwk,\n' }, false],
  ['a profile of comments', { ...asUser, [profile]: '# intentionally empty\n' }, false],
  ['a container', installed, false],
])('AppArmor with %s', async (_name, files, isConfined) => {
  const root = await ownDirectory();
  await writeFiles(root, files);
  expect(await isMysqldConfined(root)).toBe(isConfined);
});
