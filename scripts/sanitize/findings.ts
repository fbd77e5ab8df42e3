/** A frame with debug information names its source file instead of its library. */
const ownFrame = /kluster\.so|libmariadb| src\/\S+\.[ch]:\d/u;

/**
 * The errors in a report. PostgreSQL itself does not free all memory when a process ends, so leaks count only
 * if the extension or the MySQL client library caused them.
 */
export function findingsIn(report: string): readonly string[] {
  return report
    .split(/\n{2,}|(?=^\S+:\d+:\d+: runtime error:)/mu)
    .map((paragraph) => paragraph.trim())
    .filter((paragraph) => {
      if (/^(?:Direct|Indirect) leak/mu.test(paragraph)) return ownFrame.test(paragraph);
      return /ERROR: AddressSanitizer|runtime error:/u.test(paragraph);
    });
}
