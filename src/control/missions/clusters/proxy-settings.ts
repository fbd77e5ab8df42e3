import Type from 'typebox';
import { flag } from '../../../base/core/parameters/fields.ts';
import { proxyKinds, type KnownProxyKind } from '../../../base/engines/proxy-kinds.ts';

/** The parameters that ask for proxies. They are also settings of the cluster. */
export const proxyParameters: Readonly<Record<string, Type.TOptional<Type.TBoolean>>> = Object.fromEntries(
  proxyKinds.map((kind) => [kind.parameter, Type.Optional(flag(optionsOf(kind)))]),
);

function optionsOf({ name, purpose, protocol }: KnownProxyKind): Parameters<typeof flag>[0] {
  const condition = protocol === 'mysql' ? ' Only with 1 shard.' : '';
  return {
    description: `1: install a ${name} beside each compute node, ${purpose}.${condition} Default: 0.`,
    codes: { invalid: 70_005 },
    example: '0',
  };
}

/** The kinds that a cluster with these settings has beside each compute node. */
export function wantedProxies(settings: object): readonly KnownProxyKind[] {
  const values = new Map<string, unknown>(Object.entries(settings));
  return proxyKinds.filter(({ parameter }) => values.get(parameter) === true);
}

/** The one that leads to the only shard, so that the cluster cannot have more. */
export const wantedMysqlProxy = (settings: object): KnownProxyKind | undefined =>
  wantedProxies(settings).find(({ protocol }) => protocol === 'mysql');

/** For the memo of a cluster. */
export function proxyMemo(settings: object): Readonly<Record<string, string>> {
  const wanted = wantedProxies(settings);
  return Object.fromEntries(proxyKinds.map((kind) => [kind.parameter, wanted.includes(kind) ? '1' : '0']));
}

export const proxySettings = (memo: Readonly<Record<string, string>>): Readonly<Record<string, boolean>> =>
  Object.fromEntries(
    proxyKinds.flatMap(({ parameter }) => (memo[parameter] === '1' ? [[parameter, true] as const] : [])),
  );
