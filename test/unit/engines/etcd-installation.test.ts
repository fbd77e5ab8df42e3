import { expect, test } from 'vitest';
import { anyPeerAddressFlag } from '../../../src/base/engines/installation/etcd-installation.ts';

test.each([
  ['3.5.16', '--experimental-peer-skip-client-san-verification'],
  ['3.6.4', '--peer-skip-client-san-verification'],
  ['3.7.0', '--peer-skip-client-san-verification'],
])('etcd %s gets a flag that it knows', (version, flag) => {
  expect(anyPeerAddressFlag(version)).toBe(flag);
});
