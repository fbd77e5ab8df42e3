import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { pino } from 'pino';
import type { EtcdClient } from '../../../src/control/leadership/etcd-client.ts';
import type { GroupState } from '../../../src/control/leadership/group-state.ts';
import { Group } from '../../../src/control/leadership/group.ts';
import { identityOf, sendSignal } from '../../../src/base/system/process-identity.ts';
import {
  ensureAuthority,
  storeAuthority,
  type Authority,
} from '../../../src/control/leadership/certificates.ts';

const ports = { port: 35_001, consensusPort: 35_004, channelPort: 35_005 };

/** The leader election of a manager, without the rest of the manager. */
export class GroupSeat {
  readonly hostaddr: string;
  readonly directory: string;
  state: GroupState;
  #group: Group | undefined;

  constructor(hostaddr: string, directory: string, phase: GroupState['phase']) {
    this.hostaddr = hostaddr;
    this.directory = directory;
    const { consensusPort, channelPort } = ports;
    this.state = {
      phase,
      consensusPort,
      channelPort,
      initialCluster: '',
      initialState: 'new',
      managers: [],
    };
  }

  get group(): Group {
    if (this.#group === undefined) throw new Error(`the manager of ${this.hostaddr} is not open`);
    return this.#group;
  }

  get etcd(): EtcdClient {
    const { membership } = this.group;
    if (membership === undefined) throw new Error(`the manager of ${this.hostaddr} is not a member`);
    return membership.etcd.client;
  }

  /** `authority`: of the managers to join. */
  async open(authority?: Authority): Promise<Authority> {
    await mkdir(this.directory, { recursive: true, mode: 0o700 });
    if (authority !== undefined) await storeAuthority(this.directory, authority);
    const own = await ensureAuthority(this.directory);
    this.#group = await Group.open(
      {
        directory: this.directory,
        etcdDirectory: join(this.directory, 'etcd'),
        logFile: join(this.directory, 'etcd.log'),
        at: { hostaddr: this.hostaddr, port: ports.port },
        store: (state) => {
          this.state = state;
          return Promise.resolve();
        },
        logger: pino({ level: process.env['KLUSTER_TEST_LOG'] ?? 'silent' }),
      },
      this.state,
      (_request, response) => response.end(this.hostaddr),
    );
    return own;
  }

  async close(): Promise<void> {
    await this.#group?.close();
    this.#group = undefined;
  }

  /** Also ends the process of etcd. */
  async end(): Promise<void> {
    const pid = this.#group?.pid;
    await this.close();
    const identity = typeof pid === 'number' ? identityOf(pid) : null;
    if (identity !== null) sendSignal(identity, 'SIGKILL');
  }
}
