import { compareVersions, isAtLeast, newestOf } from './version-order.ts';

/**
 * Which versions of MySQL work together (MySQL manual: "Upgrade Paths", "Downgrading MySQL", "Clone Plugin Limitations",
 * "Replication Compatibility Between MySQL Versions"). Each `…Refusal` is null if MySQL supports the pair, and otherwise
 * a clause for a message.
 */

/** `8.4` for `8.4.2`. Versions after 9.7 have the year and the month in this place: 26.7, 26.10, 27.1. */
export const seriesOf = (version: string): string => /^\d+\.\d+/.exec(version)?.[0] ?? version;

export const isSameSeries = (a: string, b: string): boolean => seriesOf(a) === seriesOf(b);

/** The series with long-term support. Oracle has announced 28.4, and one every two years. */
const ltsSeries = ['8.4', '9.7', ...Array.from({ length: 36 }, (_, index) => `${String(28 + 2 * index)}.4`)];

const isLts = (version: string): boolean => ltsSeries.includes(seriesOf(version));

const isOlderSeries = (a: string, b: string): boolean => compareVersions(seriesOf(a), seriesOf(b)) < 0;

/** For a server that opens data of another version in place. */
export function changeRefusal(data: string, server: string): string | null {
  if (isSameSeries(data, server) && isLts(data)) return null;
  if (!isAtLeast(server, data)) return `MySQL ${server} cannot open data of the newer version ${data}`;
  const skipped = ltsSeries.find((lts) => isOlderSeries(data, lts) && isOlderSeries(lts, server));
  if (skipped === undefined) return null;
  return `MySQL ${server} cannot open data of ${data}, which must be updated to ${skipped} first`;
}

/** A restore starts a server on the files of an image. */
export const restoreRefusal = (image: string, server: string): string | null => changeRefusal(image, server);

export function cloneRefusal(donor: string, recipient: string): string | null {
  if (isSameSeries(donor, recipient)) return null;
  return `MySQL ${recipient} cannot get a copy of a server with ${donor}, because MySQL clones only within one series`;
}

/** Also for archived logs, which a server applies like a replica. */
export function replicationRefusal(source: string, replica: string): string | null {
  if (isSameSeries(source, replica) || changeRefusal(source, replica) === null) return null;
  const why = isAtLeast(replica, source) ? 'an LTS series is between them' : 'it is older';
  return `MySQL ${replica} cannot apply the changes of ${source}, because ${why}`;
}

/**
 * The version that starts for an instance with this pin. A package of the system replaces its earlier patch release,
 * so the next one of the same series takes its place. No other version does: it would convert the data for good.
 */
export function versionToRun(pinned: string, installed: readonly string[]): string | undefined {
  return installed
    .filter((version) => isSameSeries(version, pinned) && isAtLeast(version, pinned))
    .toSorted(compareVersions)[0];
}

/** For a new server beside servers with `wanted`: the same version, or else the nearest one of its series. */
export function nearestVersion(wanted: string, installed: readonly string[]): string | undefined {
  const older = newestOf(installed.filter((version) => isSameSeries(version, wanted)));
  return versionToRun(wanted, installed) ?? older;
}

/** If Debian does not have this version, the command explains `--mysql-from`. */
export const installCommand = (version: string): string => `kluster setup --mysql ${version}`;
