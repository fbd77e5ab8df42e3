import { instanceId } from '../../base/core/ids.ts';
import type { DataCopies } from '../../base/engines/engine.ts';
import { capabilityOf } from '../instances/engines.ts';
import type { Instances } from '../instances/instances.ts';

/** @throws KlusterError bad_request, instance_not_found */
export const copiesOf = (instances: Instances, id: string): DataCopies =>
  capabilityOf(instances.find(instanceId(id)).engine, 'copies');
