import Type from 'typebox';
import { choice, identifier, text } from '../../../base/core/parameters/fields.ts';
import { isPlainSetting } from '../../../base/core/parameters/secrecy.ts';
import { KeptValue } from '../clusters/kept-settings.ts';
import { manualSwitchPrepared } from '../manual-switch/parameters.ts';
import { resizePrepared } from '../resize-cluster/prepared.ts';
import { restartedNode } from '../restarts/restart.ts';

const codes = { missing: 70_101, invalid: 70_102 };

/** `paras` of set_cluster_variable. */
export const setClusterVariableParas = Type.Object({
  cluster_id: identifier({
    description: 'Id of the cluster.',
    codes,
  }),
  machine_type: choice(['storage', 'computer'], {
    description: 'storage: a system variable of the storage nodes; computer: a setting of the compute nodes.',
    codes,
    example: 'storage',
  }),
  shard_id: Type.Optional(
    identifier({
      description: 'Id of the shard. Default: all shards.',
      codes,
    }),
  ),
  variable: text({
    description: 'Name of the system variable or setting.',
    maxLength: 128,
    pattern: '^[A-Za-z_][A-Za-z0-9_.$]*$',
    patternRule: 'must be a name of letters, digits, _, . and $',
    codes,
    example: 'innodb_log_buffer_size',
  }),
  value: text({
    description: 'The new value.',
    secretUnless: isPlainSetting,
    minLength: 0,
    maxLength: 65_535,
    codes,
    example: '8388608',
  }),
  type: Type.Optional(
    choice(['integer', 'int', 'string'], {
      description: 'Type of the value. Default: the type of the variable.',
      codes,
      example: 'integer',
    }),
  ),
});

export type SetClusterVariableParas = Type.Static<typeof setClusterVariableParas>;

const { value: _value, type: _type, ...whichVariable } = setClusterVariableParas.properties;
export const resetClusterVariableParas = Type.Object(whichVariable);

/** Without a value, the variable is reset. */
export type VariableChange = Omit<SetClusterVariableParas, 'value'> & { readonly value?: string };

/** A variable of one node before the change. */
const formerVariable = Type.Object({
  /** Persisted value, used after a restart; null if none was set. */
  persisted: Type.Union([KeptValue, Type.Null()]),
  value: KeptValue,
});

const settableNode = Type.Object({ ...restartedNode.properties, before: formerVariable });
export type SettableNode = Type.Static<typeof settableNode>;

/** The decisions of set_cluster_variable. */
export const setClusterVariablePrepared = Type.Object({
  clusterId: Type.Integer(),
  clusterName: Type.String(),
  engine: Type.Union([Type.Literal('mysql'), Type.Literal('postgres')]),
  /** In lower case. */
  variable: Type.String(),
  needsRestart: Type.Boolean(),
  /** For a variable that is a size of the cluster; there are no groups then. */
  resize: Type.Optional(resizePrepared),
  /** Nodes of a group are changed in sequence, in this order: the primary last. */
  groups: Type.Array(
    Type.Object({
      name: Type.String(),
      shardId: Type.Union([Type.Integer(), Type.Null()]),
      nodes: Type.Array(settableNode),
      /** Switchover before the last node is restarted. */
      handOver: Type.Union([manualSwitchPrepared, Type.Null()]),
    }),
  ),
});

export type SetClusterVariablePrepared = Type.Static<typeof setClusterVariablePrepared>;
