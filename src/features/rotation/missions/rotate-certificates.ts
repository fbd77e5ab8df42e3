import Type from 'typebox';
import { defineMission } from '../../../control/jobs/mission.ts';
import { pointOfNoReturn, serial, type Step, type StepContext } from '../../../control/jobs/plan.ts';
import type { Services, SilentMachine } from '../../../control/jobs/services.ts';
import { restartRetry } from '../../../control/missions/nodes/instances.ts';
import { namesOf, refuseServing } from '../../../control/missions/nodes/silent-machines.ts';

/** For example after a machine was stolen, or a secret of the installation became known. */
export const rotateCertificates = defineMission<Services>()({
  jobType: 'rotate_certificates',
  aliases: [],
  touches: 'installation',
  summary: 'Replace the certificates of all database servers, and the CA that signs them',
  paras: Type.Object({}),
  /** `former`: id of the authority to replace. */
  prepared: Type.Object({ former: Type.String() }),
  example: {},
  doneText: 'OK',
  admit: () => Promise.resolve({ admitted: true, locks: ['certificates'] }),
  prepare: ({ services }) => Promise.resolve({ former: services.certificates.authority.id }),
  plan: (_, { former }) =>
    serial('rotate_certificates', 'replace the certificates of all database servers', [
      useNewAuthority(former),
      pointOfNoReturn,
      endFormerAuthority,
    ]),
  attachment: () => ({}),
});

/** In ms; a machine needs less than a second, and 16 of them are changed at the same time. */
const deadlineMs = 600_000;

/**
 * No connection fails meanwhile: clients that have the new authority accept both, and all others accept the new
 * certificates because of their link to the former authority.
 */
const useNewAuthority = (former: string): Step<Services> => ({
  kind: 'step',
  key: 'replace',
  title: 'give all servers certificates of a new authority',
  deadlineMs,
  retry: restartRetry,
  async run(context) {
    const { services, signal } = context;
    await services.certificates.authority.replace(former, signal);
    refuseServing(await renewAll(context), 'They would keep certificates that nobody accepts any more');
    return null;
  },
  async undo(context) {
    const { services, signal } = context;
    await services.certificates.authority.restore(former, signal);
    await renewAll(context);
  },
});

const endFormerAuthority: Step<Services> = {
  kind: 'step',
  key: 'end',
  title: 'refuse certificates of the former authority',
  deadlineMs,
  retry: restartRetry,
  async run(context) {
    const { services, signal } = context;
    await services.certificates.authority.endFormer(signal);
    const silent = await renewAll(context);
    if (silent.length > 0)
      await context.note(
        `${namesOf(silent)} did not answer. Their database servers get new certificates when their agents are back, and are refused until then`,
      );
    return null;
  },
};

async function renewAll({ services, signal }: StepContext<Services>): Promise<readonly SilentMachine[]> {
  // Agents do not know the metadata server while it has no replicas.
  await services.metadata.renewCertificate(signal);
  return services.certificates.renewAll(signal);
}
