import Type, { type Static } from 'typebox';
import Value from 'typebox/value';
import { seal, unseal } from './seal.ts';

const MetricReaders = Type.Object({
  /** True if the API needs no authentication. */
  everybody: Type.Boolean(),
  /** True if programs on the same machine need no token. */
  local: Type.Boolean(),
  /** SHA-256 of the tokens, hexadecimal. */
  tokens: Type.Array(Type.String()),
});

/** Who can read the metrics of agents: everybody who can use the API. Managers send this to agents. */
export type MetricReaders = Readonly<Static<typeof MetricReaders>>;

/** Used until the first manager has answered. */
export const localReaders: MetricReaders = { everybody: false, local: true, tokens: [] };

export function sealReaders(secret: string, readers: MetricReaders): string {
  return seal(secret, 'figure-readers', JSON.stringify(readers));
}

/** Throws if the text was not encrypted by a manager of this installation. */
export function unsealReaders(secret: string, sealed: string): MetricReaders {
  return Value.Parse(MetricReaders, JSON.parse(unseal(secret, 'figure-readers', sealed)));
}
