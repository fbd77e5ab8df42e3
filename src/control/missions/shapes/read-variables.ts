import { linkedSignal } from '../../../base/core/abort.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import {
  isInUse,
  type HostPort,
  type MachineType,
  type NodeStatus,
  type Shard,
} from '../../../base/core/model.ts';
import { seriesOf } from '../../../base/core/versions/mysql-versions.ts';
import { newestOf } from '../../../base/core/versions/version-order.ts';
import { mysqlSizes } from '../../../base/engines/mysql/profile.ts';
import { readComparedValues } from '../../../base/engines/mysql/replication/clone-conditions.ts';
import { serverVersion } from '../../../base/engines/mysql/server-version.ts';
import { engineOfMachine, serverSettings } from '../../../base/engines/server-settings.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import { isPlainSetting } from '../../../base/core/parameters/secrecy.ts';
import { isAway } from '../../jobs/services.ts';
import type { Context } from '../clusters/orders.ts';
import type { WholeCluster } from '../clusters/whole-cluster.ts';
import { nodeSizing } from '../placing/sizing.ts';
import { sizeParameterOf } from '../set-cluster-variable/as-resize.ts';
import type { Variables } from './shape.ts';

export type Scope = Pick<Context, 'services' | 'signal'>;

const admitMs = 20_000;

/** For the admission of a job, which has no signal. Many connections listen to this one at once. */
export function admissionScope(services: Scope['services']): Scope {
  return { services, signal: linkedSignal(AbortSignal.timeout(admitMs)).signal };
}

/** The variables that were set on a server. */
export interface NodeVariables {
  readonly node: HostPort;
  readonly all: Variables;
  /** Those that an operator has chosen and may choose again. Neither sizes, nor what follows from them, nor secrets. */
  readonly own: Variables;
  /** The names of those that may hold a secret. */
  readonly secret: readonly string[];
  /** The names of the sizes that were set on this node apart from its cluster. */
  readonly sizes: readonly string[];
  /** Of MySQL. */
  readonly version?: string;
}

/** Only of the nodes that answer; a primary comes first. */
export interface ClusterVariables {
  readonly shards: readonly (readonly NodeVariables[])[];
  readonly comps: readonly NodeVariables[];
  /** For each shard without an answer, and for the compute nodes: a sentence with the reason. */
  readonly silences: readonly string[];
}

/** Enough for a busy server. A preview must end within 20 s also if one hangs. */
const limits = { connectTimeoutMs: 8000, statementTimeoutMs: 8000 };

export async function readVariables(
  { services, signal }: Scope,
  whole: WholeCluster,
  shards: readonly Shard[],
): Promise<ClusterVariables> {
  const { catalog, liveness } = services;
  const access = await catalog.nodeAccess(whole.cluster.id, signal);
  const nodes = await catalog.readStorageNodes({ clusterId: whole.cluster.id }, signal);
  const silences: string[] = [];
  const ask = async (
    type: MachineType,
    what: string,
    group: readonly (HostPort & { readonly status: NodeStatus })[],
  ) => {
    const running = group.filter((node) => isInUse(node) && !isAway(liveness, node));
    const active = running.filter(({ status }) => status === 'active');
    let reason = '';
    const answers = await Promise.all(
      // A busy node can be inactive for a moment.
      (active.length > 0 ? active : running).map((node) =>
        access[engineOfMachine[type]](node, signal, (session) => readNode(session, type, whole), limits).then(
          (found) => [{ ...found, node }],
          (error: unknown) => {
            signal.throwIfAborted();
            if (!(error instanceof KlusterError)) throw error;
            reason = ` (${errorText(error)})`;
            return [];
          },
        ),
      ),
    );
    if (answers.flat().length === 0) silences.push(`no ${what} answers${reason}`);
    return answers.flat();
  };
  const primariesFirst = nodes.toSorted(
    (one, other) => Number(other.memberState === 'source') - Number(one.memberState === 'source'),
  );
  const [comps, ...ofShards] = await Promise.all([
    ask('computer', 'compute node', whole.comps),
    ...shards.map(({ id, name }) =>
      ask(
        'storage',
        `node of ${name}`,
        primariesFirst.filter(({ shardId }) => shardId === id),
      ),
    ),
  ]);
  return { shards: ofShards, comps, silences };
}

async function readNode(
  session: SqlSession,
  type: MachineType,
  whole: WholeCluster,
): Promise<Omit<NodeVariables, 'node'>> {
  const engine = serverSettings[engineOfMachine[type]];
  const all = new Map(await engine.chosen(session));
  // A character set and a collation overwrite each other, so one of the stored values may be outdated.
  if (type === 'storage')
    for (const [name, value] of await readComparedValues(session)) if (all.has(name)) all.set(name, value);
  const chosen = [...all].filter(
    ([name, value]) =>
      engine.whyRefused(name, value) === undefined &&
      sizeParameterOf(type, name) === undefined &&
      !(type === 'storage' && isDerived(name, value, whole)),
  );
  const own = new Map(chosen.filter(([variable, value]) => isPlainSetting(value, { variable })));
  return {
    all,
    own,
    secret: chosen.flatMap(([name]) => (own.has(name) ? [] : [name])),
    sizes: [...all.keys()].filter((name) => sizeParameterOf(type, name) !== undefined),
    ...(type === 'storage' && { version: await serverVersion(session) }),
  };
}

const mostComps = 256;

/** add_comps stores these limits like variables, and they stay when compute nodes are removed. */
function isDerived(name: string, value: string, { settings }: WholeCluster): boolean {
  if (name !== 'max_connections' && name !== 'max_prepared_stmt_count') return false;
  return Array.from({ length: mostComps }, (_, index) => nodeSizing({ ...settings, comps: index + 1 })).some(
    ({ profile, storage }) =>
      storage.maxConnections !== undefined && mysqlSizes({ profile, ...storage })[name] === Number(value),
  );
}

/** Those that all have with the same value. */
export const commonTo = ([first, ...others]: readonly Variables[]): Variables =>
  new Map([...(first ?? [])].filter(([name, value]) => others.every((other) => other.get(name) === value)));

/** The versions of MySQL that the primaries run, or the replicas that answer in their place. */
export const versionsIn = ({ shards }: ClusterVariables): readonly string[] =>
  shards.flatMap(([first]) => first?.version ?? []);

/** Undefined if no storage node answers. */
export function seriesIn(variables: ClusterVariables): string | undefined {
  const newest = newestOf(versionsIn(variables));
  return newest === undefined ? undefined : seriesOf(newest);
}
