import type { ProxyKind } from './proxy-kind.ts';
import { engineKinds } from './registry.ts';

/** A kind with the name and the title of its engine. */
export type KnownProxyKind = ProxyKind & { readonly engine: string; readonly title: string };

/** All kinds of servers that can stand beside compute nodes. */
export const proxyKinds: readonly KnownProxyKind[] = engineKinds.flatMap(({ name: engine, title, proxy }) =>
  proxy === undefined ? [] : [{ ...proxy, engine, title }],
);
