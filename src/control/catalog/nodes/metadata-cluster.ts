import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { metadataClusterId, metadataShardId, type StorageNodeId } from '../../../base/core/ids.ts';
import type { Cluster, HaMode, HostPort, NodeStatus, Shard } from '../../../base/core/model.ts';
import { seal, unseal } from '../../../base/core/trust/seal.ts';
import type { TlsOf } from '../../../base/engines/sql.ts';
import type { Credential } from '../trust/credentials.ts';
import {
  metadataFullsyncLevel,
  metadataNode,
  parseMetadataRecord,
  type MetadataRecord,
  type RecordedNode,
  type RecordedStep,
} from './metadata-record.ts';
import { NodeAccess } from '../node-access.ts';
import type { OutsideRecord } from '../outside-record.ts';
import type { ShardRecord } from '../shard-records.ts';

/** Accounts for the servers of the metadata cluster; other clusters have further accounts. */
export type MetadataAccounts = Readonly<Record<'management' | 'replication' | 'monitor', Credential>>;

export type NewMetadataNode = Omit<RecordedNode, 'id' | 'memberState' | 'status' | 'isAbsentHolder'>;

const cluster: Cluster = {
  id: metadataClusterId,
  name: 'metadata',
  nickName: 'metadata cluster',
  haMode: 'rbr',
  whenCreated: new Date(0),
};

const failoverWindowMs = 3_600_000;
/**
 * Maximum number of failover steps in the record that are not in the metadata database yet; the oldest are
 * dropped.
 */
const keptSteps = 200;
/** Attempts to change the record; conflicts with other managers are rare. */
const attempts = 20;

/**
 * The metadata cluster as a shard like any other, once the first server has got replicas. Its record is
 * stored outside of the metadata database; the public tables are updated from it (`MetadataMirror`).
 */
export class MetadataCluster {
  readonly #outside: OutsideRecord;
  readonly #key: string;
  readonly #tls: Pick<Credential, 'tlsOf'>;
  /** Times of automatic failovers by this manager, on the monotonic clock. */
  #failovers: readonly number[] = [];
  #onChange: (record: MetadataRecord) => void = () => undefined;

  /**
   * @param key encrypts the passwords in the catalog
   * @param tlsOf which servers are verified; default: none
   */
  constructor(outside: OutsideRecord, key: string, tlsOf?: TlsOf) {
    this.#outside = outside;
    this.#key = key;
    this.#tls = tlsOf === undefined ? {} : { tlsOf };
  }

  /** Undefined if there is only one server without replicas. */
  async read(signal: AbortSignal): Promise<MetadataRecord | undefined> {
    const text = await this.#outside.read(signal);
    return text === undefined ? undefined : parseMetadataRecord(text);
  }

  /** Sets a callback for each record that this manager has written. */
  follow(onChange: (record: MetadataRecord) => void): void {
    this.#onChange = onChange;
  }

  /** Creates the record with the first server. Has no effect if there is a record already. */
  async found(
    first: NewMetadataNode,
    given: { readonly accounts: MetadataAccounts; readonly epoch: number },
    signal: AbortSignal,
  ): Promise<void> {
    const record: MetadataRecord = {
      epoch: given.epoch,
      sealedAccounts: this.#sealed(given.accounts),
      acknowledgements: 0,
      // Degrades quickly, because everything depends on the metadata. A primary without replicas continues
      // alone; it cannot be replaced then.
      degrade: { enabled: true, afterSeconds: 5 },
      noSwitchUntil: null,
      nodes: [{ ...first, id: 1, memberState: 'source', status: 'active', isAbsentHolder: false }],
      steps: [],
    };
    if (await this.#outside.replace(undefined, JSON.stringify(record), signal)) this.#onChange(record);
  }

  /**
   * Changes the record. `step` is called again if the record has changed meanwhile.
   * @throws KlusterError stale_epoch when another manager leads; the errors of `step`
   */
  async change(
    step: (record: MetadataRecord) => MetadataRecord,
    signal: AbortSignal,
  ): Promise<MetadataRecord> {
    for (let attempt = 1; attempt <= attempts; attempt += 1) {
      const before = await this.#outside.read(signal);
      if (before === undefined) throw new KlusterError('metadata', 'the metadata server has no replicas');
      const after = step(parseMetadataRecord(before));
      const text = JSON.stringify(after);
      if (!(await this.#outside.replace(before, text, signal))) continue;
      if (text !== before) this.#onChange(after);
      return after;
    }
    throw new KlusterError('metadata', 'the record of the metadata cluster was changed by others too often');
  }

  /** @throws KlusterError stale_epoch when another manager leads */
  async requireLeadership(signal: AbortSignal): Promise<void> {
    await this.change((record) => record, signal);
  }

  /** The record in the format of any other shard; undefined if there is only one server without replicas. */
  async shardRecord(signal: AbortSignal): Promise<ShardRecord | undefined> {
    const record = await this.read(signal);
    if (record === undefined) return undefined;
    const since = performance.now() - failoverWindowMs;
    return {
      shard: shardOf(record),
      cluster,
      nodes: record.nodes.map(metadataNode),
      comps: [],
      access: new NodeAccess(new Map(Object.entries(this.accounts(record)))),
      recentFailovers: this.#failovers.filter((at) => at > since).length,
      noSwitchUntil: suspension(record),
    };
  }

  accounts({ sealedAccounts }: MetadataRecord): MetadataAccounts {
    const stored = JSON.parse(unseal(this.#key, 'metadata-accounts', sealedAccounts)) as MetadataAccounts;
    const { management, replication, monitor } = stored;
    return {
      management: { ...management, ...this.#tls },
      replication: { ...replication, ...this.#tls },
      monitor: { ...monitor, ...this.#tls },
    };
  }

  async setAccounts(accounts: MetadataAccounts, signal: AbortSignal): Promise<void> {
    const sealedAccounts = this.#sealed(accounts);
    await this.change((record) => ({ ...record, sealedAccounts }), signal);
  }

  #sealed(accounts: MetadataAccounts): string {
    return seal(this.#key, 'metadata-accounts', JSON.stringify(accounts));
  }

  /** Sets the primary and stores `step` in the same write. */
  async setPrimary(id: StorageNodeId, step: RecordedStep | undefined, signal: AbortSignal): Promise<void> {
    await this.change((record) => {
      requireNode(record, id);
      return {
        ...withStep(record, step),
        nodes: record.nodes.map((node) => ({
          ...node,
          memberState: node.id === id ? ('source' as const) : ('replica' as const),
        })),
      };
    }, signal);
    if (step?.step === 'promote' && (step.switchType ?? 'auto') === 'auto')
      this.#failovers = [...this.#failovers.slice(-keptSteps), performance.now()];
  }

  async setAcknowledgements(
    acknowledgements: number,
    step: RecordedStep,
    signal: AbortSignal,
  ): Promise<void> {
    await this.change((record) => ({ ...withStep(record, step), acknowledgements }), signal);
  }

  async addStep(step: RecordedStep, signal: AbortSignal): Promise<void> {
    await this.change((record) => withStep(record, step), signal);
  }

  /**
   * Adds replicas with the status `creating`. Known instances are not changed.
   * @returns their ids, in the given order
   */
  async addNodes(added: readonly NewMetadataNode[], signal: AbortSignal): Promise<readonly number[]> {
    const record = await this.change((before) => {
      const known = new Set(before.nodes.map(({ instanceId }) => instanceId));
      const next = Math.max(...before.nodes.map(({ id }) => id)) + 1;
      const fresh = added.filter(({ instanceId }) => !known.has(instanceId));
      const nodes = fresh.map((node, index): RecordedNode => ({
        ...node,
        id: next + index,
        memberState: 'replica',
        status: 'creating',
        isAbsentHolder: false,
      }));
      // The stored number can be from a time with more nodes, and must not count again.
      const { acknowledgements } = shardOf(before);
      return { ...before, acknowledgements, nodes: [...before.nodes, ...nodes] };
    }, signal);
    return added.map(
      ({ instanceId }) => record.nodes.find((node) => node.instanceId === instanceId)?.id ?? 0,
    );
  }

  /** Removes the nodes with these instances, if they exist. */
  async removeNodes(instances: ReadonlySet<string>, signal: AbortSignal): Promise<void> {
    await this.change(({ nodes, ...record }) => {
      const left = nodes.filter(({ instanceId }) => !instances.has(instanceId));
      return { ...record, nodes: left };
    }, signal);
  }

  /** Suspends automatic failover for this time; 0: allows it again. */
  async suspend(seconds: number, signal: AbortSignal): Promise<void> {
    const noSwitchUntil = seconds === 0 ? null : new Date(Date.now() + seconds * 1000).toISOString();
    await this.change((record) => ({ ...record, noSwitchUntil }), signal);
  }

  /** Only for a node that has its data. `isAbsentHolder`: the new value. */
  async setStatus(
    id: StorageNodeId,
    { status, isAbsentHolder }: { readonly status: NodeStatus; readonly isAbsentHolder: boolean },
    signal: AbortSignal,
  ): Promise<void> {
    await this.change((record) => {
      requireNode(record, id);
      const nodes = record.nodes.map((node) => (node.id === id ? { ...node, status, isAbsentHolder } : node));
      return { ...record, nodes };
    }, signal);
  }
}

/** The HA mode of the metadata cluster in the public tables. */
export const metadataMode = ({ nodes }: Pick<MetadataRecord, 'nodes'>): HaMode =>
  nodes.length > 1 ? cluster.haMode : 'no_rep';

/** For a catalog that is used only for its tables. */
export const nothingOutside: OutsideRecord = {
  read: () => Promise.resolve(undefined),
  replace: () => Promise.reject(new KlusterError('not_leader', 'there is no record of the metadata cluster')),
};

export function shardOf(record: MetadataRecord): Shard {
  return {
    id: metadataShardId,
    clusterId: metadataClusterId,
    name: cluster.name,
    fullsyncLevel: metadataFullsyncLevel(record),
    acknowledgements: Math.min(record.acknowledgements, metadataFullsyncLevel(record)),
    degrade: record.degrade,
  };
}

function suspension({ noSwitchUntil }: MetadataRecord): Date | null {
  if (noSwitchUntil === null) return null;
  const until = new Date(noSwitchUntil);
  return until.getTime() > Date.now() ? until : null;
}

function withStep(record: MetadataRecord, step: RecordedStep | undefined): MetadataRecord {
  return step === undefined ? record : { ...record, steps: [...record.steps, step].slice(-keptSteps) };
}

function requireNode({ nodes }: MetadataRecord, id: StorageNodeId): void {
  if (nodes.some((node) => node.id === id)) return;
  throw new KlusterError('metadata', `${String(id)} is not a node of the metadata cluster`);
}

/** Address of the primary. */
export function metadataPrimary({ nodes }: MetadataRecord): HostPort {
  const primary = nodes.find(({ memberState }) => memberState === 'source');
  if (primary !== undefined) return { hostaddr: primary.hostaddr, port: primary.port };
  throw new KlusterError('metadata', 'the metadata cluster has no recorded primary');
}
