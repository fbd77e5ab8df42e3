import { decodeJson } from './json-text.ts';

/** All kinds of invitations are `kluster-`, their kind, and a JSON object in base64url, which begins with `eyJ`. */
const beginning = /kluster-[a-z]{1,20}[-.\d]{1,5}(?=eyJ)/g;

/** In characters. */
export const longestMail = 32_768;
/** A mail may quote invitations that were cut off. */
const mostTried = 10;

/** The JSON object at the beginning of the bytes, which go on with the rest of the mail. */
function firstObject(bytes: Buffer): Buffer | undefined {
  let depth = 0;
  for (const { 0: token, index } of bytes.toString('latin1').matchAll(/"(?:[^"\\]|\\.)*"?|[{}]/gs)) {
    depth += Number(token === '{') - Number(token === '}');
    if (depth === 0) return bytes.subarray(0, index + 1);
  }
  return undefined;
}

/** The invitation in a mail, which may have wrapped, indented or quoted it. Undefined as long as it is not complete. */
export function invitationIn(text: string): string | undefined {
  const joined = text.slice(0, longestMail).replaceAll(/[\s>]/g, '');
  for (const { 0: kind, index } of [...joined.matchAll(beginning)].slice(0, mostTried)) {
    const [encoded = ''] = /^[\w-]*/.exec(joined.slice(index + kind.length)) ?? [];
    const json = firstObject(Buffer.from(encoded, 'base64url'));
    if (json !== undefined && 'value' in decodeJson(json.toString()))
      return kind + json.toString('base64url');
  }
  return undefined;
}
