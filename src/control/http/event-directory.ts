import type { EventFilter } from '../catalog/history/installation-events.ts';
import type { EventJson } from '../../base/core/api/event-json.ts';
import type { Topology } from '../../base/core/api/replay-topology.ts';

/** `look`: the map of these clusters has changed. This event is not stored. */
export type EventNews =
  | { readonly kind: 'event'; readonly event: EventJson }
  | { readonly kind: 'look'; readonly clusters: readonly number[] };

/** The events of the installation. */
export interface EventDirectory {
  /** Number of the newest event; 0 if there is none. */
  newest(signal: AbortSignal): Promise<number>;
  /** All events after the given one, then new ones, until the signal is aborted. */
  follow(after: number, signal: AbortSignal): AsyncIterable<EventNews>;
  /** The state of the installation after these events. */
  topology(signal: AbortSignal): Promise<Topology>;
  /**
   * The state at an earlier moment.
   * @throws KlusterError no_such_resource before the history begins
   */
  topologyAt(moment: Date, signal: AbortSignal): Promise<Topology>;
  /** Newest first. */
  list(filter: EventFilter, signal: AbortSignal): Promise<readonly EventJson[]>;
}
