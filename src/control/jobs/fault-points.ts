import { closeSync, existsSync, fsyncSync, openSync, readFileSync, writeSync } from 'node:fs';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';

/**
 * Fault points for tests: places in the engine where a process can be killed, stopped or made to fail, to
 * prove that a job survives this. They are active only if the environment variable KLUSTER_FAULT_MODE is set.
 *
 *   KLUSTER_FAULT_MODE=kill-everywhere
 *     The process kills itself (SIGKILL) at every point that it reaches for the first time. The file that
 *     KLUSTER_FAULT_FILE names records these points, one per line.
 *   KLUSTER_FAULT_MODE=kill-sampled:<n>:<first>
 *     The same at every n-th point, after the first `<first>` points. The file also records the other points,
 *     with the prefix `- `.
 *   KLUSTER_FAULT_MODE=stop-everywhere, stop-sampled:<n>:<first>
 *     The same, but the process only stops itself (SIGSTOP). A test that sees the new line in the file can
 *     then kill something else and continue the process.
 *   KLUSTER_FAULT_MODE=kill:<point>
 *     The process kills itself at the named point.
 *   KLUSTER_FAULT_MODE=fail:<point>
 *     The named point throws an error that is not retried.
 *
 * Several modes are separated by commas and act in this order: `kill-everywhere,fail:<point>` first kills at
 * the point, and fails there when the point is reached again.
 *
 * Points of a step are named `<job_type>:<path>:<place>`. The places are `before`, `after-run` (the output is
 * not stored yet), `after-store`, `undo-before`, `undo-after-run`, `undo-after-store`, and the places that
 * the step itself names.
 *
 * Points of a job are named `<job_type>:` and one of `prepare:before|after-run|after-store`,
 * `point-of-no-return:before|after-store`, `undo:before|after-store` (around the decision to undo),
 * `end:before` (all steps are done), `end:after-store`. The job cannot handle a failure at `undo:…`: it is
 * set aside until the next start.
 */
export type FaultPoint = (name: string) => void;

const failPrefix = 'fail:';
const killPrefix = 'kill:';
const everywhere = /^(kill|stop)-everywhere$/;
const sampled = /^(kill|stop)-sampled:(\d+):(\d+)$/;
const signals = { kill: 'SIGKILL', stop: 'SIGSTOP' } as const;
/** Prefix of a recorded point at which nothing was done. */
const passed = '- ';

function inactive(): void {}

interface Signalling {
  readonly signal: 'SIGKILL' | 'SIGSTOP';
  readonly oneIn: number;
  /** Number of points to pass before the first one that is used. */
  readonly first: number;
}

function signalOnce({ signal, oneIn, first }: Signalling, file: string): FaultPoint {
  return (name) => {
    const visited = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
    if (visited.includes(name) || visited.includes(`${passed}${name}`)) return;
    const isTurn = visited.length % oneIn === first % oneIn;
    const descriptor = openSync(file, 'a');
    writeSync(descriptor, `${isTurn ? '' : passed}${name}\n`);
    fsyncSync(descriptor);
    closeSync(descriptor);
    if (isTurn) process.kill(process.pid, signal);
  };
}

function killAt(point: string): FaultPoint {
  return (name) => {
    if (name === point) process.kill(process.pid, signals.kill);
  };
}

function failAt(point: string): FaultPoint {
  return (name) => {
    if (name === point) throw new KlusterError('internal', `fault injected at ${name}`);
  };
}

/** Parses a mode that kills or stops the process; undefined for any other mode. */
function signalled(mode: string): Signalling | undefined {
  const how = (text: string | undefined) => signals[text === 'stop' ? 'stop' : 'kill'];
  const all = everywhere.exec(mode);
  if (all !== null) return { signal: how(all[1]), oneIn: 1, first: 0 };
  const [, verb, oneIn, first] = sampled.exec(mode) ?? [];
  if (oneIn === undefined || first === undefined || Number(oneIn) < 1) return undefined;
  return { signal: how(verb), oneIn: Number(oneIn), first: Number(first) };
}

function faultPointOf(mode: string, environment: NodeJS.ProcessEnv): FaultPoint {
  if (mode.startsWith(failPrefix)) return failAt(mode.slice(failPrefix.length));
  if (mode.startsWith(killPrefix)) return killAt(mode.slice(killPrefix.length));
  const found = signalled(mode);
  if (found === undefined) throw new TypeError(`KLUSTER_FAULT_MODE ${mode} is not understood`);
  const file = environment['KLUSTER_FAULT_FILE'];
  if (file === undefined || file === '') throw new TypeError('KLUSTER_FAULT_FILE is not set');
  return signalOnce(found, file);
}

/**
 * The fault points that the environment sets. Throws on an unknown mode, so that a test with a typo cannot
 * pass.
 */
export function faultPointsOf(environment: NodeJS.ProcessEnv): FaultPoint {
  const modes = environment['KLUSTER_FAULT_MODE'];
  if (modes === undefined || modes === '') return inactive;
  const points = modes.split(',').map((mode) => faultPointOf(mode, environment));
  return (name) => {
    for (const point of points) point(name);
  };
}
