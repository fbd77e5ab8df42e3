import { randomBytes } from 'node:crypto';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { unwrap, wrap } from '../../../../src/features/backups/vault/envelope.ts';

const key = randomBytes(32);
const name = 'packs/1';
const where = 'directory /backups';
const text = Buffer.from('a row of a table, much like the one before it. '.repeat(100));

it('returns the stored content, with and without a key', async () => {
  for (const content of [text, randomBytes(5000), Buffer.alloc(0)])
    for (const used of [key, null])
      expect(
        (await unwrap(await wrap(content, { name, key: used }), { name, key: used }, where)).equals(content),
      ).toBe(true);
});

it('compresses the content, and encrypts it with a key', async () => {
  expect((await wrap(text, { name, key: null })).length).toBeLessThan(text.length / 10);
  const short = Buffer.from('short');
  expect((await wrap(short, { name, key: null })).includes(short)).toBe(true);
  expect((await wrap(short, { name, key })).includes(short)).toBe(false);
});

it.each([
  ['without a key', null],
  ['with a key', key],
])('finds every flipped bit and every missing end, %s', async (_, used) => {
  const object = await wrap(text, { name, key: used });
  const refused = { message: expect.stringContaining('packs/1') as string };
  await fc.assert(
    fc.asyncProperty(fc.nat(object.length - 1), fc.nat(7), async (place, bit) => {
      const flipped = Buffer.from(object);
      flipped.writeUInt8(flipped.readUInt8(place) ^ (1 << bit), place);
      await expect(unwrap(flipped, { name, key: used }, where)).rejects.toMatchObject(refused);
      const cut = object.subarray(0, place);
      await expect(unwrap(cut, { name, key: used }, where)).rejects.toMatchObject({ kind: 'backup_damaged' });
    }),
  );
});

it('distinguishes a missing or wrong key from damage', async () => {
  const object = await wrap(text, { name, key });
  for (const other of [null, randomBytes(32)])
    await expect(unwrap(object, { name, key: other }, where)).rejects.toMatchObject({
      kind: 'backup_key_wrong',
    });
});

it('refuses unencrypted objects if there is a key', async () => {
  await expect(unwrap(await wrap(text, { name, key: null }), { name, key }, where)).rejects.toMatchObject({
    kind: 'backup_damaged',
  });
});

it('takes no object in the place of another one', async () => {
  const object = await wrap(text, { name: 'packs/2', key });
  await expect(unwrap(object, { name, key }, where)).rejects.toMatchObject({ kind: 'backup_damaged' });
});
