import { packageVersion } from '../../../base/system/package-version.ts';
import type { Home } from '../../manager/home.ts';
import { readLiveProcess } from '../../manager/process-file.ts';
import type { CliContext } from '../context.ts';
import { repairServices } from '../service/program.ts';
import { serverRoles } from '../service/units.ts';
import { remark } from '../terminal.ts';
import { pidFileOf, stopServer } from './servers.ts';

/**
 * After an update of the package, agent and manager still run the earlier version. They are stopped here, and `up`
 * starts them again. Database servers continue to run.
 */
export async function stopOutdated(context: CliContext, home: Home): Promise<void> {
  // First, because a server that is stopped must be able to start again.
  const others = await repairServices(context, home);
  const current = packageVersion();
  for (const role of serverRoles.toReversed()) {
    const running = await readLiveProcess(pidFileOf(home, role));
    if (running === undefined || running.version === current) continue;
    const version = running.version ?? 'an earlier version';
    const next = others.has(role) ? 'the command of its service' : current;
    remark(context.terminal, `the ${role} runs ${version}, and is started again with ${next}`);
    await stopServer(context, home, role);
  }
}
