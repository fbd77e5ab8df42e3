import Type, { type Static } from 'typebox';

export type NameNode = Static<typeof NameNode>;
const NameNode = Type.Object({
  hostaddr: Type.String(),
  /** Port of its WebHDFS service. */
  port: Type.Integer({ minimum: 1, maximum: 65_535 }),
});

export type HdfsAddress = Static<typeof HdfsAddress>;
export const HdfsAddress = Type.Object({
  kind: Type.Literal('hdfs'),
  ...NameNode.properties,
  /** The other NameNode of a highly available HDFS. Either of the two may be the active one. */
  standby: Type.Optional(NameNode),
  tls: Type.Boolean(),
  user: Type.String(),
  /** Absolute path. */
  path: Type.String(),
});

/** For messages. */
export const describeHdfs = ({ hostaddr, port, path }: HdfsAddress): string =>
  `HDFS ${hostaddr}:${String(port)}${path}`;
