import Type, { type Static } from 'typebox';

/** An integer that may exceed 2^53. */
export const Digits = Type.String({ pattern: '^-?[0-9]+$' });
const OptionalText = Type.Union([Type.String(), Type.Null()]);

/** An entry of the definitions log. Here and below, the properties are columns. */
export const LoggedDefinition = Type.Object({
  objname: Type.String(),
  db_name: Type.String(),
  schema_name: Type.String(),
  user_name: Type.String(),
  role_name: Type.String(),
  search_path: Type.String(),
  optype: Type.String(),
  objtype: Type.String(),
  sql_src: Type.String(),
  sql_storage_node: Type.String(),
  target_shard_id: Digits,
  txn_id: Digits,
});
export type LoggedDefinition = Static<typeof LoggedDefinition>;

/** Current position of a sequence. */
export const SharedSequence = Type.Object({ id: Type.String(), next_value: Digits, exhausted: Digits });
export type SharedSequence = Static<typeof SharedSequence>;

/**
 * Work of an incomplete schema change on a shard, to undo or to complete
 * (`compute/src/definitions/log/ddl_work.h`).
 */
export const DefinitionIntent = Type.Object({
  token: Digits,
  shard_id: Digits,
  take_back: OptionalText,
  guard_database: OptionalText,
  guard_table: OptionalText,
  mark: OptionalText,
  at_commit: OptionalText,
});
export type DefinitionIntent = Static<typeof DefinitionIntent>;
