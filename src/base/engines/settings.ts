import type { SqlSession } from './sql.ts';

export interface SettingChange {
  readonly value: string;
  /** Default: a number if the current value is one. */
  readonly valueType: 'number' | 'text' | undefined;
}

/** The value of a setting before a change. */
export interface FormerValue {
  /** The value for later starts; null if none was set. */
  readonly persisted: string | null;
  readonly value: string;
}

/** The settings of a running server that a resize changes. */
export interface ServerSizes {
  /** Sizes are in bytes. */
  readonly values: ReadonlyMap<string, number>;
  /** All values that were set for later starts. They override those of the agent. */
  readonly persisted: ReadonlyMap<string, string>;
}

/**
 * Reads and changes the settings of an engine's servers for clients of the manager. Names are in lower case.
 */
export interface ServerSettings {
  /** Why clients must not give the setting this value; undefined if they may. */
  whyRefused(name: string, value: string): string | undefined;
  /** Why clients must not change the setting at all. */
  whyManaged(name: string): string | undefined;
  /** One sentence for each value that would be refused, and that the server has now or from its next start. */
  harmful(session: SqlSession): Promise<readonly string[]>;
  /** Undefined if the server has no such setting. */
  read(session: SqlSession, name: string): Promise<string | undefined>;
  /**
   * Changes the setting now and for later starts. Throws EngineSqlError if the server refuses.
   * @throws KlusterError variable_write
   */
  change(session: SqlSession, name: string, change: SettingChange): Promise<void>;
  /** Like `change`, but a setting that needs a restart is changed for the next start. */
  changeWhenever(session: SqlSession, name: string, change: SettingChange): Promise<void>;
  /**
   * Whether a change takes effect only after a restart.
   * @throws KlusterError variable_write
   */
  needsRestart(session: SqlSession, name: string): Promise<boolean>;
  /** The data that `restore` needs to undo a change. */
  former(session: SqlSession, name: string): Promise<FormerValue>;
  restore(session: SqlSession, name: string, former: FormerValue): Promise<void>;
  /** The values that clients have set. */
  chosen(session: SqlSession): Promise<ReadonlyMap<string, string>>;
  /**
   * A text that is equal for all ways to write a value. It changes nothing on the server, but may spoil the session.
   * @throws KlusterError variable_write if the server has no such setting, or would refuse the value
   */
  meaning(session: SqlSession, name: string, value: string): Promise<string>;
  /** Removes the value that a client has set. */
  reset(session: SqlSession, name: string): Promise<void>;
  /** Whether `reset` takes effect only after a restart, although a change needs none. */
  resetsAtStart(name: string): boolean;
}

/**
 * Why clients must not change some settings. The manager controls which node accepts writes, how many
 * acknowledgements a commit needs, and how nodes are reached; changes by others could lose data. Settings
 * that name programs or libraries would let API users run anything on the machine.
 */
export const refusals = {
  roles: 'it decides which node accepts writes, and only the manager may do this',
  durability: 'acknowledged writes could be lost',
  replication: 'the replication of the shard depends on it',
  address: 'the node would no longer have the address that is in the catalog',
  programs: 'it names programs or libraries that the server runs',
  files: 'it names files of the server, which the agent manages',
} as const;
