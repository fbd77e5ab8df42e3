import type { Resources } from '../../base/system/resources.ts';
import { limitComputeAccounts } from '../catalog/account-limits.ts';
import type { Services } from '../jobs/services.ts';
import { defaultClients } from '../missions/placing/sizing.ts';
import { repeatOnChanges } from './repeat-in-term.ts';

export function startAccountLimits(
  services: Pick<Services, 'catalog' | 'logger'>,
  resources: Resources,
): void {
  const work = async (signal: AbortSignal): Promise<boolean> => {
    await limitComputeAccounts(services.catalog.database, defaultClients('normal'), signal);
    return false;
  };
  repeatOnChanges(services, { name: 'limits of metadata connections', intervalMs: 5000, work }, resources);
}
