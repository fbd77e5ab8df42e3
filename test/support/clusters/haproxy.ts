import type { HostPort } from '../../../src/base/core/model.ts';
import { afterFile } from '../run/after-file.ts';
import { scratchDirectory } from '../scratch.ts';
import { runHaproxy, type Haproxy } from './haproxy-process.ts';

/** The end of the test file stops it. */
export async function startHaproxy(at: HostPort, nodes: readonly HostPort[]): Promise<Haproxy> {
  const haproxy = await runHaproxy(at, nodes, await scratchDirectory());
  afterFile(() => haproxy.stop());
  return haproxy;
}
