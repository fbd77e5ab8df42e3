const shown = 20;

/** For messages about a fleet of any size. */
export const someOf = (texts: readonly string[], separator = ', '): string =>
  [
    ...texts.slice(0, shown),
    ...(texts.length > shown ? [`and ${String(texts.length - shown)} more`] : []),
  ].join(separator);
