import Type, { type Static } from 'typebox';

export type DirectoryAddress = Static<typeof DirectoryAddress>;
export const DirectoryAddress = Type.Object({
  kind: Type.Literal('directory'),
  /** Absolute path of a local or mounted directory. */
  path: Type.String(),
});

/** For messages. */
export const describeDirectory = ({ path }: DirectoryAddress): string => `directory ${path}`;
