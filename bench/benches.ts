import type { BenchOptions } from './options.ts';
import type { Result } from './page/result.ts';

type Bench = (options: BenchOptions) => Promise<Result>;

/** By the name of the command. Each has a section in docs/reference/benchmarks.md. */
export const benches: Readonly<Record<string, Bench>> = {
  archive: async (options) => (await import('./archive.ts')).benchArchive(options),
  backup: async (options) => (await import('./backup.ts')).benchBackup(options),
  http: async (options) => (await import('./http.ts')).benchHttp(options),
  cluster: async (options) => (await import('./cluster.ts')).benchCluster(options),
  clone: async (options) => (await import('./clone.ts')).benchClone(options),
  compute: async (options) => (await import('./compute.ts')).benchCompute(options),
  'consistent-reads': async (options) =>
    (await import('./consistent-reads.ts')).benchConsistentReads(options),
  control: async (options) => (await import('./control.ts')).benchControl(options),
  distributed: async (options) => (await import('./distributed.ts')).benchDistributed(options),
  everyday: async (options) => (await import('./everyday.ts')).benchEveryday(options),
  failover: async (options) => (await import('./failover.ts')).benchFailover(options),
  fleet: async (options) => (await import('./fleet.ts')).benchFleet(options),
  'foreign-keys': async (options) => (await import('./foreign-keys.ts')).benchForeignKeys(options),
  idle: async (options) => (await import('./idle.ts')).benchIdle(options),
  import: async (options) => (await import('./import.ts')).benchImport(options),
  layouts: async (options) => (await import('./layouts.ts')).benchLayouts(options),
  machine: async (options) => (await import('./machine.ts')).benchMachine(options),
  maintenance: async (options) => (await import('./maintenance.ts')).benchMaintenance(options),
  metadata: async (options) => (await import('./metadata.ts')).benchMetadata(options),
  migrations: async (options) => (await import('./migrations.ts')).benchMigrations(options),
  move: async (options) => (await import('./move.ts')).benchMove(options),
  oltp: async (options) => (await import('./oltp.ts')).benchOltp(options),
  replicas: async (options) => (await import('./replicas.ts')).benchReplicas(options),
  sequences: async (options) => (await import('./sequences.ts')).benchSequences(options),
  sessions: async (options) => (await import('./sessions.ts')).benchSessions(options),
  scale: async (options) => (await import('./scale.ts')).benchScale(options),
  schema: async (options) => (await import('./schema.ts')).benchSchema(options),
  shards: async (options) => (await import('./shards.ts')).benchShards(options),
  standby: async (options) => (await import('./standby.ts')).benchStandby(options),
  statements: async (options) => (await import('./statements.ts')).benchStatements(options),
  tables: async (options) => (await import('./tables.ts')).benchTables(options),
  tenants: async (options) => (await import('./tenants.ts')).benchTenants(options),
  tpch: async (options) => (await import('./distributed.ts')).benchTpch(options),
  update: async (options) => (await import('./update.ts')).benchUpdate(options),
};

const tpcc: Bench = async (options) => (await import('./distributed.ts')).benchTpcc(options);

/** Their figures are in the section of `distributed`. `orders` is the earlier name. */
export const partsOfDistributed: Readonly<Record<string, Bench>> = { tpcc, orders: tpcc };
