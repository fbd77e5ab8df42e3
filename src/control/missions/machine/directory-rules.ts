import type { AgentClient } from '../../../base/client/agent.ts';
import { violationsError, type Violation } from '../../../base/core/errors/kluster-error.ts';
import { shownValue } from '../../../base/core/parameters/parse.ts';
import { pathList, type DirectoryParas } from './rules.ts';

const below = (parent: string, names: string): readonly string[] =>
  names.split(' ').map((name) => `${parent}/${name}`);

/**
 * Directories of the system and of other packages (Filesystem Hierarchy Standard). Data directories below
 * them are refused.
 */
const systemTrees = [
  ...below('', 'bin boot dev etc lib lib32 lib64 libx32 proc run sbin sys usr'),
  ...below('/var', 'cache lock log mail run spool'),
  ...below('/var/lib', 'apt containerd docker dpkg mysql postgresql systemd'),
];

/** Shared directories: they cannot be used themselves, but directories below them can. */
const sharedDirectories: ReadonlySet<string> = new Set([
  '/',
  ...below('', 'home media mnt opt root srv tmp var'),
  ...below('/var', 'lib opt tmp'),
]);

function brokenRule(path: string): string | undefined {
  const tree = systemTrees.find((system) => path === system || path.startsWith(`${system}/`));
  if (tree !== undefined) return `must not be ${tree} or below it, which belongs to the system`;
  return sharedDirectories.has(path)
    ? 'must be a directory for Kluster alone, such as a new one below it'
    : undefined;
}

const codes = { datadir: 70_054, logdir: 70_055, wal_log_dir: 70_056, comp_datadir: 70_061 } as const;

interface GivenDirectory {
  readonly field: string;
  readonly path: string;
  readonly code: number;
}

function givenDirectories(paras: DirectoryParas): readonly GivenDirectory[] {
  return (['datadir', 'logdir', 'wal_log_dir', 'comp_datadir'] as const).flatMap((key) =>
    pathList(paras[key]).map((path) => ({ field: `paras.${key}`, path, code: codes[key] })),
  );
}

/** Violations in the paths of the requested directories. */
export function directoryViolations(paras: DirectoryParas): readonly Violation[] {
  return givenDirectories(paras).flatMap(({ field, path, code }) => {
    // The temporary files are there, and MySQL reads `tmpdir` as a list.
    const rule =
      field === 'paras.datadir' && path.includes(':') ? 'must not contain a colon' : brokenRule(path);
    return rule === undefined ? [] : [{ field, value: shownValue(path), rule, code }];
  });
}

/**
 * Checks the directories on the machine. Directories in `known` belong to the machine already and are not
 * checked.
 * @throws KlusterError invalid_parameters
 */
export async function requireUsableDirectories(
  agent: AgentClient,
  paras: DirectoryParas,
  { known = [], signal }: { readonly known?: readonly string[]; readonly signal: AbortSignal },
): Promise<void> {
  const given = givenDirectories(paras).filter(({ path }) => !known.includes(path));
  if (given.length === 0) return;
  const refused = await agent.refusedPaths([...new Set(given.map(({ path }) => path))], { signal });
  const [first, ...rest] = given.flatMap(({ field, path, code }): readonly Violation[] => {
    const rule = refused.find((one) => one.path === path)?.rule;
    return rule === undefined ? [] : [{ field, value: shownValue(path), rule, code }];
  });
  if (first !== undefined) throw violationsError([first, ...rest]);
}
