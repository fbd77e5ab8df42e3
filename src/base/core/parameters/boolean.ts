/** `t` and `f` are what psql prints. */
const yes = new Set(['1', 'true', 'on', 'yes', 't', 'y']);
const no = new Set(['0', 'false', 'off', 'no', 'f', 'n']);

export const booleanRule = 'must be 0 or 1 (also false or true, off or on, no or yes)';

/** Undefined for any other word. */
export function parseBoolean(text: string): boolean | undefined {
  const word = text.trim().toLowerCase();
  return yes.has(word) ? true : no.has(word) ? false : undefined;
}
