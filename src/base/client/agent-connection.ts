import type { IncomingMessage } from 'node:http';
import { managerTlsKey, passTlsKey, type TlsKey } from '../core/trust/agent-tls.ts';
import { isLoopback } from '../core/url-host.ts';
import { machineKey, orderKey } from '../core/trust/machine-keys.ts';
import { colonAddress, type HostPort } from '../core/model.ts';
import {
  clockOf,
  nonceHeader,
  signRequest,
  type SignatureKey,
  type Signing,
} from '../core/trust/request-signature.ts';
import { passHeader, type TablePass } from '../core/trust/table-pass.ts';
import {
  NoTlsError,
  senderInClear,
  senderWithTls,
  type OutgoingRequest,
  type Send,
} from './agent-requests.ts';

export interface AgentClientOptions extends HostPort {
  /**
   * The secret from which the keys of all machines follow. Only managers have it, and can replace it at any time. Or a
   * permission that a manager has given to an agent.
   */
  readonly secret: string | (() => string) | TablePass;
  /** The current epoch of the caller, read for every request. */
  epoch(): number;
  /** Default: except for loopback addresses, which no other machine can listen to. */
  readonly usesTls?: boolean;
}

export type AgentRequest = Omit<OutgoingRequest, 'headers'>;

interface Identity {
  /** From which all other keys follow. */
  readonly secret: string;
  readonly keys: readonly SignatureKey[];
  /** Known to this client and the agent only. */
  readonly shared: string;
  readonly tls: TlsKey;
  readonly headers: Readonly<Record<string, string>>;
  /** With these keys the agent proves its answers. */
  readonly proofs: readonly string[];
  /** A request that this client may send and that changes nothing. */
  readonly harmless: string;
}

function identityOf(secret: string | TablePass, hostaddr: string): Identity {
  if (typeof secret !== 'string') {
    const { key, until, instanceId } = secret;
    return {
      secret: key,
      keys: [key],
      shared: key,
      tls: passTlsKey(secret),
      headers: { [passHeader]: String(until) },
      proofs: [key],
      harmless: `/v1/instances/${encodeURIComponent(instanceId)}/table-file?`,
    };
  }
  const shared = machineKey(secret, hostaddr);
  return {
    secret,
    // Agents of the last version that had the installation's secret verify the second signature.
    keys: [orderKey(secret), secret],
    shared,
    tls: managerTlsKey(shared),
    headers: {},
    proofs: [shared, secret],
    harmless: '/v1/about',
  };
}

/** In ms; how long an agent that has proved that it lacks TLS is not asked again. */
const proofMs = 600_000;

/**
 * Signed requests to one agent, through TLS.
 *
 * Agents of earlier versions lack TLS. They are reached in clear text, but only after they have proved that they are
 * such an agent. Otherwise everybody on the network could do without TLS by answering in place of the agent.
 */
export class AgentConnection {
  readonly address: string;
  readonly #options: AgentClientOptions;
  readonly #inClear: Send;
  #identity: Identity;
  /** Undefined if this client does without it. */
  #withTls: Send | undefined;
  /** By the clock of `performance.now`. */
  #lacksTlsUntil = 0;
  /** Streams of an agent that lacked TLS. */
  readonly #clearStreams = new Set<IncomingMessage>();
  /**
   * Difference between the clocks of the agent and this process in ms, if the agent has refused a request
   * because of it.
   */
  #aheadMs = 0;

  constructor(options: AgentClientOptions) {
    this.#options = options;
    this.address = colonAddress(options);
    this.#inClear = senderInClear(options);
    this.#identity = this.#identified();
    this.#withTls = this.#sender();
  }

  #identified(): Identity {
    const { secret, hostaddr } = this.#options;
    return identityOf(typeof secret === 'function' ? secret() : secret, hostaddr);
  }

  #sender(): Send | undefined {
    const { usesTls = !isLoopback(this.#options.hostaddr) } = this.#options;
    return usesTls ? senderWithTls(this.#options, this.#identity.tls) : undefined;
  }

  /** Uses the present secret. */
  #refresh(): void {
    const { secret } = this.#options;
    if (typeof secret !== 'function' || secret() === this.#identity.secret) return;
    this.#identity = this.#identified();
    this.#withTls = this.#sender();
  }

  /** Known to this client and the agent only. */
  get shared(): string {
    this.#refresh();
    return this.#identity.shared;
  }

  /** The time of the agent's clock, if known. */
  now(): number {
    return Date.now() + this.#aheadMs;
  }

  /** Resolves with the head of the answer. */
  async open(request: AgentRequest): Promise<IncomingMessage> {
    this.#refresh();
    if (this.#withTls === undefined) return this.#ask(request, this.#inClear);
    if (performance.now() < this.#lacksTlsUntil) {
      const answer = await this.#askInClear(request);
      if (answer !== null) return answer;
    }
    try {
      const answer = await this.#ask(request, this.#withTls);
      for (const stream of this.#clearStreams) stream.destroy();
      return answer;
    } catch (error) {
      if (!(error instanceof NoTlsError) || !(await this.#provesToLackTls(request.signal))) throw error;
      return (await this.#askInClear(request)) ?? Promise.reject(error);
    }
  }

  /** @returns null if the agent refuses, because it knows TLS by now */
  async #askInClear(request: AgentRequest): Promise<IncomingMessage | null> {
    const answer = await this.#ask(request, this.#inClear).catch((error: unknown) => {
      this.#lacksTlsUntil = 0;
      throw error;
    });
    if (answer.statusCode === 401) {
      this.#lacksTlsUntil = 0;
      answer.resume();
      return null;
    }
    if (request.isStream) {
      this.#clearStreams.add(answer);
      answer.once('close', () => this.#clearStreams.delete(answer));
    }
    return answer;
  }

  /**
   * Sends a request with a wrong time. The refusal of an agent without TLS proves that it has the right key and that
   * it has got this very request. Agents that know TLS give no such proof in clear text.
   */
  async #provesToLackTls(signal: AbortSignal): Promise<boolean> {
    const request = { method: 'GET', path: this.#identity.harmless, body: '', signal, isStream: false };
    const headers = this.#sign(request, { now: 0, lacksTls: true });
    // The error of the attempt with TLS says more.
    const answer = await this.#inClear({ ...request, headers }).catch(() => undefined);
    answer?.resume();
    if (answer === undefined || !this.#takesTime(headers, answer)) return false;
    this.#lacksTlsUntil = performance.now() + proofMs;
    return true;
  }

  /** Repeats the request once with the agent's clock, if the agent has refused only its time. */
  async #ask(request: AgentRequest, send: Send): Promise<IncomingMessage> {
    const lacksTls = this.#withTls !== undefined && send === this.#inClear;
    const headers = this.#sign(request, { now: this.now(), lacksTls });
    const answer = await send({ ...request, headers });
    if (!this.#takesTime(headers, answer)) return answer;
    answer.resume();
    return send({ ...request, headers: this.#sign(request, { now: this.now(), lacksTls }) });
  }

  #sign({ method, path, body }: AgentRequest, signing: Signing): Record<string, string> {
    const request = { method, path, target: this.address, body };
    const { keys, headers } = this.#identity;
    return { ...headers, ...signRequest(keys, request, this.#options.epoch(), signing) };
  }

  /**
   * Whether the agent has refused a request only because of its time. Later requests then use the agent's
   * clock.
   */
  #takesTime(signature: Readonly<Record<string, string>>, answer: IncomingMessage): boolean {
    if (answer.statusCode !== 401) return false;
    const nonce = signature[nonceHeader] ?? '';
    const [clock] = this.#identity.proofs.flatMap((key) => clockOf(key, nonce, answer.headers) ?? []);
    if (clock === undefined) return false;
    this.#aheadMs = clock - Date.now();
    return true;
  }
}
