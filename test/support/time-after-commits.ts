import { setTimeout as sleep } from 'node:timers/promises';

/**
 * A time for a restore that includes all commits until now, in ISO 8601. Commit times have microseconds and a date has none,
 * so `new Date()` is often before a commit that has just ended.
 */
export async function timeAfterCommits(): Promise<string> {
  await sleep(2);
  return new Date().toISOString();
}
