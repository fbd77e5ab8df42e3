import { readdir, readFile } from 'node:fs/promises';
import { dirname, join, normalize } from 'node:path';
import { calls, misplaced, modulesIn, type Reserved, type Sources } from './c-rules.ts';
import { circles, crowded, upward, type References } from './reference-rules.ts';

/** A part of the sources whose folders are layers. */
interface House {
  readonly root: string;
  /** From top to bottom. Files may refer only to their own layer and lower ones. */
  readonly layers: readonly string[];
  readonly filesPerFolder?: number;
  /** For sources in C. */
  readonly c?: {
    /** Folders without circles between their files. In the others, only circles between folders count. */
    readonly orderedFolders: readonly string[];
    readonly reserved: readonly Reserved[];
  };
  readonly files: RegExp;
  /** Its first group is the referenced path. Type imports are included. */
  readonly reference: RegExp;
  /** Converts a reference to a path below the root. */
  readonly target: (file: string, reference: string) => string;
  /** Allowed references outside the root, as relative paths. */
  readonly foundation?: RegExp;
}

const houses: readonly House[] = [
  {
    root: 'src',
    layers: [
      'main',
      'features/*',
      // Moves and standbys store images and read archives.
      'features/backups',
      'control/cli',
      'control/setup',
      'control/manager',
      'control/leadership',
      'control/http',
      'control/missions',
      'control/queries',
      'control/ha',
      'control/jobs',
      'control/catalog',
      'agent',
      'base/changes',
      'base/vault',
      'base/engines',
      'base/system',
      'base/client',
      'base/core',
    ],
    filesPerFolder: 40,
    files: /\.ts$/,
    reference: /\b(?:from|import)\s*\(?\s*'(\.[^']+)'/g,
    target: (file, reference) => normalize(join(dirname(file), reference)),
  },
  {
    root: 'console/src',
    layers: ['shell', 'screens', 'map', 'parts', 'data', 'words'],
    files: /\.tsx?$/,
    reference: /\b(?:from|import)\s*\(?\s*'(\.[^']+)'/g,
    target: (file, reference) => normalize(join(dirname(file), reference)),
    foundation: /^\.\.\/\.\.\/src\/(base\/client|base\/core|features\/\w+\/core)\//,
    filesPerFolder: 40,
  },
  {
    root: 'compute/src',
    layers: [
      'activity',
      'large_objects',
      'definitions',
      'write',
      'constraints',
      'read',
      'table',
      'index',
      'types',
      'cluster',
      'remote',
      'topology',
      'base',
    ],
    c: {
      orderedFolders: ['cluster', 'remote', 'base'],
      reserved: [
        { pattern: /\bFlushErrorState\b/, files: ['base/caught.h'], advice: 'use kluster_dismiss_error()' },
        { pattern: /\bAssert\(/, files: [], advice: 'it never runs; use KLUSTER_ASSERT of base/assertion.h' },
        {
          pattern: /\bPG_VERSION_NUM\b/,
          files: ['base/compat.h'],
          advice: 'hide the difference in base/compat.h',
        },
        {
          pattern: /\b(?!shmem_)\w+_hook =(?!=)|\bRegister(?:Xact|SubXact|ResourceRelease)Callback\b/,
          files: ['hooks.c'],
          advice: 'add a step to hooks.c',
        },
        {
          pattern: /\bCacheRegisterRelcacheCallback\(\w/,
          files: ['base/catalog_cache.c'],
          advice: 'use base/catalog_cache.h',
        },
      ],
    },
    // Headers count, too.
    filesPerFolder: 49,
    files: /\.[ch]$/,
    reference: /^#include "([^"]+\/[^"]+)"/gm,
    target: (_file, reference) => reference,
  },
];

async function sourcesOf({ root, files }: House): Promise<Sources> {
  const names = (await readdir(root, { recursive: true })).filter((name) => files.test(name)).toSorted();
  const sources = new Map<string, string>();
  for (const name of names) sources.set(name, await readFile(join(root, name), 'utf8'));
  return sources;
}

function referencesIn(sources: Sources, { reference, target, foundation, c }: House): References {
  const isOurs = (path: string): boolean =>
    path.startsWith('..') ? foundation?.test(path) !== true : sources.has(path);
  const called = c === undefined ? undefined : calls(sources);
  const references = new Map<string, readonly string[]>();
  for (const [name, text] of sources) {
    const targets = [...text.matchAll(reference)].map(([, to = '']) => target(name, to));
    references.set(name, [...targets.filter(isOurs), ...(called?.get(name) ?? [])]);
  }
  return references;
}

async function faultsOf(house: House): Promise<readonly string[]> {
  const { filesPerFolder = Infinity, c } = house;
  const sources = await sourcesOf(house);
  const references = referencesIn(sources, house);
  const graphs =
    c === undefined
      ? [references]
      : [byFolder(references), ...c.orderedFolders.map((folder) => modulesIn(folder, references))];
  return [
    ...upward(references, house.layers),
    ...graphs.flatMap(circles),
    ...misplaced(sources, c?.reserved ?? []),
    ...crowded(references.keys(), filesPerFolder),
  ].map((fault) => `${house.root}: ${fault}`);
}

function byFolder(references: References): References {
  const folders = new Map<string, readonly string[]>();
  for (const [file, to] of references) {
    const folder = dirname(file);
    const others = to.map(dirname).filter((other) => other !== folder);
    if (folder !== '.') folders.set(folder, [...(folders.get(folder) ?? []), ...others]);
  }
  return folders;
}

/** Folders that are no layers, or whose modules have two files each, may be a little larger. */
async function crowdedIn(root: string): Promise<readonly string[]> {
  const names = await readdir(root, { recursive: true });
  const files = names.filter((name) => /\.(?:tsx?|[ch])$/.test(name)).map((name) => join(root, name));
  return crowded(files, 49);
}

const others = ['bench', 'compute', 'scripts', 'test'];
const faults = (await Promise.all([...houses.map(faultsOf), ...others.map(crowdedIn)])).flat();
for (const fault of faults) console.error(fault);
process.exitCode = faults.length === 0 ? 0 : 1;
