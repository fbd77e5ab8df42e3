import type { Logger } from 'pino';
import { startPeriodic } from '../../../base/system/periodic.ts';
import type { EmbeddedAgent } from '../../../agent/embedded.ts';
import type { InstallationAuthority } from '../../catalog/trust/installation-authority.ts';
import { errorText } from '../../../base/core/errors/kluster-error.ts';
import { dueCertificate } from '../../../base/core/trust/server-certificates.ts';

const intervalMs = 3_600_000;

interface OwnCertificate {
  /** Returns when the server uses a certificate of the present authority. */
  renew(signal: AbortSignal): Promise<void>;
  stop(): Promise<void>;
}

/** Keeps a certificate for the metadata server that the manager runs itself. Agents get theirs from the leader. */
export async function keepOwnCertificate(
  agent: EmbeddedAgent,
  {
    hostaddr,
    authority,
    logger,
  }: { readonly hostaddr: string; readonly authority: InstallationAuthority; readonly logger: Logger },
): Promise<OwnCertificate> {
  const { certificate } = agent;
  const renew = async (signal: AbortSignal): Promise<void> => {
    await authority.refresh(signal);
    const due = await dueCertificate(authority, hostaddr, await certificate.identity());
    if (due === null) return;
    await certificate.install(due);
    await agent.useCertificate();
  };
  const failed = (error: unknown): void => {
    logger.warn({ reason: errorText(error) }, 'the metadata server gets its certificate later');
  };
  await renew(new AbortController().signal).catch(failed);
  const renewal = startPeriodic({ intervalMs, work: renew, failed });
  return { renew, stop: () => renewal.stop() };
}
