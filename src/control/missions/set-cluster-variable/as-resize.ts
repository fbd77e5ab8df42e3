import { Check } from 'typebox/value';
import { internalComputeConnections } from '../../../base/core/limits.ts';
import type { MachineType } from '../../../base/core/model.ts';
import { parseSize } from '../../../base/core/parameters/quantity.ts';
import { resizeClusterParas, type ResizeClusterParas } from '../resize-cluster/parameters.ts';
import type { SetClusterVariableParas, VariableChange } from './parameters.ts';

const mebibyte = 2 ** 20;
/** In bytes; the unit of shared_buffers in PostgreSQL. */
const blockSize = 8192;

/**
 * The resize that does the same, if the variable is a size of the cluster. Other settings depend on these variables, and
 * nodes that are added later must get them too.
 */
export function asResize({ value, ...paras }: VariableChange): ResizeClusterParas | undefined {
  if (value === undefined) return undefined;
  const resize = { cluster_id: paras.cluster_id, ...sizeOf({ ...paras, value }) };
  const isSize = Object.keys(resize).length > 1 && paras.shard_id === undefined;
  return isSize && Check(resizeClusterParas, resize) ? resize : undefined;
}

/** The parameter of resize_cluster for a variable that is a size of the cluster. */
export const sizeParameterOf = (type: MachineType, variable: string): string | undefined =>
  Object.keys(sizeOf({ machine_type: type, variable, value: '0' }))[0];

function sizeOf({
  machine_type: type,
  variable,
  value,
}: Omit<SetClusterVariableParas, 'cluster_id'>): Partial<ResizeClusterParas> {
  const plain = /^\s*\d+\s*$/.test(value) ? Number(value) : undefined;
  const inMebibytes = (unit: number): number =>
    (plain === undefined ? Number(parseSize(value)) : plain * unit) / mebibyte;
  const name = `${type} ${variable.toLowerCase()}`;
  if (name === 'storage innodb_buffer_pool_size') return { innodb_size: inMebibytes(1) };
  if (name === 'computer shared_buffers') return { shared_buffers: inMebibytes(blockSize) };
  if (name === 'computer max_connections')
    return { max_connections: (plain ?? 0) - internalComputeConnections };
  return {};
}
