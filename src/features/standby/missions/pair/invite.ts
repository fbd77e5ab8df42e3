import { randomBytes } from 'node:crypto';
import Type from 'typebox';
import { identifier } from '../../../../base/core/parameters/fields.ts';
import { defineImmediateJob } from '../../../../control/jobs/immediate.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { requireCluster } from '../../../../control/missions/shard-parameters.ts';
import { invitationHours, pairInvitations } from '../../catalog/invitations.ts';
import { invitationText, invited } from '../../core/invitation.ts';
import { freeCluster } from './joining.ts';
import { clusterCodes } from './named-side.ts';

export const newSecret = (): string => randomBytes(32).toString('base64url');

export const inviteRcr = defineImmediateJob<Services>()({
  jobType: 'invite_rcr',
  aliases: [],
  touches: 'installation',
  summary: 'Invite a cluster of another installation to become the standby of this cluster',
  paras: Type.Object({
    cluster_id: identifier({ description: 'The primary cluster.', codes: clusterCodes }),
  }),
  example: { cluster_id: '1' },
  changes: true,
  // After a switch the servers of this cluster execute what the other installation sends.
  async answer(services, paras, signal) {
    const { catalog } = services;
    const { id } = await catalog.database.read(
      (sql) => requireCluster(catalog, sql, paras.cluster_id),
      signal,
    );
    const { managers, shards } = await freeCluster({ services, signal }, id);
    const secret = newSecret();
    await catalog.database.write((sql) => pairInvitations.put(sql, id, secret), signal);
    const channel = catalog.sides.newChannelKey();
    return {
      invitation: invitationText({ pair: invited, cluster: id, secret, managers, channel }),
      valid_hours: String(invitationHours),
      shards: String(shards.length),
    };
  },
});
