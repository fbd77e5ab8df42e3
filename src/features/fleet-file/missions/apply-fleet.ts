import { createHash } from 'node:crypto';
import { Check } from 'typebox/value';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { sortedJson } from '../../../base/core/json.ts';
import { jobsUnderLock } from '../../../control/catalog/jobs.ts';
import { defineMission } from '../../../control/jobs/mission.ts';
import type { Services } from '../../../control/jobs/services.ts';
import { admissionScope, type Scope } from '../../../control/missions/shapes/read-variables.ts';
import { Problems } from '../core/problems.ts';
import { compareFleet } from './compare.ts';
import { applyParas, applyPrepared, type ApplyParas } from './parameters.ts';
import { applyPlan } from './plan.ts';
import { readFleetFile } from './read-file.ts';

/** The jobs of the changes take the locks of their clusters. */
export const fleetLock = 'fleet file';

export const applyFleet = defineMission<Services>()({
  jobType: 'apply_fleet',
  aliases: [],
  touches: 'installation',
  summary: 'Make clusters, sizes, variables and backup settings match a YAML file',
  paras: applyParas,
  prepared: applyPrepared,
  example: { fleet: 'clusters: { shop: { ha_mode: rbr, shards: 1, nodes: 3, comps: 1 } }' },
  doneText: 'apply fleet successfully',
  async admit(services, paras) {
    const earlier = await services.catalog.database.read((sql) => jobsUnderLock(sql, fleetLock));
    if (earlier.length === 0) {
      await decide(admissionScope(services), paras);
    } else {
      // The clusters are halfway to another file, so only this file itself can be judged.
      const problems = new Problems();
      await readFleetFile(paras.fleet, problems);
      problems.throwIfAny();
    }
    return { admitted: true, locks: [fleetLock] };
  },
  async prepare(context, paras) {
    const { notes, ...prepared } = await decide(context, paras);
    for (const note of notes) await context.note(note);
    return prepared;
  },
  plan: applyPlan,
  attachment: ({ prepared }) =>
    Check(applyPrepared, prepared) ? { changes: String(prepared.changes.length) } : null,
});

async function decide(scope: Scope, paras: ApplyParas) {
  const { differences, notes } = await compareFleet(scope, paras);
  const changes = differences.map(({ change }) => change);
  const digest = createHash('sha256').update(sortedJson(changes)).digest('hex').slice(0, 16);
  if (paras.digest !== undefined && paras.digest !== digest)
    throw new KlusterError('fleet_changed', 'the file now needs other changes than those of the preview');
  return { changes, digest, notes };
}
