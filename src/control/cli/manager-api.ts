import type { SessionSignal } from '../../base/core/api/session-id.ts';
import type { StatementPeriod, StatementQuery } from '../../base/core/api/statement-query.ts';
import type {
  AnswerJson,
  AuditEntryJson,
  AuditVerdictJson,
  ClusterJson,
  ClusterSessionsJson,
  JobEventJson,
  JobJson,
  JobLineJson,
  JobListJson,
  JobRequestJson,
  MachineJson,
  PreviewJson,
  SignInCodeJson,
  NewTokenJson,
  StatementDetailJson,
  StatementListJson,
  StatusJson,
  TokenJson,
  TokenRequestJson,
  VersionsJson,
} from '../../base/core/api/rest-types.ts';
import type { DiagnosticsQuery } from '../../base/core/api/diagnostics-json.ts';

export interface JobListQuery {
  readonly limit?: number;
  readonly before?: number;
  readonly status?: string;
  readonly job_type?: string;
  readonly lock?: string;
}

/** The calls to the manager that the command line uses; `src/base/client/manager.ts` implements them. */
export interface ManagerApi {
  /** URL of the manager that has answered last. */
  readonly url: string;
  submit(
    request: JobRequestJson,
    options?: { readonly idempotencyKey?: string },
  ): Promise<JobJson | AnswerJson>;
  preview(request: JobRequestJson): Promise<PreviewJson>;
  job(id: number): Promise<JobJson>;
  jobs(query?: JobListQuery): Promise<JobListJson>;
  /** Oldest first; `step`: only lines of this step. */
  jobLog(id: number, step?: string): Promise<readonly JobLineJson[]>;
  cancel(id: number): Promise<JobJson>;
  /** Returns the new job. */
  retry(id: number): Promise<JobJson>;
  /** Ends together with the job. */
  watch(id: number, options?: { readonly signal?: AbortSignal }): AsyncIterable<JobEventJson>;
  signInCode(): Promise<SignInCodeJson>;
  status(): Promise<StatusJson>;
  diagnostics(
    query: DiagnosticsQuery,
    options: { readonly signal: AbortSignal },
  ): Promise<ReadableStream<Uint8Array>>;
  machines(): Promise<readonly MachineJson[]>;
  versions(): Promise<VersionsJson>;
  clusters(): Promise<readonly ClusterJson[]>;
  cluster(idOrName: string): Promise<ClusterJson>;
  statements(cluster: number, query: StatementQuery): Promise<StatementListJson>;
  statement(cluster: number, asked: StatementPeriod & { readonly id: string }): Promise<StatementDetailJson>;
  sessions(cluster: number): Promise<ClusterSessionsJson>;
  signalSession(cluster: number, id: string, how: SessionSignal): Promise<void>;
  createToken(request: TokenRequestJson): Promise<NewTokenJson>;
  tokens(): Promise<readonly TokenJson[]>;
  revokeToken(name: string): Promise<void>;
  /** Newest first. */
  auditEntries(limit: number): Promise<readonly AuditEntryJson[]>;
  auditVerdict(): Promise<AuditVerdictJson>;
  /** Creates an invitation for another manager. */
  invite(): Promise<string>;
  /** The keys of a machine without a manager. */
  inviteMachine(hostaddr: string): Promise<string>;
}
