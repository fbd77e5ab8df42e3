import Type from 'typebox';
import { cpuLimit, instanceSize } from '../../../base/engines/instance-spec.ts';
import { instancePlace } from '../nodes/removal.ts';
import { restartedNode } from '../restarts/restart.ts';

const orNull = <Schema extends Type.TSchema>(schema: Schema) => Type.Union([schema, Type.Null()]);
const change = <Schema extends Type.TSchema>(schema: Schema) =>
  Type.Object({ before: schema, after: schema });

/** A variable or setting of a server. Sizes are in bytes. */
const settingChange = Type.Object({
  name: Type.String(),
  from: Type.Number(),
  to: Type.Number(),
  /** Its value of SET PERSIST or ALTER SYSTEM, which would override the new one and is removed. */
  persisted: orNull(Type.String()),
});

export type SettingChange = Type.Static<typeof settingChange>;

const serverChange = Type.Object({
  /** What the agent starts the server with. */
  size: change(instanceSize),
  settings: Type.Array(settingChange),
  restarts: Type.Boolean(),
});

export type ServerChange = Type.Static<typeof serverChange>;

const nodeChange = Type.Object({
  ...restartedNode.properties,
  ...serverChange.properties,
  /** Whether it first hands the role of the primary to a replica. */
  handsOver: Type.Boolean(),
  cpu: orNull(change(orNull(cpuLimit))),
});

export type NodeChange = Type.Static<typeof nodeChange>;

const poolerChange = Type.Object({ ...instancePlace.properties, ...change(Type.Integer()).properties });

export type PoolerChange = Type.Static<typeof poolerChange>;

const computeChange = Type.Object({ ...nodeChange.properties, poolers: Type.Array(poolerChange) });

export type ComputeChange = Type.Static<typeof computeChange>;

/** What the catalog says about a node afterwards; members that stay are absent. */
const nodeRecord = Type.Object({
  nodeId: Type.Integer(),
  instanceId: Type.String(),
  memoryMb: Type.Optional(change(Type.Integer())),
  bufferPoolMb: Type.Optional(Type.Integer()),
  clients: Type.Optional(Type.Integer()),
  cpuCores: Type.Optional(Type.Number()),
});

export type NodeRecord = Type.Static<typeof nodeRecord>;

/** The decisions of resize_cluster. Nodes on which nothing changes are only in `records`. */
export const resizePrepared = Type.Object({
  clusterId: Type.Integer(),
  clusterName: Type.String(),
  /** The primary of each shard is its last node. */
  shards: Type.Array(
    Type.Object({ shardId: Type.Integer(), name: Type.String(), nodes: Type.Array(nodeChange) }),
  ),
  comps: Type.Array(computeChange),
  /** max_connections of the metadata servers if it rises, and the clients of the cluster for which it does. */
  metadata: orNull(Type.Object({ from: Type.Integer(), to: Type.Integer(), clients: Type.Integer() })),
  records: Type.Object({ storage: Type.Array(nodeRecord), compute: Type.Array(nodeRecord) }),
  memo: Type.Record(Type.String(), Type.String()),
});

export type ResizePrepared = Type.Static<typeof resizePrepared>;

export const changedNodes = ({ shards, comps }: Pick<ResizePrepared, 'shards' | 'comps'>): NodeChange[] => [
  ...shards.flatMap(({ nodes }) => nodes),
  ...comps,
];
