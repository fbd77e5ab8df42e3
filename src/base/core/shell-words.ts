/** Quotes a word for a POSIX shell if necessary. In zsh a leading `=` stands for the path of a program. */
export const shellWord = (word: string): string =>
  /^(?!=)[\w./:@%+=,-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;

/** A command for people to copy. */
export const shellWords = (words: readonly string[]): string => words.map(shellWord).join(' ');
