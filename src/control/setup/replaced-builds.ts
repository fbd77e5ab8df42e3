import { readdir, readlink, realpath, rename, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { packagesFile } from '../../base/engines/installation/builds.ts';
import { findByPath } from '../../base/system/process-identity.ts';
import { ownBuilds } from './builds.ts';
import { pointTo, whileFilling } from './private-prefix.ts';

/** Builds that no server gets any more, because a newer one has taken their place. */

interface Replaced {
  readonly engine: string;
  readonly path: string;
  /** The build that came directly after it. */
  readonly successor: string;
  /** Whether a path below it also leads to the same thing below its successor. */
  readonly isAlike: boolean;
  readonly pids: readonly number[];
}

/** In ms; a long operation of an agent may have chosen the old build, and start its next program hours later. */
const keptMs = 24 * 3_600_000;

/** Of the other engines a machine uses only the build to which the link with their name leads. */
const keepsVersions = (engine: string): boolean => ['mysql', 'postgres'].includes(engine);

/** The oldest first. */
async function replacedBuilds(engines: string): Promise<readonly Replaced[]> {
  const replaced: Replaced[] = [];
  for (const engine of ['mysql', 'postgres', 'etcd', 'pgbouncer']) {
    const builds = (await ownBuilds(engines, engine)).toReversed();
    const linked = join(engines, await readlink(join(engines, engine)).catch(() => ''));
    const used = builds.findIndex(({ path }) => path === linked);
    for (const [index, { path, version, source }] of builds.entries()) {
      const successor = keepsVersions(engine)
        ? builds.slice(index + 1).find((one) => one.version === version)
        : builds[Math.min(index + 1, used)];
      if (successor === undefined || successor.path === path) continue;
      const pids = findByPath(await realpath(path)).map(({ pid }) => pid);
      replaced.push({ engine, path, successor: successor.path, isAlike: successor.source === source, pids });
    }
  }
  return replaced;
}

/** Names the servers that still run replaced builds, and how to restart them. Empty if there are none. */
export async function oldLibraryLines(engines: string): Promise<readonly string[]> {
  const used = (await replacedBuilds(engines)).filter(({ pids }) => pids.length > 0);
  const servers = used.flatMap(({ path, pids }) =>
    pids.map(async (pid) => {
      // The name of a server is a part of its directory.
      const directory = await readlink(`/proc/${String(pid)}/cwd`).catch(() => undefined);
      const where = directory === undefined ? '' : ` in ${directory}`;
      return `process ${String(pid)}${where} still runs the old libraries of ${basename(path)}`;
    }),
  );
  const advice = new Set(
    used.map(({ engine }) =>
      engine === 'etcd'
        ? 'to restart etcd, end its process with `kill`, on one machine at a time: its manager starts it again'
        : '`kluster update-cluster --cluster-id N` restarts these servers of a cluster one by one; N is -1 for the metadata',
    ),
  );
  return [...(await Promise.all(servers)), ...advice];
}

/**
 * Deletes the builds that were replaced more than a day ago, and that no process runs. The name of a MySQL or PostgreSQL stays
 * as a link to its successor: a config.json may have it, and agents of earlier versions of Kluster know only the first name.
 * @returns their paths
 */
export async function removeReplacedBuilds(engines: string): Promise<readonly string[]> {
  const removable = async (): Promise<readonly Replaced[]> => {
    const builds: Replaced[] = [];
    for (const build of await replacedBuilds(engines)) {
      if (build.pids.length > 0 || !build.isAlike) continue;
      const completed = await stat(join(build.successor, packagesFile)).catch(() => undefined);
      if (completed !== undefined && Date.now() - completed.mtimeMs > keptMs) builds.push(build);
    }
    return builds;
  };
  if ((await removable()).length === 0) return [];
  return whileFilling({ title: 'the servers', engines, neededBytes: 0 }, async ({ temporary }) => {
    const builds = await removable();
    for (const { engine, path, successor } of builds) {
      // Otherwise each update would make a chain of links longer, and the kernel follows only 40.
      for (const link of await linksTo(path, engines)) await pointTo(successor, link, temporary);
      await rename(path, join(temporary, basename(path)));
      if (keepsVersions(engine)) await pointTo(successor, path, temporary);
    }
    return builds.map(({ path }) => path);
  });
}

async function linksTo(build: string, engines: string): Promise<readonly string[]> {
  const entries = await readdir(engines, { withFileTypes: true });
  const links = entries.filter((entry) => entry.isSymbolicLink()).map(({ name }) => join(engines, name));
  const targets = await Promise.all(links.map((link) => readlink(link)));
  return links.filter((_, index) => targets[index] === basename(build));
}
