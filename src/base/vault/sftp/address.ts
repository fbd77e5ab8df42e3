import Type, { type Static } from 'typebox';

export type SftpAddress = Static<typeof SftpAddress>;
export const SftpAddress = Type.Object({
  kind: Type.Literal('sftp'),
  hostaddr: Type.String(),
  port: Type.Integer({ minimum: 1, maximum: 65_535 }),
  user: Type.String(),
  login: Type.Union([Type.Object({ password: Type.String() }), Type.Object({ privateKey: Type.String() })]),
  /**
   * SHA-256 of the host's public key in base64 without padding, as `ssh-keygen -l` shows it after `SHA256:`.
   */
  hostKey: Type.String(),
  /** Absolute path. */
  path: Type.String(),
});

/** Without credentials, for messages. */
export const describeSftp = ({ hostaddr, port, path }: SftpAddress): string =>
  `SFTP ${hostaddr}:${String(port)}${path}`;
