import Type from 'typebox';
import type { Sql } from '../../../../control/catalog/database/sql.ts';
import type { ClusterId } from '../../../../base/core/ids.ts';
import { disconnectOlder } from '../../../../base/engines/mysql/session/clients.ts';
import { answerOf } from '../../../../control/missions/nodes/held-by-others.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import { keysWantedNote, type SideKeys, type Sides } from '../../../../control/catalog/pairs/sides.ts';
import { pairUser } from '../../../../base/core/pairs/pair-account.ts';
import { ChannelKey, definePeerCall } from '../../../../base/core/pairs/peer.ts';
import { defineSideNote, type Side } from '../../../../base/core/pairs/side.ts';
import { givePairAccount } from '../copy/pair-accounts.ts';
import { newSecret } from '../pair/invite.ts';
import { definePeerHandler, type PeerHandler } from '../pair/peer-handler.ts';
import { keysOf, peerOf, readNote, writeNote, writeSides, type Scope } from '../pair/sides.ts';

// Replaces the secret of a pair, the keys of its connections, and the password of its account. Always the same side chooses the
// secret. Both sides accept two secrets meanwhile, so the link may break at any moment.

/** On the side that chooses: the call that it must make next. */
const nextCallNote = defineSideNote('keys-call', Type.Enum(['offer', 'confirm']));
/** The shards may still have the password of the former secret. */
const oldAccountNote = defineSideNote('keys-account', Type.Boolean());

const deadlineMs = 10_000;
const wantCall = definePeerCall({
  name: 'want-keys',
  change: 'ask for new keys of a pair',
  request: Type.Null(),
  answer: Type.Null(),
  deadlineMs,
});
const confirmCall = definePeerCall({
  name: 'confirm-keys',
  change: 'end the old keys of a pair',
  request: Type.Null(),
  answer: Type.Null(),
  deadlineMs,
});
const offerCall = definePeerCall({
  name: 'offer-keys',
  change: 'give a pair new keys',
  request: Type.Object({ secret: Type.String({ minLength: 32 }), channel: ChannelKey }),
  answer: ChannelKey,
  deadlineMs,
});

function changeKeys(
  scope: Scope,
  cluster: ClusterId,
  change: (keys: SideKeys, sides: Sides, sql: Sql) => SideKeys | Promise<SideKeys>,
): Promise<void> {
  return writeSides(scope, async (sides, sql) => {
    await sides.lock(sql, cluster);
    const before = await sides.keys(sql, cluster);
    const keys = await change(before, sides, sql);
    await sides.setKeys(sql, cluster, keys);
    if (keys.secret !== before.secret) await sides.setNote(sql, cluster, oldAccountNote, true);
  });
}

const withSecret = (keys: SideKeys, secret: string, channel: ChannelKey): SideKeys =>
  keys.secret === secret ? { ...keys, channel } : { ...keys, secret, channel, otherSecret: keys.secret };

const withOneSecret = ({ secret, channel, choosesSecrets }: SideKeys): SideKeys => ({
  secret,
  channel,
  choosesSecrets,
});

export const keyHandlers: readonly PeerHandler[] = [
  definePeerHandler(wantCall, (scope) =>
    writeNote(scope, scope.side.cluster, keysWantedNote, true).then(() => null),
  ),
  definePeerHandler(offerCall, async (scope, { secret, channel }) => {
    await changeKeys(scope, scope.side.cluster, (keys) => withSecret(keys, secret, channel));
    return scope.services.catalog.sides.newChannelKey();
  }),
  definePeerHandler(confirmCall, (scope) =>
    changeKeys(scope, scope.side.cluster, withOneSecret).then(() => null),
  ),
];

async function begin(scope: Scope, side: Side): Promise<void> {
  const { cluster } = side;
  if (!(await keysOf(scope, cluster)).choosesSecrets) {
    await (await peerOf(scope, side)).call(wantCall, null, scope.signal);
    return writeNote(scope, cluster, keysWantedNote, undefined);
  }
  await changeKeys(scope, cluster, async (keys, sides, sql) => {
    await sides.setNote(sql, cluster, keysWantedNote, undefined);
    await sides.setNote(sql, cluster, nextCallNote, 'offer');
    return { ...keys, otherSecret: newSecret() };
  });
}

async function offer(scope: Scope, side: Side): Promise<void> {
  const { cluster } = side;
  const { otherSecret: secret = newSecret() } = await keysOf(scope, cluster);
  const own = scope.services.catalog.sides.newChannelKey();
  const channel = await (await peerOf(scope, side)).call(offerCall, { secret, channel: own }, scope.signal);
  await changeKeys(scope, cluster, async (keys, sides, sql) => {
    await sides.setNote(sql, cluster, nextCallNote, 'confirm');
    return withSecret(keys, secret, channel);
  });
}

async function confirm(scope: Scope, side: Side): Promise<void> {
  await (await peerOf(scope, side)).call(confirmCall, null, scope.signal);
  await changeKeys(scope, side.cluster, async (keys, sides, sql) => {
    await sides.setNote(sql, side.cluster, nextCallNote, undefined);
    return withOneSecret(keys);
  });
}

/** Also ends the sessions that have used the former password. The follower comes back with the new one. */
async function renewAccount(scope: Scope, cluster: ClusterId): Promise<void> {
  const { services, signal } = scope;
  const { database, shards } = services.catalog;
  const { secret } = await keysOf(scope, cluster);
  for (const { id } of await database.read((sql) => shards.list(sql, cluster), signal)) {
    const now = await readShard(services, id, signal);
    await givePairAccount(scope, now);
    for (const node of now.nodes)
      await answerOf(signal, () =>
        now.access.mysql(node, signal, (session) => disconnectOlder(session, [pairUser])),
      );
  }
  await changeKeys(scope, cluster, async (keys, sides, sql) => {
    if (keys.secret === secret) await sides.setNote(sql, cluster, oldAccountNote, undefined);
    return keys;
  });
}

/** Does what is left of a replacement. Only the watch calls it, so never two at a time. */
export async function keepKeys(scope: Scope, side: Side): Promise<void> {
  const { cluster, state } = side;
  if (state === 'creating' || state === 'deleting') return;
  const isDue = async (call: string | undefined): Promise<boolean> =>
    (await readNote(scope, cluster, nextCallNote)) === call;
  try {
    if ((await readNote(scope, cluster, keysWantedNote)) === true && (await isDue(undefined)))
      await begin(scope, side);
    if (await isDue('offer')) await offer(scope, side);
    if (await isDue('confirm')) await confirm(scope, side);
  } finally {
    if ((await readNote(scope, cluster, oldAccountNote)) === true) await renewAccount(scope, cluster);
  }
}
