import Type from 'typebox';
import { setClients } from '../catalog/nodes/node-sizes.ts';
import { errorText, KlusterError, userValuesOf } from '../../base/core/errors/kluster-error.ts';
import { clientsOf } from '../../base/core/limits.ts';
import { colonAddress, type ComputeNode } from '../../base/core/model.ts';
import { choice, hostAddress, port, text } from '../../base/core/parameters/fields.ts';
import { isPlainSetting } from '../../base/core/parameters/secrecy.ts';
import { alterSystem } from '../../base/engines/postgres/settings.ts';
import { highestConnections, readPostgresSizes } from '../../base/engines/postgres/sizes.ts';
import { serverSettings } from '../../base/engines/server-settings.ts';
import { defineImmediateJob } from '../jobs/immediate.ts';
import type { Services } from '../jobs/services.ts';
import { nodeAt } from '../queries/node-at.ts';
import { raiseConnectionLimits } from './clusters/connection-limits.ts';
import { rememberVariables } from './clusters/remember-variables.ts';

const codes = { missing: 70_101, invalid: 70_102 };

const setVariableParas = Type.Object({
  hostaddr: hostAddress({
    names: 'node',
    description: 'Address of the node.',
    codes,
    example: '192.168.0.2',
  }),
  port: port({ description: 'Port of the storage node or compute node.', codes, example: '57001' }),
  variable: text({
    description: 'Name of the system variable (storage node) or setting (compute node).',
    maxLength: 128,
    pattern: '^[A-Za-z_][A-Za-z0-9_.$]*$',
    patternRule: 'must be a name of letters, digits, _, . and $',
    codes,
    example: 'max_connections',
  }),
  value: text({
    description: 'The new value.',
    secretUnless: isPlainSetting,
    minLength: 0,
    maxLength: 65_535,
    codes,
    example: '500',
  }),
  type: Type.Optional(
    choice(['integer', 'int', 'string'], {
      description: 'Type of the value. Default: the type of the variable.',
      codes,
      example: 'integer',
    }),
  ),
});

/** Sets a variable on one node. The value survives restarts. */
export const setVariable = defineImmediateJob<Services>()({
  jobType: 'set_variable',
  aliases: [],
  touches: 'named clusters',
  summary: 'Set a variable of a storage node or compute node',
  paras: setVariableParas,
  example: {
    hostaddr: '192.168.0.2',
    port: '57001',
    variable: 'max_connections',
    type: 'integer',
    value: '500',
  },
  changes: true,
  async answer(services, paras, signal) {
    const found = await nodeAt(services, paras, signal);
    const { engine, node } = found;
    const access = await services.catalog.nodeAccess(node.clusterId, signal);
    const settings = serverSettings[engine];
    const variable = paras.variable.toLowerCase();
    const refusal = settings.whyRefused(variable, paras.value);
    if (refusal !== undefined) {
      throw new KlusterError('variable_write', `${variable} cannot be set: ${refusal}`);
    }
    try {
      const { type, value } = paras;
      const valueType = type === undefined ? undefined : type === 'string' ? 'text' : 'number';
      await access[engine](node, signal, (session) =>
        settings.change(session, variable, { value, valueType }),
      );
    } catch (error) {
      const at = colonAddress(paras);
      throw new KlusterError('variable_write', `${variable} at ${at} cannot be set: ${errorText(error)}`, {
        cause: error instanceof Error ? error.cause : undefined,
        userValues: userValuesOf(error),
      });
    }
    const isLimit = found.kind === 'compute' && variable === 'max_connections';
    const notes = isLimit ? await followLimit(services, found.node, signal) : [];
    if (found.kind === 'compute')
      await access.postgres(node, signal, (session) =>
        rememberVariables({ services, signal }, node.id, session),
      );
    return { result: 'true', ...(notes.length > 0 && { notes }) };
  },
});

/**
 * Prepares the other limits for the max_connections that a compute node gets with its next start.
 * @returns what could not be raised
 */
async function followLimit(services: Services, node: ComputeNode, signal: AbortSignal): Promise<string[]> {
  const { catalog } = services;
  const access = await catalog.nodeAccess(node.clusterId, signal);
  const limit = await access.postgres(node, signal, async (session) => {
    const highest = highestConnections(await readPostgresSizes(session));
    await alterSystem(session, 'max_prepared_transactions', String(highest));
    return highest;
  });
  await catalog.database.write((sql) => setClients(sql, node.id, clientsOf(limit)), signal);
  const notes: string[] = [];
  const note = (said: string): Promise<void> => Promise.resolve(void notes.push(said));
  await raiseConnectionLimits({ services, signal, note }, node.clusterId, false);
  return notes;
}
