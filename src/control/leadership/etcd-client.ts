import { Agent, request } from 'node:http';
import { text } from 'node:stream/consumers';
import Type from 'typebox';
import Value from 'typebox/value';
import { withDeadline } from '../../base/core/abort.ts';
import { errorText, KlusterError } from '../../base/core/errors/kluster-error.ts';

/**
 * During an election of etcd, requests hang until there is a leader. The holder of a lease cannot wait for
 * this.
 */
const quickMs = 400;
const membershipMs = 5000;
/** In ms; long enough for a new election, after the member that was etcd's leader has been removed. */
const listMs = 2000;
/** etcd ends all waiting reads with this error when it gets another leader (`ErrLeaderChanged`). */
const leaderChanged = 'etcdserver: leader changed';
/** Requests that change nothing, so they can be sent again. */
const reads: ReadonlySet<string> = new Set(['kv/range', 'cluster/member/list']);

/** Revisions and ids have 64 bits, so they stay text. */
export interface Entry {
  readonly value: string;
  /** Revision of its last change. */
  readonly revision: string;
  /** The lease with which the entry expires. */
  readonly lease: string | undefined;
}

/** An entry that must not have changed; undefined: there must be no entry. */
export interface Condition {
  readonly key: string;
  readonly entry: Entry | undefined;
}

export interface Change {
  readonly key: string;
  /** `null` removes the entry. */
  readonly value: string | null;
  readonly lease?: string;
}

export interface EtcdMemberView {
  readonly id: string;
  /** Empty until the first start of the member. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
}

const number = Type.String({ pattern: '^-?[0-9]+$' });
const rangeReply = Type.Object({
  kvs: Type.Optional(
    Type.Array(
      Type.Object({
        key: Type.String(),
        value: Type.Optional(Type.String()),
        mod_revision: number,
        lease: Type.Optional(number),
      }),
    ),
  ),
});
const changeReply = Type.Object({ succeeded: Type.Optional(Type.Boolean()) });
const leaseReply = Type.Object({ ID: number, TTL: number });
const renewalReply = Type.Object({ result: Type.Object({ TTL: Type.Optional(number) }) });
const statusReply = Type.Object({
  header: Type.Object({ member_id: number }),
  leader: Type.Optional(number),
});
const membersReply = Type.Object({
  members: Type.Array(
    Type.Object({
      ID: number,
      name: Type.Optional(Type.String()),
      peerURLs: Type.Optional(Type.Array(Type.String())),
      clientURLs: Type.Optional(Type.Array(Type.String())),
      isLearner: Type.Optional(Type.Boolean()),
    }),
  ),
});
const failureReply = Type.Object({ message: Type.String() });
const anyReply = Type.Object({});

interface Reply {
  readonly status: number;
  readonly body: string;
}

const prefix = 'kluster/';
const encoded = (plain: string): string => Buffer.from(plain).toString('base64');
const decoded = (base64: string): string => Buffer.from(base64, 'base64').toString('utf8');

/** An error reply of etcd with its message. All other errors are `managers_unavailable`. */
export class EtcdRefusal extends Error {
  override readonly name = 'EtcdRefusal';
}

/** Returns undefined if etcd does not answer now, because it may answer later. */
export async function unlessUnreachable<T>(answer: Promise<T>): Promise<T | undefined> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof EtcdRefusal || error instanceof KlusterError) return undefined;
    throw error;
  }
}

/**
 * The etcd member of this manager, over its JSON gateway (etcd.io, "gRPC gateway"). It uses a Unix socket
 * that only its owner can open. Every call has a deadline.
 */
export class EtcdClient {
  readonly #socket: () => string;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 8 });

  constructor(socket: () => string) {
    this.#socket = socket;
  }

  close(): void {
    this.#agent.destroy();
  }

  /**
   * Reads all entries. `local`: reads the data of this member, which may be slightly old, but are available
   * without a majority.
   * @throws KlusterError managers_unavailable
   */
  async entries({ local }: { readonly local: boolean }): Promise<ReadonlyMap<string, Entry>> {
    const body = { key: encoded(prefix), range_end: encoded('kluster0'), serializable: local };
    const { kvs = [] } = await this.#call('kv/range', body, rangeReply);
    return new Map(
      kvs.map(({ key, value = '', mod_revision: revision, lease = '0' }) => [
        decoded(key).slice(prefix.length),
        { value: decoded(value), revision, lease: lease === '0' ? undefined : lease },
      ]),
    );
  }

  /** Makes all changes together. Returns false and changes nothing if a condition is not met. */
  async change(
    conditions: readonly Condition[],
    changes: readonly Change[],
    deadlineMs?: number,
  ): Promise<boolean> {
    const body = {
      compare: conditions.map(({ key, entry }) => ({
        key: encoded(prefix + key),
        target: 'MOD',
        result: 'EQUAL',
        mod_revision: entry?.revision ?? '0',
      })),
      success: changes.map(({ key, value, lease = '0' }) =>
        value === null
          ? { request_delete_range: { key: encoded(prefix + key) } }
          : { request_put: { key: encoded(prefix + key), value: encoded(value), lease } },
      ),
    };
    return (await this.#call('kv/txn', body, changeReply, deadlineMs)).succeeded === true;
  }

  async grantLease(seconds: number): Promise<{ readonly id: string; readonly milliseconds: number }> {
    const { ID: id, TTL } = await this.#call('lease/grant', { TTL: String(seconds) }, leaseReply);
    return { id, milliseconds: Number(TTL) * 1000 };
  }

  /** The remaining time of the lease in ms; 0 if it has ended. */
  async renewLease(id: string): Promise<number> {
    const { result } = await this.#call('lease/keepalive', { ID: id }, renewalReply);
    return Number(result.TTL ?? 0) * 1000;
  }

  /** Entries with this lease are deleted. */
  async revokeLease(id: string): Promise<void> {
    await this.#call('lease/revoke', { ID: id }, anyReply);
  }

  async members(): Promise<readonly EtcdMemberView[]> {
    const { members } = await this.#call('cluster/member/list', { linearizable: true }, membersReply, listMs);
    return members.map((member) => ({
      id: member.ID,
      name: member.name ?? '',
      peerUrls: member.peerURLs ?? [],
      clientUrls: member.clientURLs ?? [],
      isLearner: member.isLearner ?? false,
    }));
  }

  async addLearner(peerUrl: string): Promise<void> {
    await this.#call('cluster/member/add', { peerURLs: [peerUrl], isLearner: true }, anyReply, membershipMs);
  }

  async promote(id: string): Promise<void> {
    await this.#call('cluster/member/promote', { ID: id }, anyReply, membershipMs);
  }

  async removeMember(id: string): Promise<void> {
    await this.#call('cluster/member/remove', { ID: id }, anyReply, membershipMs);
  }

  /** Whether this member is etcd's own leader. */
  async leadsEtcd(): Promise<boolean> {
    const { header, leader } = await this.#call('maintenance/status', {}, statusReply);
    return header.member_id === leader;
  }

  /** Must be called on the member that is etcd's own leader. */
  async moveEtcdLeader(id: string): Promise<void> {
    await this.#call('maintenance/transfer-leadership', { targetID: id }, anyReply, membershipMs);
  }

  async #call<Schema extends Type.TSchema>(
    path: string,
    body: object,
    schema: Schema,
    deadlineMs = quickMs,
  ): Promise<Type.Static<Schema>> {
    let reply: Reply;
    let parsed: unknown;
    try {
      reply = await withDeadline(deadlineMs, undefined, (signal) => this.#ask(path, body, signal));
      parsed = JSON.parse(reply.body);
    } catch (error) {
      throw new KlusterError('managers_unavailable', `etcd does not answer ${path}: ${errorText(error)}`, {
        cause: error,
      });
    }
    if (reply.status === 200 && Value.Check(schema, parsed)) return parsed;
    const said = Value.Check(failureReply, parsed) ? parsed.message : reply.body.slice(0, 200);
    if (reply.status >= 500 && reply.status !== 500) {
      throw new KlusterError('managers_unavailable', `etcd cannot do ${path} now: ${said}`);
    }
    throw new EtcdRefusal(said);
  }

  /** Repeats a read that an election of etcd has interrupted. The signal ends the repetitions. */
  async #ask(path: string, body: object, signal: AbortSignal): Promise<Reply> {
    for (;;) {
      const reply = await this.#post(path, body, signal);
      const isInterrupted = reply.status !== 200 && reply.body.includes(leaderChanged);
      if (!isInterrupted || !reads.has(path)) return reply;
    }
  }

  #post(path: string, body: object, signal: AbortSignal): Promise<Reply> {
    const content = JSON.stringify(body);
    return new Promise((resolve, reject) => {
      const call = request(
        {
          socketPath: this.#socket(),
          agent: this.#agent,
          method: 'POST',
          path: `/v3/${path}`,
          headers: { 'content-type': 'application/json', 'content-length': Buffer.byteLength(content) },
          signal,
        },
        (response) => {
          text(response).then((received) => {
            resolve({ status: response.statusCode ?? 0, body: received });
          }, reject);
        },
      );
      call.once('error', reject);
      call.end(content);
    });
  }
}
