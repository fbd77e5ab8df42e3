import { groupState, type GroupState } from '../leadership/group-state.ts';
import type { Home } from './home.ts';
import { readJsonFile, writeJsonFile } from '../../base/system/json-file.ts';

/** Default ports for the connections between managers; the next free port is used if one is taken. */
export const groupPorts = { consensus: 35_004, channel: 35_005 } as const;

/** The state of this manager in its group; undefined while it is the only manager. */
export const readGroupState = (home: Home): Promise<GroupState | undefined> =>
  readJsonFile(home.groupFile, groupState);

export const writeGroupState = (home: Home, state: GroupState): Promise<void> =>
  writeJsonFile<typeof groupState>(home.groupFile, state);
