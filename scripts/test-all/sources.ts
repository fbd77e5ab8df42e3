import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { lstatSync, readFileSync } from 'node:fs';

const digits = 8;

const git = (args: readonly string[]): string =>
  execFileSync('git', args, { encoding: 'utf8', maxBuffer: Infinity, stdio: 'pipe' }).trim();

/** The commit of the checkout, followed by `+` and a digest if files differ from it. */
export function presentSources(): string {
  const commit = git(['rev-parse', 'HEAD']).slice(0, digits);
  const untracked = git(['ls-files', '-z', '--others', '--exclude-standard'])
    .split('\0')
    .filter((name) => name !== '');
  const contents = untracked.map(
    (name) => name + (lstatSync(name).isFile() ? readFileSync(name, 'latin1') : ''),
  );
  const changes = git(['diff', '--binary', 'HEAD']) + contents.join('\0');
  if (changes === '') return commit;
  return `${commit}+${createHash('sha256').update(changes).digest('hex').slice(0, digits)}`;
}

/** This commit, and those between it and the present one. */
export function commitsSince(name: string): readonly string[] {
  const first = git(['rev-parse', '--verify', '--end-of-options', `${name}^{commit}`]);
  if (git(['rev-list', `HEAD..${first}`]) !== '')
    throw new Error(`${name} is no ancestor of the present commit`);
  return [first, ...git(['rev-list', `${first}..HEAD`]).split('\n')].map((commit) => commit.slice(0, digits));
}
