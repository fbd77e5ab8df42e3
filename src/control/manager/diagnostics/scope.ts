import type { Catalog } from '../../catalog/catalog.ts';
import { withDeadline } from '../../../base/core/abort.ts';
import { KlusterError, errorText } from '../../../base/core/errors/kluster-error.ts';
import type { Cluster } from '../../../base/core/model.ts';
import { called } from '../../../base/core/parameters/names.ts';
import type { DiagnosticsRequest } from '../../../base/core/api/diagnostics-json.ts';

/** What an archive is about. */
export interface Scope extends Omit<DiagnosticsRequest, 'cluster'> {
  /** Undefined: all clusters. */
  readonly cluster: Pick<Cluster, 'id' | 'name'> | undefined;
  /** Why the cluster of the request could not be looked up. */
  readonly doubt?: string;
}

/** In ms; the caller waits for the beginning of the archive meanwhile. */
const lookupMs = 5000;

/**
 * Without the metadata database, a name says nothing. Too much is better than nothing then.
 * @throws KlusterError cluster_not_found
 */
export async function scopeOf(
  { cluster: wanted, ...request }: DiagnosticsRequest,
  catalog: () => Catalog,
): Promise<Scope> {
  if (wanted === undefined) return { ...request, cluster: undefined };
  const all = await withDeadline(lookupMs, undefined, (signal) =>
    catalog().database.read((sql) => catalog().clusters.list(sql), signal),
  ).catch((error: unknown) => errorText(error));
  if (typeof all === 'string') return { ...request, cluster: undefined, doubt: all };
  const [cluster, ...others] = called(all, wanted);
  if (cluster !== undefined && others.length === 0) return { ...request, cluster };
  const existing = all.map(({ id, nickName }) => `${nickName} (id ${String(id)})`).join(', ');
  throw new KlusterError(
    'cluster_not_found',
    `There ${cluster === undefined ? 'is no cluster' : 'are several clusters called'} ${wanted}${existing === '' ? '' : `; the clusters are ${existing}`}`,
  );
}
