import { Socket } from 'node:net';
import { Client, type ClientConfig } from 'pg';
import { within } from '../../core/timing.ts';
import { healthExpression, healthSessionName } from './health.ts';

/** In ms; a node that needs longer counts as hung. */
const answerMs = 1000;
/** In ms; requests within this time get the same answer, which limits the load of the node. */
const freshMs = 100;
/** In ms; only a new session shows that the server still accepts connections. */
const renewalMs = 5000;
/** In ms; after this time without a request, the session is closed. */
const unusedMs = 15_000;

const statement = {
  name: 'serves',
  text: `SELECT ${healthExpression} = 'serving'
            AND (SELECT count(*) FROM pg_stat_get_activity(NULL) WHERE backend_type = 'client backend')
                < current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int AS serves`,
};

interface Link {
  readonly client: Client;
  readonly socket: Socket;
  readonly openedAt: number;
}

/** Asks a compute node whether it would serve an application. Keeps its session between requests, because each new one is a process. */
export class HealthProbe {
  readonly #server: ClientConfig;
  #link: Link | undefined;
  #answer: Promise<boolean> | undefined;
  #closing: NodeJS.Timeout | undefined;

  constructor(server: ClientConfig) {
    this.#server = server;
  }

  serves(): Promise<boolean> {
    this.#answer ??= this.#askInTime();
    return this.#answer;
  }

  async #askInTime(): Promise<boolean> {
    clearTimeout(this.#closing);
    const former = this.#link;
    const isUsable =
      former !== undefined && !former.socket.destroyed && performance.now() - former.openedAt < renewalMs;
    const link = isUsable ? former : this.#newLink();
    this.#link = link;
    // Whatever keeps the agent out would keep an application out too.
    const answer = await within(
      answerMs,
      ask(link.client, !isUsable).catch(() => 'failed' as const),
    );
    if (typeof answer !== 'boolean') link.socket.destroy();
    // Only now, because a drain looks for such a session.
    if (!isUsable) close(former);
    this.#closing = setTimeout(() => close(link), unusedMs).unref();
    setTimeout(() => {
      this.#answer = undefined;
    }, freshMs).unref();
    return answer === true;
  }

  #newLink(): Link {
    const socket = new Socket().unref();
    const client = new Client({ ...this.#server, application_name: healthSessionName, stream: () => socket });
    client.on('error', () => socket.destroy());
    return { client, socket, openedAt: performance.now() };
  }
}

async function ask(client: Client, isNew: boolean): Promise<boolean> {
  if (isNew) await client.connect();
  const { rows } = await client.query<{ serves: boolean }>(statement);
  return rows[0]?.serves === true;
}

function close(link: Link | undefined): void {
  if (link === undefined || link.socket.destroyed) return;
  void link.client.end();
  setImmediate(() => link.socket.destroy());
}
