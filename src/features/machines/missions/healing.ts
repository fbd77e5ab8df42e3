import Type from 'typebox';
import type { JsonObject } from '../../../base/core/json.ts';
import { integer } from '../../../base/core/parameters/fields.ts';
import { parasError } from '../../../base/core/parameters/violation.ts';
import { defineImmediateJob } from '../../../control/jobs/immediate.ts';
import type { Services } from '../../../control/jobs/services.ts';
import { readHealing, writeHealing, type Healing } from '../catalog/healing.ts';
import { defaultAtOnce, replaceParas } from './replace/parameters.ts';

/** Less would replace machines whose agents only restart. */
const leastSeconds = 10;

const healingJson = (healing: Healing | undefined): JsonObject => ({
  after: String(healing?.afterSeconds ?? 0),
  at_once: String(healing?.atOnce ?? defaultAtOnce),
  pv_limit: String(healing?.limitMbPerSecond ?? 0),
});

export const setHealing = defineImmediateJob<Services>()({
  jobType: 'set_healing',
  aliases: [],
  touches: 'installation',
  summary: 'Let the manager replace machines that have been dead for some time',
  paras: Type.Object({
    after: Type.Optional(
      integer({
        description:
          'Seconds for which a machine must have been dead. Choose more than a reboot takes. 0: never.',
        unit: 'seconds',
        minimum: 0,
        maximum: 30 * 86_400,
        codes: { invalid: 70_005 },
        example: '1800',
      }),
    ),
    at_once: replaceParas.properties.at_once,
    pv_limit: replaceParas.properties.pv_limit,
  }),
  example: { after: '1800' },
  changes: true,
  async answer({ catalog }, { after, at_once: atOnce, pv_limit: limit }, signal) {
    if (after !== undefined && after > 0 && after < leastSeconds)
      throw parasError('after', after, `must be 0, or at least ${String(leastSeconds)} seconds`, 70_005);
    return catalog.database.write(async (sql) => {
      // What the request does not name stays as it is.
      const before = await readHealing(sql);
      const afterSeconds = after ?? before?.afterSeconds;
      if (afterSeconds === undefined)
        throw parasError('after', after, 'is required while healing is off', 70_005);
      const limits = {
        atOnce: atOnce ?? before?.atOnce ?? defaultAtOnce,
        limitMbPerSecond: limit ?? before?.limitMbPerSecond ?? 0,
      };
      const healing = afterSeconds === 0 ? undefined : { afterSeconds, ...limits };
      await writeHealing(sql, healing);
      return healingJson(healing);
    }, signal);
  },
});

export const getHealing = defineImmediateJob<Services>()({
  jobType: 'get_healing',
  aliases: [],
  touches: 'installation',
  summary: 'Show when the manager replaces dead machines',
  paras: Type.Object({}),
  example: {},
  changes: false,
  answer: async ({ catalog }, _, signal) => healingJson(await catalog.database.read(readHealing, signal)),
});
