import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { changeRefusal, installCommand } from '../../../base/core/versions/mysql-versions.ts';
import {
  compareVersions,
  isAtLeast,
  matchesVersion,
  newestOf,
} from '../../../base/core/versions/version-order.ts';
import { newest } from './parameters.ts';

/** A server with the version that it runs, and the versions that its machine has. */
export interface VersionedServer {
  readonly hostaddr: string;
  readonly port: number;
  readonly version: string;
  readonly installed: readonly string[];
}

export const majorOfVersion = (version: string): string => String(Number.parseInt(version, 10));

const newestFirst = (versions: readonly string[]): readonly string[] =>
  [...new Set(versions)].toSorted(compareVersions).toReversed();

/** Names the machines that lack a version, and what they have instead. */
function notInstalled(what: string, lacking: readonly VersionedServer[], remedy: string): KlusterError {
  const machines = new Set(
    lacking.map(({ hostaddr, installed }) => `${hostaddr} (it has ${installed.join(', ') || 'none'})`),
  );
  return new KlusterError(
    'update_refused',
    `${what} is not installed on ${[...machines].join(', ')}: run \`${remedy}\` there`,
  );
}

/**
 * The version of MySQL that all these servers will run. `newest` is never older than any of them.
 * @param wanted `newest`, a version, or its first numbers
 * @throws KlusterError update_refused
 */
export function chooseMysql(servers: readonly VersionedServer[], wanted: string): string {
  const lacking = (version: string) =>
    servers.filter((server) => server.version !== version && !server.installed.includes(version));
  const refusal = (version: string): string | undefined =>
    servers.flatMap((server) => {
      const why = changeRefusal(server.version, version);
      return why === null ? [] : [`${server.hostaddr}:${String(server.port)}: ${why}`];
    })[0];
  const running = newestOf(servers.map(({ version }) => version)) ?? '0';
  const fitting = newestFirst(servers.flatMap(({ version, installed }) => [version, ...installed])).filter(
    (version) => (wanted === newest ? isAtLeast(version, running) : matchesVersion(version, wanted)),
  );
  const everywhere = fitting.filter((version) => lacking(version).length === 0);
  const chosen = everywhere.find((version) => refusal(version) === undefined);
  if (chosen !== undefined) return chosen;
  const [unsupported] = everywhere;
  if (unsupported !== undefined)
    throw new KlusterError('update_refused', refusal(unsupported) ?? unsupported);
  const missing = wanted === newest ? running : (fitting[0] ?? wanted);
  throw notInstalled(`MySQL ${missing}`, lacking(missing), installCommand(missing));
}

/**
 * The version of PostgreSQL for each of these compute nodes. All get the same major version; a machine has only one
 * minor version of it.
 * @throws KlusterError update_refused
 */
export function choosePostgres(comps: readonly VersionedServer[], wanted: string): readonly string[] {
  const versionOn = ({ installed }: VersionedServer, numbers: string): string | undefined =>
    installed.find((version) => matchesVersion(version, numbers));
  const running = majorOfVersion(newestOf(comps.map(({ version }) => version)) ?? '0');
  const majors = newestFirst(comps.flatMap(({ installed }) => installed.map(majorOfVersion)));
  const numbers =
    wanted === newest
      ? (majors.find(
          (major) => isAtLeast(major, running) && comps.every((comp) => versionOn(comp, major) !== undefined),
        ) ?? running)
      : wanted;
  const lacking = comps.filter((comp) => versionOn(comp, numbers) === undefined);
  if (lacking.length > 0)
    throw notInstalled(`PostgreSQL ${numbers} with the extension`, lacking, 'kluster setup');
  return comps.flatMap((comp) => versionOn(comp, numbers) ?? []);
}

/** For a note: a newer version that only some machines have, or that the servers cannot reach in one step. */
export function unusedVersion(servers: readonly VersionedServer[], chosen: string): string | null {
  const best = newestOf(servers.flatMap(({ installed }) => installed));
  if (best === undefined || isAtLeast(chosen, best)) return null;
  const lacking = new Set(
    servers.filter(({ installed }) => !installed.includes(best)).map((one) => one.hostaddr),
  );
  return lacking.size > 0
    ? `${best} is not used, because it is not installed on ${[...lacking].join(', ')}`
    : `${best} needs another update after this one`;
}
