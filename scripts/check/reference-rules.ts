import { dirname } from 'node:path';

/** For each file the files that it refers to, as paths below the root. */
export type References = ReadonlyMap<string, readonly string[]>;

/** References to a higher layer, or outside the root. `layers`: from top to bottom; the folders of `top/*` do not use each other. */
export function upward(references: References, layers: readonly string[]): readonly string[] {
  const depthOf = (path: string): number =>
    layers.findLastIndex((layer) => path.startsWith(`${layer.replace('/*', '')}/`));
  const areApart = (file: string, target: string): boolean =>
    layers[depthOf(target)]?.endsWith('/*') === true &&
    depthOf(file) === depthOf(target) &&
    file.split('/')[1] !== target.split('/')[1];
  return [...references].flatMap(([file, targets]) => {
    if (file.includes('/') && depthOf(file) < 0)
      return [`${file}: ${dirname(file)} is not in the list of layers`];
    return targets.flatMap((target) => {
      if (target.startsWith('..')) return [`${file} refers to ${target}, which is outside`];
      if (areApart(file, target)) return [`${file} refers to ${target}, which stands beside it`];
      if (depthOf(target) >= depthOf(file)) return [];
      return [`${file} refers to ${target}, which is in a layer above it`];
    });
  });
}

/**
 * Circular references between the entries of a folder, at every depth. An entry is a file, or a subfolder
 * with all its content. So a subfolder may use files beside it, but these files must not use the subfolder.
 */
export function circles(references: References): readonly string[] {
  const folders = new Set(['', ...[...references.keys()].flatMap(foldersAbove)]);
  return [...folders].flatMap((folder) => {
    const circle = firstCircle(entries(references, folder));
    return circle === undefined ? [] : [`${folder === '' ? '' : `in ${folder}: `}${circle.join(' → ')}`];
  });
}

function foldersAbove(path: string): readonly string[] {
  const parts = path.split('/').slice(0, -1);
  return parts.map((_, index) => parts.slice(0, index + 1).join('/'));
}

/** The references between the entries of a folder. */
function entries(references: References, folder: string): ReadonlyMap<string, ReadonlySet<string>> {
  const start = folder === '' ? '' : `${folder}/`;
  const entryOf = (path: string): string | undefined =>
    path.startsWith(start) ? path.slice(start.length).split('/')[0] : undefined;
  const found = new Map<string, Set<string>>();
  for (const [file, targets] of references) {
    const entry = entryOf(file);
    if (entry === undefined) continue;
    const others = found.get(entry) ?? new Set();
    for (const target of targets.map(entryOf)) {
      if (target !== undefined && target !== entry) others.add(target);
    }
    found.set(entry, others);
  }
  return found;
}

/** The names of the entries in the circle, with the first one again at the end. */
function firstCircle(graph: ReadonlyMap<string, ReadonlySet<string>>): readonly string[] | undefined {
  const done = new Set<string>();
  const walk = (name: string, way: readonly string[]): readonly string[] | undefined => {
    if (way.includes(name)) return [...way.slice(way.indexOf(name)), name];
    if (done.has(name)) return undefined;
    for (const next of graph.get(name) ?? []) {
      const circle = walk(next, [...way, name]);
      if (circle !== undefined) return circle;
    }
    done.add(name);
    return undefined;
  };
  for (const name of graph.keys()) {
    const circle = walk(name, []);
    if (circle !== undefined) return circle;
  }
  return undefined;
}

/** Folders with more files than the limit. Files in subfolders do not count. */
export function crowded(files: Iterable<string>, limit: number): readonly string[] {
  const counts = new Map<string, number>();
  for (const file of files) counts.set(dirname(file), (counts.get(dirname(file)) ?? 0) + 1);
  return [...counts]
    .filter(([, count]) => count > limit)
    .map(
      ([folder, count]) =>
        `${folder} has ${String(count)} files, the limit is ${String(limit)}: divide it by subject`,
    );
}
