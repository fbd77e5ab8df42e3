import { KlusterError } from '../../core/errors/kluster-error.ts';

/**
 * Parts separated by `/`, with letters, digits, `.`, `_` and `-`, not beginning with a dot. Every kind of
 * vault accepts such names.
 */
const allowed = /^[A-Za-z0-9_-][A-Za-z0-9._-]*(\/[A-Za-z0-9_-][A-Za-z0-9._-]*)*$/;
const longestName = 400;

/**
 * Checks a name. Names also come from manifests, which somebody with write access to the storage could have
 * changed.
 * @throws KlusterError vault_refused
 */
export function checkedName(name: string): string {
  if (allowed.test(name) && name.length <= longestName) return name;
  throw new KlusterError('vault_refused', `${JSON.stringify(name)} is not a valid object name`);
}
