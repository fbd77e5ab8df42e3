import Type from 'typebox';
import Value from 'typebox/value';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import {
  instanceId,
  machineId,
  metadataClusterId,
  metadataShardId,
  storageNodeId,
} from '../../../base/core/ids.ts';
import type { MemberState, NodeStatus, StorageNode } from '../../../base/core/model.ts';
import { memberStates, nodeStatuses } from './storage-nodes.ts';

const recordedNode = Type.Object({
  id: Type.Integer({ minimum: 1 }),
  machineId: Type.Integer(),
  instanceId: Type.String(),
  hostaddr: Type.String(),
  port: Type.Integer(),
  agentPort: Type.Integer(),
  memberState: Type.Unsafe<MemberState>({ type: 'string', enum: [...memberStates] }),
  status: Type.Unsafe<NodeStatus>({ type: 'string', enum: [...nodeStatuses] }),
  isAbsentHolder: Type.Boolean(),
  /** Memory that the node reserves on its machine. */
  memoryMb: Type.Integer(),
});

const recordedStep = Type.Object({
  switchType: Type.Optional(Type.Enum(['auto', 'manual', 'degrade'])),
  task: Type.String(),
  step: Type.String(),
  text: Type.String(),
  errorCode: Type.Optional(Type.Integer()),
  old: Type.Object({ hostaddr: Type.String(), port: Type.Integer() }),
  successor: Type.Optional(Type.Object({ hostaddr: Type.String(), port: Type.Integer() })),
});

/**
 * Record of a metadata cluster with replicas. It is stored outside of the metadata database, which may have
 * lost its primary.
 */
const metadataRecord = Type.Object({
  /** Newest epoch under which a manager has led with this record. */
  epoch: Type.Integer({ minimum: 0 }),
  /** Encrypted JSON with the accounts by purpose. */
  sealedAccounts: Type.String(),
  /** Number of acknowledgements that every commit has had for certain. */
  acknowledgements: Type.Integer({ minimum: 0 }),
  degrade: Type.Object({ enabled: Type.Boolean(), afterSeconds: Type.Integer({ minimum: 0 }) }),
  /** ISO 8601; null: automatic failover is not suspended. */
  noSwitchUntil: Type.Union([Type.String(), Type.Null()]),
  nodes: Type.Array(recordedNode),
  /** Failover steps that are not in rbr_consfailover yet. */
  steps: Type.Array(recordedStep),
});

export type RecordedNode = Type.Static<typeof recordedNode>;
export type RecordedStep = Type.Static<typeof recordedStep>;
export type MetadataRecord = Type.Static<typeof metadataRecord>;

/** @throws KlusterError metadata */
export function parseMetadataRecord(text: string): MetadataRecord {
  try {
    return Value.Parse(metadataRecord, JSON.parse(text));
  } catch (error) {
    throw new KlusterError('metadata', 'the record of the metadata cluster cannot be read', { cause: error });
  }
}

/**
 * Number of acknowledgements per commit: half of the replicas. If as many nodes as possible are lost, at
 * least one of the remaining replicas has every commit.
 */
export const metadataFullsyncLevel = ({ nodes }: Pick<MetadataRecord, 'nodes'>): number =>
  Math.ceil((nodes.length - 1) / 2);

export const metadataNode = (node: RecordedNode): StorageNode => ({
  id: storageNodeId(node.id),
  clusterId: metadataClusterId,
  shardId: metadataShardId,
  machineId: machineId(node.machineId),
  instanceId: instanceId(node.instanceId),
  hostaddr: node.hostaddr,
  port: node.port,
  agentPort: node.agentPort,
  memberState: node.memberState,
  status: node.status,
  isAbsentHolder: node.isAbsentHolder,
});
