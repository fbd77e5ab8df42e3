import { expect, test } from 'vitest';
import { tokenDigest } from '../../../src/base/core/trust/bearer-tokens.ts';
import { sealReaders } from '../../../src/base/core/trust/metric-readers.ts';
import { machineKey } from '../../../src/base/core/trust/machine-keys.ts';
import { startAgent } from '../../../src/main/agent.ts';
import { agentOptions, testSecret } from '../../support/agent-fixture.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const token = 'a-token-for-monitoring';
const own = machineKey(testSecret, '127.0.2.60');

test('metrics are given by the rules of the API, also after a restart without a manager', async () => {
  const options = await agentOptions(await scratchDirectory(), { hostaddr: '127.0.2.60', port: 0 });
  let agent = await startAgent(options);
  const scrape = async (headers: Record<string, string> = {}): Promise<number> =>
    (await fetch(`http://127.0.2.60:${String(agent.address.port)}/metrics`, { headers })).status;
  try {
    // Without tokens, every program on the machine can read the metrics.
    expect(await scrape()).toBe(200);

    const readers = { everybody: false, local: false, tokens: [tokenDigest(token).toString('hex')] };
    await expect(agent.learnReaders(sealReaders('the secret of somebody else', readers))).rejects.toThrow();
    await agent.learnReaders(sealReaders(own, readers));
    expect(await scrape()).toBe(401);
    expect(await scrape({ authorization: 'Bearer another-token-than-that' })).toBe(401);
    expect(await scrape({ authorization: `Bearer ${token}` })).toBe(200);

    await agent.close();
    agent = await startAgent(options);
    expect(await scrape()).toBe(401);
    await agent.learnReaders(sealReaders(own, { everybody: true, local: false, tokens: [] }));
    expect(await scrape()).toBe(200);
  } finally {
    await agent.close();
  }
});
