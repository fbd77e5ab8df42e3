import type { LogPlace } from '../../../backups/vault/logs/log-tail.ts';
import type { Instances } from '../../../agent/instances/instances.ts';

const known = new WeakMap<Instances, Map<string, LogPlace>>();

/**
 * How far the binary logs of each instance were followed. The next operation continues there. Otherwise it would
 * read a log of up to 256 MiB from the start.
 */
export function logPlacesOf(instances: Instances): Map<string, LogPlace> {
  const places = known.get(instances) ?? new Map<string, LogPlace>();
  known.set(instances, places);
  return places;
}
