import Type from 'typebox';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { restartRetry } from '../../../../control/missions/nodes/instances.ts';
import { knownManagers } from '../../../../control/missions/raft/known-managers.ts';

/** In ms, for all managers, one after the other. */
const deadlineMs = 300_000;

const preparePath = 'rotate_secrets/managers';
/** Fingerprint of the new authority. */
const preparedAuthority = Type.Object({ authority: Type.Union([Type.String(), Type.Null()]) });

/** A step of its own, because it cannot be undone. */
export const finishEarlierChange: Step<Services> = {
  kind: 'step',
  key: 'finish_managers',
  title: 'finish an earlier change of the authority of the managers',
  deadlineMs,
  retry: restartRetry,
  async run({ services, signal }) {
    await services.managers.authority.finish(signal);
    return null;
  },
};

/** First, because everybody with the old authority can read all other secrets on their way between managers. */
export const prepareManagers: Step<Services> = {
  kind: 'step',
  key: 'managers',
  title: 'give all managers certificates of a new authority',
  deadlineMs,
  retry: restartRetry,
  async run({ services, signal }) {
    // A thief could have made one, and would get the new secrets for it.
    await services.managers.endInvitations();
    const keys = await knownManagers(services, signal);
    return { authority: await services.managers.authority.prepare(keys, signal) };
  },
  undo: ({ services }) => services.managers.authority.keep(),
};

export const endOldAuthority: Step<Services> = {
  kind: 'step',
  key: 'use_managers',
  title: 'refuse managers of the old authority',
  deadlineMs,
  retry: restartRetry,
  async run(context) {
    const { services, signal } = context;
    const { authority } = context.outputOf(preparePath, preparedAuthority);
    if (authority !== null) await services.managers.authority.adopt(authority, signal);
    return null;
  },
};
