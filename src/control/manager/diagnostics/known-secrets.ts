import type { Catalog } from '../../catalog/catalog.ts';
import { isJsonObject } from '../../../base/core/json.ts';
import { pairLogin } from '../../../base/core/pairs/pair-account.ts';
import { readTextFile } from '../../../base/system/json-file.ts';
import {
  installationSecrets,
  isMachineKeys,
  parseMachineKeys,
} from '../../../base/core/trust/machine-keys.ts';
import { localAccountPassword } from '../../../base/core/trust/seal.ts';
import { readMetadataCredentials } from '../secrets.ts';
import { readHomeConfig } from '../home-config.ts';
import type { Home } from '../home.ts';
import type { Collection } from './collection.ts';

/** In ms; the files of the machines wait for these secrets. */
const catalogMs = 5000;

async function keysOf(home: Home): Promise<readonly string[]> {
  const [secret = '', key = ''] = await Promise.all(
    [home.secretFile, home.keyFile].map(async (file) => (await readTextFile(file))?.trim()),
  );
  if (!isMachineKeys(secret)) return [secret, key, localAccountPassword(installationSecrets(secret).first)];
  const { own, localPassword } = parseMachineKeys(secret);
  return [secret, own, localPassword];
}

/** The members of the address of a backup storage, an alarm target or an imported database that nobody may see. */
function secretsIn(value: unknown, name = ''): readonly string[] {
  if (isJsonObject(value)) return Object.entries(value).flatMap(([key, member]) => secretsIn(member, key));
  if (
    typeof value !== 'string' ||
    !/^(?:accessKey|secretKey|password|privateKey|secret|url|server)$/.test(name)
  )
    return [];
  if (!URL.canParse(value)) return [value];
  const { password, pathname, search } = new URL(value);
  return [value, password, new URLSearchParams(`p=${password}`).get('p') ?? '', pathname + search];
}

function secretsOf(catalog: Catalog, signal: AbortSignal): Promise<readonly string[]> {
  return catalog.database.read(async (sql) => {
    const addresses: unknown[] = (await catalog.alarmTargets.list(sql)).map(({ address }) => address);
    for (const { name } of await catalog.backupStorages.list(sql))
      addresses.push((await catalog.backupStorages.find(sql, name))?.address);
    addresses.push(...(await catalog.imports.sources(sql)));
    for (const { cluster } of await catalog.sides.list(sql)) {
      const { secret, channel } = await catalog.sides.keys(sql, cluster);
      addresses.push({ secret, privateKey: channel.key, password: pairLogin(secret).password });
    }
    const accounts = await catalog.credentials.all(sql);
    // A password that is the name of its user cannot be hidden.
    const passwords = accounts
      .filter(({ user, password }) => user !== password)
      .map(({ password }) => password);
    return [...passwords, ...addresses.flatMap((address) => secretsIn(address))];
  }, signal);
}

/**
 * Kluster writes no secrets into logs, and the forms of secrets are removed anyway. But applications and engines can print them in any
 * form, so all files are also searched for those that the installation has now.
 */
export async function hideKnownSecrets(
  collection: Collection,
  home: Home,
  catalog: () => Catalog,
): Promise<void> {
  const sources: Readonly<Record<string, (signal: AbortSignal) => Promise<readonly string[]>>> = {
    'the keys of this machine': () => keysOf(home),
    'the password of the metadata servers': async () => [
      (await readMetadataCredentials(home))?.password ?? '',
    ],
    'the tokens in the configuration': async () =>
      ((await readHomeConfig(home))?.tokens ?? []).flatMap((token) =>
        'token' in token ? [token.token] : [],
      ),
    'the passwords in the metadata database': (signal) => secretsOf(catalog(), signal),
  };
  for (const [what, read] of Object.entries(sources)) {
    const secrets = await collection.attempt(`the search of all files for ${what}`, read, catalogMs);
    collection.hide(secrets ?? []);
  }
}
