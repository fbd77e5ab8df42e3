import { readFile } from 'node:fs/promises';
import Type from 'typebox';
import Value from 'typebox/value';
import { openLetter, sealFor } from '../../base/core/trust/sealed-letter.ts';
import { certificateFiles, type Authority } from './certificates.ts';

/** What the leader tells each manager when the authority of the managers is replaced: see `authority-change.ts`. */
export const authorityOrder = Type.Union([
  /** `letter`: the new authority, encrypted for this manager. Somebody who has the old one must not learn it. */
  Type.Object({ does: Type.Literal('prepare'), letter: Type.String() }),
  Type.Object({ does: Type.Literal('adopt'), fingerprint: Type.String() }),
  Type.Object({ does: Type.Literal('keep') }),
]);
export type AuthorityOrder = Type.Static<typeof authorityOrder>;

const authority = Type.Object({ certificate: Type.String(), key: Type.String() });

/** @param publicKey of the manager that gets it */
export const prepareOrder = (next: Authority, publicKey: string): AuthorityOrder => ({
  does: 'prepare',
  letter: sealFor(publicKey, 'managers-authority', JSON.stringify(next)),
});

export async function openNextAuthority(directory: string, letter: string): Promise<Authority> {
  const key = await readFile(certificateFiles(directory).key, 'utf8');
  return Value.Parse(authority, JSON.parse(openLetter(key, 'managers-authority', letter)));
}
