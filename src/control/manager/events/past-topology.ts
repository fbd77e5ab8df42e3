import type { Catalog } from '../../catalog/catalog.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { replayTopology, type Topology } from '../../../base/core/api/replay-topology.ts';

/**
 * The state of the installation at a moment: the last snapshot before it, and the events since then.
 * @throws KlusterError no_such_resource when nothing is known of that time
 */
export async function pastTopology(
  { database, topologySnapshots }: Catalog,
  moment: Date,
  signal: AbortSignal,
): Promise<Topology> {
  return database.read(async (sql) => {
    const snapshot = await topologySnapshots.latest(sql, moment);
    if (snapshot !== undefined) {
      const events = await topologySnapshots.changes(sql, [snapshot.at, moment]);
      const { machines, clusters } = replayTopology(snapshot.topology, events);
      // No event tells how the state of a pair has changed since the snapshot.
      return { machines, clusters: clusters.map(({ pair: _pair, ...cluster }) => cluster) };
    }
    const begin = await topologySnapshots.begin(sql);
    const known =
      begin === undefined ? 'there is no history yet' : `the history begins at ${begin.toISOString()}`;
    throw new KlusterError('no_such_resource', `Nothing is known of ${moment.toISOString()}: ${known}`);
  }, signal);
}
