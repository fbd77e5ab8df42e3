import type { AgentDescription, InstanceView } from '../agent-protocol.ts';

/**
 * Whether a restart would give a server other files of its version: setup has installed a build with newer libraries
 * since its start. A pooler keeps no version, so each newer one counts.
 */
export function runsReplacedBuild(
  { engine: name, engineVersion, program }: Pick<InstanceView, 'engine' | 'engineVersion' | 'program'>,
  engines: AgentDescription['engines'],
): boolean {
  const engine = engines[name];
  const next =
    name === 'pgbouncer' ? engine : engine?.installed?.find(({ version }) => version === engineVersion);
  return next !== undefined && program?.startsWith('/') === true && !program.startsWith(`${next.directory}/`);
}
