import Type from 'typebox';
import { urlHost } from '../../base/core/url-host.ts';
import type { Home } from './home.ts';
import { readJsonFile, writeJsonFile } from '../../base/system/json-file.ts';

const days = Type.Optional(Type.Number({ minimum: 0, maximum: 36_500 }));
const portNumber = Type.Integer({ minimum: 1, maximum: 65_535 });

/**
 * A bearer token of the API, as plain text or as its SHA-256. The command line uses the first plain token.
 */
const accessToken = Type.Union([
  Type.Object(
    { name: Type.String({ minLength: 1 }), token: Type.String({ minLength: 16 }) },
    { additionalProperties: false },
  ),
  Type.Object(
    { name: Type.String({ minLength: 1 }), sha256: Type.String({ pattern: '^[0-9a-f]{64}$' }) },
    { additionalProperties: false },
  ),
]);

/** The content of `config.json`. */
export const homeConfigSchema = Type.Object(
  {
    /** Address the API listens at. */
    bind: Type.String({ minLength: 1 }),
    /** Port of the API. */
    port: portNumber,
    /** Port of the agent of this machine. */
    agentPort: portNumber,
    /** Address of this machine, as other machines reach it and as it is registered. */
    hostaddr: Type.String({ minLength: 1 }),
    /** Port of the metadata server of a standalone installation; chosen at its first start. */
    metadataPort: Type.Optional(portNumber),
    /** Port ranges of the machine that `kluster up` registers. */
    storagePorts: Type.Optional(Type.String({ pattern: '^\\d+-\\d+$' })),
    computerPorts: Type.Optional(Type.String({ pattern: '^\\d+-\\d+$' })),
    /** `none`, written explicitly, opens the API to everybody who can reach its address. */
    auth: Type.Optional(Type.Literal('none')),
    tokens: Type.Array(accessToken),
    /** Users of this machine who may call the API without a token. */
    localUsers: Type.Optional(Type.Array(Type.String({ minLength: 1 }))),
    /**
     * HTTPS for the API. `own`: with a certificate that Kluster makes and renews; otherwise paths of PEM files. Without
     * it the API uses plain HTTP, which some consoles need.
     */
    tls: Type.Optional(
      Type.Union([
        Type.Literal('own'),
        Type.Object(
          { certificate: Type.String({ minLength: 1 }), key: Type.String({ minLength: 1 }) },
          { additionalProperties: false },
        ),
      ]),
    ),
    /** DNS names under which browsers and proxies may address the API, besides localhost. */
    names: Type.Optional(Type.Array(Type.String({ minLength: 1 }))),
    /**
     * `user name`: the application account of a new cluster gets its own name as password, unless the request
     * gives one.
     */
    applicationPassword: Type.Optional(Type.Literal('user name')),
    /** Limits for automatic failovers. */
    failover: Type.Optional(
      Type.Object(
        {
          /**
           * Number of automatic failovers of a shard within an hour that happen without extra waiting;
           * default 3.
           */
          fastPerHour: Type.Optional(Type.Integer({ minimum: 0 })),
          /** For further failovers: seconds for which the primary must not have answered; default 15. */
          cautiousSeconds: Type.Optional(Type.Integer({ minimum: 0, maximum: 3600 })),
        },
        { additionalProperties: false },
      ),
    ),
    /** How long the catalog keeps history, in days; 0: for ever. */
    retention: Type.Optional(
      Type.Object(
        {
          /** Ended jobs with their steps, events and idempotency keys; default 90. */
          jobDays: days,
          /** Decisions about transactions over several shards, once nobody needs them; default: one hour. */
          decisionDays: days,
          /** Events and earlier states of the installation; default 30. */
          eventDays: days,
          /** Closed alarms and their messages; default 90. */
          alarmDays: days,
          /** Entries of the DDL logs, which a snapshot then replaces; default 90. */
          definitionDays: days,
          /** Default: for ever. `kluster up` gives a new home a limit. */
          auditDays: days,
        },
        { additionalProperties: false },
      ),
    ),
    /** False: the manager starts no jobs that rebuild indexes or compute their entries. */
    indexUpkeep: Type.Optional(Type.Boolean()),
    /** Directories of the engines, if they are not installed in the default places. */
    mysqlDirectory: Type.Optional(Type.String({ minLength: 1 })),
    postgresDirectory: Type.Optional(Type.String({ minLength: 1 })),
  },
  { additionalProperties: false },
);

export type HomeConfig = Type.Static<typeof homeConfigSchema>;

export const defaultPorts = { manager: 35_001, agent: 35_002, metadata: 35_003 } as const;

/** Reads the configuration of a home; `undefined` before the first `kluster up` or `kluster manager`. */
export function readHomeConfig(home: Home): Promise<HomeConfig | undefined> {
  return readJsonFile(home.configFile, homeConfigSchema);
}

/** Writes the configuration. Only the owner can read the file, because it may hold tokens. */
export async function writeHomeConfig(home: Home, config: HomeConfig): Promise<void> {
  await writeJsonFile<typeof homeConfigSchema>(home.configFile, config);
}

/** Configured directories of the engines, by the name of the engine. */
export function engineDirectories(
  config: Pick<HomeConfig, 'mysqlDirectory' | 'postgresDirectory'>,
): Readonly<Record<string, string>> {
  const { mysqlDirectory: mysql, postgresDirectory: postgres } = config;
  return {
    ...(mysql !== undefined && { mysql, router: mysql }),
    ...(postgres !== undefined && { postgres }),
  };
}

export const apiScheme = ({ tls }: Pick<HomeConfig, 'tls'>): 'http' | 'https' =>
  tls === undefined ? 'http' : 'https';

/**
 * URL of the manager's API for clients on the same machine. Requests of agents and of new managers, and those for the
 * health, can always use `http`.
 */
export function managerUrl(config: HomeConfig, scheme = apiScheme(config)): string {
  return `${scheme}://${urlHost(apiHost(config))}:${String(config.port)}`;
}

/** An address at which the API listens. */
export const apiHost = ({ bind, hostaddr }: HomeConfig): string =>
  bind === '0.0.0.0' || bind === '::' ? hostaddr : bind;
