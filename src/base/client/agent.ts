import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import Value from 'typebox/value';
import type { IncomingMessage } from 'node:http';
import { buffer, text } from 'node:stream/consumers';
import { isDeadlineError, linkedSignal, withDeadline } from '../core/abort.ts';
import type {
  AgentDescription,
  AgentEvent,
  DiskUse,
  ExporterView,
  FormerSetting,
  InstanceSize,
  InstanceSpec,
  InstanceView,
  LiveSeries,
  MachineStats,
  OperationRequest,
  OperationView,
  PathSpace,
  PortCheck,
  RecordedSeries,
  RefusedPath,
  RemakeRequest,
  RestartRequest,
  SavedTransactions,
  SaveTransactionsRequest,
  SeriesRequest,
  StopRequest,
  Strays,
} from '../core/agent-protocol.ts';
import { DefinitionSnapshot, snapshotDeadlineMs, type SnapshotTrial } from '../core/definition-snapshot.ts';
import { errorText, KlusterError } from '../core/errors/kluster-error.ts';
import type { InstanceId } from '../core/ids.ts';
import type { Json, JsonObject } from '../core/json.ts';
import { type CpuLimit, type HostPort } from '../core/model.ts';
import { seal, unseal, type ExchangedPurpose } from '../core/trust/seal.ts';
import type { MachineIdentity, SignedCertificate } from '../core/trust/server-certificates.ts';
import { tablePass, type TablePass } from '../core/trust/table-pass.ts';
import { AgentConnection, type AgentClientOptions } from './agent-connection.ts';
import {
  certificateMs,
  diskUseMs,
  engineMs,
  exporterMs,
  fileMs,
  logReadingMs,
  quickMs,
} from './agent-deadlines.ts';
import { readEvents } from './agent-events.ts';
import { withReport } from './call-text.ts';
import type { FileContent, FileRequest, MachineFile } from '../core/diagnostics/machine-files.ts';
import { whileInstanceWorks } from './patient-call.ts';
import { agentRefusal } from './agent-refusal.ts';

export interface ReportedAgentOptions extends AgentClientOptions {
  /** Takes a line about each change on the machine. */
  readonly report?: AgentReporter | undefined;
}

export type AgentReporter = (hostaddr: string, text: string) => void;

export interface CallOptions {
  readonly signal?: AbortSignal;
  /** In ms; replaces the default deadline of the request. */
  readonly deadlineMs?: number;
}

interface OperationCall extends CallOptions {
  /** In whole ms, below 10 s; how long the agent may wait for the end of the operation before it answers. */
  readonly waitMs?: number;
}

interface Call {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  readonly path: string;
  readonly body?: unknown;
  readonly deadlineMs: number;
  /** The instance whose progress extends the deadline, unless the caller has set one. */
  readonly awaits?: InstanceId;
}

const instancePath = (id: InstanceId, verb = ''): string => `/v1/instances/${encodeURIComponent(id)}${verb}`;

const certificatePath = '/v1/certificate';

const operationPath = (key: string): string => `/v1/operations/${encodeURIComponent(key)}`;

/** The agent of one machine. Every method has a deadline and throws a KlusterError. */
export class AgentClient {
  readonly #connection: AgentConnection;
  readonly #report: ((line: string) => void) | undefined;

  constructor({ report, ...options }: ReportedAgentOptions, connection = new AgentConnection(options)) {
    this.#connection = connection;
    this.#report = report === undefined ? undefined : (line) => report(options.hostaddr, line);
  }

  /** `address:port`, for error messages. */
  get address(): string {
    return this.#connection.address;
  }

  /** Encrypts a part of a request, so that only this agent and the managers can read it. */
  seal(purpose: ExchangedPurpose, plaintext: string): string {
    return seal(this.#connection.shared, purpose, plaintext);
  }

  /** Lets another agent read the table files of an instance. The time is that of this agent's clock, if known. */
  permitTableFiles(id: InstanceId, forMs: number): TablePass {
    return tablePass(this.#connection.shared, id, this.#connection.now() + forMs);
  }

  /** Decrypts a part of an answer. */
  unseal(purpose: ExchangedPurpose, sealed: string): string {
    return unseal(this.#connection.shared, purpose, sealed);
  }

  async about(options?: CallOptions): Promise<AgentDescription> {
    return this.#call({ method: 'GET', path: '/v1/about', deadlineMs: quickMs }, options);
  }

  /** Lets the agent accept other keys too. `letter`: machine keys that only this machine can read. */
  async addKeys(letter: string, options?: CallOptions): Promise<void> {
    const call: Call = { method: 'PUT', path: '/v1/keys', body: { letter }, deadlineMs: quickMs };
    await this.#call(call, options);
  }

  /** The public key of the machine's database servers, and their present certificate. */
  async identity(options?: CallOptions): Promise<MachineIdentity> {
    const call: Call = { method: 'GET', path: certificatePath, deadlineMs: quickMs };
    const { sealed } = await this.#call<{ sealed: string }>(call, options);
    return JSON.parse(this.unseal('machine-certificate', sealed)) as MachineIdentity;
  }

  /** Returns when all servers that answer use the certificate. */
  async certify(body: SignedCertificate, options?: CallOptions): Promise<void> {
    const call: Call = { method: 'PUT', path: certificatePath, body, deadlineMs: certificateMs };
    await this.#call(call, options);
  }

  async stats(options?: CallOptions): Promise<MachineStats> {
    return this.#call({ method: 'GET', path: '/v1/stats', deadlineMs: quickMs }, options);
  }

  async instances(options?: CallOptions): Promise<readonly InstanceView[]> {
    const call: Call = { method: 'GET', path: '/v1/instances', deadlineMs: quickMs };
    return (await this.#call<{ instances: readonly InstanceView[] }>(call, options)).instances;
  }

  /** @throws KlusterError instance_not_found */
  async instance(id: InstanceId, options?: CallOptions): Promise<InstanceView> {
    return this.#call({ method: 'GET', path: instancePath(id), deadlineMs: quickMs }, options);
  }

  /** Agents of earlier versions refuse it. */
  async diskUse(id: InstanceId, options?: CallOptions): Promise<DiskUse> {
    return this.#call(
      { method: 'GET', path: `${instancePath(id)}/disk-use`, deadlineMs: diskUseMs },
      options,
    );
  }

  /** Creates the instance, or continues its creation; resolves when it accepts sessions. */
  async create(id: InstanceId, spec: InstanceSpec, options?: CallOptions): Promise<InstanceView> {
    return this.#call({ method: 'PUT', path: instancePath(id), body: spec, deadlineMs: engineMs }, options);
  }

  /**
   * Lets the agent take over the supervision of an instance from another process on its machine, which
   * provides the `record`.
   */
  async takeOver(record: JsonObject, options?: CallOptions): Promise<InstanceView> {
    const path = '/v1/instances/take-over';
    return this.#call({ method: 'POST', path, body: { record }, deadlineMs: engineMs }, options);
  }

  async start(id: InstanceId, options?: CallOptions): Promise<InstanceView> {
    const path = instancePath(id, '/start');
    return this.#call({ method: 'POST', path, body: {}, deadlineMs: engineMs, awaits: id }, options);
  }

  /** Starts a stopped instance on another port, which it keeps. */
  async startAt(id: InstanceId, port: number, options?: CallOptions): Promise<InstanceView> {
    const path = instancePath(id, '/move');
    return this.#call({ method: 'POST', path, body: { port }, deadlineMs: engineMs }, options);
  }

  async stop(id: InstanceId, mode: StopRequest['mode'], options?: CallOptions): Promise<InstanceView> {
    const body: StopRequest = { mode };
    const path = instancePath(id, '/stop');
    return this.#call({ method: 'POST', path, body, deadlineMs: engineMs, awaits: id }, options);
  }

  /** Restarts the instance once per key. */
  async restart(id: InstanceId, operationKey: string, options?: CallOptions): Promise<InstanceView> {
    return this.#restart(id, { operationKey }, options);
  }

  /** Like `restart`, but kills the process. Its clients get no answers to running statements. */
  async killAndStart(id: InstanceId, operationKey: string, options?: CallOptions): Promise<InstanceView> {
    return this.#restart(id, { operationKey, mode: 'immediate' }, options);
  }

  async #restart(id: InstanceId, body: RestartRequest, options?: CallOptions): Promise<InstanceView> {
    const path = instancePath(id, '/restart');
    return this.#call(
      {
        method: 'POST',
        path,
        body,
        deadlineMs: 2 * engineMs,
        ...(body.mode !== 'immediate' && { awaits: id }),
      },
      options,
    );
  }

  /** Deletes all data of the instance and creates it again from the template, once per key. */
  async remake(
    id: InstanceId,
    operationKey: string,
    { version, ...options }: CallOptions & Pick<RemakeRequest, 'version'> = {},
  ): Promise<InstanceView> {
    const body: RemakeRequest = { operationKey, ...(version !== undefined && { version }) };
    const path = instancePath(id, '/remake');
    return this.#call({ method: 'POST', path, body, deadlineMs: 2 * engineMs }, options);
  }

  /**
   * Lets a stopped instance open its data with another installed version from its next start on.
   * @throws KlusterError engine_missing, version_mismatch
   */
  async setVersion(id: InstanceId, version: string, options?: CallOptions): Promise<InstanceView> {
    const path = instancePath(id, '/version');
    return this.#call({ method: 'PUT', path, body: { version }, deadlineMs: engineMs }, options);
  }

  /**
   * Restarts the metrics endpoint of the instance.
   * @throws KlusterError port_busy
   */
  async reopenExporter(id: InstanceId, options?: CallOptions): Promise<ExporterView> {
    const path = instancePath(id, '/exporter');
    return this.#call({ method: 'POST', path, body: {}, deadlineMs: exporterMs }, options);
  }

  /**
   * Saves the transactions in a storage node's logs that are not in `known` to files that are kept when the
   * node is removed.
   */
  async saveTransactions(
    id: InstanceId,
    body: SaveTransactionsRequest,
    options?: CallOptions,
  ): Promise<SavedTransactions> {
    const path = instancePath(id, '/save-transactions');
    return this.#call({ method: 'POST', path, body, deadlineMs: logReadingMs }, options);
  }

  /** Restores the former value of a variable or setting on a stopped server. */
  async restoreSetting(id: InstanceId, former: FormerSetting, options?: CallOptions): Promise<void> {
    const path = instancePath(id, '/restore-setting');
    await this.#call({ method: 'POST', path, body: former, deadlineMs: quickMs }, options);
  }

  /** The next bytes of a table file; empty at its end. The table must be locked meanwhile. */
  async tableFile(
    id: InstanceId,
    at: { readonly name: string; readonly offset: number },
    signal: AbortSignal,
  ): Promise<Buffer> {
    const query = new URLSearchParams({ name: at.name, offset: String(at.offset) });
    const call: Call = {
      method: 'GET',
      path: instancePath(id, `/table-file?${query.toString()}`),
      deadlineMs: fileMs,
    };
    return this.#read(call, { signal }, (body) => body);
  }

  /**
   * Sets the CPU limit.
   * @returns the limit as the kernel reports it
   */
  async setCpuLimit(id: InstanceId, limit: CpuLimit | null, options?: CallOptions): Promise<CpuLimit | null> {
    const path = instancePath(id, '/cpu-limit');
    const call: Call = { method: 'PUT', path, body: { limit }, deadlineMs: quickMs };
    return (await this.#call<{ limit: CpuLimit | null }>(call, options)).limit;
  }

  /** Replaces the size with which the instance starts. A server that is down although it should run is started. */
  async setSize(id: InstanceId, body: InstanceSize, options?: CallOptions): Promise<void> {
    await this.#call(
      { method: 'PUT', path: instancePath(id, '/size'), body, deadlineMs: engineMs, awaits: id },
      options,
    );
  }

  /** Lets the clients of a pooler wait before their next transactions, or go on. */
  async holdClients(id: InstanceId, isHeld: boolean, options?: CallOptions): Promise<void> {
    const path = instancePath(id, '/held');
    await this.#call({ method: 'PUT', path, body: { isHeld }, deadlineMs: quickMs }, options);
  }

  /** @param application the role for applications */
  async snapshotDefinitions(
    id: InstanceId,
    application: string,
    options?: CallOptions,
  ): Promise<DefinitionSnapshot> {
    const path = instancePath(id, '/definitions');
    const { sealed } = await this.#call<{ sealed: string }>(
      { method: 'POST', path, body: { application }, deadlineMs: snapshotDeadlineMs },
      options,
    );
    return Value.Parse(DefinitionSnapshot, JSON.parse(this.unseal('definitions', sealed)));
  }

  /** @returns why the snapshot does not load into an empty server; null if it does */
  async trySnapshot(id: InstanceId, trial: SnapshotTrial, options?: CallOptions): Promise<string | null> {
    const packed = await promisify(gzip)(JSON.stringify(trial));
    const body = { sealed: this.seal('definitions', packed.toString('base64')) };
    const { failure } = await this.#call<{ failure: string | null }>(
      { method: 'POST', path: instancePath(id, '/snapshot-trial'), body, deadlineMs: snapshotDeadlineMs },
      options,
    );
    return failure;
  }

  /** Lets a pooler replace its connections to the compute node. */
  async reconnect(id: InstanceId, options?: CallOptions): Promise<void> {
    await this.#call(
      { method: 'POST', path: instancePath(id, '/reconnect'), body: {}, deadlineMs: quickMs },
      options,
    );
  }

  /** Replaces the accounts that the instance gives to new or restored data. `sealedAccounts`: Account[] as encrypted JSON. */
  async setAccounts(id: InstanceId, sealedAccounts: string, options?: CallOptions): Promise<void> {
    const path = instancePath(id, '/accounts');
    await this.#call({ method: 'PUT', path, body: { sealedAccounts }, deadlineMs: quickMs }, options);
  }

  /** Ends the process and removes all directories. Also succeeds if there is no such instance. */
  async remove(id: InstanceId, options?: CallOptions): Promise<void> {
    await this.#call({ method: 'DELETE', path: instancePath(id), deadlineMs: engineMs }, options);
  }

  /** Recorded figures of instances and of the machine, in the order of the request. */
  async series(body: SeriesRequest, options?: CallOptions): Promise<readonly RecordedSeries[]> {
    const call: Call = { method: 'POST', path: '/v1/series', body, deadlineMs: quickMs };
    return (await this.#call<{ series: readonly RecordedSeries[] }>(call, options)).series;
  }

  /** Figures of the last second. Unknown instances are left out. */
  async liveSeries(of: readonly string[], options?: CallOptions): Promise<readonly LiveSeries[]> {
    const call: Call = { method: 'POST', path: '/v1/series/live', body: { of }, deadlineMs: quickMs };
    return (await this.#call<{ series: readonly LiveSeries[] }>(call, options)).series;
  }

  async diagnosticFiles(options?: CallOptions): Promise<readonly MachineFile[]> {
    const call: Call = { method: 'GET', path: '/v1/diagnostics', deadlineMs: quickMs };
    return (await this.#call<{ files: readonly MachineFile[] }>(call, options)).files;
  }

  async diagnosticFile(body: FileRequest, options?: CallOptions): Promise<FileContent> {
    return this.#call({ method: 'POST', path: '/v1/diagnostics/file', body, deadlineMs: fileMs }, options);
  }

  /** The ports that are in use. */
  async busyPorts(check: PortCheck, options?: CallOptions): Promise<readonly number[]> {
    const call: Call = { method: 'POST', path: '/v1/ports/check', body: check, deadlineMs: quickMs };
    return (await this.#call<{ busy: readonly number[] }>(call, options)).busy;
  }

  /** The servers that accept a connection from the agent's machine. */
  async reached(targets: readonly HostPort[], options?: CallOptions): Promise<readonly HostPort[]> {
    const call: Call = { method: 'POST', path: '/v1/reach', body: { targets }, deadlineMs: quickMs };
    return (await this.#call<{ reached: readonly HostPort[] }>(call, options)).reached;
  }

  /** Disk space at these paths; creates missing directories. */
  async pathSpaces(paths: readonly string[], options?: CallOptions): Promise<readonly PathSpace[]> {
    const call: Call = { method: 'POST', path: '/v1/paths/space', body: { paths }, deadlineMs: quickMs };
    return (await this.#call<{ spaces: readonly PathSpace[] }>(call, options)).spaces;
  }

  /** The directories that cannot be used for instances. */
  async refusedPaths(paths: readonly string[], options?: CallOptions): Promise<readonly RefusedPath[]> {
    const call: Call = { method: 'POST', path: '/v1/paths/check', body: { paths }, deadlineMs: quickMs };
    return (await this.#call<{ refused: readonly RefusedPath[] }>(call, options)).refused;
  }

  /** Tests a backup storage from the agent's machine; `sealedAddress`: a VaultAddress as encrypted JSON. */
  async probeVault(sealedAddress: string, options?: CallOptions): Promise<void> {
    const path = '/v1/vaults/probe';
    await this.#call({ method: 'POST', path, body: { sealedAddress }, deadlineMs: engineMs }, options);
  }

  /** Starts an operation or returns a known one. `runOperation` also waits for its end. */
  async beginOperation(key: string, body: OperationRequest, options?: CallOptions): Promise<OperationView> {
    return this.#call({ method: 'PUT', path: operationPath(key), body, deadlineMs: quickMs }, options);
  }

  /** @throws KlusterError operation_not_found */
  async operation(key: string, { waitMs = 0, ...options }: OperationCall = {}): Promise<OperationView> {
    const path = `${operationPath(key)}?waitMs=${String(waitMs)}`;
    return this.#call({ method: 'GET', path, deadlineMs: quickMs + waitMs }, options);
  }

  /**
   * Passes a message to a running operation.
   * @returns its answer; null if it does not listen
   */
  async tellOperation(key: string, body: JsonObject, options?: CallOptions): Promise<Json> {
    const call: Call = { method: 'POST', path: `${operationPath(key)}/messages`, body, deadlineMs: quickMs };
    return (await this.#call<{ readonly answer: Json }>(call, options)).answer;
  }

  /** Stops an operation and deletes its record. Also succeeds if there is none. */
  async removeOperation(key: string, options?: CallOptions): Promise<void> {
    await this.#call({ method: 'DELETE', path: operationPath(key), deadlineMs: engineMs }, options);
  }

  /** Directories and processes below these base directories that belong to no instance. */
  async strays(paths: readonly string[], options?: CallOptions): Promise<Strays> {
    return this.#call(
      { method: 'POST', path: '/v1/paths/strays', body: { paths }, deadlineMs: quickMs },
      options,
    );
  }

  /**
   * The agent's events until the signal is aborted. The first event is `hello` with all instances.
   * @throws KlusterError agent_unreachable when the stream breaks, or after five seconds without a heartbeat
   */
  async *events(signal: AbortSignal): AsyncGenerator<AgentEvent> {
    const opening = linkedSignal(signal);
    const timer = setTimeout(() => {
      opening.abort(new Error(`no answer within ${String(quickMs)} ms`));
    }, quickMs);
    try {
      const call: Call = { method: 'GET', path: '/v1/events', deadlineMs: quickMs };
      const request = { ...call, body: '', signal: opening.signal, isStream: true };
      const stream = await this.#connection.open(request).catch((error: unknown) => {
        throw this.#failure(call, opening.signal.aborted ? opening.signal.reason : error);
      });
      if (stream.statusCode !== 200) {
        const said = await text(stream).catch((error: unknown) => {
          throw this.#failure(call, error);
        });
        throw agentRefusal(this.address, stream.statusCode ?? 0, said);
      }
      clearTimeout(timer);
      yield* readEvents(stream, this.address, signal);
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      clearTimeout(timer);
      opening.release();
      opening.abort(new Error('the request was cancelled'));
    }
  }

  async #call<Reply>(call: Call, options: CallOptions = {}): Promise<Reply> {
    const report = this.#report;
    const send = (): Promise<Reply> =>
      this.#read(call, options, (body) => JSON.parse(body.toString()) as Reply);
    return report === undefined ? send() : withReport(call, report, send);
  }

  async #read<Reply>(call: Call, options: CallOptions, parse: (body: Buffer) => Reply): Promise<Reply> {
    const deadlineMs = options.deadlineMs ?? call.deadlineMs;
    const send = async (signal: AbortSignal): Promise<Reply> => {
      const answer = await this.#open(call, signal);
      const failed = (error: unknown): never => {
        throw this.#failure(call, error);
      };
      const body = await buffer(answer).catch(failed);
      if (answer.statusCode !== 200)
        throw agentRefusal(this.address, answer.statusCode ?? 0, body.toString());
      try {
        return parse(body);
      } catch (error) {
        return failed(error);
      }
    };
    const id = options.deadlineMs === undefined ? call.awaits : undefined;
    const reply =
      id === undefined
        ? withDeadline(deadlineMs, options.signal, send)
        : whileInstanceWorks(
            { signal: options.signal, deadlineMs, view: (signal) => this.instance(id, { signal }) },
            send,
          );
    return reply.catch((error: unknown) => {
      throw isDeadlineError(error) ? this.#failure(call, error) : error;
    });
  }

  /**
   * Repeats the request once if the connection was lost, because a kept-alive connection ends when the agent
   * restarts.
   */
  async #open({ body, ...call }: Call, signal: AbortSignal): Promise<IncomingMessage> {
    const text = body === undefined ? '' : JSON.stringify(body);
    const request = { ...call, body: text, signal, isStream: false };
    try {
      return await this.#connection.open(request);
    } catch (error) {
      if (signal.aborted) throw this.#failure(call, error);
    }
    try {
      return await this.#connection.open(request);
    } catch (error) {
      throw this.#failure(call, error);
    }
  }

  #unreachable(reason: string, cause?: unknown): KlusterError {
    return new KlusterError('agent_unreachable', `The agent at ${this.address} does not answer: ${reason}`, {
      cause,
    });
  }

  #failure(call: Call, error: unknown): KlusterError {
    // A deadline tells an agent that hangs from one that restarts. Other errors can quote a reply with secrets.
    const cause = isDeadlineError(error) ? error : undefined;
    return this.#unreachable(`${call.method} ${call.path}: ${errorText(error)}`, cause);
  }
}
