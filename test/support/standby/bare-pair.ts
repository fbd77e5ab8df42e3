import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import { executedGtids } from '../../../src/base/engines/mysql/replication/gtid.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import type { SqlAddress, SqlRow } from '../../../src/base/engines/sql.ts';
import { Follower } from '../../../src/features/standby/agent/follow/follower.ts';
import { openArchive } from '../../../src/features/standby/core/follow/archive-calls.ts';
import {
  readPrimaries,
  type FollowerFacts,
  type Orders,
} from '../../../src/features/standby/core/follow/protocol.ts';
import {
  positionAfter,
  type MetadataPosition,
  type MetadataTransaction,
} from '../../../src/features/standby/core/metadata-log.ts';
import { peerThrough } from '../../../src/base/core/pairs/peer.ts';
import { storeStart } from '../../../src/features/standby/engines/mysql/position.ts';
import { startMetadataServer, type MetadataServer } from '../metadata-server.ts';
import { scratchDirectory } from '../scratch.ts';

const { signal: never } = new AbortController();
export const follow: Orders = { goal: 'follow', delayMs: 0 };
export const nowUs = (): number => Math.round((performance.timeOrigin + performance.now()) * 1000);

/** In one session. @returns the rows of the last statement */
export const run = (address: SqlAddress, ...statements: readonly string[]): Promise<readonly SqlRow[]> =>
  withMysql({ ...address, statementTimeoutMs: 120_000 }, never, async (session) => {
    let rows: readonly SqlRow[] = [];
    for (const statement of statements) rows = await session.query(statement);
    return rows;
  });

export interface RunningFollower {
  readonly facts: () => FollowerFacts;
  readonly order: (orders: Orders) => Promise<FollowerFacts>;
  /** Waits until it has reached the goal. */
  readonly reach: (orders: Orders) => Promise<FollowerFacts>;
  /** Cuts its connections, as the death of its process would. */
  readonly kill: () => Promise<void>;
}

/** Two shards of a primary cluster and two of its standby, as bare MySQL servers. The test plays the primary's manager. */
export class BarePair {
  readonly #servers: readonly MetadataServer[];
  readonly sources: readonly [SqlAddress, SqlAddress];
  readonly targets: readonly [SqlAddress, SqlAddress];
  /** What the manager says. */
  primaries = new Map<number, SqlAddress | null>();
  isReachable = true;
  #log: MetadataTransaction[] = [];
  #position: MetadataPosition = positionAfter(null);
  #start = '';
  #directory = '';
  #turn = 0;

  private constructor(servers: readonly MetadataServer[]) {
    const at = (index: number): SqlAddress => {
      const { hostaddr, port, user, password } = servers[index]?.options('') ?? expect.fail();
      return { hostaddr, port, user, password, connectTimeoutMs: 20_000 };
    };
    this.#servers = servers;
    this.sources = [at(0), at(1)];
    this.targets = [at(2), at(3)];
  }

  static async start(): Promise<BarePair> {
    const pair = new BarePair(
      await Promise.all([0, 1, 2, 3].map(() => startMetadataServer({ hasLogs: true }))),
    );
    await run(
      pair.targets[0],
      'CREATE DATABASE meta',
      `CREATE TABLE meta.commit_log (id serial, comp_node_id int unsigned, txn_id bigint unsigned, next_txn_cmd char(6),
         written_shards json, UNIQUE (comp_node_id, txn_id))`,
      'CREATE TABLE meta.applied (id serial, entry int)',
    );
    return pair;
  }

  /** For each test: all servers have the database `app` with the empty table `t`, and the standby begins there. */
  async begin({ isConsistent = true } = {}): Promise<void> {
    this.#directory = await scratchDirectory();
    this.#start = randomUUID();
    this.#log = [];
    this.#position = { gtids: '', entry: 0, token: null, shards: [1, 2], inUse: [1, 2] };
    this.primaries = new Map(this.sources.map((address, index) => [index + 1, address]));
    this.isReachable = true;
    const table = 'CREATE TABLE app.t (id int PRIMARY KEY, n bigint NOT NULL DEFAULT 0, body longblob)';
    for (const server of [...this.sources, ...this.targets])
      await run(server, 'DROP DATABASE IF EXISTS app', 'CREATE DATABASE app', table);
    await run(this.targets[0], 'DELETE FROM meta.applied');
    for (const index of [0, 1] as const) {
      const gtids = await withMysql(this.sources[index], never, executedGtids);
      const first = { start: this.#start, gtids, isConsistent, metadata: this.#position };
      await withMysql(this.targets[index], never, (session) => storeStart(session, first));
    }
  }

  /** Appends to the metadata log. */
  define({
    commits = [],
    ...shards
  }: { commits?: string[]; shards?: number[]; inUse?: number[] } = {}): void {
    const position = { ...this.#position, ...shards, entry: this.#log.length + 1 };
    this.#log.push({ committedAt: nowUs(), commits, endsRound: true, changes: [], position });
    this.#position = position;
  }

  /** The numbers of the metadata transactions that the standby has got. */
  async definitions(): Promise<readonly unknown[]> {
    return (await run(this.targets[0], 'SELECT entry FROM meta.applied ORDER BY id')).map(
      ({ entry }) => entry,
    );
  }

  /** @param machine followers on the same one share the spool */
  follower(orders: Orders = follow, machine = 'first'): RunningFollower {
    this.#turn += 1;
    const [account] = this.targets;
    const shards = this.targets.map(({ hostaddr, port }, index) => ({
      source: index + 1,
      target: index + 11,
      hostaddr,
      port,
      start: this.#start,
    }));
    const metadata = { ...account, database: 'meta', commitLog: 'commit_log', definitionLog: '' };
    const peer = peerThrough({ pair: '', cluster: 0, secret: '' }, ({ name, request }) =>
      Promise.resolve({ answer: this.#answer(name, request) }),
    );
    const follower = new Follower(
      {
        request: { turn: this.#turn, shards, metadata, metadataStart: positionAfter(null) },
        accounts: { shards: { user: account.user, password: account.password }, metadata: account },
        directory: join(this.#directory, machine),
        site: { peer, addressOf: (server) => ({ ...account, ...server }) },
        definitions: () => ({
          lastToken: () => Promise.resolve(null),
          awaitReaders: () => Promise.resolve(),
          announce: () => Promise.resolve(),
          async apply(session, transactions) {
            for (const { position } of transactions)
              await session.execute('INSERT INTO applied (entry) VALUES (?)', [position.entry]);
          },
        }),
        keep: () => Promise.resolve(),
      },
      { orders, reached: null },
    );
    const abort = new AbortController();
    const ended = follower
      .run(abort.signal)
      .catch((error: unknown) => expect(error).toBe(abort.signal.reason));
    const kill = async (): Promise<void> => {
      abort.abort(new Error('killed'));
      await ended;
    };
    onTestFinished(kill);
    const order = (next: Orders, waitMs = 0): Promise<FollowerFacts> =>
      follower.hear({ orders: next, waitMs }, abort.signal);
    const reach = async (goal: Orders): Promise<FollowerFacts> => {
      const facts = await order(goal, 60_000);
      expect(facts.hasReached ? null : facts).toBeNull();
      return facts;
    };
    return { facts: () => follower.facts(), order, reach, kill };
  }

  /** Lets the follower apply everything, and compares all tables of `app`. */
  async expectSame(follower: RunningFollower): Promise<void> {
    await follower.reach({ goal: 'all', id: randomUUID() });
    for (const index of [0, 1] as const)
      expect(await contentOf(this.targets[index])).toEqual(await contentOf(this.sources[index]));
    await follower.order(follow);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.stop()));
  }

  #answer(name: string, request: unknown): unknown {
    if (!this.isReachable) throw new KlusterError('pair_unreachable', 'the link is cut');
    if (name === readPrimaries.name) {
      const shards = [...this.primaries].map(([id, primary]) => ({
        id,
        primary: primary && { hostaddr: primary.hostaddr, port: primary.port },
      }));
      return { now: nowUs(), authority: '', shards };
    }
    // As a manager of an earlier version, which offers no archive.
    if (name === openArchive.name) throw new KlusterError('pair_wrong_state', `the call ${name} is unknown`);
    const { from } = request as { from: MetadataPosition };
    return {
      transactions: this.#log.slice(from.entry ?? 0),
      position: this.#position,
      hasMore: false,
      completeUntil: nowUs(),
    };
  }
}

async function contentOf(server: SqlAddress): Promise<readonly unknown[]> {
  const content: unknown[] = [];
  for (const row of await run(server, 'SHOW TABLES FROM app')) {
    const table = `app.\`${String(Object.values(row)[0])}\``;
    content.push(
      await run(server, `SHOW CREATE TABLE ${table}`),
      await run(server, `CHECKSUM TABLE ${table}`),
    );
  }
  return content;
}
