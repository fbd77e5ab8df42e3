import { describe, expect, it } from 'vitest';
import { storageNodeId } from '../../../src/base/core/ids.ts';
import { Silences } from '../../../src/control/ha/observe/silences.ts';

const on = (hostaddr: string, id = 1) => ({ id: storageNodeId(id), hostaddr });
const now = (): number => performance.now();

describe('Silences', () => {
  it('counts failed checks in a row', () => {
    const silences = new Silences();
    expect(silences.note(on('10.0.0.1'), false, now() - 500)).toMatchObject({ misses: 1 });
    const second = silences.note(on('10.0.0.1'), false, now());
    expect(second.misses).toBe(2);
    expect(second.silentMs).toBeGreaterThanOrEqual(500);
    expect(silences.note(on('10.0.0.1'), true, now())).toEqual({ misses: 0, silentMs: 0 });
  });

  it('counts the silence of a lost machine, until one of its nodes answers or time has passed', () => {
    const lost = { hostaddr: '10.0.0.1', silentSince: now() - 1500 };
    const silences = new Silences(lost);
    expect(silences.isSuspected(on('10.0.0.2', 2))).toBe(false);
    expect(silences.note(on('10.0.0.2', 2), false, now()).misses).toBe(1);
    expect(silences.isSuspected(on('10.0.0.1'))).toBe(true);
    const first = silences.note(on('10.0.0.1'), false, now());
    expect(first.misses).toBe(2);
    expect(first.silentMs).toBeGreaterThanOrEqual(1500);
    silences.note(on('10.0.0.1'), true, now());
    expect(silences.note(on('10.0.0.1'), false, now()).misses).toBe(1);
    const late = new Silences({ ...lost, silentSince: now() - 60_000 });
    expect(late.note(on('10.0.0.1'), false, now()).misses).toBe(1);
  });

  it('checks the nodes of a silent agent quickly, and still needs two failed checks', () => {
    const silences = new Silences();
    const node = on('10.0.0.1');
    silences.note(node, true, now() - 5000);
    const unheardSince = now() - 1700;
    expect(silences.isSuspected(node)).toBe(false);
    expect(silences.isSuspected(node, unheardSince)).toBe(true);
    const first = silences.note(node, false, now(), unheardSince);
    expect(first.misses).toBe(1);
    expect(first.silentMs).toBeGreaterThanOrEqual(1700);
    silences.note(node, false, now(), unheardSince);
    expect(silences.isSuspected(node, unheardSince)).toBe(true);
    silences.note(node, false, now(), unheardSince);
    expect(silences.isSuspected(node, unheardSince)).toBe(false);
  });

  it('gives the usual time to a node that has answered without its agent', () => {
    const silences = new Silences();
    const node = on('10.0.0.1');
    const unheardSince = now() - 1700;
    silences.note(node, true, unheardSince + 100);
    expect(silences.isSuspected(node, unheardSince)).toBe(false);
    expect(silences.note(node, false, now(), unheardSince).silentMs).toBeLessThan(1000);
    expect(new Silences().isSuspected(node, now() - 60_000)).toBe(false);
  });
});
