import Type, { type Static } from 'typebox';
import { MetadataPosition, SequenceSpan } from '../../core/metadata-log.ts';
import { defineSideNote } from '../../../../base/core/pairs/side.ts';

/** Where the logs of a standby are when it has all that its closed primary has. The former primary follows from there. */
export const Starts = Type.Object({
  /** `own` is the shard of the side that stores this. */
  shards: Type.Array(Type.Object({ own: Type.Integer(), peer: Type.Integer(), gtids: Type.String() })),
  metadata: MetadataPosition,
});
export type Starts = Static<typeof Starts>;

/** Of a former primary, from its decision until its shards have their positions. */
export const startsNote = defineSideNote('starts', Starts);

/** Of a primary: the job that has put it into the state `switching`. */
export const switchJobNote = defineSideNote('switch-job', Type.Integer());

/** The drill that may switch. A promotion of either side removes it, because the operator decides then. */
export const drillNote = defineSideNote('drill', Type.Integer());

/** Of a standby that opens because its primary has given up the role: the new term. */
export const takeOverNote = defineSideNote('take-over', Type.Integer());

/** What a promoted standby had got of its former primary. */
export const Arrived = Type.Object({
  /** The term that the promotion has begun. */
  term: Type.Integer(),
  /** In µs since 1970, by the clocks of the former primary; null: unknown. */
  lastMoment: Type.Union([Type.Number(), Type.Null()]),
  shards: Type.Array(Type.Object({ peer: Type.Integer(), gtids: Type.String() })),
  spans: Type.Array(SequenceSpan),
});
export type Arrived = Static<typeof Arrived>;
export const arrivedNote = defineSideNote('arrived', Arrived);
