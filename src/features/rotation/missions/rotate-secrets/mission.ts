import Type from 'typebox';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { parallel, pointOfNoReturn, serial, type Group, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { childJob } from '../../../../control/missions/child-job.ts';
import { giveMachineKeys, tryMachineKeys, useMachineKeys } from './machines.ts';
import { endOldAuthority, finishEarlierChange, prepareManagers } from './managers.ts';
import { requireMetadataReplicas } from './metadata-replicas.ts';
import { addMetadataPasswords, endMetadataPasswords } from './metadata.ts';

/** In ms, for each job that this one starts. */
const childMs = 1_800_000;

/** For example after a machine with a manager was stolen, and removed from the installation. */
export const rotateSecrets = defineMission<Services>()({
  jobType: 'rotate_secrets',
  aliases: [],
  touches: 'installation',
  summary: 'Replace the secrets of the installation, for example after a theft',
  paras: Type.Object({}),
  prepared: Type.Object({
    /** Id of the secret from which the keys of machines follow. */
    machines: Type.String(),
    clusters: Type.Array(Type.Object({ id: Type.Integer(), name: Type.String() })),
  }),
  example: {},
  doneText: 'OK',
  admit: () => Promise.resolve({ admitted: true, locks: ['managers'] }),
  async prepare(context) {
    const { services, signal } = context;
    const { catalog, machineSecret } = services;
    await requireMetadataReplicas(context);
    const clusters = await catalog.database.read((sql) => catalog.clusters.list(sql), signal);
    return {
      machines: machineSecret.id,
      clusters: clusters.map(({ id, name }) => ({ id, name })),
    };
  },
  plan: (_, { machines, clusters }) =>
    serial('rotate_secrets', 'replace the secrets of the managers', [
      tryMachineKeys,
      finishEarlierChange,
      prepareManagers,
      pointOfNoReturn,
      endOldAuthority,
      addMetadataPasswords(machines),
      giveMachineKeys(machines),
      useMachineKeys(machines),
      endMetadataPasswords,
      childJob({
        key: 'certificates',
        title: 'replace the certificates of all database servers',
        deadlineMs: childMs,
        jobType: 'rotate_certificates',
        paras: () => ({}),
      }),
      ...(clusters.length === 0 ? [] : [changePasswords(clusters)]),
      nameTokens,
    ]),
  attachment: () => ({}),
});

const changePasswords = (
  clusters: readonly { readonly id: number; readonly name: string }[],
): Group<Services> =>
  parallel(
    'passwords',
    'change the passwords of all clusters',
    clusters.map(({ id, name }) =>
      childJob({
        key: String(id),
        title: `change the passwords of ${name}`,
        deadlineMs: childMs,
        jobType: 'rotate_passwords',
        paras: () => ({ cluster_id: String(id) }),
      }),
    ),
  );

/** Only people know who uses the tokens. */
const nameTokens: Step<Services> = {
  kind: 'step',
  key: 'tokens',
  title: 'end invitations for standbys, and find tokens that must be replaced or checked by hand',
  deadlineMs: 10_000,
  async run(context) {
    const { catalog, readableTokens } = context.services;
    await catalog.database.write((sql) => catalog.sides.endInvitations(sql), context.signal);
    if (readableTokens.length > 0)
      await context.note(
        `A stolen config.json contains tokens of administrators: ${readableTokens.join(', ')}. Replace them in this file on all machines with a manager, and start the managers again`,
      );
    const tokens = await catalog.database.read((sql) => catalog.tokens.list(sql), context.signal);
    if (tokens.length > 0)
      await context.note(
        'The thief may have created tokens before. Revoke those that you do not know: kluster token list',
      );
    return null;
  },
};
