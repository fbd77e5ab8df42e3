import { connect, isIP } from 'node:net';
import type { HostPort } from '../core/model.ts';

/**
 * In ms; a server in the same network answers within a millisecond, but a lost packet is repeated after a
 * second.
 */
const reachMs = 1500;

/** Whether a server accepts a connection within `timeout` ms. */
export function takesConnection(
  { hostaddr, port }: HostPort,
  options: { readonly timeout: number; readonly localAddress?: string; readonly signal?: AbortSignal },
): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: hostaddr, port, ...options });
    const settle = (answer: boolean): void => {
      socket.destroy();
      resolve(answer);
    };
    socket.once('connect', () => settle(true));
    socket.once('timeout', () => settle(false));
    socket.once('error', () => settle(false));
  });
}

/**
 * The servers that accept a connection from this machine; all are tested in parallel.
 * @param from an address of this machine; default: any
 */
export async function reached<Target extends HostPort>(
  targets: readonly Target[],
  from = '',
): Promise<readonly Target[]> {
  const options = { timeout: reachMs, ...(isIP(from) === 0 ? {} : { localAddress: from }) };
  const answers = await Promise.all(targets.map((target) => takesConnection(target, options)));
  return targets.filter((_target, index) => answers[index] === true);
}
