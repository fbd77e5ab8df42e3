import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import type { HostPort } from '../../../src/base/core/model.ts';

/**
 * A proxy in front of a server that can simulate a hang: connections are accepted and stay open, but no data
 * are sent.
 */
export class FreezingProxy {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #frozen = false;
  #losing = false;
  #greetsOnly = false;
  #awaited = '';
  #delayMs = 0;
  #late: { readonly text: RegExp; deliver?: () => Promise<void> } | undefined;
  readonly #orphans = new Set<Socket>();

  private constructor(target: HostPort) {
    this.#server = createServer((client) => {
      const behind = connect({ host: target.hostaddr, port: target.port });
      const greetsOnly = this.#greetsOnly;
      let answers = 0;
      this.#link(client, behind, (data) => this.#holdsBack(data, client, behind));
      this.#link(behind, client, (data) => {
        answers += 1;
        const isLost = this.#losing && data.includes(this.#awaited);
        if (isLost) this.#losing = false;
        if (isLost) client.destroy();
        return isLost || (greetsOnly && answers > 1);
      });
    });
  }

  static async start(target: HostPort): Promise<FreezingProxy> {
    const proxy = new FreezingProxy(target);
    proxy.#server.listen(0, '127.0.0.1');
    await once(proxy.#server, 'listening');
    return proxy;
  }

  get at(): HostPort {
    const { address, port } = this.#server.address() as AddressInfo;
    return { hostaddr: address, port };
  }

  /**
   * The next answer does not reach the client: its connection breaks after the server has executed the
   * statement.
   * @param text that the answer must contain
   */
  loseNextAnswer(text = ''): void {
    this.#awaited = text;
    this.#losing = true;
  }

  /**
   * The connection of the next such request breaks, but the server does not notice.
   * @returns lets the request arrive after all, and waits for the end of its session
   */
  holdBack(text: RegExp): () => Promise<void> {
    this.#late = { text };
    return () => this.#late?.deliver?.() ?? Promise.reject(new Error(`no request matched ${text.source}`));
  }

  /** New connections get the first message of the server, and nothing after it. */
  onlyGreet(): void {
    this.#greetsOnly = true;
  }

  /** As in a slow network. */
  delay(milliseconds: number): void {
    this.#delayMs = milliseconds;
  }

  freeze(): void {
    this.#frozen = true;
  }

  /** New connections work again; old ones are lost. */
  thaw(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#frozen = false;
  }

  async stop(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    this.#server.close();
    await once(this.#server, 'close');
  }

  #holdsBack(data: Buffer, client: Socket, behind: Socket): boolean {
    if (this.#late?.deliver !== undefined || !this.#late?.text.test(data.toString())) return false;
    const closed = new Promise((resolve) => behind.once('close', resolve));
    this.#late.deliver = async () => {
      behind.end(data);
      await closed;
    };
    this.#orphans.add(behind);
    client.destroy();
    return true;
  }

  #link(from: Socket, to: Socket, isLost: (data: Buffer) => boolean = () => false): void {
    this.#sockets.add(from);
    from.on('data', (data: Buffer) => {
      if (this.#frozen || isLost(data)) return;
      if (this.#delayMs === 0) to.write(data);
      else setTimeout(() => to.write(data), this.#delayMs);
    });
    from.on('error', () => undefined);
    from.on('close', () => {
      this.#sockets.delete(from);
      if (!this.#frozen && !this.#orphans.has(to)) to.destroy();
    });
  }
}
