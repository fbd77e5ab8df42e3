import type { ClusterMapJson } from '../../../src/base/client/index.ts';
import { shellWord } from '../../../src/base/core/shell-words.ts';

/** A cluster in a shell command. A nick name that is a number would be read as the id of another cluster. */
export const clusterWord = ({
  cluster_id: id,
  nick_name: name,
}: Pick<ClusterMapJson, 'cluster_id' | 'nick_name'>): string =>
  /^\d*$|\p{Control}/u.test(name) ? String(id) : shellWord(name);
