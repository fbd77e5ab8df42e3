/** GET /api/v1/diagnostics answers with a .tar.gz. All its files are in this folder. */
export const diagnosticsFolder = 'kluster-diagnostics';
/** The last file of the archive. */
export const indexName = 'index.json';

/** A name for an archive of this moment. */
export const archiveName = (at: Date): string =>
  `${diagnosticsFolder}-${at.toISOString().replaceAll(/[-:]|\.\d+/g, '')}.tar.gz`;

export interface DiagnosticsQuery {
  /** Id or name; default: all clusters. */
  readonly cluster?: string | undefined;
  /** A time, or a duration before now such as `2h`; default: as much as the limits allow. */
  readonly since?: string | undefined;
  /** How much of the end of each log, such as `8M`; default: 2 MiB. */
  readonly log_size?: string | undefined;
}

/** The same after it was parsed. */
export interface DiagnosticsRequest {
  /** Id or name. */
  readonly cluster: string | undefined;
  readonly since: Date | undefined;
  readonly logBytes: number;
}

export interface DiagnosticsIndexJson {
  /** Of the program that has written the archive. */
  readonly version: string;
  readonly collected_at: string;
  /** `command`: without a manager, from the files of one machine. */
  readonly collected_by: 'manager' | 'command';
  /** Null: all clusters. */
  readonly cluster: string | null;
  readonly since: string | null;
  readonly missing: readonly { readonly what: string; readonly why: string }[];
  /** `cut`: only the end of this log had room. */
  readonly files: readonly { readonly name: string; readonly bytes: number; readonly cut: boolean }[];
}
