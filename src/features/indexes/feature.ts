import type { Feature } from '../../control/cli/feature.ts';
import { startWatches } from '../../control/manager/repeat-in-term.ts';
import { IndexWatch } from './manager/index-watch.ts';
import { checkIndexesMission } from './missions/check-indexes.ts';
import { rebuildIndexesMission } from './missions/rebuild-indexes.ts';
import { examineIndexes } from './queries/examine-indexes.ts';

export const indexesFeature: Feature = {
  heading: 'Fail over and repair',
  missions: [checkIndexesMission, rebuildIndexesMission],
  unlisted: [rebuildIndexesMission],
  checks: [{ isSlow: true, run: examineIndexes }],
  loops: [
    (term) => {
      if (term.config.indexUpkeep !== false)
        startWatches([['watch of indexes', new IndexWatch(term, term.services)]], term.resources);
    },
  ],
};
