import { readdir, readFile } from 'node:fs/promises';
import { dirname, join, normalize } from 'node:path';
import {
  circles,
  crowded,
  intoClosedLayers,
  upward,
  wingFaults,
  withoutWings,
  type ClosedLayers,
  type References,
  type Wings,
} from './reference-rules.ts';

/** A part of the sources whose folders are layers. */
interface House {
  readonly root: string;
  /** From top to bottom. Files may refer only to their own layer and lower ones. */
  readonly layers: readonly string[];
  readonly wings?: Wings;
  readonly closed?: ClosedLayers;
  readonly filesPerFolder?: number;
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
      'cli',
      'setup',
      'manager',
      'leadership',
      'http',
      'missions',
      'queries',
      'ha',
      'jobs',
      'catalog',
      'agent',
      'vault',
      'engines',
      'system',
      'client',
      'core',
    ],
    // A move copies from images, and a restore settles the moves that ran at the restored time.
    wings: { moves: ['backups', 'trust'], backups: ['moves', 'trust'], trust: [] },
    // The command starts and stops agents. The manager speaks HTTP with them, and embeds one for its metadata server.
    closed: { agent: { users: ['cli'], entry: 'agent/embedded.ts' } },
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
    foundation: /^\.\.\/\.\.\/src\/(client|core|\w+\/core)\//,
    filesPerFolder: 40,
  },
  {
    root: 'compute/src',
    layers: ['definitions', 'write', 'constraints', 'read', 'table', 'types', 'remote', 'topology', 'base'],
    files: /\.[ch]$/,
    reference: /^#include "([^"]+\/[^"]+)"/gm,
    target: (_file, reference) => reference,
  },
];

async function referencesIn({ root, files, reference, target, foundation }: House): Promise<References> {
  const names = (await readdir(root, { recursive: true })).filter((name) => files.test(name)).toSorted();
  const isOurs = (path: string): boolean =>
    path.startsWith('..') ? foundation?.test(path) !== true : names.includes(path);
  const references = new Map<string, readonly string[]>();
  for (const name of names) {
    const text = await readFile(join(root, name), 'utf8');
    const targets = [...text.matchAll(reference)].map(([, to = '']) => target(name, to));
    references.set(name, targets.filter(isOurs));
  }
  return references;
}

async function faultsOf(house: House): Promise<readonly string[]> {
  const { wings = {}, closed = {}, filesPerFolder = Infinity } = house;
  const written = await referencesIn(house);
  const references = withoutWings(written, wings);
  // In C, a header and its source file refer to each other, so only folders are checked.
  const folders = house.root === 'compute/src' ? byFolder(references) : references;
  return [
    ...upward(references, house.layers),
    ...circles(folders),
    ...wingFaults(written, wings),
    ...intoClosedLayers(references, closed),
    ...crowded(written.keys(), filesPerFolder),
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
