import type { AgentDescription } from '../agent-protocol.ts';

/** The versions of an engine that an agent can start, the newest first. An agent of an earlier version knows only one. */
export function installedVersions(engines: AgentDescription['engines'], name: string): readonly string[] {
  const engine = engines[name];
  return engine === undefined ? [] : (engine.installed ?? [engine]).map(({ version }) => version);
}
