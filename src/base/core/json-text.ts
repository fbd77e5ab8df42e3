import type { Json } from './json.ts';

/**
 * Nesting depth of arrays and objects. Normal requests have five levels. Below this limit, recursive
 * functions are safe.
 */
const depthLimit = 64;

const quote = 0x22;
const backslash = 0x5c;

/** Whether JSON text is nested deeper than the limit. For invalid JSON the result may be wrong. */
export function nestsDeeperThan(text: string, limit: number): boolean {
  if (text.length <= limit) return false;
  let depth = 0;
  let inText = false;
  for (let index = 0; index < text.length; index += 1) {
    const character = text.charCodeAt(index);
    if (inText) {
      if (character === backslash) index += 1;
      else if (character === quote) inText = false;
    } else if (character === quote) {
      inText = true;
    } else if (character === 0x5b || character === 0x7b) {
      depth += 1;
      if (depth > limit) return true;
    } else if (character === 0x5d || character === 0x7d) {
      depth -= 1;
    }
  }
  return false;
}

/** The message of `JSON.parse`, which may quote the text; empty for valid JSON. */
function complaintAbout(text: string): string {
  try {
    JSON.parse(text);
    return '';
  } catch (error) {
    if (error instanceof SyntaxError) return error.message;
    throw error;
  }
}

/** For a misplaced character, V8 quotes its surroundings instead of its position. */
const isQuoting = (complaint: string): boolean => complaint.endsWith('is not valid JSON');

/** In characters. The search for a position decodes the text many times. */
const longestSearched = 65_536;

function placeOfFault(text: string): string {
  const complaint = complaintAbout(text);
  let position = Number(/at position (\d+)/.exec(complaint)?.[1]);
  if (isQuoting(complaint)) {
    if (text.length > longestSearched) return 'a character is misplaced';
    position = 0;
    for (let step = 2 ** Math.floor(Math.log2(text.length)); step >= 1; step /= 2)
      if (!isQuoting(complaintAbout(text.slice(0, position + step)))) position += step;
  }
  if (Number.isNaN(position)) return 'end of JSON input';
  return `at position ${String(position)}, in line ${String(text.slice(0, position).split('\n').length)}`;
}

/**
 * Decodes JSON that comes from outside, also where it is a text within other JSON. `problem` continues a sentence about
 * the text. It quotes nothing, because the fault may be next to a password.
 */
export function decodeJson(text: string): { readonly value: Json } | { readonly problem: string } {
  if (nestsDeeperThan(text, depthLimit)) return { problem: `nests deeper than ${String(depthLimit)} levels` };
  try {
    return { value: JSON.parse(text) as Json };
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return { problem: `is not JSON (${placeOfFault(text)})` };
  }
}
