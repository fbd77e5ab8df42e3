import { clusterId } from '../../../../base/core/ids.ts';
import { sleep } from '../../../../base/core/timing.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { RotatePasswordsPrepared } from './parameters.ts';

/** In ms; then the job ends, because a lost site must not keep it. */
const patienceMs = 30_000;
const pollMs = 500;

/** The machine of a follower knows the secret of its pair. The watch of pairs replaces it. */
export function replacePairSecret(prepared: RotatePasswordsPrepared): Step<Services> {
  const cluster = clusterId(prepared.clusterId);
  return {
    kind: 'step',
    key: 'pair',
    title: 'replace the secret of the pair',
    deadlineMs: 4 * patienceMs,
    async run(context) {
      const { database, sides } = context.services.catalog;
      const keys = () =>
        database.read(
          async (sql) => ((await sides.find(sql, cluster)) === undefined ? null : sides.keys(sql, cluster)),
          context.signal,
        );
      const former = await keys();
      if (former === null) return null;
      await database.write((sql) => sides.askForNewKeys(sql, cluster), context.signal);
      for (
        const end = performance.now() + patienceMs;
        performance.now() < end;
        await sleep(pollMs, context.signal)
      ) {
        const now = await keys();
        if (now === null || (now.secret !== former.secret && now.otherSecret !== former.secret)) return null;
      }
      await context.note(
        'the secret of the pair is still the old one: it is replaced when the other side answers',
      );
      return null;
    },
  };
}
