import { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { expect, it } from 'vitest';
import { passOn, type Led } from '../../../src/control/leadership/pass-on.ts';

const place = (hostaddr: string) => ({ hostaddr, port: 35_001, channelPort: 35_005 });

/** The first leader has vanished with the request; then another one leads. */
function vanishing(): Led {
  let leader = place('10.0.0.1');
  return {
    leader: () => Promise.resolve(leader),
    channel: {
      forward: ({ hostaddr }, { signal }) => {
        if (hostaddr !== '10.0.0.1') return Promise.resolve(new IncomingMessage(new Socket()));
        leader = place('10.0.0.2');
        return new Promise((_resolve, reject) => {
          signal.addEventListener('abort', () => reject(new Error('aborted')));
        });
      },
    },
  };
}

const request = { method: 'GET', path: '/', headers: {}, content: new Uint8Array() };
const options = { wasRefused: () => false, signal: new AbortController().signal };

it('a request that a lost leader has received goes to the next one, if it can be repeated', async () => {
  await expect(passOn(vanishing(), { ...request, isRepeatable: true }, options)).resolves.toBeDefined();
  await expect(passOn(vanishing(), { ...request, isRepeatable: false }, options)).rejects.toMatchObject({
    kind: 'manager_unreachable',
  });
});
