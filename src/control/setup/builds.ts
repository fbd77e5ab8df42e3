import { existsSync } from 'node:fs';
import { lstat, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import Type, { type Static } from 'typebox';
import Value from 'typebox/value';
import {
  buildsIn,
  everyBuildIn,
  isCondaEnvironment,
  packagesFile,
  type Build,
} from '../../base/engines/installation/builds.ts';
import { flush } from './private-prefix.ts';
import { progress } from './report.ts';
import { runOrFail } from './run-program.ts';

const Origin = Type.Object({
  source: Type.Union([Type.Literal('debian'), Type.Literal('conda-forge')]),
  /** The exact version of each package. */
  packages: Type.Record(Type.String(), Type.String()),
});
type Origin = Static<typeof Origin>;

export type Source = Origin['source'];
export type Packages = Readonly<Origin['packages']>;

/** What a source has now of an engine and its libraries. */
export interface Offer extends Origin {
  readonly version: string;
}

export interface OwnBuild extends Build, Origin {}

type Place = Pick<Build, 'engine' | 'version'>;

const shownChanges = 5;

/** The builds that setup has made, without links to other installations; the newest first. */
export async function ownBuilds(engines: string, engine: string): Promise<readonly OwnBuild[]> {
  const own: OwnBuild[] = [];
  for (const build of await buildsIn(engines, engine)) {
    const isLink = (await lstat(build.path)).isSymbolicLink();
    const origin = isLink ? undefined : await originOf(build.path);
    if (origin !== undefined) own.push({ ...build, ...origin });
  }
  return own;
}

/** Of each version only the build that servers get at their next start. */
export const latestOfEach = (builds: readonly OwnBuild[]): readonly OwnBuild[] =>
  builds.filter(({ version }, index) => version !== builds[index - 1]?.version);

/** Earlier versions of Kluster have not recorded the packages. Undefined for a directory that a user has put there. */
async function originOf(path: string): Promise<Origin | undefined> {
  const recorded = await readFile(join(path, packagesFile), 'utf8')
    .then((text): unknown => JSON.parse(text))
    .catch(() => undefined);
  if (Value.Check(Origin, recorded)) return recorded;
  const isUnpacked = existsSync(join(path, 'usr')) && !isCondaEnvironment(path);
  return isUnpacked ? { source: 'debian', packages: {} } : undefined;
}

/** Whether the offer has other packages than the build. Prints which. */
export function isOutdated({ path, packages }: OwnBuild, offer: Offer): boolean {
  const changes = Object.entries(offer.packages)
    .filter(([name, version]) => packages[name] !== version)
    .map(([name, version]) => `${name} ${version}`);
  if (changes.length === 0) return false;
  const more = changes.length > shownChanges ? ` and ${String(changes.length - shownChanges)} more` : '';
  progress(
    Object.keys(packages).length === 0
      ? `${path} may have old libraries: its packages are not recorded`
      : `${path} lacks ${changes.slice(0, shownChanges).join(', ')}${more}`,
  );
  return true;
}

/** The name of the first build of a version, if there is none yet. */
export async function firstPlace(engines: string, { engine, version }: Place): Promise<string | undefined> {
  const isFirst = (await nextNumber(engines, { engine, version })) === 1;
  return isFirst ? join(engines, `${engine}-${version}`) : undefined;
}

async function nextNumber(engines: string, { engine, version }: Place): Promise<number> {
  const builds = await everyBuildIn(engines);
  return (builds.find((one) => one.engine === engine && one.version === version)?.number ?? 0) + 1;
}

/**
 * Lets `fill` create a build in its final place. Agents see it when it is complete.
 * @returns its path
 */
export async function addBuild(
  engines: string,
  place: Place,
  offer: Offer,
  fill: (path: string) => Promise<void>,
): Promise<string> {
  const number = await nextNumber(engines, place);
  const path = join(engines, `${place.engine}-${place.version}-build${String(number)}`);
  try {
    await fill(path);
    await record(path, offer);
  } catch (error) {
    await rm(path, { recursive: true, force: true });
    throw error;
  }
  return path;
}

/**
 * Makes a build of unpacked packages that work in any place.
 * @returns its path
 */
export async function moveToBuild(
  engines: string,
  place: Place,
  offer: Offer,
  prefix: string,
): Promise<string> {
  const first = await firstPlace(engines, place);
  if (first === undefined) return addBuild(engines, place, offer, (path) => rename(prefix, path));
  await record(prefix, offer);
  await rename(prefix, first);
  return first;
}

async function record(path: string, { source, packages }: Offer): Promise<void> {
  const file = join(path, packagesFile);
  await writeFile(`${file}.new`, `${JSON.stringify({ source, packages }, undefined, 2)}\n`);
  // Servers may run as other users, whatever the umask is.
  await runOrFail(['chmod', '-R', 'a+rX,go-w', path], 'Check the disk of this machine.');
  await flush(path);
  await rename(`${file}.new`, file);
}
