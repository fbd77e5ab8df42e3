import Type from 'typebox';
import { defineMission } from '../../../jobs/mission.ts';
import { pointOfNoReturn, serial } from '../../../jobs/plan.ts';
import type { Services } from '../../../jobs/services.ts';
import { endFormerAuthority, useNewAuthority } from './steps.ts';

/** For example after a machine was stolen, or a secret of the installation became known. */
export const rotateCertificates = defineMission<Services>()({
  jobType: 'rotate_certificates',
  aliases: [],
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
