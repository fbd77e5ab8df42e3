import { join } from 'node:path';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { isAtLeast, matchesVersion } from '../../base/core/versions/version-order.ts';
import {
  findEachMysql,
  findEachUnconfinedMysql,
  ifInstalled,
  type MysqlInstallation,
} from '../../base/engines/installation/installation.ts';
import {
  mysqlIn,
  oldestMysql,
  systemMysqlObstacle,
} from '../../base/engines/installation/mysql-installation.ts';
import { addBuild, isOutdated, latestOfEach, ownBuilds, type Offer, type Source } from './builds.ts';
import { chooseSource } from './choose-source.ts';
import { Conda } from './conda.ts';
import { debianMysql, type MysqlDelivery } from './debian-mysql.ts';
import { requireComplete } from './mysql-parts.ts';
import { tryMysql } from './mysql-trial.ts';
import { isDebian } from './private-apt.ts';
import { pointTo, whileFilling, type Filling } from './private-prefix.ts';
import { SetupError, progress } from './report.ts';

/** 70 MB of packages and 450 MB of files, rounded up. */
const neededBytes = 800 * 1024 * 1024;
const routerPackage = 'mysql-router';
const byHand = (version: string): string =>
  `unpack Oracle's tarball of MySQL ${version} below /opt, and run \`kluster setup --mysql-from DIRECTORY\`.`;

/** The MySQL that new servers get, or undefined if there is none. */
export const presentMysql = (): Promise<MysqlInstallation | undefined> => present('any');

/** `any`: every usable version is enough. `offered`: the newest one of the source, with its present libraries. */
type MysqlWish = 'any' | 'offered' | { readonly version: string };

async function present(wish: MysqlWish): Promise<MysqlInstallation | undefined> {
  if (wish === 'offered') return undefined;
  return (await findEachUnconfinedMysql()).find(
    ({ version }) => wish === 'any' || matchesVersion(version, wish.version),
  );
}

/**
 * Installs MySQL below `engines`, unless the machine has it. Other versions stay as they are.
 * @param named default: the source of the MySQL that setup has installed before, or the one that fits the machine
 */
export async function installMysql(
  engines: string,
  wish: MysqlWish,
  named?: Source,
): Promise<MysqlInstallation> {
  const before = await present(wish);
  if (before !== undefined) return before;
  const wanted = typeof wish === 'string' ? undefined : wish.version;
  if (wanted !== undefined && !isAtLeast(wanted, oldestMysql) && !matchesVersion(oldestMysql, wanted))
    throw new SetupError(`Kluster cannot use MySQL ${wanted}`, `Name version ${oldestMysql} or a newer one.`);
  const source = named ?? (await usualSource(engines));
  return whileFilling({ title: 'MySQL', engines, neededBytes }, async (filling) => {
    const meanwhile = await present(wish);
    if (meanwhile !== undefined) return meanwhile;
    const delivery = await deliveryOf(source, filling, wanted);
    if (delivery === undefined) {
      const version = wanted ?? `${oldestMysql} or newer`;
      const advice = `Check the network and your settings of conda. Or ${byHand(version)}`;
      throw new SetupError(`conda-forge has no MySQL ${version} for this machine`, advice);
    }
    if (wanted !== undefined && !matchesVersion(delivery.offer.version, wanted)) {
      throw new SetupError(
        `Debian has MySQL ${delivery.offer.version}, not ${wanted}`,
        `Try \`kluster setup --conda --mysql ${wanted}\`. Or copy its directory from ${engines} of a machine that has it (cp -a, rsync -a), or ${byHand(wanted)}`,
      );
    }
    return accept(delivery, filling);
  });
}

/**
 * Installs the newest version, and gives each other one the present libraries of its own source.
 * @returns the newest version of the source
 */
export async function updateMysql(engines: string, named?: Source): Promise<MysqlInstallation> {
  const asked = named ?? (await usualSource(engines));
  const failures: (SetupError | KlusterError)[] = [];
  // One version that cannot be updated must not keep the fixes from the others.
  const noted = (error: unknown): undefined => {
    if (!(error instanceof SetupError || error instanceof KlusterError)) throw error;
    failures.push(error);
    return undefined;
  };
  const newest = await installMysql(engines, 'offered', asked).catch(noted);
  for (const { source, version } of latestOfEach(await ownBuilds(engines, 'mysql'))) {
    if (source === asked && version === newest?.version) continue;
    // Debian has only one version, which was asked for above.
    if (source === 'debian' && asked === 'debian' && newest === undefined) continue;
    const mayHaveIt = source === 'conda-forge' || (asked !== 'debian' && (await isDebian()));
    const isOffered = mayHaveIt && (await renew(engines, source, version).catch(noted));
    if (isOffered === false)
      progress(`MySQL ${version} gets no fixes any more, because its source no longer has it`);
  }
  const [first] = failures;
  if (first === undefined && newest !== undefined) return newest;
  const messages = new Set(failures.map(({ message }) => message));
  throw new SetupError(
    [...messages].join('; '),
    (first instanceof SetupError ? first.advice : first?.hint) ?? '',
    first,
  );
}

/** @returns whether the source still has this version */
const renew = (engines: string, source: Source, version: string): Promise<boolean> =>
  whileFilling({ title: 'MySQL', engines, neededBytes }, async (filling) => {
    const delivery = await deliveryOf(source, filling, version);
    if (delivery?.offer.version !== version) return false;
    await accept(delivery, filling);
    return true;
  });

const deliveryOf = (
  source: Source,
  filling: Filling,
  wanted: string | undefined,
): Promise<MysqlDelivery | undefined> =>
  source === 'debian' ? debianMysql(filling) : condaMysql(filling, wanted);

async function usualSource(engines: string): Promise<Source> {
  const [own] = await ownBuilds(engines, 'mysql');
  if (own?.source === 'conda-forge' || (await isDebian())) return own?.source ?? 'debian';
  const obstacle = await systemMysqlObstacle();
  return chooseSource(
    'MySQL',
    `Or ${byHand(`${oldestMysql} or newer`)}`,
    obstacle === undefined ? '' : `. ${obstacle}`,
  );
}

async function condaMysql(filling: Filling, wanted: string | undefined): Promise<MysqlDelivery | undefined> {
  const conda = await Conda.require('MySQL from conda-forge');
  const ask = (range: string, ...more: string[]): Promise<Offer | undefined> =>
    conda.offer('mysql-server', [`mysql-server${range}`, 'mysql-client', ...more], filling);
  const alone = await ask(`>=${oldestMysql}${wanted === undefined ? '' : `,${wanted}.*`}`);
  if (alone === undefined) return undefined;
  // Asked afterwards, so that an old MySQL Router does not hold the server back.
  const { version } = alone;
  const withRouter = await ask(`==${version}`, `${routerPackage}==${version}`);
  const offer = withRouter ?? alone;
  return {
    offer,
    install: (check) =>
      addBuild(filling.engines, { engine: 'mysql', version }, offer, async (path) => {
        await conda.create(path, offer, filling);
        await requireComplete(await mysqlIn(path));
        await check(path);
        if (withRouter === undefined)
          progress(
            `conda-forge has no MySQL Router ${version}. Only clusters with proxies for MySQL clients need it`,
          );
      }),
  };
}

/**
 * Installs the offer, unless the machine has its version from elsewhere, or with the same packages. The link `mysql` stays
 * with the first version: agents of earlier versions of Kluster start every server through it.
 */
async function accept(delivery: MysqlDelivery, { engines, temporary }: Filling): Promise<MysqlInstallation> {
  const { offer } = delivery;
  const same = await present({ version: offer.version });
  if (same !== undefined) {
    const own = (await ownBuilds(engines, 'mysql')).find(({ version }) => version === same.version);
    if (own?.source !== offer.source || !isOutdated(own, offer)) return same;
    // Proxies take the newest build of their version, so they would not start again.
    if (routerPackage in own.packages && !(routerPackage in offer.packages)) {
      throw new SetupError(
        `${offer.source} offers newer packages for MySQL ${same.version}, but no MySQL Router that fits them`,
        'Servers keep their present build. Run `kluster setup --update` again when the source has newer packages.',
      );
    }
  }
  const link = join(engines, 'mysql');
  const isFirst = (await findEachMysql()).length === 0;
  const isLinked = same !== undefined && (await ifInstalled(mysqlIn(link)))?.version === same.version;
  const path = await delivery.install(async (directory) => {
    if (same !== undefined) await tryMysql(directory, temporary);
  });
  if (isFirst || isLinked) await pointTo(path, link, temporary);
  const installed = await mysqlIn(path);
  progress(`installed MySQL ${installed.version} in ${path}`);
  return installed;
}
