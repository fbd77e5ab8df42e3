import type { Figures } from '../support/targets.ts';
import { TwoSidedWriter } from '../support/two-sided-writer.ts';
import { withClient, type Sides } from './sides.ts';

export function measurePauses(sides: Sides): Promise<Figures> {
  return withClient(sides.onSource('shop'), (source) =>
    withClient(sides.onCluster('shop'), async (cluster) => {
      const writer = new TwoSidedWriter([source, cluster]);
      const cutOver = await writer.pauseOf(() => sides.run('cut_over_import', 'shop'));
      const back = await writer.pauseOf(() => sides.run('return_import', 'shop'));
      const { rows } = await source.query<{ count: string }>('SELECT count(*) FROM visit');
      return {
        'pause of the cut-over, ms': cutOver,
        'pause of the return, ms': back,
        'lost or repeated writes': Math.abs(writer.acknowledged - Number(rows[0]?.count)),
      };
    }),
  );
}
