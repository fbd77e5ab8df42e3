import type { DoctorCheck } from '../../../control/queries/doctor/check.ts';
import { defineFindings } from '../../../control/queries/doctor/findings.ts';

const remedies = {
  pair_cut_off:
    'Check the link between the sites, and the managers of the other one. The standby then catches up by itself. If the primary is lost, run kluster standby promote.',
  pair_failing:
    'Remove the cause. The standby then continues by itself; kluster standby status shows its lag.',
  pair_lagging:
    'Look for a slow link, a busy disk of the standby, or a very large transaction. kluster standby status shows whether the changes have arrived.',
  pair_copying:
    'Wait for the end of the copy. kluster standby status shows whether the standby answers queries.',
  pair_stopped:
    'Run kluster standby start. Until then the changes wait on the disk of the standby, and a promotion takes longer.',
  pair_alone:
    'When the former primary runs again, run kluster standby return. If it is lost for ever, run kluster standby delete --force, and create a new standby.',
  pair_deposed:
    'Send the applications to the promoted cluster. Run kluster standby return to make this one its standby.',
};
const finding = defineFindings(remedies);
const hasRemedy = (state: string): state is keyof typeof remedies => Object.hasOwn(remedies, state);

/** Also while a job runs: a copy takes hours, and the cluster is not protected meanwhile. */
export const pairsCheck: DoctorCheck = {
  run(_services, { troubles }) {
    const all = troubles
      .filter(({ where }) => where === 'pair')
      .map(({ clusterId, state, reason }) =>
        finding(hasRemedy(state) ? state : 'pair_failing', `cluster ${String(clusterId)}`, reason),
      );
    return Promise.resolve({
      findings: all.filter(({ what }) => what !== 'pair_stopped'),
      notices: all.filter(({ what }) => what === 'pair_stopped'),
    });
  },
};
