import Type from 'typebox';
import { clusterSettingsSchema } from '../clusters/cluster-settings.ts';
import { computePlace } from '../placing/places.ts';
import { promises } from '../placing/promised-nodes.ts';
import { namedComp } from '../clusters/update-compute-nodes.ts';

/** The decisions of add_comps, stored before anything is created. */
export const addCompsPrepared = Type.Object({
  clusterId: Type.Integer(),
  clusterName: Type.String(),
  nickName: Type.String(),
  settings: clusterSettingsSchema,
  shards: Type.Integer(),
  comps: Type.Array(Type.Object({ instanceId: Type.String(), place: computePlace })),
  /** The existing compute nodes of the cluster. */
  others: Type.Array(namedComp),
  promised: promises,
  /** Absent in jobs of earlier versions. */
  copiesVariables: Type.Optional(Type.Boolean()),
});

export type AddCompsPrepared = Type.Static<typeof addCompsPrepared>;

/** Output of the step that records the compute nodes. */
export const recordedComps = Type.Object({ comps: Type.Array(namedComp) });

/** Paths of the steps whose outputs other steps and the attachment read. */
export const stepPaths = {
  computeNode: (index: number) => `add_comps/install/comp_${String(index)}`,
  record: 'add_comps/record',
  variables: 'add_comps/variables',
} as const;
