import { withDeadline } from '../../../base/core/abort.ts';
import { unlessMissing } from '../../../base/core/errors/has-code.ts';
import { KlusterError, errorText } from '../../../base/core/errors/kluster-error.ts';
import type { Home } from '../../manager/home.ts';
import { managerUrl, type HomeConfig } from '../../manager/home-config.ts';
import { endProcess, forgetProcess, readLiveProcess } from '../../manager/process-file.ts';
import type { CliContext } from '../context.ts';
import { isService, systemctl } from '../service/systemd.ts';
import { unitName, type ServerRole } from '../service/units.ts';
import { remark } from '../terminal.ts';
import { lastLines, startDaemon } from '../daemon.ts';
import { urlHost } from '../../../base/core/url-host.ts';
import { sleep } from '../../../base/core/timing.ts';

const shownLogLines = 20;
const pollMs = 50;
/**
 * In ms; the first start of the metadata server initializes its data directory, which is slow on a busy
 * machine.
 */
const startDeadlineMs = 120_000;
const probeMs = 1000;

export function pidFileOf(home: Home, role: ServerRole): string {
  return role === 'manager' ? home.managerPidFile : home.agentPidFile;
}

export function logFileOf(home: Home, role: ServerRole): string {
  return role === 'manager' ? home.managerLog : home.agentLog;
}

export type WantedServer = { readonly home: Home } & (
  | { readonly role: 'manager'; readonly config: HomeConfig }
  // A machine can have only an agent, and then no configuration file.
  | { readonly role: 'agent'; readonly config: Pick<HomeConfig, 'hostaddr' | 'agentPort'> }
);

function addressOf({ config, role }: WantedServer): { readonly port: number; readonly healthUrl: string } {
  if (role === 'manager') return { port: config.port, healthUrl: `${managerUrl(config, 'http')}/healthz` };
  const { hostaddr, agentPort: port } = config;
  return { port, healthUrl: `http://${urlHost(hostaddr)}:${String(port)}/v1/health` };
}

/**
 * Why the server is not healthy; undefined if it is. A server of another home on this port does not count: a
 * server records its address in its own home (except older versions).
 */
async function unhealthy(
  server: WantedServer,
  { known, signal }: { readonly known: boolean; readonly signal: AbortSignal },
): Promise<string | undefined> {
  const { home, role } = server;
  const { port, healthUrl } = addressOf(server);
  const listening = (await readLiveProcess(pidFileOf(home, role)))?.port;
  if (listening !== port && !(known && listening === undefined)) {
    return `the ${role} of this home does not listen at port ${String(port)} yet`;
  }
  return unanswered(healthUrl, signal);
}

async function unanswered(url: string, signal: AbortSignal): Promise<string | undefined> {
  try {
    return await withDeadline(probeMs, signal, async (bounded) => {
      const response = await fetch(url, { signal: bounded });
      const body = await response.text();
      return response.ok ? undefined : `${url} answers ${String(response.status)}: ${body}`;
    });
  } catch (error) {
    signal.throwIfAborted();
    return `${url}: ${errorText(error)}`;
  }
}

/**
 * Ensures that a server of this home runs and is healthy. Returns whether it was started now. If it ends or
 * does not become healthy in time, the error contains the last lines of its log.
 */
export async function ensureServer(context: CliContext, server: WantedServer): Promise<boolean> {
  const { home, role } = server;
  const running = await readLiveProcess(pidFileOf(home, role));
  const probe = { known: running !== undefined, signal: context.interrupted };
  if (running !== undefined && (await unhealthy(server, probe)) === undefined) return false;

  let ended: string | undefined;
  if (running === undefined) {
    remark(context.terminal, `starting the ${role}`);
    await startServer(context, { home, role }, (how) => {
      ended = how;
    });
  }
  const deadline = performance.now() + startDeadlineMs;
  for (;;) {
    const reason = await unhealthy(server, probe);
    if (reason === undefined) return running === undefined;
    if (ended !== undefined) throw await startError(home, role, `it ended with ${ended}`);
    if (performance.now() > deadline) {
      throw await startError(home, role, `not healthy after ${String(startDeadlineMs / 1000)} s: ${reason}`);
    }
    await sleep(pollMs, context.interrupted);
  }
}

/** `onEnd` is told how it ended, if it is not systemd that starts it again. */
async function startServer(
  context: CliContext,
  { home, role }: Pick<WantedServer, 'home' | 'role'>,
  onEnd: (how: string) => void,
): Promise<void> {
  if (await isService(home, role)) {
    await systemctl('start', unitName(role));
    return;
  }
  const daemon = await startDaemon({
    program: context.program,
    arguments: [role, '--home', home.directory],
    environment: { ...context.environment, KLUSTER_HOME: home.directory },
    logFile: logFileOf(home, role),
  });
  void daemon.ended.then(onEnd);
}

/** A manager first ends its running steps, an agent its requests. */
const stopGraceMs = 30_000;

/** Database servers continue to run. Resolves to whether the server ran. */
export async function stopServer(
  { terminal }: Pick<CliContext, 'terminal'>,
  home: Home,
  role: ServerRole,
): Promise<boolean> {
  const file = pidFileOf(home, role);
  const running = await readLiveProcess(file);
  // systemd would start it again.
  if (await isService(home, role)) await systemctl('stop', unitName(role));
  if (running === undefined) return false;
  const orderly = await endProcess(running, stopGraceMs);
  remark(terminal, orderly ? `${role} stopped` : `${role} did not stop and was killed`);
  await forgetProcess(file);
  return true;
}

async function startError(home: Home, role: ServerRole, reason: string): Promise<KlusterError> {
  const log = logFileOf(home, role);
  const tail = (await unlessMissing(lastLines(log, shownLogLines))) ?? [];
  return new KlusterError(
    'server_start_failed',
    `the ${role} did not start: ${reason}; last lines of ${log}:\n${tail.join('\n')}`,
  );
}
