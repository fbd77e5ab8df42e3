import type { AgentPlace } from '../core/model.ts';
import { colonAddress } from '../core/model.ts';
import { AgentConnection } from './agent-connection.ts';
import { AgentClient, type AgentReporter, type ReportedAgentOptions } from './agent.ts';

interface ManagersSecret {
  readonly secret: string | (() => string);
}

/** Caches one client per agent. */
export class AgentClients {
  readonly #options: Omit<ReportedAgentOptions, 'hostaddr' | 'port' | 'secret'> & ManagersSecret;
  readonly #connections: Map<string, AgentConnection>;
  readonly #clients = new Map<string, AgentClient>();

  constructor(
    { secret, report, ...caller }: Pick<ReportedAgentOptions, 'epoch' | 'report'> & ManagersSecret,
    connections = new Map<string, AgentConnection>(),
  ) {
    this.#options = { secret, report, epoch: () => caller.epoch() };
    this.#connections = connections;
  }

  /** The same agents over the same connections, with a line for each change that they make. */
  reporting(report: AgentReporter): AgentClients {
    return new AgentClients({ ...this.#options, report }, this.#connections);
  }

  /** The agent of a machine, or of a node's machine. */
  of({ hostaddr, agentPort: port }: AgentPlace): AgentClient {
    const key = colonAddress({ hostaddr, port });
    const known = this.#clients.get(key);
    if (known !== undefined) return known;
    const options = { hostaddr, port, ...this.#options };
    const connection = this.#connections.get(key) ?? new AgentConnection(options);
    this.#connections.set(key, connection);
    const client = new AgentClient(options, connection);
    this.#clients.set(key, client);
    return client;
  }
}
