import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import Value from 'typebox/value';
import { parseBody } from '../../../../agent/bodies.ts';
import { defineOperation, type OperationContext } from '../../../../agent/operations/operation.ts';
import { shardId } from '../../../../base/core/ids.ts';
import { unseal } from '../../../../base/core/trust/seal.ts';
import { remotePeer } from '../../client/remote-peer.ts';
import {
  dropSpoolKind,
  DropSpoolRequest,
  FollowerMessage,
  FollowerSecrets,
  followKind,
  FollowRequest,
} from '../../core/follow/protocol.ts';
import { FollowedDefinitions } from '../../engines/mysql/definitions/followed-definitions.ts';
import { sourceAddress } from '../../engines/mysql/source-address.ts';
import { Follower, FollowerNotes } from '../follow/follower.ts';

const reportMs = 500;

const spoolOf = ({ stateDirectory }: OperationContext, name: string): string =>
  join(stateDirectory, 'spools', name);
const subject = ({ name }: { readonly name: string }): string => `the spool ${name}`;

/** Brings the changes of a primary cluster into its standby, until it is deleted. */
export const followClusterOperation = defineOperation({
  name: followKind,
  request: FollowRequest,
  subject,
  async run(context, request) {
    const { signal, secret, notes, keep, report, listen } = context;
    const secrets = parseBody(
      FollowerSecrets,
      JSON.parse(unseal(secret, 'operation-passwords', request.sealedSecrets)),
    );
    const target = {
      cluster: request.cluster,
      definitionLog: request.metadata.definitionLog,
      shards: new Map(request.shards.map((shard) => [shard.source, shardId(shard.target)])),
    };
    const follower = new Follower(
      {
        request,
        accounts: secrets,
        directory: spoolOf(context, request.name),
        site: {
          peer: remotePeer(secrets.peer),
          addressOf: (server, authority) => sourceAddress(server, secrets.source, authority),
        },
        definitions: () => new FollowedDefinitions(target),
        keep,
      },
      Value.Check(FollowerNotes, notes) ? notes : { orders: request.orders, reached: null },
    );
    listen((message) => follower.hear(parseBody(FollowerMessage, message), signal));
    const show = (): void => {
      const facts = follower.facts();
      report({ doing: facts.problem === null ? 'following' : 'waiting', done: 0, total: 0, facts });
    };
    show();
    const timer = setInterval(show, reportMs);
    try {
      return await follower.run(signal);
    } finally {
      clearInterval(timer);
    }
  },
});

export const dropSpoolOperation = defineOperation({
  name: dropSpoolKind,
  request: DropSpoolRequest,
  subject,
  async run(context, { name }) {
    await rm(spoolOf(context, name), { recursive: true, force: true });
    return null;
  },
});
