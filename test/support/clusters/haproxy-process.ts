import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { unpackedToolDirectory } from '../../../scripts/setup/unpacked-tools.ts';
import { exporterPortOffset } from '../../../src/base/core/exporter-port.ts';
import { colonAddress, type HostPort } from '../../../src/base/core/model.ts';
import { until } from '../../../src/base/core/timing.ts';
import { packageRoot } from '../../../src/base/system/package-root.ts';

/** Debian's HAProxy with the configuration of the manual. */
export interface Haproxy extends HostPort {
  /** What it has printed, such as `Server compute_nodes/comp1 is DOWN`. */
  log(): string;
  stop(): Promise<void>;
}

/** The manual's text with other addresses. The lines of its first node are the model for those of each node. */
async function configurationFor(at: HostPort, nodes: readonly HostPort[]): Promise<string> {
  const page = await readFile(join(packageRoot(), 'docs/tasks/connections.md'), 'utf8');
  const [, text] = /^```haproxy\n(.*?)^```$/ms.exec(page) ?? [];
  if (text === undefined) throw new Error('the manual has no configuration for HAProxy');
  const linesFor = (model: string): readonly string[] =>
    nodes.map((node, index) =>
      model
        .replace('comp1', `comp${String(index + 1)}`)
        .replace(/agent-port \d+/, `agent-port ${String(node.port + exporterPortOffset.computer)}`)
        .replace('10.0.0.1:47001', colonAddress(node)),
    );
  return text
    .replace(/bind \S+/, `bind ${colonAddress(at)}`)
    .split('\n')
    .flatMap((line) => {
      if (!/^\s*server /.test(line)) return [line];
      return line.includes('comp1') ? linesFor(line) : [];
    })
    .join('\n');
}

async function listens({ hostaddr, port }: HostPort): Promise<boolean> {
  const socket = connect({ host: hostaddr, port });
  try {
    await once(socket, 'connect');
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}

/** Returns when it listens. `nodes`: compute nodes or poolers; they get the names comp1, comp2, … in this order. */
export async function runHaproxy(
  at: HostPort,
  nodes: readonly HostPort[],
  directory: string,
): Promise<Haproxy> {
  const tool = await unpackedToolDirectory('haproxy');
  const file = join(directory, `haproxy-${String(at.port)}.cfg`);
  await writeFile(file, await configurationFor(at, nodes));
  const libraries = (await readdir(join(tool, 'usr/lib'))).map((name) => join(tool, 'usr/lib', name));
  const child = spawn(join(tool, 'usr/sbin/haproxy'), ['-db', '-f', file], {
    env: { LD_LIBRARY_PATH: libraries.join(':') },
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let log = '';
  child.stderr.on('data', (chunk: Buffer) => (log += chunk.toString()));
  const closed = once(child, 'close');
  const stop = async (): Promise<void> => {
    child.kill('SIGKILL');
    await closed;
  };
  await until(new AbortController().signal, 30_000, 'HAProxy', async () => {
    if (child.exitCode !== null) throw new Error(`HAProxy has ended: ${log}`);
    return (await listens(at)) || log;
  }).catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  return { hostaddr: at.hostaddr, port: at.port, log: () => log, stop };
}
