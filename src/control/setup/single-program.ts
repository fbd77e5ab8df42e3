import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { ifInstalled } from '../../base/engines/installation/installation.ts';
import { isAtLeast } from '../../base/core/versions/version-order.ts';
import { addBuild, isOutdated, moveToBuild, ownBuilds, type Offer, type OwnBuild } from './builds.ts';
import { chooseSource } from './choose-source.ts';
import { Conda } from './conda.ts';
import { pointTo, whileFilling, type Filling } from './private-prefix.ts';
import { Unavailable, progress } from './report.ts';

interface Found {
  readonly version: string;
  readonly directory: string;
}

/** An offer, and the way to get it. */
export interface Delivery {
  readonly offer: Offer;
  /** @returns a directory with the program below `usr` */
  readonly unpack: () => Promise<string>;
}

/** A program of which a machine uses one version: the one to which the link with its name leads. */
export interface SingleProgram {
  /** Of the link, and of the package in conda-forge. */
  readonly name: string;
  readonly title: string;
  readonly oldestVersion: string;
  /** @throws KlusterError engine_missing */
  readonly find: (options?: { readonly directory: string }) => Promise<Found>;
  readonly fromDebian: (filling: Filling) => Promise<Delivery>;
  /** If not every later version can take over: the numbers that must stay. */
  readonly seriesOf?: (version: string) => string;
}

const neededBytes = 200 * 1024 * 1024;

/**
 * Installs the program below `engines`, unless the machine has a usable one.
 * @param update also gives the one that setup has installed the present packages
 */
export async function installSingleProgram(
  program: SingleProgram,
  engines: string,
  update: boolean,
): Promise<Found> {
  const { name, title, oldestVersion, find } = program;
  const before = await stateOf(program, engines, update);
  if (before.kept !== undefined) return before.kept;
  const byHand = `Install ${title} ${oldestVersion} or newer yourself, as ${join(engines, name, 'usr/bin', name)} or in /usr/local/bin.`;
  const source = before.own?.source ?? (await chooseSource(title, `Or: ${byHand}`));
  return whileFilling({ title, engines, neededBytes }, async (filling) => {
    // Another setup may have had the lock.
    const { kept, own } = await stateOf(program, engines, update);
    if (kept !== undefined) return kept;
    const path =
      source === 'debian'
        ? await fromDebian(program, own, filling)
        : await fromConda(program, own, filling, byHand);
    if (path !== undefined) await pointTo(path, join(engines, name), filling.temporary);
    return find();
  });
}

/** `kept`: the installed program, if setup has nothing to do. `own`: its build, if setup has made it. */
async function stateOf(
  { name, find }: SingleProgram,
  engines: string,
  update: boolean,
): Promise<{ readonly kept: Found | undefined; readonly own: OwnBuild | undefined }> {
  const present = await ifInstalled(find());
  const linked = await realpath(join(engines, name)).catch(() => undefined);
  const builds = present === undefined ? [] : await ownBuilds(engines, name);
  const paths = await Promise.all(builds.map(({ path }) => realpath(path)));
  const own = builds.find((_, index) => paths[index] === linked);
  return { kept: update && own !== undefined ? undefined : present, own };
}

function isWanted({ title, seriesOf }: SingleProgram, own: OwnBuild | undefined, offer: Offer): boolean {
  if (own === undefined) return true;
  if (isAtLeast(offer.version, own.version) && seriesOf?.(offer.version) === seriesOf?.(own.version))
    return isOutdated(own, offer);
  progress(`${title} ${own.version} stays, because ${offer.version} cannot take its place`);
  return false;
}

async function fromDebian(
  program: SingleProgram,
  own: OwnBuild | undefined,
  filling: Filling,
): Promise<string | undefined> {
  const { offer, unpack } = await program.fromDebian(filling);
  if (!isWanted(program, own, offer)) return undefined;
  const prefix = await unpack();
  const { version } = await program.find({ directory: join(prefix, 'usr') });
  return moveToBuild(filling.engines, { engine: program.name, version }, offer, prefix);
}

async function fromConda(
  program: SingleProgram,
  own: OwnBuild | undefined,
  filling: Filling,
  byHand: string,
): Promise<string | undefined> {
  const { name, title, oldestVersion, seriesOf } = program;
  const conda = await Conda.require(title);
  const series = own === undefined ? undefined : seriesOf?.(own.version);
  const spec = series === undefined ? `${name}>=${oldestVersion}` : `${name}=${series}`;
  const offer = await conda.offer(name, [spec], filling);
  if (offer === undefined)
    throw new Unavailable(`conda-forge has no ${title} ${oldestVersion} or newer for this machine`, byHand);
  if (!isWanted(program, own, offer)) return undefined;
  return addBuild(filling.engines, { engine: name, version: offer.version }, offer, async (path) => {
    await conda.create(join(path, 'usr'), offer, filling);
    await program.find({ directory: join(path, 'usr') });
  });
}
