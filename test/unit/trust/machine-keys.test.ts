import { describe, expect, test } from 'vitest';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import {
  isMachineKeys,
  machineKeys,
  machineKeysText,
  parseMachineKeys,
} from '../../../src/base/core/trust/machine-keys.ts';
import { resealed } from '../../../src/base/core/trust/reseal.ts';
import { seal, unseal } from '../../../src/base/core/trust/seal.ts';

const secret = 'the secret of one installation';

describe('the keys of a machine', () => {
  test('are the same whoever derives them, and open no other machine', () => {
    const [one, other] = [machineKeys(secret, '10.0.0.1'), machineKeys(secret, '10.0.0.2')];
    expect(machineKeys(secret, '10.0.0.1')).toEqual(one);
    expect(other.own).not.toBe(one.own);
    expect(machineKeysText(one)).not.toContain(secret);
    expect(() => unseal(one.own, 'agent-accounts', seal(other.own, 'agent-accounts', 'x'))).toThrow();
    expect(machineKeys('another secret', '10.0.0.1').managers).not.toBe(one.managers);
  });

  test('are one line, which is refused when a part is missing', () => {
    const keys = machineKeys(secret, '10.0.0.1', ['http://10.0.0.9:35001']);
    const text = machineKeysText(keys);
    expect(isMachineKeys(text)).toBe(true);
    expect(isMachineKeys(secret)).toBe(false);
    expect(parseMachineKeys(text)).toEqual(keys);
    expect(() => parseMachineKeys(text.slice(0, -40))).toThrow(KlusterError);
  });
});

test('only what the former secret opens is encrypted again', () => {
  const { own } = machineKeys(secret, '10.0.0.1');
  const request = {
    name: 'sealed',
    place: { sealedAddress: seal(secret, 'vault-address', 'there'), sealedKey: null },
    list: [{ sealedAccounts: seal(own, 'agent-accounts', 'mine') }],
  };
  const again = resealed(request, secret, own) as typeof request;
  expect(unseal(own, 'vault-address', again.place.sealedAddress)).toBe('there');
  expect({ ...again, place: request.place }).toEqual(request);
  expect(resealed(again, secret, own)).toEqual(again);
});
