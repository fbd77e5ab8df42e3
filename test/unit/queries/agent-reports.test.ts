import { once } from 'node:events';
import { createServer } from 'node:http';
import { expect, it, onTestFinished } from 'vitest';
import { AgentClients } from '../../../src/base/client/agent-clients.ts';
import type { AgentPlace } from '../../../src/base/core/model.ts';
import { agentReports } from '../../../src/control/queries/agent-reports.ts';

/** In ms; longer than the deadline for machines that are known to be offline. */
const slowMs = 500;

/** An agent on a busy machine. */
async function slowAgent(): Promise<AgentPlace> {
  const server = createServer((_request, response) => {
    setTimeout(() => response.end('{"instances":[]}'), slowMs);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('the server has no port');
  return { hostaddr: '127.0.0.1', agentPort: address.port };
}

it('a new leader waits for machines that it has not heard yet, but not for those without heartbeats', async () => {
  const machine = await slowAgent();
  const agents = new AgentClients({ secret: 'the secret of a test', epoch: () => 1 });
  const reported = async (isSilent: boolean, isOnline = false): Promise<boolean> => {
    const liveness = { isOnline: () => isOnline, isSilent: () => isSilent, instance: () => null };
    const reports = await agentReports({ agents, liveness }, [machine], new AbortController().signal);
    return reports.get(machine.hostaddr) !== undefined;
  };
  expect(await reported(false)).toBe(true);
  expect(await reported(true)).toBe(false);
  expect(await reported(true, true), 'it has just been lost').toBe(false);
});
