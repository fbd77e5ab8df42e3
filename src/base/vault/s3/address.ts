import Type, { type Static } from 'typebox';

export type S3Address = Static<typeof S3Address>;
export const S3Address = Type.Object({
  kind: Type.Literal('s3'),
  /** `https://host:port`, without a path. */
  endpoint: Type.String(),
  region: Type.String(),
  bucket: Type.String(),
  /** Folder within the bucket; may be empty. */
  path: Type.String(),
  /** Both absent: each machine uses its own credentials. */
  accessKey: Type.Optional(Type.String()),
  secretKey: Type.Optional(Type.String()),
});

/** Without credentials, for messages. */
export const describeS3 = ({ endpoint, bucket, path }: S3Address): string =>
  `S3 ${endpoint}/${bucket}${path === '' ? '' : `/${path}`}`;
