import { instanceId } from '../../../core/ids.ts';
import type { TableFiles } from '../../../engines/table-files.ts';
import { capabilityOf } from '../../../agent/instances/engines.ts';
import type { Instances } from '../../../agent/instances/instances.ts';

/** @throws KlusterError bad_request, instance_not_found */
export const tableFilesOf = (instances: Instances, id: string): TableFiles =>
  capabilityOf(instances.find(instanceId(id)).engine, 'tableFiles');
