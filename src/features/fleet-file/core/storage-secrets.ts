/** The parameters of a backup storage that stay out of the file. The account of a bucket is its access key. */
export const secretKeysOf = (stype: string): readonly string[] => [
  'passwd',
  'private_key',
  ...(/^\s*(s3|ceph)\s*$/i.test(stype) ? ['user_name'] : []),
];

export const withoutSecrets = <Value>(
  stype: string,
  request: Readonly<Record<string, Value>>,
): Record<string, Value> =>
  Object.fromEntries(Object.entries(request).filter(([key]) => !secretKeysOf(stype).includes(key)));
