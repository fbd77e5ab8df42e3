import { colonAddress, type HostPort } from '../../../src/base/core/model.ts';
import { signRequest } from '../../../src/base/core/trust/request-signature.ts';

/** Whether an agent obeys a manager of an earlier version, which signs with the secret of the installation itself. */
export async function obeysEarlierManager(agent: HostPort, secret: string): Promise<boolean> {
  const [target, path] = [colonAddress(agent), '/v1/instances'];
  const headers = signRequest(secret, { method: 'GET', path, target, body: '' }, 1);
  const { status } = await fetch(`http://${target}${path}`, { headers });
  return status !== 401;
}
