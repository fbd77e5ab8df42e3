import type { InstanceSize, InstanceSpec } from '../../base/core/agent-protocol.ts';
import { instanceSize } from '../../base/engines/instance-spec.ts';
import { parseSpec } from '../bodies.ts';

const isSize = ([name]: readonly [string, unknown]): boolean => Object.hasOwn(instanceSize.properties, name);

export const sizeOf = (spec: InstanceSpec | InstanceSize): InstanceSize =>
  Object.fromEntries(Object.entries(spec).filter(isSize));

/** @throws KlusterError invalid_parameters */
export function withSize(spec: InstanceSpec, size: InstanceSize): InstanceSpec {
  const others = Object.entries(spec).filter((entry) => !isSize(entry));
  return parseSpec({ ...Object.fromEntries(others), ...sizeOf(size) });
}
