import { KlusterError } from '../errors/kluster-error.ts';
import { installCommand, isSameSeries, nearestVersion, seriesOf } from '../versions/mysql-versions.ts';
import { compareVersions, matchesVersion } from '../versions/version-order.ts';

export interface VersionedMachine {
  readonly hostaddr: string;
  /** Its versions of MySQL; null if its agent was not asked. */
  readonly mysql: readonly string[] | null;
  /** The version for its new nodes, once it is chosen. */
  readonly version?: string;
}

/** Without either, new nodes get the newest version that most machines share. */
export interface VersionNeed {
  /** The version of existing nodes. New ones get it, or else another patch release of its series. */
  readonly like?: string | undefined;
  /** From a request; may have fewer numbers, such as `8.4`. */
  readonly asked?: string | undefined;
}

interface Fit<Machine> {
  readonly version: string;
  readonly machines: readonly Machine[];
  readonly unfit: readonly Machine[];
}

export interface FittingMachines<Machine> {
  /** Each with its `version`. */
  readonly machines: readonly Machine[];
  /** The other machines, each with the reason. */
  readonly leftOut: readonly string[];
}

/**
 * The machines on which all new nodes get the same series of MySQL.
 * @param spread how well the nodes can be placed on these machines: 0 if not at all, and more for more machines in a shard
 * @throws KlusterError version_mismatch if the nodes lack room or share machines only because of the versions
 */
export function fittingMachines<Machine extends VersionedMachine>(
  all: readonly Machine[],
  need: VersionNeed,
  spread: (machines: readonly Machine[]) => number,
): FittingMachines<Machine> {
  const fits = choicesOf(all, need).map((version) => fitOf(all, version, need));
  const [first] = fits;
  if (first === undefined) return { machines: all, leftOut: [] };
  const fit = fits.find(({ machines, unfit }) => unfit.length === 0 || spread(machines) >= spread(all));
  if (fit !== undefined) return { machines: fit.machines, leftOut: reasonsOf(fit) };
  const instead = first.machines.length === 0 ? '' : ', or name only the other machines in storage_iplists';
  throw new KlusterError(
    'version_mismatch',
    `the nodes need MySQL ${first.version}, but ${reasonsOf(first).join(', and ')}: run \`${installCommand(first.version)}\` there${instead}`,
  );
}

const reasonsOf = ({ unfit }: Fit<VersionedMachine>): readonly string[] =>
  unfit.map(({ hostaddr, mysql }) =>
    mysql?.length === 0
      ? `${hostaddr} has no MySQL`
      : `${hostaddr} has only MySQL ${(mysql ?? []).join(' and ')}`,
  );

const allowedOn = ({ mysql }: VersionedMachine, { asked }: VersionNeed): readonly string[] =>
  (mysql ?? []).filter((version) => asked === undefined || matchesVersion(version, asked));

/** The best one first: the series that most machines have, then its most common patch release, then the newest. */
function choicesOf(machines: readonly VersionedMachine[], need: VersionNeed): readonly string[] {
  if (need.like !== undefined) return [need.like];
  const lists = machines.map((machine) => allowedOn(machine, need));
  const ranked = [...new Set(lists.flat())]
    .map((version) => ({
      version,
      withSeries: lists.filter((list) => list.some((one) => isSameSeries(one, version))).length,
      withVersion: lists.filter((list) => list.includes(version)).length,
    }))
    .toSorted(
      (a, b) =>
        b.withSeries - a.withSeries ||
        compareVersions(seriesOf(b.version), seriesOf(a.version)) ||
        b.withVersion - a.withVersion ||
        compareVersions(b.version, a.version),
    );
  return ranked.length === 0 && need.asked !== undefined
    ? [need.asked]
    : ranked.map(({ version }) => version);
}

function fitOf<Machine extends VersionedMachine>(
  all: readonly Machine[],
  version: string,
  need: VersionNeed,
): Fit<Machine> {
  const machines: Machine[] = [];
  const unfit: Machine[] = [];
  for (const machine of all) {
    const own = nearestVersion(version, allowedOn(machine, need));
    if (own !== undefined) machines.push({ ...machine, version: own });
    else (machine.mysql === null ? machines : unfit).push(machine);
  }
  return { version, machines, unfit };
}
