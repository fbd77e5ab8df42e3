import Value from 'typebox/value';
import { withDeadline } from '../../base/core/abort.ts';
import { errorText, KlusterError } from '../../base/core/errors/kluster-error.ts';
import {
  askToJoin,
  joinAnswer,
  parseInvitation,
  type JoinAnswer,
  type JoinRequest,
} from '../../base/core/api/join-exchange.ts';
import { storeAuthority } from '../leadership/certificates.ts';
import { problemError } from '../../base/client/problem.ts';
import { writeGroupState } from './group-file.ts';
import type { Home } from './home.ts';
import { writeHomeConfig, type HomeConfig } from './home-config.ts';
import { joinBundle, type JoinBundle } from './invitations.ts';
import { storeSecrets } from './secrets.ts';

const askMs = 15_000;

/**
 * Sends the invitation to the managers that it names, until one accepts it.
 * @throws KlusterError invitation_refused, manager_unreachable
 */
export async function acceptInvitation(text: string, signal: AbortSignal): Promise<JoinBundle> {
  const invitation = parseInvitation(text);
  const { request, open } = askToJoin(invitation);
  const bundle: unknown = JSON.parse(open(await askOne(invitation.urls, request, signal)));
  if (Value.Check(joinBundle, bundle)) return bundle;
  throw new KlusterError(
    'invitation_refused',
    'The managers have another version of Kluster: install the same version here',
  );
}

async function askOne(
  urls: readonly string[],
  request: JoinRequest,
  signal: AbortSignal,
): Promise<JoinAnswer> {
  const reasons: string[] = [];
  for (const url of urls) {
    let response: Response;
    let body: string;
    try {
      ({ response, body } = await withDeadline(askMs, signal, async (bounded) => {
        const answer = await fetch(`${url}/api/v1/managers`, {
          method: 'POST',
          headers: { 'content-type': 'application/json' },
          body: JSON.stringify(request),
          redirect: 'error',
          signal: bounded,
        });
        return { response: answer, body: await answer.text() };
      }));
    } catch (error) {
      signal.throwIfAborted();
      reasons.push(`${url}: ${errorText(error)}`);
      continue;
    }
    if (!response.ok) throw problemError(url, response.status, body);
    const answer: unknown = JSON.parse(body);
    if (Value.Check(joinAnswer, answer)) return answer;
    reasons.push(`${url} is no manager`);
  }
  throw new KlusterError('manager_unreachable', `No manager answers the invitation: ${reasons.join('; ')}`);
}

/**
 * Makes this home a part of the installation; its manager can then be added to the group. The configuration
 * is written last.
 */
export async function storeBundle(
  home: Home,
  bundle: JoinBundle,
  own: { readonly config: HomeConfig; readonly consensusPort: number; readonly channelPort: number },
): Promise<HomeConfig> {
  const { config, consensusPort, channelPort } = own;
  await storeSecrets(home, bundle);
  await storeAuthority(home.managersDirectory, bundle.authority);
  await writeGroupState(home, {
    phase: 'waiting',
    consensusPort,
    channelPort,
    initialCluster: '',
    initialState: 'existing',
    managers: bundle.managers,
  });
  // The limit that a new home gets must not delete the audit records of an older installation.
  const { auditDays: _, ...retention } = config.retention ?? {};
  const joined = { ...config, retention, ...bundle.config };
  await writeHomeConfig(home, joined);
  return joined;
}
