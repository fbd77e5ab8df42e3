import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { packageRoot } from '../../../src/base/system/package-root.ts';
import { Namespace } from '../machines/namespace.ts';

const run = promisify(execFile);

export const siteNames = ['east', 'west'] as const;
export type SiteName = (typeof siteNames)[number];

export interface SiteLayout {
  /** E.g. `10.78`. The sites get `10.78.1.*` and `10.78.2.*`: the manager .1, the machines .11, .12, … */
  readonly network: string;
  /** Of each site. */
  readonly machines: number;
  /** Between the sites, there and back. Default: none. */
  readonly roundTripMs?: number;
  /** Lists for `taskset`. Default: the cores of this process. */
  readonly cores?: Partial<Record<SiteName, string>>;
}

const otherSite = (site: SiteName): SiteName => (site === 'east' ? 'west' : 'east');

/**
 * Two sites, each in a network namespace, and a router between them in a third one. The link between the sites can
 * be slow, or lose all packets. This process always reaches both sites, without a delay. Needs root.
 */
export class SiteNetwork {
  readonly #layout: SiteLayout;
  readonly #router: Namespace;
  readonly #sites = new Map<SiteName, Namespace>();
  readonly #silenced = new Set<SiteName>();
  #delayLine: ChildProcess | null = null;

  private constructor(layout: SiteLayout, router: Namespace) {
    this.#layout = layout;
    this.#router = router;
  }

  static async make(layout: SiteLayout): Promise<SiteNetwork> {
    const made = new SiteNetwork(layout, await Namespace.make());
    try {
      await made.#uplink();
      for (const site of siteNames) await made.#attach(site);
      if (layout.roundTripMs !== undefined) await made.#delay(layout.roundTripMs);
      return made;
    } catch (error) {
      await made.close();
      throw error;
    }
  }

  /** The first three numbers of the site's addresses. */
  networkOf(site: SiteName): string {
    return `${this.#layout.network}.${String(siteNames.indexOf(site) + 1)}`;
  }

  /** The start of a command that runs at the site. */
  enter(site: SiteName): readonly string[] {
    const namespace = this.#sites.get(site);
    if (namespace === undefined) throw new Error(`the network has no site ${site}`);
    const cores = this.#layout.cores?.[site];
    return cores === undefined ? namespace.enter : ['taskset', '--cpu-list', cores, ...namespace.enter];
  }

  /** Drops the packets that these sites send to the other one. Connections stay open on both sides. */
  async cut(senders: readonly SiteName[] = siteNames): Promise<void> {
    for (const site of senders.filter((one) => !this.#silenced.has(one))) {
      await this.#router.ip('rule', 'add', ...this.#loss(site));
      this.#silenced.add(site);
    }
  }

  async repair(): Promise<void> {
    for (const site of this.#silenced) await this.#router.ip('rule', 'delete', ...this.#loss(site));
    this.#silenced.clear();
  }

  /** Limits the speed at which the site sends, in megabits per second. */
  async throttle(site: SiteName, megabits: number): Promise<void> {
    await this.#sites.get(site)?.throttle('eth0', megabits);
  }

  async close(): Promise<void> {
    const line = this.#delayLine;
    if (line?.exitCode === null && line.signalCode === null) {
      line.stdin?.end();
      await once(line, 'exit');
    }
    for (const site of this.#sites.values()) await site.close();
    await this.#router.close();
  }

  #leaving(site: SiteName): readonly string[] {
    return ['iif', site, 'to', `${this.networkOf(otherSite(site))}.0/24`];
  }

  #loss(site: SiteName): readonly string[] {
    return [...this.#leaving(site), 'priority', '10', 'blackhole'];
  }

  async #uplink(): Promise<void> {
    const { network } = this.#layout;
    const [name, own, gateway] = [`ks${this.#router.pid}`, `${network}.0.1`, `${network}.0.254`];
    await run('ip', ['link', 'add', name, 'type', 'veth', 'peer', 'name', 'own', 'netns', this.#router.pid]);
    await run('ip', ['address', 'add', `${own}/24`, 'dev', name]);
    await run('ip', ['link', 'set', name, 'up']);
    await this.#router.set('net.ipv4.ip_forward', '1');
    // A delayed packet arrives on another device than the one that leads to its sender.
    for (const devices of ['all', 'default'])
      await this.#router.set(`net.ipv4.conf.${devices}.rp_filter`, '0');
    await this.#port('own', gateway);
    await run('ip', ['route', 'add', `${network}.0.0/22`, 'via', gateway]);
  }

  async #attach(site: SiteName): Promise<void> {
    const inside = await Namespace.make();
    this.#sites.set(site, inside);
    const prefix = this.networkOf(site);
    await this.#router.ip('link', 'add', site, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', inside.pid);
    await this.#port(site, `${prefix}.254`);
    const machines = Array.from({ length: this.#layout.machines }, (_, index) => index + 11);
    await inside.ip('address', 'add', `${prefix}.1/24`, 'dev', 'eth0');
    // As secondary addresses of the network they would be called from the first one, which the members of a group refuse.
    for (const host of machines)
      await inside.ip('address', 'add', `${prefix}.${String(host)}/32`, 'dev', 'eth0');
    for (const device of ['lo', 'eth0']) await inside.ip('link', 'set', device, 'up');
    await inside.ip('route', 'add', `${this.#layout.network}.0.0/22`, 'via', `${prefix}.254`);
  }

  async #port(name: string, address: string): Promise<void> {
    await this.#router.ip('address', 'add', `${address}/24`, 'dev', name);
    await this.#router.ip('link', 'set', name, 'up');
  }

  async #delay(roundTripMs: number): Promise<void> {
    const program = join(packageRoot(), 'test', 'support', 'sites', 'delay-line.py');
    const [file, ...words] = [...this.#router.enter, 'python3', program, 'far', String(roundTripMs / 2)];
    const line = spawn(file, words, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#delayLine = line;
    await Promise.race([once(line.stdout, 'data'), once(line, 'exit')]);
    await this.#router.ip('link', 'set', 'far', 'txqueuelen', '10000', 'up');
    await this.#router.ip('route', 'add', 'default', 'dev', 'far', 'table', '20');
    for (const site of siteNames)
      await this.#router.ip('rule', 'add', ...this.#leaving(site), 'priority', '20', 'table', '20');
  }
}
