import Type from 'typebox';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { metadataClusterId } from '../../base/core/ids.ts';
import { colonAddress } from '../../base/core/model.ts';
import { hostAddress, integer, port } from '../../base/core/parameters/fields.ts';
import { defineImmediateJob } from '../jobs/immediate.ts';
import type { Services } from '../jobs/services.ts';
import { readNodeAt } from '../queries/node-at.ts';

const codes = { missing: 70_101, invalid: 70_102 };

const setRoWeightParas = Type.Object({
  hostaddr: hostAddress({
    names: 'node',
    description: 'Address of the storage node.',
    codes,
    example: '192.168.0.2',
  }),
  port: port({ description: 'Port of the storage node.', codes, example: '57001' }),
  ro_weight: integer({
    description:
      'Its share of the sessions that read from replicas. -1: none. 0: an equal share, or none if another node of the shard has a positive weight.',
    minimum: -1,
    maximum: 32_767,
    codes,
    example: '2',
  }),
});

/** Compute nodes get the weight with their next topology. */
export const setRoWeight = defineImmediateJob<Services>()({
  jobType: 'set_ro_weight',
  aliases: [],
  touches: 'named clusters',
  summary: 'Set the share of reads that a storage node serves',
  paras: setRoWeightParas,
  example: { hostaddr: '192.168.0.2', port: '57001', ro_weight: '2' },
  changes: true,
  async answer(services, paras, signal) {
    const { database, storageNodes } = services.catalog;
    await database.write(async (sql) => {
      const { kind, node } = await readNodeAt(services, sql, paras);
      if (kind !== 'storage' || node.clusterId === metadataClusterId) {
        throw new KlusterError(
          'instance_address_unknown',
          `${colonAddress(paras)} is no storage node of a shard: only these have an ro_weight`,
        );
      }
      await storageNodes.setRoWeight(sql, node, paras.ro_weight);
    }, signal);
    return {};
  },
});
