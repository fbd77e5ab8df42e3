import type { AddressInfo } from 'node:net';
import Fastify from 'fastify';
import { pino } from 'pino';
import Type from 'typebox';
import { integer } from '../../src/base/core/parameters/fields.ts';
import type { JsonObject } from '../../src/base/core/json.ts';
import { createServer } from '../../src/control/http/server.ts';
import { JobEngine } from '../../src/control/jobs/engine.ts';
import { defineMission, type AnyMission } from '../../src/control/jobs/mission.ts';
import { serial } from '../../src/control/jobs/plan.ts';
import { startMetadataServer } from '../../test/support/metadata-server.ts';
import { auditStub, tokenStub } from '../../test/support/fakes/access-stubs.ts';
import { hostaddr, type CpuReading, type ServerReady } from './protocol.ts';
import { noEvents } from '../../test/support/fakes/no-events.ts';
import { noSeries } from '../../test/support/fakes/no-series.ts';

/**
 * A process with two servers: the manager's API with the real job engine and a real metadata server, and a
 * plain Fastify route that parses the same request and returns a constant.
 */

/** The attachment that a console reads for a cluster with two shards. */
function clusterAttachment(): JsonObject {
  const shard = (name: string): JsonObject => ({
    cluster_id: '7',
    shard_ids: [{ [name]: '9' }],
    shard_hosts: [{ [name]: '10.0.0.1_57001;10.0.0.2_57001;10.0.0.3_57001;' }],
    storage_state: 'done',
    error_code: 0,
    error_info: 'OK',
  });
  return {
    cluster_id: '7',
    cluster_name: 'cluster_1435749309_000007',
    job_steps: 'shard,computer',
    shard_step: [shard('shard_1'), shard('shard_2')],
    computer_step: [{ computer_hosts: '10.0.0.1_47001;', computer_state: 'done', error_code: 0 }],
    storage_state: 'done',
    computer_state: 'done',
  };
}

const mission: AnyMission<undefined> = defineMission<undefined>()({
  jobType: 'create_sample',
  aliases: [],
  touches: 'named clusters',
  summary: 'A job of one step that does nothing',
  paras: Type.Object({
    shards: integer({ description: 'any number', codes: { invalid: 70_072 }, minimum: 1, maximum: 256 }),
  }),
  prepared: Type.Object({}),
  example: { shards: '1' },
  doneText: 'OK',
  admit: async () => ({ admitted: true, locks: [] }),
  prepare: async () => ({}),
  plan: () =>
    serial('sample', 'a sample', [
      { kind: 'step', key: 'nothing', title: 'do nothing', deadlineMs: 1000, run: async () => ({}) },
    ]),
  attachment: clusterAttachment,
});

async function bareServer(reply: string): Promise<number> {
  const app = Fastify({ logger: false });
  app.post('/constant', async (_request, response) =>
    response.header('content-type', 'application/json').send(reply),
  );
  await app.listen({ host: hostaddr, port: 0 });
  return (app.server.address() as AddressInfo).port;
}

const metadata = await startMetadataServer();
const database = await metadata.database({ connectionLimit: 8 });
// The log level of a manager, but without a file.
const logger = pino({ level: 'info' }, pino.destination('/dev/null'));
const jobs = new JobEngine<undefined>({
  database,
  services: undefined,
  rehearsal: () => undefined,
  missions: [mission],
  secret: 'a secret for a benchmark',
  logger: pino({ level: 'silent' }),
});
await jobs.start();
const app = await createServer<undefined>({
  jobs,
  missions: [mission],
  immediateJobs: [],
  services: undefined,
  config: { access: { bind: hostaddr } },
  logger,
  leadership: { isLeader: () => true },
  topology: {
    scrapeTargets: () => Promise.resolve([]),
    clusterNames: () => Promise.resolve([]),
    table: () => Promise.reject(new Error('not needed')),
    managers: () => Promise.reject(new Error('not needed')),
    versions: () => Promise.resolve({ manager: '0', machines: [] }),
    machines: async () => [],
    clusters: async () => [],
    cluster: async () => Promise.reject(new Error('the benchmark has no clusters')),
    failovers: async () => [],
    tables: () => Promise.resolve({ shards: [], tables: [], complete: true }),
    status: async () => ({
      managers: [],
      may_fail: { machines: 0, reasons: [] },
      metadata: { mode: 'no_rep', state: null, reason: null, nodes: [] },
      machines: [],
      clusters: [],
    }),
  },
  probeMetadata: async () => undefined,
  events: noEvents,
  series: noSeries,
  namedClusters: () => Promise.resolve([]),
  clustersNamed: async () => [],
  countJobs: async () => [],
  tokens: tokenStub(),
  audit: auditStub(),
  agents: { secret: () => 'a secret for a benchmark', register: async () => undefined },
});
await app.listen({ host: hostaddr, port: 0 });

const jobId = await jobs.submit({
  jobType: 'create_sample',
  paras: { shards: 1 },
  request: {},
  userName: 'bench',
});
for await (const _event of jobs.events(jobId, { signal: AbortSignal.timeout(10_000) }));
const managerPort = (app.server.address() as AddressInfo).port;
const status = await fetch(`http://${hostaddr}:${String(managerPort)}/HttpService/Emit`, {
  method: 'POST',
  body: JSON.stringify({ job_type: 'get_status', job_id: String(jobId) }),
});
const ready: ServerReady = {
  constantPort: await bareServer(await status.text()),
  managerPort,
  jobId,
};

async function close(): Promise<void> {
  await app.close();
  await jobs.stop();
  await metadata.stop();
  process.exit(0);
}

process.on('message', (message) => {
  if (message === 'cpu') {
    const { user, system } = process.cpuUsage();
    const reading: CpuReading = { cpuMicros: user + system };
    process.send?.(reading);
  } else {
    void close();
  }
});
process.on('disconnect', () => void close());
process.send?.(ready);
