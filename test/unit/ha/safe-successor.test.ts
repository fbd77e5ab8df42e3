import { describe, expect, it } from 'vitest';
import { GtidSet } from '../../../src/base/core/gtid-set.ts';
import type { Fenced } from '../../../src/control/ha/act/fence.ts';
import { safeSuccessor as prove } from '../../../src/control/ha/act/choose-successor.ts';
import { node, uuid } from '../../support/shards/shard-observations.ts';

const otherUuid = 'aaaaaaaa-71ca-11e1-9e33-c80aa9429562';
const fenced = (index: number, gtids: string, follows = true): Fenced => ({
  node: node(index),
  gtids: GtidSet.parse(gtids),
  follows,
  isComplete: true,
  version: '9.7.4',
});

const everybody = [2, 3, 4].map(node);
const safeSuccessor = (all: readonly Fenced[], quorum: number) =>
  prove(all, quorum, { fit: everybody, required: true });

describe('the successor of a lost primary', () => {
  it('has the transactions of all fenced replicas', () => {
    const all = [fenced(2, `${uuid}:1-9`), fenced(3, `${uuid}:1-12`), fenced(4, `${uuid}:1-10`)];
    expect(safeSuccessor(all, 2)).toMatchObject({ successor: { node: node(3) }, leftOut: [] });
  });

  it('is not proved by replicas that may have lost what they have acknowledged', () => {
    const all = [{ ...fenced(2, `${uuid}:1-9`), isComplete: false }, fenced(3, `${otherUuid}:1`, false)];
    expect(() => safeSuccessor(all, 2)).toThrow('no replica');
  });

  it('is a node that can work as the primary, also if others have the same transactions', () => {
    const all = [fenced(2, `${uuid}:1-9`), fenced(3, `${uuid}:1-9`), fenced(4, `${uuid}:1-8`)];
    expect(prove(all, 2, { fit: [node(3), node(4)], required: true }).successor.node).toEqual(node(3));
    expect(() => prove(all, 2, { fit: [node(4)], required: true })).toThrow('no replica');
    expect(prove(all, 2, { fit: [node(4)], required: false }).successor.node).toEqual(node(2));
  });

  it('has the oldest version, unless only a newer node has all transactions', () => {
    const older = (gtids: string): Fenced => ({ ...fenced(3, gtids), version: '8.4.2' });
    expect(safeSuccessor([fenced(2, `${uuid}:1-9`), older(`${uuid}:1-9`)], 2).successor.node).toEqual(
      node(3),
    );
    expect(safeSuccessor([fenced(2, `${uuid}:1-9`), older(`${uuid}:1-8`)], 2).successor.node).toEqual(
      node(2),
    );
  });

  it('is preferably a replica of the lost primary', () => {
    const all = [fenced(2, `${uuid}:1-9`, false), fenced(3, `${uuid}:1-9`)];
    expect(safeSuccessor(all, 2).successor.node).toEqual(node(3));
  });

  it('is found although a former primary has transactions of its own', () => {
    const former = fenced(2, `${uuid}:1-9,${otherUuid}:5`, false);
    const proof = safeSuccessor([former, fenced(3, `${uuid}:1-12`)], 2);
    expect(proof).toMatchObject({ successor: { node: node(3) }, leftOut: [{ node: node(2) }] });
  });

  it.for<readonly [string, readonly Fenced[], number]>([
    [
      'two replicas of it differ: each may have acknowledged what the other lacks',
      [fenced(2, `${uuid}:1-9:11`), fenced(3, `${uuid}:1-10`)],
      2,
    ],
    [
      'leaving out a former primary does not make up for a replica that does not answer',
      [fenced(2, `${otherUuid}:5`, false), fenced(3, `${uuid}:1-10`)],
      3,
    ],
    ['only former primaries answer', [fenced(2, `${otherUuid}:5`, false), fenced(3, `${uuid}:1`, false)], 2],
  ])('is not proved when %s', ([, all, quorum]) => {
    expect(() => safeSuccessor(all, quorum)).toThrow('no replica has the transactions of all others');
  });
});
