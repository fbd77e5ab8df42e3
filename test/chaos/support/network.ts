import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { Namespace } from '../../support/machines/namespace.ts';

const run = promisify(execFile);

/** Lost packets: those to a machine, those from it, or both. */
export type Direction = 'to' | 'from' | 'both';

/**
 * A network of machines. Each has its own namespace, connected by a router in another one. The router can
 * drop packets in either direction without an error, like a broken switch. This process has the address `.1`.
 * Everything disappears together with the namespaces.
 */
export class ChaosNetwork {
  readonly network: string;
  readonly #router: Namespace;
  readonly #machines = new Map<string, Namespace>();
  readonly #rules: string[][] = [];

  private constructor(network: string, router: Namespace) {
    this.network = network;
    this.#router = router;
  }

  /**
   * `network`: e.g. `10.77.0`; machines have .11, .12, …
   * @throws Error when this user cannot create namespaces
   */
  static async make(network: string, machines: number): Promise<ChaosNetwork> {
    const router = await Namespace.make();
    const made = new ChaosNetwork(network, router);
    try {
      await made.#uplink();
      for (let index = 0; index < machines; index += 1)
        await made.#attach(`${network}.${String(index + 11)}`);
      return made;
    } catch (error) {
      await made.close();
      throw error;
    }
  }

  enter(hostaddr: string): readonly string[] {
    const machine = this.#machines.get(hostaddr);
    if (machine === undefined) throw new Error(`the network has no machine ${hostaddr}`);
    return machine.enter;
  }

  /** Limits the speed at which the machine sends, in megabits per second. */
  async throttle(hostaddr: string, megabits: number): Promise<void> {
    await this.#machines.get(hostaddr)?.throttle('eth0', megabits);
  }

  /** Drops packets from now on; connections stay open on both sides. */
  async cut(hostaddr: string, direction: Direction): Promise<void> {
    const ways = direction === 'both' ? (['to', 'from'] as const) : [direction];
    for (const way of ways) await this.#lose(way, hostaddr);
  }

  /** Separates two machines; all others can reach both. */
  async separate(left: string, right: string): Promise<void> {
    await this.#lose('from', left, 'to', right);
    await this.#lose('from', right, 'to', left);
  }

  /** Ends the loss of packets in this direction. */
  async repair(hostaddr: string, direction: Exclude<Direction, 'both'>): Promise<void> {
    const index = this.#rules.findIndex(([way, host]) => way === direction && host === hostaddr);
    for (const rule of index === -1 ? [] : this.#rules.splice(index, 1))
      await this.#router.ip('rule', 'delete', ...rule);
  }

  async #lose(...selector: readonly string[]): Promise<void> {
    const rule = [...selector, 'blackhole'];
    await this.#router.ip('rule', 'add', ...rule);
    this.#rules.push(rule);
  }

  /** Ends all loss of packets. */
  async heal(): Promise<void> {
    for (const rule of this.#rules.splice(0)) await this.#router.ip('rule', 'delete', ...rule);
  }

  async close(): Promise<void> {
    for (const machine of this.#machines.values()) await machine.close();
    await this.#router.close();
  }

  async #uplink(): Promise<void> {
    const name = `kc${String(process.pid)}`;
    await run('ip', [
      'link',
      'add',
      name,
      'type',
      'veth',
      'peer',
      'name',
      'uplink',
      'netns',
      this.#router.pid,
    ]);
    await run('ip', ['address', 'add', `${this.network}.1/32`, 'dev', name]);
    await run('ip', ['link', 'set', name, 'up']);
    await run('ip', ['route', 'add', `${this.network}.0/24`, 'dev', name, 'src', `${this.network}.1`]);
    await this.#router.ip('link', 'set', 'lo', 'up');
    await this.#router.set('net.ipv4.ip_forward', '1');
    await this.#port('uplink', `${this.network}.1`);
  }

  async #attach(hostaddr: string): Promise<void> {
    const machine = await Namespace.make();
    this.#machines.set(hostaddr, machine);
    const port = `m${hostaddr.split('.').at(-1) ?? ''}`;
    const link = ['link', 'add', port, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', machine.pid];
    await this.#router.ip(...link);
    await this.#port(port, hostaddr);
    await machine.ip('link', 'set', 'lo', 'up');
    await machine.ip('address', 'add', `${hostaddr}/32`, 'dev', 'eth0');
    await machine.ip('link', 'set', 'eth0', 'up');
    await machine.ip('route', 'add', 'default', 'dev', 'eth0', 'src', hostaddr);
  }

  /** Creates a port of the router for one address. */
  async #port(name: string, hostaddr: string): Promise<void> {
    await this.#router.ip('link', 'set', name, 'up');
    await this.#router.set(`net.ipv4.conf.${name}.proxy_arp`, '1');
    await this.#router.ip('route', 'add', `${hostaddr}/32`, 'dev', name);
  }
}
