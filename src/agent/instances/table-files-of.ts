import { instanceId } from '../../base/core/ids.ts';
import type { TableFiles } from '../../base/engines/table-files.ts';
import { capabilityOf } from './engines.ts';
import type { Instances } from './instances.ts';

/** @throws KlusterError bad_request, instance_not_found */
export const tableFilesOf = (instances: Instances, id: string): TableFiles =>
  capabilityOf(instances.find(instanceId(id)).engine, 'tableFiles');
