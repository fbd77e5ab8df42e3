/** A statement as the binary log has it, with the settings of its session. */
export interface LoggedDefinition {
  /** In the character set of its client. */
  readonly text: Buffer;
  /** Its default database; empty if it needs none. */
  readonly database: string;
  /** Those that it has changed; null if the log does not say. */
  readonly databases: readonly string[] | null;
  /** Variables of the session, in an order in which they can be set. */
  readonly settings: Readonly<Record<string, string | number | bigint>>;
}

/** Sizes: header 19, session 4, duration 4, length of the database name 1, error 2, length of the variables 2. */
const [flagsAt, databaseLengthAt, variablesLengthAt, variablesAt] = [17, 27, 30, 32];
/** LOG_EVENT_SUPPRESS_USE_F: the database is the object of the statement. */
const needsNoDatabase = 8;
const noForeignKeyChecks = 1 << 26;
const noUniqueChecks = 1 << 27;
/** Stands for the number of changed databases if there are too many to list. */
const manyDatabases = 254;

type Settings = Record<string, string | number | bigint>;

/** The variables of a fixed size, by their codes (`Query_event` in MySQL's statement_events.h). */
const fixed: Readonly<Record<number, readonly [number, ((value: Buffer) => Settings)?]>> = {
  0: [
    4,
    (value) => ({
      foreign_key_checks: Number((value.readUInt32LE() & noForeignKeyChecks) === 0),
      unique_checks: Number((value.readUInt32LE() & noUniqueChecks) === 0),
    }),
  ],
  1: [8, (value) => ({ sql_mode: value.readBigUInt64LE() })],
  3: [
    4,
    (value) => ({
      auto_increment_increment: value.readUInt16LE(),
      auto_increment_offset: value.readUInt16LE(2),
    }),
  ],
  4: [
    6,
    (value) => ({
      character_set_client: value.readUInt16LE(),
      collation_connection: value.readUInt16LE(2),
      collation_server: value.readUInt16LE(4),
    }),
  ],
  7: [2, (value) => ({ lc_time_names: value.readUInt16LE() })],
  8: [2],
  9: [8],
  10: [4],
  16: [1, (value) => ({ explicit_defaults_for_timestamp: value.readUInt8() })],
  17: [8],
  18: [2, (value) => ({ default_collation_for_utf8mb4: value.readUInt16LE() })],
  19: [1, (value) => ({ sql_require_primary_key: value.readUInt8() })],
  20: [1, (value) => ({ default_table_encryption: value.readUInt8() })],
};
const [timeZone, catalog, invoker, changedDatabases, microseconds] = [5, 6, 11, 12, 13];

/**
 * @param event with its header, without checksum
 * @throws RangeError when it ends too early
 */
export function readLoggedDefinition(event: Buffer): LoggedDefinition {
  const end = variablesAt + event.readUInt16LE(variablesLengthAt);
  const seconds = event.readUInt32LE(0);
  const settings: Settings = { timestamp: seconds };
  let databases: string[] | null = null;
  let at = variablesAt;
  const bytes = (length: number): Buffer => event.subarray(at, (at += length));
  const counted = (): string => bytes(bytes(1).readUInt8()).toString();
  const ended = (): string =>
    bytes(event.indexOf(0, at) - at + 1)
      .toString()
      .slice(0, -1);
  const isAtEnd = (): boolean => at >= end;
  while (!isAtEnd()) {
    const code = bytes(1).readUInt8();
    const [size, read] = fixed[code] ?? [];
    if (size !== undefined) Object.assign(settings, (read ?? ((): Settings => ({})))(bytes(size)));
    else if (code === timeZone) settings['time_zone'] = counted();
    else if (code === catalog) counted();
    else if (code === invoker) Array.from({ length: 2 }, counted);
    else if (code === microseconds) settings['timestamp'] = seconds + bytes(3).readUIntLE(0, 3) / 1e6;
    else if (code === changedDatabases) {
      const length = bytes(1).readUInt8();
      databases = length === manyDatabases ? null : Array.from({ length }, ended);
    }
    // As in a replica: codes of later versions come last.
    else break;
  }
  const textAt = end + event.readUInt8(databaseLengthAt) + 1;
  const isUsed = (event.readUInt16LE(flagsAt) & needsNoDatabase) === 0;
  const database = isUsed ? event.toString('utf8', end, textAt - 1) : '';
  return { text: event.subarray(textAt), database, databases, settings };
}
