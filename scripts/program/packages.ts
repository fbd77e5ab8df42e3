import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import Type, { type Static } from 'typebox';
import Value from 'typebox/value';

const Bundled = Type.Object({
  name: Type.String(),
  version: Type.String(),
  /** An expression of SPDX. */
  license: Type.Optional(Type.String()),
});
export type Bundled = Static<typeof Bundled>;

const Manifest = Type.Object({
  ...Bundled.properties,
  /** The former way to name licences, of which the user can choose. */
  licenses: Type.Optional(Type.Array(Type.Object({ type: Type.String() }))),
});
const listName = 'packages.json';

/** The directory of the npm package that has this file; undefined for the project's own files. */
export const packageOf = (module: string): string | undefined =>
  /^(\/.*\/node_modules\/(?:@[^/]+\/)?[^/]+)\//.exec(module)?.[1];

export const packagesOf = (modules: readonly string[]): readonly string[] => [
  ...new Set(modules.flatMap((module) => packageOf(module) ?? [])),
];

export async function describePackage(directory: string): Promise<Bundled> {
  const text: unknown = JSON.parse(await readFile(join(directory, 'package.json'), 'utf8'));
  const { name, version, license, licenses } = Value.Parse(Manifest, text);
  const expression = license ?? licenses?.map(({ type }) => type).join(' OR ');
  return { name, version, ...(expression !== undefined && { license: expression }) };
}

/** Notes beside a bundle which packages its modules come from. Afterwards nobody could tell. */
export async function writeBundled(directory: string, modules: readonly string[]): Promise<void> {
  const packages = await Promise.all(packagesOf(modules).toSorted().map(describePackage));
  await writeFile(join(directory, listName), JSON.stringify(packages));
}

export async function readBundled(directory: string): Promise<readonly Bundled[]> {
  const text: unknown = JSON.parse(await readFile(join(directory, listName), 'utf8'));
  return Value.Parse(Type.Array(Bundled), text);
}
