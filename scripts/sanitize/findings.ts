import { runProgram } from '../../src/control/setup/run-program.ts';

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

const bareFrame = /\((\/[^\s()]+)\+(0x[\da-f]+)\)/u;

/** Adds function and source line to the frames that have only a file and an offset. */
export async function withSourceLines(finding: string): Promise<string> {
  const lines: string[] = [];
  for (const line of finding.split('\n')) {
    const [, file, offset] = bareFrame.exec(line) ?? [];
    const place =
      file === undefined || offset === undefined
        ? ''
        : (await runProgram(['addr2line', '--functions', '--pretty-print', '--exe', file, offset])).stdout;
    lines.push(`${line} ${place}`.trimEnd());
  }
  return lines.join('\n');
}
