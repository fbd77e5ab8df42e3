import { isJsonObject, type Json } from '../json.ts';
import { exchangedPurposes, seal, unseal, type SealPurpose } from './seal.ts';

/**
 * Encrypts all `sealed…` fields of a request again, for a reader with the secret `to`. Fields that `from` does not
 * open stay as they are.
 */
export function resealed(value: Json, from: string, to: string): Json {
  if (Array.isArray(value)) return value.map((item) => resealed(item, from, to));
  if (!isJsonObject(value)) return value;
  const fields = Object.entries(value).map(([name, field]) => [
    name,
    typeof field === 'string' && name.startsWith('sealed')
      ? resealedText(field, from, to)
      : resealed(field ?? null, from, to),
  ]);
  return Object.fromEntries(fields) as Json;
}

/** The same for one text. */
export function resealedText(sealed: string, from: string, to: string): string {
  for (const purpose of exchangedPurposes) {
    const text = opened(from, purpose, sealed);
    if (text !== null) return seal(to, purpose, text);
  }
  return sealed;
}

function opened(secret: string, purpose: SealPurpose, sealed: string): string | null {
  try {
    return unseal(secret, purpose, sealed);
  } catch {
    return null;
  }
}
