import type { Records, Results } from './recorded.ts';

/** Prints the result of a file. Sets the exit code if a verdict is worse than the recorded one. */
export function report(name: string, results: Results, records: Records<string>): void {
  const result = results[name];
  if (result === undefined) return;
  const counts = Object.entries(result.different).map(
    ([verdict, lines]) => `, ${verdict} ${String(lines.length)}`,
  );
  console.log(`${name}: ${String(result.statements)} ${records.unit}s${counts.join('')}`);
  for (const { line, before, now } of records.regressions(name, result)) {
    console.log(`  worse: ${name}, ${records.unit} at ${String(line)}, was ${before} and is ${now}`);
    process.exitCode = 1;
  }
}
