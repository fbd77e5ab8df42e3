import type { Client } from 'pg';
import { onTestFinished } from 'vitest';
import type { HostPort } from '../../../src/base/core/model.ts';
import type { ComputeNode } from '../compute-node.ts';
import { FreezingProxy } from '../fakes/freezing-proxy.ts';

/** Limits the wait for what must happen, also on a busy machine. */
export const patiently = { timeout: 60_000 };

/** The first value of a query. */
export async function valueOf(session: Client, query: string): Promise<unknown> {
  const { rows } = await session.query<unknown[]>({ text: query, rowMode: 'array' });
  return rows[0]?.[0];
}

/** `done`, or the SQLSTATE of the error. */
export const outcomeOf = (statement: Promise<unknown>): Promise<string> =>
  statement.then(
    () => 'done',
    (error: unknown) => String(Reflect.get(Object(error), 'code')),
  );

/** Could this session get an advisory lock now? It does not keep it. */
export const isFree = (session: Client, key: number | string, mode = ''): Promise<unknown> =>
  valueOf(session, `SELECT pg_try_advisory_xact_lock${mode}(${String(key)})`);

/** Listens on a channel. The list gets the payloads as they arrive. */
export async function heardOn(session: Client, channel: string): Promise<readonly string[]> {
  const heard: string[] = [];
  session.on('notification', ({ payload }) => heard.push(payload ?? ''));
  await session.query(`LISTEN ${channel}`);
  return heard;
}

/** Resolves when the server has ended the session. */
export const endOf = (session: Client): Promise<unknown> =>
  new Promise((resolve) => {
    session.once('end', resolve);
  });

let generation = 100;

/** Tells the compute node the address of the metadata server, as its failover does. */
export async function moveMetadata(node: ComputeNode, { hostaddr: host, port }: HostPort): Promise<void> {
  generation += 1;
  const topology = { ...node.topology, generation, metadata: { ...node.topology.metadata, host, port } };
  await (await node.session()).query('SELECT kluster.set_topology($1)', [JSON.stringify(topology)]);
}

/** Leads the connections of the compute node to the metadata server through a proxy. The test must move them back. */
export async function metadataProxy(node: ComputeNode): Promise<FreezingProxy> {
  const proxy = await FreezingProxy.start(node.metadata);
  onTestFinished(() => proxy.stop());
  await moveMetadata(node, proxy.at);
  return proxy;
}
