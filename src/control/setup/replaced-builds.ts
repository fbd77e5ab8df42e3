import { readlink, realpath, rename, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { packagesFile } from '../../base/engines/installation/builds.ts';
import { findByPath } from '../../base/system/process-identity.ts';
import { latestOfEach, ownBuilds } from './builds.ts';
import { whileFilling } from './private-prefix.ts';

/** Builds that no server gets any more, because a newer one has taken their place. */

interface Replaced {
  readonly engine: string;
  readonly path: string;
  readonly successor: string;
  readonly pids: readonly number[];
}

/** In ms; a long operation of an agent may have chosen the old build, and start its next program hours later. */
const keptMs = 24 * 3_600_000;

async function replacedBuilds(engines: string): Promise<readonly Replaced[]> {
  const replaced: Replaced[] = [];
  for (const engine of ['mysql', 'postgres', 'etcd', 'pgbouncer']) {
    const builds = await ownBuilds(engines, engine);
    const latest = latestOfEach(builds);
    const linked = join(engines, await readlink(join(engines, engine)).catch(() => ''));
    const keepsVersions = ['mysql', 'postgres'].includes(engine);
    for (const { path, version } of builds) {
      const successor = keepsVersions
        ? latest.find((one) => one.version === version)
        : builds.find((one) => one.path === linked);
      if (successor === undefined || successor.path === path) continue;
      const pids = findByPath(await realpath(path)).map(({ pid }) => pid);
      replaced.push({ engine, path, successor: successor.path, pids });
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
 * Deletes the builds that were replaced more than a day ago, and that no process runs.
 * @returns their paths
 */
export async function removeReplacedBuilds(engines: string): Promise<readonly string[]> {
  const removable = async (): Promise<readonly string[]> => {
    const paths: string[] = [];
    for (const { path, successor, pids } of await replacedBuilds(engines)) {
      const completed = await stat(join(successor, packagesFile)).catch(() => undefined);
      if (pids.length === 0 && completed !== undefined && Date.now() - completed.mtimeMs > keptMs)
        paths.push(path);
    }
    return paths;
  };
  if ((await removable()).length === 0) return [];
  return whileFilling({ title: 'the servers', engines, neededBytes: 0 }, async ({ temporary }) => {
    const paths = await removable();
    for (const path of paths) await rename(path, join(temporary, basename(path)));
    return paths;
  });
}
