import { expect, it } from 'vitest';
import { errorText } from '../../../src/base/core/errors/kluster-error.ts';
import { parseParameters } from '../../../src/base/core/parameters/parse.ts';
import { parseSourceUrl } from '../../../src/base/core/imports/source-address.ts';
import { checkParas, choicesOf, sourceOf } from '../../../src/features/imports/missions/parameters.ts';
import { shownParas } from '../../../src/control/jobs/secrets.ts';

const usual = { hostaddr: 'db.example.com', port: 5432, user: 'owner', database: 'shop', sslmode: 'prefer' };

it.each([
  ['postgres://owner@db.example.com/shop', {}],
  [' POSTGRESQL://owner@db.example.com:6432/shop/ ', { port: 6432 }],
  ['postgres://owner@db.example.com', { database: 'owner' }],
  [
    'postgres://me%40host@[::1]:5433/my%20shop',
    { user: 'me@host', hostaddr: '::1', port: 5433, database: 'my shop' },
  ],
  ['postgres://db.example.com?user=owner&dbname=shop&port=7', { port: 7 }],
  ['postgres://owner@db.example.com/shop?sslmode=require&channel_binding=require', { sslmode: 'require' }],
  ['postgres://owner@db.example.com/shop?sslrootcert=system', { sslmode: 'verify-full' }],
  ['postgres://owner@db.example.com:5432/shop?application_name=a@b', {}],
])('%s is read as libpq reads it', (url, differences) => {
  expect(parseSourceUrl(url)).toEqual({ ...usual, ...differences });
});

it.each([
  ['db.example.com:5432', /must be a URL/],
  ['mysql://owner@db.example.com/shop', /must be a URL/],
  ['postgres://db.example.com/shop', /no user/],
  ['postgres://owner@one,two/shop', /one host/],
  ['postgres://owner@db.example.com:port/shop', /port is a number/],
  ['postgres://owner@db.example.com:70000/shop', /from 1 to 65535/],
  ['postgres://owner@%2Fvar%2Frun/shop', /one host/],
  ['postgres://owner@db.example.com/shop?sslmode=on', /verify-full/],
  ['postgres://owner@db.example.com/shop?sslrootcert=ca.pem', /--ssl-ca-file/],
  ['postgres://owner@db.example.com/shop?sslcert=me.pem', /the option sslcert/],
])('%s is refused', (url, rule) => {
  expect(parseSourceUrl(url)).toEqual({ rule: expect.stringMatching(rule) });
});

it.each([
  'postgres://owner:Hidden-1@db.example.com/shop',
  'postgres://owner:Hidden/?#@1@db.example.com/shop',
  'postgres://owner@db.example.com/shop?sslmode=require&password=Hidden-1',
  'host=db.example.com password = Hidden-1 user=owner',
])('the password in %s is refused, and never shown', (from) => {
  let message = '';
  try {
    sourceOf({ from });
  } catch (error) {
    message = errorText(error);
  }
  expect(message).toContain('--password-file');
  expect(message + JSON.stringify(shownParas(checkParas, { from }))).not.toContain('Hidden');
});

it('a CA must have certificates, and verify-ca needs one', () => {
  const from = 'postgres://owner@db.example.com/shop?sslmode=verify-ca';
  expect(() => sourceOf({ from })).toThrow(/needs a CA/);
  const broken = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----';
  for (const ca of ['a text', broken]) expect(() => sourceOf({ from, ssl_ca: ca })).toThrow(/PEM/);
});

it('keys for the distribution may have several columns, and quotes', () => {
  const of = (item: string) => choicesOf({ cluster_id: 1, from: '', distribute: [item] }).distribute;
  expect(of('sales.orders = tenant + id')).toEqual([{ table: 'sales.orders', by: ['tenant', 'id'] }]);
  expect(of('"a=b"="c+d"')).toEqual([{ table: '"a=b"', by: ['"c+d"'] }]);
  for (const item of ['orders', 'orders=', '=id', 'a=b=c']) expect(() => of(item)).toThrow(/table=column/);
});

it('the name of a function keeps the commas between its arguments', () => {
  const parsed = parseParameters(checkParas, {
    cluster_id: 1,
    from: 'x',
    leave_out: 'function f(text,text,integer), table "(", table t',
  });
  expect(parsed.ok && choicesOf(parsed.value).leaveOut).toEqual([
    'function f(text,text,integer)',
    'table "("',
    'table t',
  ]);
});
