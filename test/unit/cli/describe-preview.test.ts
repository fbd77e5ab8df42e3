import { expect, it } from 'vitest';
import { describePreview } from '../../../src/control/cli/describe-preview.ts';

it('a dry run is a list of steps, indented by their groups', () => {
  const text = describePreview({
    job_type: 'add_comps',
    paras: {},
    prepared: null,
    notes: ['a remark'],
    waiting_for: [{ lock: 'cluster:1', job_id: 12 }],
    expected_seconds: 2.25,
    plan: {
      kind: 'serial',
      path: 'add',
      title: 'add compute nodes',
      steps: [
        {
          kind: 'parallel',
          path: 'add/start',
          title: 'start them',
          steps: [1, 2].map((id) => ({
            kind: 'step',
            path: `add/start/${String(id)}`,
            title: `start comp${String(id)}`,
            weight: 1,
          })),
        },
        { kind: 'point_of_no_return' },
        { kind: 'step', path: 'add/open', title: 'open them', weight: 1 },
      ],
    },
  });
  expect(text.split('\n')).toEqual([
    expect.stringMatching(/^add_comps .*2\.3 s.*nothing was changed/),
    expect.stringContaining('job 12'),
    'note: a remark',
    'add compute nodes',
    '  start them (at the same time)',
    '    - start comp1',
    '    - start comp2',
    expect.stringMatching(/^ {2}- .*no longer undoes the job/),
    '  - open them',
  ]);
});
