import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';

const digits = 8;

const git = (args: readonly string[], input = ''): string =>
  execFileSync('git', args, { encoding: 'utf8', input, maxBuffer: Infinity, stdio: 'pipe' }).trim();

/** The commit of the checkout, followed by `+` and a digest if files differ from it. */
export function presentSources(): string {
  const commit = git(['rev-parse', 'HEAD']).slice(0, digits);
  const untracked = git(['ls-files', '--others', '--exclude-standard']);
  const changes =
    git(['diff', '--binary', 'HEAD']) + untracked + git(['hash-object', '--stdin-paths'], untracked);
  if (changes === '') return commit;
  return `${commit}+${createHash('sha256').update(changes).digest('hex').slice(0, digits)}`;
}

/** This commit, and those between it and the present one. */
export function commitsSince(name: string): readonly string[] {
  const first = git(['rev-parse', '--verify', '--end-of-options', `${name}^{commit}`]);
  return [first, ...git(['rev-list', `${first}..HEAD`]).split('\n')].map((commit) => commit.slice(0, digits));
}
