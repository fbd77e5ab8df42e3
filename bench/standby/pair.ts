import type { Client } from 'pg';
import type { JsonObject } from '../../src/base/core/json.ts';
import type { SiteName } from '../../test/support/sites/site-network.ts';
import { doneAt, type TwoSites } from '../../test/support/sites/two-sites.ts';
import { connectTo } from '../support/application.ts';
import { kluster } from '../support/kluster-program.ts';

export interface Shape extends JsonObject {
  readonly ha_mode: string;
  readonly nodes: string;
}

/** The primary cluster in the east, and its standby in the west. Both are called `shop`. */
export class BenchPair {
  readonly sites: TwoSites;
  readonly #shape: JsonObject;

  constructor(sites: TwoSites, shape: Shape) {
    this.sites = sites;
    this.#shape = { ...shape, nick_name: 'shop', shards: '2', comps: '1' };
  }

  async createCluster(site: SiteName): Promise<void> {
    await doneAt(this.sites[site], 'create_cluster', this.#shape);
  }

  async run(site: SiteName, jobType: string, paras: JsonObject = {}): Promise<void> {
    await doneAt(this.sites[site], jobType, { cluster_id: 'shop', ...paras });
  }

  /** @returns how long create_rcr took, in ms */
  async addStandby(): Promise<number> {
    await this.createCluster('west');
    const request = { job_type: 'invite_rcr', paras: { cluster_id: 'shop' } };
    const { attachment } = await this.sites.east.client.submit(request);
    const start = performance.now();
    await this.run('west', 'create_rcr', { invitation: attachment?.['invitation'] ?? null });
    return performance.now() - start;
  }

  async removeStandby(): Promise<void> {
    await this.run('west', 'delete_rcr');
    await this.run('west', 'delete_cluster');
  }

  async urlOf(site: SiteName): Promise<URL> {
    return new URL((await kluster('--home', this.sites[site].home.directory, 'url', '--application')).trim());
  }

  async withSessions<T>(work: (east: Client, west: Client) => Promise<T>): Promise<T> {
    const east = await connectTo(await this.urlOf('east'));
    const west = await connectTo(await this.urlOf('west'));
    try {
      return await work(east, west);
    } finally {
      await Promise.all([east.end(), west.end()]);
    }
  }
}
