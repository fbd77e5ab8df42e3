import type { Credential } from '../../src/control/catalog/trust/credentials.ts';
import { ManagerClient } from '../../src/base/client/manager.ts';
import type { Json } from '../../src/base/core/json.ts';
import type { HostPort } from '../../src/base/core/model.ts';
import { ComputeTarget } from '../failover/targets.ts';
import type { WriteTarget } from '../failover/writer.ts';

/** In ms; timeout of an API client. */
const deadlineMs = 30_000;

type Request = (id: number) => { readonly job_type: string; readonly paras: Record<string, Json> };

class ApiTarget implements WriteTarget {
  readonly #client: ManagerClient;
  readonly #request: Request;

  constructor(url: string, request: Request) {
    this.#client = new ManagerClient({ url, deadlineMs });
    this.#request = request;
  }

  /** Returns when the change is made, or the job has ended successfully. */
  async write(id: number): Promise<void> {
    const reply = await this.#client.submit({ ...this.#request(id), user_name: 'bench' });
    if (!('job_id' in reply)) return;
    for await (const event of this.#client.watch(reply.job_id)) if (event.type === 'end') break;
    const { status, error } = await this.#client.job(reply.job_id);
    if (status !== 'done') throw new Error(error?.message ?? status);
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

/** Clients for everything that needs the metadata, and one that does not, by name. */
export function metadataTargets(
  api: { readonly url: string; readonly machine: string },
  login: HostPort & Credential,
): ReadonlyMap<string, WriteTarget> {
  const sql = (statement: (id: string) => string): WriteTarget =>
    new ComputeTarget(login, (id) => statement(String(id)));
  return new Map([
    [
      'change by the API',
      new ApiTarget(api.url, (id) => ({
        job_type: 'rename_cluster',
        paras: { cluster_id: '1', nick_name: `n${String(id)}` },
      })),
    ],
    [
      'job',
      new ApiTarget(api.url, (id) => ({
        job_type: 'update_machine',
        paras: { hostaddr: api.machine, rack_id: String(id) },
      })),
    ],
    ['CREATE TABLE', sql((id) => `CREATE TABLE made_${id} (id int PRIMARY KEY)`)],
    ['block of a sequence', sql(() => "SELECT count(nextval('numbers')) FROM generate_series(1, 100)")],
    ['commit over two shards', sql((id) => `INSERT INTO spread VALUES (1, ${id}), (2, ${id})`)],
    ['commit on one shard', sql((id) => `INSERT INTO spread VALUES (1, -${id})`)],
  ]);
}
