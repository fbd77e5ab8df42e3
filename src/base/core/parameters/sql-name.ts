const quotedPart = '"(?:[^"]|"")+"';
const part = `${quotedPart}|[^."]+`;
const wholeName = new RegExp(String.raw`^(?:${part})(?:\.(?:${part}))*$`);

/**
 * The parts of a name as psql prints it, such as `shop."Billing"."Line Item"`; undefined if a part is empty or a quote
 * is misplaced. Unlike in SQL, parts without quotes keep their case, because consoles never quote.
 */
export function nameParts(text: string): readonly string[] | undefined {
  if (!wholeName.test(text)) return undefined;
  return Array.from(text.matchAll(new RegExp(part, 'g')), ([one]) =>
    one.startsWith('"') ? one.slice(1, -1).replaceAll('""', '"') : one,
  );
}

/** The text that `nameParts` reads as these parts, whatever they contain. */
export const quotedName = (parts: readonly string[]): string =>
  parts.map((one) => (/^[a-z_][a-z\d_]*$/.test(one) ? one : `"${one.replaceAll('"', '""')}"`)).join('.');

/** Splits a list, but not within quoted parts of names. A quote in the middle of a word is an ordinary character. */
export function splitOutsideQuotes(text: string, separator: ',' | '=>' | '='): readonly string[] {
  const tokens = new RegExp(String.raw`(?<=^|[.,>\s])${quotedPart}(?=$|[.,=\s])|${separator}`, 'g');
  const items: string[] = [];
  let start = 0;
  for (const { 0: token, index } of text.matchAll(tokens)) {
    if (token !== separator) continue;
    items.push(text.slice(start, index));
    start = index + separator.length;
  }
  return [...items, text.slice(start)];
}
