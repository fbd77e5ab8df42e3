/**
 * Removes control characters from external text, because they could control a terminal, or change the direction of the
 * rest of the line.
 */
export function printable(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Bidi_Control}]+/gu, ' ');
}

/** The same for a text that keeps its lines and tabs. */
export const printableLines = (text: string): string => text.replaceAll(/[^\n\t]+/g, printable);
