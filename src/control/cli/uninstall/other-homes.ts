import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { defaultHomeDirectory, homeAt, type Home } from '../../manager/home.ts';
import { homeOfService } from '../service/systemd.ts';
import { serverRoles } from '../service/units.ts';

/** Where installations of the users of this machine are, unless they have chosen another directory. */
async function usualHomes(): Promise<readonly string[]> {
  const users = (await readFile('/etc/passwd', 'utf8')).split('\n');
  const directories = users
    .map((user) => user.split(':')[5])
    .filter((path) => path?.startsWith('/') === true);
  return [defaultHomeDirectory({}, 0), ...directories.map((path) => join(path ?? '/', '.kluster'))];
}

/** Directories of other installations on this machine, which need the same programs. */
export async function otherHomes(home: Home): Promise<readonly string[]> {
  const services = await Promise.all(serverRoles.map(homeOfService));
  const places = [...(await usualHomes()), ...services.filter((place) => place !== undefined)];
  return [...new Set(places)].filter(
    (place) => place !== home.directory && existsSync(homeAt(place).secretFile),
  );
}
