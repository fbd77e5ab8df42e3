import Type from 'typebox';
import { InstallationAuthority } from '../catalog/trust/installation-authority.ts';
import { KnownServers } from '../catalog/trust/known-servers.ts';
import type { OutsideRecord } from '../catalog/outside-record.ts';
import type { ServerAuthority } from '../../base/core/trust/server-certificates.ts';
import { replaceFile } from '../../base/system/replace-file.ts';
import type { TlsOf } from '../../base/engines/sql.ts';
import type { Home } from './home.ts';
import { readJsonFile, readTextFile, writeJsonFile } from '../../base/system/json-file.ts';

/** The authority that signs the certificates of database servers. Its certificates are also in a file for users. */
export async function serverAuthority(
  home: Home,
  given: { readonly secret: string; readonly catalogKey: string; readonly outside: OutsideRecord },
): Promise<InstallationAuthority> {
  return InstallationAuthority.open({
    ...given,
    known: await readTextFile(home.serverAuthorityFile),
    store: (trusted) => replaceFile(home.serverAuthorityFile, trusted),
  });
}

/** The end of each certificate by machine (ISO 8601). */
const certified = Type.Record(Type.String(), Type.String());

export async function openKnownServers(
  home: Home,
  authority: Pick<ServerAuthority, 'trusted'>,
): Promise<KnownServers> {
  const stored = Object.entries((await readJsonFile(home.certifiedFile, certified)) ?? {});
  return new KnownServers({
    authority,
    until: new Map(stored.map(([hostaddr, until]) => [hostaddr, new Date(until)])),
    store: (until) => {
      const texts = [...until].map(([hostaddr, end]) => [hostaddr, end.toISOString()] as const);
      return writeJsonFile<typeof certified>(home.certifiedFile, Object.fromEntries(texts));
    },
  });
}

/** Which servers are verified, from the files of the home: none before the first start of a manager. */
export async function knownTls(home: Home): Promise<TlsOf> {
  const trusted = await readTextFile(home.serverAuthorityFile);
  return trusted === undefined ? () => undefined : (await openKnownServers(home, { trusted })).tlsOf;
}
