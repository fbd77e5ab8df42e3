import { parseBoolean } from './boolean.ts';

/** Commands have hyphens where the API has underscores. */
const folded = (word: string): string => word.trim().toLowerCase().replaceAll('-', '_');

/** The word that a text means, in whatever case it is written. `yes` means `on`. */
export function chosenWord(words: readonly string[], text: string): string | undefined {
  const meaning = parseBoolean(folded(text));
  return (
    words.find((word) => folded(word) === folded(text)) ??
    words.find((word) => meaning !== undefined && parseBoolean(word) === meaning)
  );
}
