/** The plan of a job for people and programs. Paths are those of the job's steps. */
export type PlanJson = PlanStepJson | PlanGroupJson | PointOfNoReturnJson;

export interface PlanStepJson {
  readonly kind: 'step';
  readonly path: string;
  readonly title: string;
  /** Share of the progress bar. */
  readonly weight: number;
}

export interface PlanGroupJson {
  /** `serial`: in sequence; `parallel`: at the same time. */
  readonly kind: 'serial' | 'parallel';
  readonly path: string;
  readonly title: string;
  readonly steps: readonly PlanJson[];
}

/** After this point, an error no longer undoes the job. */
export interface PointOfNoReturnJson {
  readonly kind: 'point_of_no_return';
}
