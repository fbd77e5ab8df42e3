import type { PairStatus } from '../../../../src/base/client/index.ts';
import type { Action } from '../../parts/action-button.tsx';
import type { Words } from '../../words/en.ts';

/** What makes sense in the state of a pair. The manager says why it would refuse one of them. */
export function pairActions(pair: PairStatus, { standby: words, jobTitle }: Words): readonly Action[] {
  const { state, role, peer } = pair;
  const action = (type: string, more: Partial<Action> = {}): Action => ({
    type,
    title: jobTitle(type),
    ...more,
    paras: { cluster_id: String(pair.cluster_id), ...more.paras },
  });
  const modify = (title: string, mode: string): Action =>
    action('modify_rcr', { title, paras: { work_mode: mode } });
  const end = action('delete_rcr', { destroys: true, needsInput: !peer.answers });
  switch (state) {
    case 'creating':
    case 'switching':
    case 'returning':
      return [];
    case 'promoting':
      return [action('promote_rcr', { destroys: true })];
    case 'alone':
    case 'deposed':
      return [action('return_rcr', { destroys: true }), end];
    case 'deleting':
      return [end];
    case 'following':
    case 'lagging':
    case 'copying':
    case 'stopped':
    case 'cut_off':
    case 'failing':
      return [
        action('manualsw_rcr'),
        state === 'stopped' ? modify(words.start, 'start_rcr') : modify(words.stop, 'stop_rcr'),
        action('modify_rcr', {
          title: words.setDelay,
          paras: { work_mode: 'modify_sync_delay', sync_delay: String(pair.delay_seconds) },
        }),
        role === 'primary' ? action('rcr_drill') : action('promote_rcr', { destroys: true }),
        end,
      ];
  }
}
