import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import { checkAccess, startRefusal, tokenReader, type Caller } from '../../../src/control/http/access.ts';
import { TokenAttempts } from '../../../src/control/http/token-attempts.ts';
import { originGuard } from '../../../src/control/http/origin-guard.ts';

const token = 'correct-horse-battery';

describe('whether a server may start', () => {
  it.each([['127.0.0.1'], ['127.0.5.1'], ['::1'], ['localhost']])('may on %s without tokens', (bind) => {
    expect(startRefusal({ bind })).toBeUndefined();
  });

  it.each([['0.0.0.0'], ['::'], ['10.0.0.7'], ['192.168.1.2'], ['db.example.com']])(
    'is refused on %s without tokens, unless auth is "none"',
    (bind) => {
      expect(startRefusal({ bind })).toContain(bind);
      expect(startRefusal({ bind, auth: 'none' })).toBeUndefined();
      expect(startRefusal({ bind, tokens: [{ name: 'ops', token }] })).toBeUndefined();
    },
  );

  it('refuses weak or incomplete tokens', () => {
    const bind = '10.0.0.7';
    expect(startRefusal({ bind, tokens: [{ name: 'ops', token: 'short' }] })).toContain('tokens[0].token');
    expect(startRefusal({ bind, tokens: [{ name: 'ops' }] })).toContain('tokens[0]');
    expect(startRefusal({ bind, tokens: [{ name: '', token }] })).toContain('tokens[0].name');
    expect(startRefusal({ bind, tokens: [{ name: 'ops', sha256: 'abc' }] })).toContain('sha256');
    expect(startRefusal({ bind, auth: 'none', tokens: [{ name: 'ops', token }] })).toContain('none');
  });

  it('names the configuration as the cause', () => {
    expect(() => checkAccess({ bind: '0.0.0.0' })).toThrow(
      expect.objectContaining({ kind: 'configuration' }),
    );
  });
});

describe('tokens', () => {
  const found: Caller = { name: 'eve', role: 'viewer' };
  const configured = [
    { name: 'ops', token },
    {
      name: 'robot',
      sha256: createHash('sha256').update('another-long-token').digest('hex').toUpperCase(),
    },
  ];
  const callerOf = tokenReader(configured, async (sha256) =>
    sha256 === createHash('sha256').update('one-of-the-catalog').digest('hex') ? found : undefined,
  );

  it('finds the owners of plain and hashed tokens in the configuration and the catalog', async () => {
    expect(await callerOf(`Bearer ${token}`)).toEqual({ name: 'ops', role: 'admin' });
    expect(await callerOf('bearer another-long-token')).toEqual({ name: 'robot', role: 'admin' });
    expect(await callerOf('Bearer one-of-the-catalog')).toEqual(found);
  });

  it.each([
    [''],
    ['Bearer'],
    ['Bearer wrong'],
    [`Basic ${token}`],
    [token],
    [`Bearer ${token}x`],
    [`Bearer ${token} ${token}`],
  ])('refuses %j', async (header) => {
    await expect(callerOf(header)).rejects.toMatchObject({ kind: 'unauthorized' });
  });
});

describe('wrong tokens', () => {
  it('are limited for each address, but tokens that have worked before still work', async () => {
    let now = 0;
    const callerOf = tokenReader([{ name: 'ops', token }], () => Promise.resolve(undefined));
    const attempts = new TokenAttempts(callerOf, () => now);
    const valid = `Bearer ${token}`;
    const kindOf = async (bearer: string, address = '10.0.0.1'): Promise<unknown> =>
      attempts.callerOf(`Bearer ${bearer}`, address).then(
        ({ name }) => name,
        (error: unknown) => (error instanceof KlusterError ? error.kind : error),
      );
    // A program that repeats an expired token is not guessing.
    for (let repetition = 0; repetition < 50; repetition += 1) await kindOf('expired');
    for (let guess = 1; guess < 20; guess += 1)
      expect(await kindOf(`guess-${String(guess)}`)).toBe('unauthorized');
    expect(await kindOf('one-more')).toBe('too_many_attempts');
    // The answer does not show that this token is valid.
    expect(await kindOf(token)).toBe('too_many_attempts');
    expect(await kindOf(token, '10.0.0.2')).toBe('ops');
    expect((await attempts.callerOf(valid, '10.0.0.1')).name).toBe('ops');
    now = 300_001;
    expect(await kindOf('one-more')).toBe('unauthorized');
    const guesses = Array.from({ length: 30 }, (_, guess) => kindOf(`at-once-${String(guess)}`, '10.0.0.3'));
    expect((await Promise.all(guesses)).filter((kind) => kind === 'unauthorized')).toHaveLength(20);
  });
});

describe('web pages', () => {
  const guard = originGuard({ names: ['kluster.example.com', 'Bücher.example'], checkHost: true });

  it.each([
    [{}],
    [{ host: '127.0.0.1:35001' }],
    [{ host: 'localhost:35001' }],
    [{ host: 'LOCALHOST' }],
    [{ host: '[::1]:35001' }],
    [{ host: 'kluster.example.com:35001' }],
    [{ host: 'xn--bcher-kva.example:35001', origin: 'https://xn--bcher-kva.example' }],
    [{ host: '127.0.0.1:35001', origin: 'http://127.0.0.1:35001' }],
    [{ host: '127.0.0.1:35001', origin: 'https://kluster.example.com' }],
    [{ host: 'kluster.example.com:35001', origin: 'https://kluster.example.com' }],
    [
      {
        host: '127.0.0.1:35001',
        origin: 'https://kluster.example.com:8443',
        'sec-fetch-site': 'same-origin',
      },
    ],
  ])('accepts %j', (headers) => {
    expect(() => guard(headers)).not.toThrow();
  });

  it.each([
    [{ host: 'evil.example.com' }],
    [{ host: 'evil.example.com:35001' }],
    [{ host: '127.0.0.1.evil.example.com' }],
    [{ host: '' }],
    [{ host: '127.0.0.1:35001', origin: 'http://evil.example.com' }],
    [{ host: '127.0.0.1:35001', origin: 'http://127.0.0.1:8080' }],
    [{ host: '127.0.0.1:35001', origin: 'null' }],
    [{ host: '127.0.0.1:35001', origin: '' }],
    [{ host: 'evil.example.com', origin: 'http://evil.example.com' }],
    [{ host: 'kluster.example.com:35001', origin: 'http://kluster.example.com:3000' }],
    [
      {
        host: '127.0.0.1:35001',
        origin: 'https://kluster.example.com:3000',
        'sec-fetch-site': 'same-site',
      },
    ],
  ])('stops %j', (headers) => {
    expect(() => guard(headers)).toThrow(expect.objectContaining({ kind: 'forbidden_origin' }));
  });

  it('leaves host names alone when tokens are asked for', () => {
    const open = originGuard({ names: [], checkHost: false });
    expect(() => open({ host: 'db.example.com' })).not.toThrow();
    expect(() => open({ host: 'db.example.com', origin: 'http://evil.example.com' })).toThrow();
  });
});
