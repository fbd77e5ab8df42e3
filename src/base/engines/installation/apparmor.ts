import { readFile } from 'node:fs/promises';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

const profileName = 'usr.sbin.mysqld';
export const mysqldProfile = `/etc/apparmor.d/${profileName}`;
/** For the rules of the administrator; the profile includes it. */
export const localMysqldRules = `/etc/apparmor.d/local/${profileName}`;

const withoutComments = (text: string): string => text.replaceAll(/#.*/g, '').trim();

/**
 * Whether AppArmor keeps `/usr/sbin/mysqld` in MySQL's standard directories, as the packages for Ubuntu make it do. An
 * administrator who has added rules is trusted to have opened those of Kluster.
 * @param root of the file system, for tests
 */
export async function isMysqldConfined(root = '/'): Promise<boolean> {
  const read = (path: string): Promise<string | undefined> =>
    readFile(join(root, path), 'utf8').catch(() => undefined);
  const profile = withoutComments((await read(mysqldProfile)) ?? '');
  if (profile === '' || /kluster/i.test(profile)) return false;
  if (withoutComments((await read(localMysqldRules)) ?? '') !== '') return false;
  // Containers do not have this directory, and load no profiles.
  const kernel = '/sys/kernel/security/apparmor';
  if (!existsSync(join(root, kernel))) return false;
  const loaded = await read(`${kernel}/profiles`);
  if (loaded !== undefined) return /^(?:\/usr\/sbin\/)?mysqld \(enforce\)$/m.test(loaded);
  // Only root may read the kernel's list.
  const isSetAside = ['disable', 'force-complain'].some((name) =>
    existsSync(join(root, '/etc/apparmor.d', name, profileName)),
  );
  return !isSetAside && !/flags=\([^)]*complain/.test(profile);
}
