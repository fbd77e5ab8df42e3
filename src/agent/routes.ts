import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import { machine } from 'node:os';
import type { FastifyInstance } from 'fastify';
import type { AgentDescription, InstanceSpec, MachineStats } from '../base/core/agent-protocol.ts';
import { snapshotDeadlineMs, SnapshotTrial } from '../base/core/definition-snapshot.ts';
import { KlusterError, errorText } from '../base/core/errors/kluster-error.ts';
import { instanceId, type InstanceId } from '../base/core/ids.ts';
import { instanceSize } from '../base/engines/instance-spec.ts';
import { readPart } from '../base/system/plain-file.ts';
import { seal, unseal } from '../base/core/trust/seal.ts';
import {
  AccountsBody,
  CpuLimitRequest,
  DefinitionsBody,
  TrialBody,
  FormerSettingBody,
  HeldBody,
  MoveBody,
  parseBody,
  parsePaths,
  parsePortCheck,
  parseTargets,
  RemakeBody,
  RestartBody,
  SaveTransactionsBody,
  StopBody,
  TakeOverBody,
  VersionBody,
} from './bodies.ts';
import { capabilityOf } from './instances/engines.ts';
import type { EventStreams } from './event-stream.ts';
import type { Instances } from './instances/instances.ts';
import type { Exporters } from './monitoring/exporters.ts';
import { CpuMeter, readMemory } from './machine-load.ts';
import { existingPathSpaces, preparedPathSpaces } from './path-space.ts';
import { tableFilesOf } from './instances/table-files-of.ts';
import { busyPorts } from '../base/system/ports.ts';
import { reached } from '../base/system/reach.ts';
import { refusedPaths } from './instances/refused-paths.ts';

export interface RouteOptions {
  readonly instances: Instances;
  readonly exporters: Exporters;
  readonly streams: EventStreams;
  readonly hostaddr: string;
  readonly version: string;
  readonly startedAt: Date;
  readonly stateDirectory: string;
  /** Encrypts replies that have passwords. */
  readonly secret: string;
}

/** In bytes; maximum part of a table file in one reply. */
const tableFileBytes = 4 * 1024 * 1024;

/** In ms; for a few commands in a running server. */
const consoleMs = 4000;

interface WithId {
  Params: { id: string };
}

function idOf(params: WithId['Params']): InstanceId {
  try {
    return instanceId(params.id);
  } catch (error) {
    throw new KlusterError('bad_request', errorText(error), { cause: error });
  }
}

function instanceRoutes(server: FastifyInstance, { instances, exporters }: RouteOptions): void {
  server.get('/v1/instances', () => ({ instances: instances.list() }));
  server.get<WithId>('/v1/instances/:id', ({ params }) => instances.find(idOf(params)).view());
  server.put<WithId & { Body: InstanceSpec }>('/v1/instances/:id', async ({ params, body }) =>
    // The body is checked inside, as for calls within this process.
    instances.create(idOf(params), body),
  );
  server.post('/v1/instances/take-over', async ({ body }) =>
    instances.takeOver(parseBody(TakeOverBody, body).record),
  );
  server.post<WithId>('/v1/instances/:id/start', async ({ params }) => instances.find(idOf(params)).start());
  server.post<WithId>('/v1/instances/:id/stop', async ({ params, body }) =>
    instances.find(idOf(params)).stop(parseBody(StopBody, body).mode),
  );
  server.post<WithId>('/v1/instances/:id/restart', async ({ params, body }) => {
    const { operationKey, mode = 'fast' } = parseBody(RestartBody, body);
    return instances.find(idOf(params)).restart(operationKey, mode);
  });
  server.post<WithId>('/v1/instances/:id/remake', async ({ params, body }) => {
    const { operationKey, version } = parseBody(RemakeBody, body);
    return instances.find(idOf(params)).remake(operationKey, version);
  });
  server.put<WithId>('/v1/instances/:id/version', async ({ params, body }) =>
    instances.find(idOf(params)).setVersion(parseBody(VersionBody, body).version),
  );
  server.post<WithId>('/v1/instances/:id/save-transactions', async ({ params, body }) => {
    const { engine } = instances.find(idOf(params));
    return capabilityOf(engine, 'replication').saveTransactions(parseBody(SaveTransactionsBody, body));
  });
  server.post<WithId>('/v1/instances/:id/restore-setting', async ({ params, body }) => {
    await instances.find(idOf(params)).restoreSetting(parseBody(FormerSettingBody, body));
    return {};
  });
  server.get<WithId>('/v1/instances/:id/disk-use', async ({ params }) =>
    capabilityOf(instances.find(idOf(params)).engine, 'copies').diskUse(),
  );
  server.post<WithId>('/v1/instances/:id/exporter', async ({ params }) => exporters.reopen(idOf(params)));
  server.put<WithId>('/v1/instances/:id/cpu-limit', async ({ params, body }) => ({
    limit: await instances.find(idOf(params)).setCpuLimit(parseBody(CpuLimitRequest, body).limit),
  }));
  server.put<WithId>('/v1/instances/:id/size', async ({ params, body }) => {
    await instances.setSize(idOf(params), parseBody(instanceSize, body));
    const instance = instances.find(idOf(params));
    if (instance.view().pid !== null) await instance.engine.useSize?.(AbortSignal.timeout(consoleMs));
    return {};
  });
  server.post<WithId>('/v1/instances/:id/reconnect', async ({ params }) => {
    const instance = instances.find(idOf(params));
    if (instance.view().pid !== null)
      await capabilityOf(instance.engine, 'reconnect')(AbortSignal.timeout(consoleMs));
    return {};
  });
  server.put<WithId>('/v1/instances/:id/held', async ({ params, body }) => {
    const hold = capabilityOf(instances.find(idOf(params)).engine, 'holdClients');
    await hold(parseBody(HeldBody, body).isHeld, AbortSignal.timeout(consoleMs));
    return {};
  });
  server.get<WithId & { Querystring: { name?: string; offset?: string } }>(
    '/v1/instances/:id/table-file',
    async ({ params, query }, reply) => {
      const files = tableFilesOf(instances, idOf(params));
      const offset = Number(query.offset);
      if (!Number.isSafeInteger(offset) || offset < 0)
        throw new KlusterError('bad_request', 'offset must be a position in the file');
      const piece = await files.read(query.name ?? '', (file) => readPart(file, offset, tableFileBytes));
      if (piece === null)
        throw new KlusterError('bad_request', `${params.id} has no file ${query.name ?? ''}`);
      return reply.type('application/octet-stream').send(piece);
    },
  );
  server.post<WithId>('/v1/instances/:id/move', async ({ params, body }) =>
    instances.startAt(idOf(params), parseBody(MoveBody, body).port),
  );
  server.put<WithId>('/v1/instances/:id/accounts', async ({ params, body }) =>
    instances.setAccounts(idOf(params), parseBody(AccountsBody, body).sealedAccounts),
  );
  server.delete<WithId>('/v1/instances/:id', async ({ params }) => {
    await instances.remove(idOf(params));
    return {};
  });
}

function machineRoutes(server: FastifyInstance, options: RouteOptions): void {
  const { instances, streams, hostaddr, version, startedAt, stateDirectory } = options;
  const meter = new CpuMeter();

  // Needs no signature, so it returns only this status.
  server.get('/v1/health', () => ({ status: 'ok' }));
  server.get('/v1/about', async (): Promise<AgentDescription> => ({
    hostaddr,
    pid: process.pid,
    version,
    startedAt: startedAt.toISOString(),
    engines: await instances.engines.versions(instances.list()),
    architecture: machine(),
    cgroup: instances.cgroup?.version ?? 'none',
  }));
  server.get('/v1/stats', async (): Promise<MachineStats> => {
    const directories = [stateDirectory, ...instances.baseDirectories];
    return {
      ...(await readMemory()),
      cpuCores: meter.cores,
      cpuBusy: meter.read(),
      paths: await existingPathSpaces(directories),
    };
  });
  server.post('/v1/ports/check', async ({ body }) => {
    const check = parsePortCheck(body);
    return { busy: await busyPorts(check.hostaddr, check.ports) };
  });
  server.post('/v1/reach', async ({ body }) => ({ reached: await reached(parseTargets(body), hostaddr) }));
  server.post('/v1/paths/space', async ({ body }) => ({
    spaces: await preparedPathSpaces(parsePaths(body)),
  }));
  server.post('/v1/paths/check', async ({ body }) => ({
    refused: await refusedPaths(parsePaths(body), stateDirectory),
  }));
  server.post('/v1/paths/strays', async ({ body }) => instances.strays(parsePaths(body)));
  server.get('/v1/events', (_request, reply) => {
    reply.hijack();
    streams.add(reply.raw);
  });
}

/** The routes of `src/base/core/agent-protocol.ts`. */
export function addRoutes(server: FastifyInstance, options: RouteOptions): void {
  instanceRoutes(server, options);
  machineRoutes(server, options);
  server.post<WithId>('/v1/instances/:id/definitions', async ({ params, body }) => {
    const take = capabilityOf(options.instances.find(idOf(params)).engine, 'snapshotDefinitions');
    const snapshot = await take(
      parseBody(DefinitionsBody, body).application,
      AbortSignal.timeout(snapshotDeadlineMs),
    );
    return { sealed: seal(options.secret, 'definitions', JSON.stringify(snapshot)) };
  });
  const bodyLimit = 16 * 1024 * 1024;
  server.post<WithId>('/v1/instances/:id/snapshot-trial', { bodyLimit }, async ({ params, body }) => {
    const load = capabilityOf(options.instances.find(idOf(params)).engine, 'trySnapshot');
    const packed = unseal(options.secret, 'definitions', parseBody(TrialBody, body).sealed);
    const text = String(await promisify(gunzip)(Buffer.from(packed, 'base64')));
    return {
      failure: await load(
        parseBody(SnapshotTrial, JSON.parse(text)),
        AbortSignal.timeout(snapshotDeadlineMs),
      ),
    };
  });
}
