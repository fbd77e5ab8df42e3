import { execFile } from 'node:child_process';
import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { withCatalog } from '../../../src/control/cli/server-access.ts';
import type { DiagnosticsIndexJson } from '../../../src/base/core/api/diagnostics-json.ts';
import type { Home } from '../../../src/control/manager/home.ts';
import { localAccountPassword } from '../../../src/base/core/trust/seal.ts';
import { readMetadataCredentials } from '../../../src/control/manager/secrets.ts';
import { succeeds } from '../command-line.ts';
import { scratchDirectory } from '../scratch.ts';

export interface Archive {
  readonly index: DiagnosticsIndexJson;
  /** The texts of all files whose paths match. */
  texts(path: RegExp): readonly string[];
}

/** Runs `kluster diagnostics`, and unpacks its archive with tar(1). */
export async function diagnostics(home: Home, ...options: readonly string[]): Promise<Archive> {
  const directory = await scratchDirectory();
  const printed = await succeeds(home.directory, 'diagnostics', '--json', '--output', directory, ...options);
  const { path, ...index } = JSON.parse(printed) as DiagnosticsIndexJson & { readonly path: string };
  expect((await stat(path)).mode & 0o777).toBe(0o600);
  await promisify(execFile)('tar', ['-xzf', path, '-C', directory]);
  const files = new Map<string, string>();
  for (const name of ['index.json', ...index.files.map((file) => file.name)])
    files.set(name, await readFile(join(directory, 'kluster-diagnostics', name), 'utf8'));
  return {
    index,
    texts: (pattern) => [...files].filter(([name]) => pattern.test(name)).map(([, text]) => text),
  };
}

/** The keys and passwords of an installation, and a line of each private key in its home. */
export async function secretsOf(home: Home): Promise<readonly string[]> {
  const accounts = await withCatalog(home, AbortSignal.timeout(30_000), (catalog) =>
    catalog.database.read((sql) => catalog.credentials.all(sql)),
  );
  const [secret = '', key = ''] = await Promise.all(
    [home.secretFile, home.keyFile].map(async (file) => (await readFile(file, 'utf8')).trim()),
  );
  const secrets = [
    secret,
    key,
    localAccountPassword(secret),
    (await readMetadataCredentials(home))?.password ?? '',
  ];
  for (const name of await readdir(home.directory, { recursive: true })) {
    if (!/\.(?:pem|key)$|instances\/.*\.json$/.test(name)) continue;
    const text = await readFile(join(home.directory, name), 'utf8');
    for (const [, line = ''] of text.matchAll(
      /(?:BEGIN [A-Z ]*PRIVATE KEY-----\n|"(?:token|sealedAccounts)": ")([^\n"]+)/g,
    ))
      secrets.push(line);
  }
  return [
    ...secrets,
    ...accounts.filter(({ user, password }) => user !== password).map(({ password }) => password),
  ];
}

/** Those of the secrets that are in the archive, also as base64 or hex. */
export function leaks(archive: Archive, secrets: readonly string[]): readonly string[] {
  const all = archive.texts(/./).join('\n');
  const encodings = ['utf8', 'base64', 'base64url', 'hex'] as const;
  return [...new Set(secrets)].filter((secret) =>
    encodings.some((encoding) => all.includes(Buffer.from(secret).toString(encoding))),
  );
}
