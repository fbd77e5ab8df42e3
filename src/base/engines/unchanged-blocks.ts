import Type, { type Static } from 'typebox';

export const unchangedBlockBytes = 256 * 1024;

/** The parts of a copy that are the same in an earlier copy. It is only valid for files that the test of the copy does not write to. */
export const UnchangedBlocks = Type.Object({
  /** Id of the earlier copy. */
  since: Type.String(),
  files: Type.Array(
    Type.Object({
      path: Type.String(),
      /** In base64: one byte per whole block from the start of the file, 1 if the block is unchanged. */
      blocks: Type.String(),
    }),
  ),
});
export type UnchangedBlocks = Static<typeof UnchangedBlocks>;
