import { chunks } from '../worker-pool.ts';
import { leftOut } from './secret-forms.ts';

/** In characters. Shorter passwords occur by chance, and the places of their masks would give them away. */
const shortest = 6;
/** So that no regular expression gets too large. */
const inOneExpression = 500;

const literal = (text: string): string => text.replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`);

/** As programs print it. A key of several lines may be indented, so each line counts by itself. */
function spellings(secret: string): readonly string[] {
  return secret
    .split(/\r?\n/)
    .filter((line) => line.length >= shortest)
    .flatMap((line) => {
      const bytes = [...new TextEncoder().encode(line)];
      const base64 = btoa(String.fromCodePoint(...bytes)).replace(/=+$/, '');
      const hex = bytes.map((byte) => byte.toString(16).padStart(2, '0')).join('');
      const quoted = [
        JSON.stringify(line).slice(1, -1),
        line.replaceAll("'", "''"),
        encodeURIComponent(line),
      ];
      return [
        line,
        ...quoted,
        base64,
        base64.replaceAll('+', '-').replaceAll('/', '_'),
        hex,
        hex.toUpperCase(),
      ];
    });
}

/** A function that removes these secrets from a text, wherever they stand. It stays fast with thousands of them. */
export function secretMask(secrets: readonly string[]): (text: string) => string {
  // Longest first, so that a secret that contains another one is removed completely.
  const all = [...new Set(secrets.flatMap(spellings))].toSorted((one, other) => other.length - one.length);
  const patterns = [...chunks(all, inOneExpression)].map(
    (some) => new RegExp(some.map(literal).join('|'), 'g'),
  );
  return (text) => patterns.reduce((rest, pattern) => rest.replace(pattern, leftOut), text);
}
