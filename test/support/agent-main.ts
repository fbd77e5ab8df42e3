import type { AgentOptions } from '../../src/agent/agent.ts';
import { startAgent } from '../../src/main/agent.ts';
import { obeyClock } from './fakes/stepped-clock.ts';

/** An agent for tests that kill it. The only argument has its options. */
const [, , json] = process.argv;
if (json === undefined) throw new Error('usage: agent-main <options as JSON>');
obeyClock(process.env);
await startAgent(JSON.parse(json) as AgentOptions);
console.log('serving');
