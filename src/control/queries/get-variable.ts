import Type from 'typebox';
import { errorText, KlusterError } from '../../base/core/errors/kluster-error.ts';
import { colonAddress, type HostPort } from '../../base/core/model.ts';
import { hostAddress, port, text } from '../../base/core/parameters/fields.ts';
import { isSecretSetting } from '../../base/core/parameters/secrecy.ts';
import { hidden } from '../../base/core/user-values.ts';
import { serverSettings } from '../../base/engines/server-settings.ts';
import type { SqlSession } from '../../base/engines/sql.ts';
import { EngineSqlError } from '../../base/engines/sql-error.ts';
import { defineImmediateJob } from '../jobs/immediate.ts';
import type { Services } from '../jobs/services.ts';
import { nodeAt, type ClusterNode } from './node-at.ts';

const timeouts = { connectTimeoutMs: 2000, statementTimeoutMs: 5000 };
const codes = { invalid: 70_108 };

/** @throws KlusterError variable_read when no node has this address */
async function askedNode(services: Services, at: HostPort, signal: AbortSignal): Promise<ClusterNode> {
  try {
    return await nodeAt(services, at, signal);
  } catch (error) {
    if (!(error instanceof KlusterError) || error.kind !== 'instance_address_unknown') throw error;
    throw new KlusterError('variable_read', error.message, { cause: error });
  }
}

export const getVariable = defineImmediateJob<Services>()({
  jobType: 'get_variable',
  aliases: [],
  touches: 'named clusters',
  summary: 'Read a variable of a storage or compute node',
  paras: Type.Object({
    hostaddr: hostAddress({ names: 'node', description: 'address of the node', codes, example: '10.0.0.1' }),
    port: port({ description: 'port of the node', codes, example: '57001' }),
    variable: text({
      description: 'name of the variable or setting',
      codes,
      example: 'innodb_buffer_pool_size',
      maxLength: 128,
    }),
  }),
  example: { hostaddr: '10.0.0.1', port: '57001', variable: 'innodb_buffer_pool_size' },
  changes: false,
  async answer(services, paras, signal) {
    const { engine, node } = await askedNode(services, paras, signal);
    const access = await services.catalog.nodeAccess(node.clusterId, signal);
    const read = (session: SqlSession) => serverSettings[engine].read(session, paras.variable);
    try {
      const value = await access[engine](paras, signal, read, timeouts);
      if (value !== undefined && isSecretSetting(paras.variable, value))
        return { result: 'true', value: hidden, user_values: [value] };
      if (value !== undefined) return { result: 'true', value };
    } catch (error) {
      if (!(error instanceof EngineSqlError)) throw error;
      throw new KlusterError('variable_read', errorText(error), { cause: error });
    }
    const name = JSON.stringify(paras.variable);
    throw new KlusterError('variable_read', `The server at ${colonAddress(paras)} has no variable ${name}`);
  },
});
