import type { Scope } from '../../../control/missions/shapes/read-variables.ts';
import type { Place, Problems } from '../core/problems.ts';
import type { Fleet } from '../queries/read-fleet.ts';
import type { FleetChange } from './parameters.ts';
import type { FleetFile } from './read-file.ts';
import type { Secrets } from './read-secrets.ts';

/** What all parts of a comparison share. */
export interface Comparison extends Scope {
  readonly file: FleetFile;
  readonly secrets: Secrets;
  readonly fleet: Fleet;
  readonly problems: Problems;
  readonly note: (text: string) => void;
}

/** A change with the line that asks for it. */
export interface Difference {
  readonly change: FleetChange;
  readonly place: Place;
  /** It needs something that only an earlier change makes, so its job cannot be tried now. */
  readonly isDependent: boolean;
}

/** For what the file lacks. */
export const wholeFile = (path: string): Place => ({ line: 1, path });
