import type { Command } from 'commander';
import { readKeys } from '../../../agent/trust/read-keys.ts';
import { packageVersion } from '../../../base/system/package-version.ts';
import { colonAddress } from '../../../base/core/model.ts';
import { defaultPorts, readHomeConfig, type HomeConfig } from '../../manager/home-config.ts';
import type { Home } from '../../manager/home.ts';
import { readLiveProcess } from '../../manager/process-file.ts';
import { connectManager, homeOf, type CliContext, type GlobalOptions } from '../context.ts';
import { duringElection } from '../during-election.ts';
import { runJob } from '../follow-job.ts';
import { printLine, remark } from '../terminal.ts';
import { nextLeader } from '../up/next-leader.ts';
import { ensureServer } from '../up/servers.ts';
import { setUpMachine } from '../up/set-up-machine.ts';
import { stopOutdated } from '../up/stop-outdated.ts';
import { up } from './up.ts';

/** `kluster upgrade`: lets the manager and the agent of this machine run the installed version. */
export function addUpgradeCommand(program: Command, context: CliContext): void {
  program
    .command('upgrade')
    .description(
      'Run the installed version on this machine, while everything works. Use it on one machine after the other, on that of the leader last',
    )
    .action(async (_options: unknown, command: Command) => {
      const home = homeOf(context, command.optsWithGlobals<GlobalOptions>());
      const config = await readHomeConfig(home);
      if (config === undefined) return upgradeAgent(context, home);
      await handOver(context, home, config);
      await up(context, { home: home.directory, cluster: false, registers: false });
    });
}

/** Requests then need not wait until the lease of this manager ends. */
async function handOver(context: CliContext, home: Home, config: HomeConfig): Promise<void> {
  const version = packageVersion();
  const running = await readLiveProcess(home.managerPidFile);
  if (running === undefined || running.version === version) return;
  const api = await connectManager(context, { home: home.directory });
  const { managers } = await duringElection(context.interrupted, () => api.status());
  if (managers.length === 1) return;
  const { machines } = await duringElection(context.interrupted, () => api.versions());
  const next = nextLeader(managers, { own: config, version, machines });
  if (next === undefined) return;
  remark(context.terminal, `${colonAddress(next)} leads from now on`);
  const paras = { task_type: 'transfer_leader', target_leader: colonAddress(next) };
  await runJob(context, api, { job_type: 'raft_mission', paras });
}

/** On a machine without a manager. */
async function upgradeAgent(context: CliContext, home: Home): Promise<void> {
  const { hostaddr } = (await readKeys(home.secretFile)).keys;
  await setUpMachine(context, home);
  const agentPort = (await readLiveProcess(home.agentPidFile))?.port ?? defaultPorts.agent;
  await stopOutdated(context, home);
  const isStarted = await ensureServer(context, { home, role: 'agent', config: { hostaddr, agentPort } });
  // Its service may run another package.
  const version = (await readLiveProcess(home.agentPidFile))?.version ?? 'an earlier version';
  printLine(
    context.terminal,
    isStarted ? `The agent runs ${version} now.` : `The agent runs ${version} already.`,
  );
}
