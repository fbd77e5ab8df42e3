import { chmod, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { JobJson } from '../../../src/base/core/api/rest-types.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { expectHealthy } from '../healthy.ts';
import { ProcessInstallation } from '../installation-process.ts';
import { SiteNetwork, siteNames, type SiteLayout, type SiteName } from './site-network.ts';

/** Runs a job, and throws its error if it fails. */
export async function doneAt(
  site: ProcessInstallation,
  jobType: string,
  paras: JsonObject,
): Promise<JobJson> {
  const job = await site.ended(await site.submit(jobType, paras), 300_000);
  if (job.status !== 'done') throw new Error(`${jobType} ended ${job.status}: ${job.error?.message ?? ''}`);
  return job;
}

/** Two installations that share nothing but a link. Each has its own manager, metadata, secrets and CA. */
export class TwoSites {
  readonly link: SiteNetwork;
  readonly east: ProcessInstallation;
  readonly west: ProcessInstallation;

  private constructor(link: SiteNetwork, east: ProcessInstallation, west: ProcessInstallation) {
    this.link = link;
    this.east = east;
    this.west = west;
  }

  /** `directory`: e.g. a `scratchDirectory()`. */
  static async start(directory: string, layout: SiteLayout): Promise<TwoSites> {
    const link = await SiteNetwork.make(layout);
    const starts = await Promise.allSettled(
      siteNames.map(async (site) => {
        const home = join(directory, site);
        await mkdir(home);
        await chmod(home, 0o755);
        return ProcessInstallation.start(home, {
          network: link.networkOf(site),
          machines: layout.machines,
          enter: () => link.enter(site),
          enterManager: link.enter(site),
        });
      }),
    );
    const started = starts.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
    const [east, west] = started;
    if (east !== undefined && west !== undefined) return new TwoSites(link, east, west);
    for (const site of started) await site.end();
    await link.close();
    throw new Error('a site did not start', {
      cause: starts.find((one) => one.status === 'rejected')?.reason,
    });
  }

  /** The site falls silent, and all its processes die. Its files stay. */
  async lose(site: SiteName): Promise<void> {
    await this.link.cut();
    await this[site].end();
  }

  /** Starts a lost site again. With `cut off` it cannot reach the other one until `link.repair()`. */
  async revive(site: SiteName, link: 'connected' | 'cut off' = 'connected'): Promise<void> {
    if (link === 'connected') await this.link.repair();
    await this[site].startProcesses();
  }

  /** Fails if the doctor of a running site finds differences. */
  async close(): Promise<void> {
    try {
      await this.link.repair();
      await Promise.all(
        siteNames.filter((site) => this[site].managerRuns).map((site) => expectHealthy(this[site].client)),
      );
    } finally {
      await this.end();
    }
  }

  /** Like `close`, but without the doctor. */
  async end(): Promise<void> {
    for (const site of siteNames) await this[site].end();
    await this.link.close();
  }
}
