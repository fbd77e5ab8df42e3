import { expect } from 'vitest';
import { hostsOf, objectOf, textOf, type Unknown } from '../fakes/console-model.ts';

/**
 * Repeats how the pages of the existing web console read get_status while a cluster is changed. Code that
 * would throw there, or leave a dialog open forever, throws here.
 */
export type ChangingJob =
  | 'add_shards'
  | 'add_nodes'
  | 'add_comps'
  | 'delete_shard'
  | 'delete_node'
  | 'delete_comp'
  | 'rebuild_node'
  | 'manual_switch';

const partStates = ['prepare', 'dispatch', 'ongoing', 'done', 'failed'];
const nodeStates = ['no_start', 'ongoing', 'done', 'failed'];

/** Throws if the page would. */
export function readJobPage(jobType: ChangingJob, reply: Unknown): void {
  if (!Object.hasOwn(reply, 'attachment')) throw new TypeError('the page compares attachment with null');
  expect(['ongoing', 'done', 'failed']).toContain(reply['status']);
  if (reply['attachment'] === null) {
    // This page detects the end only by the attachment.
    if (jobType === 'manual_switch') expect(reply['status']).not.toBe('done');
    return;
  }
  const attachment = objectOf(reply['attachment'], 'attachment');
  switch (jobType) {
    case 'add_shards':
      expect(partStates).toContain(attachment['storage_state']);
      for (const ids of listOf(attachment['shard_ids'], 'shard_ids')) objectOf(ids, 'shard_ids[]');
      readShardHosts(attachment);
      return;
    case 'add_nodes':
      expect(partStates).toContain(attachment['storage_state']);
      readShardHosts(attachment);
      return;
    case 'delete_shard':
      expect(partStates).toContain(attachment['storage_state']);
      hostsOf(attachment['storage_hosts'], 'storage_hosts');
      return;
    case 'delete_node':
      expect(partStates).toContain(attachment['storage_state']);
      textOf(attachment['shard_id'], 'shard_id');
      return;
    case 'add_comps':
    case 'delete_comp':
      expect(partStates).toContain(attachment['storage_state']);
      expect(partStates).toContain(attachment['computer_state']);
      hostsOf(attachment['computer_hosts'], 'computer_hosts');
      textOf(attachment['computer_id'], 'computer_id');
      return;
    case 'rebuild_node':
      readRebuiltNodes(attachment);
      return;
    case 'manual_switch':
      expect(stepsOf(attachment)).toContain(attachment['step']);
  }
}

function listOf(value: unknown, what: string): readonly unknown[] {
  if (!Array.isArray(value))
    throw new TypeError(`the page iterates ${what}, which is ${JSON.stringify(value)}`);
  return value;
}

function readShardHosts(attachment: Unknown): void {
  for (const entry of listOf(attachment['shard_hosts'], 'shard_hosts')) {
    for (const [name, hosts] of Object.entries(objectOf(entry, 'shard_hosts[]'))) hostsOf(hosts, name);
  }
}

/** The page removes spaces and splits the text. */
function stepsOf(attachment: Unknown): readonly string[] {
  return textOf(attachment['job_step'], 'job_step').replaceAll(/\s+/g, '').split(',');
}

/**
 * The page treats every member except job_step as a node; another member would be shown as a node that never
 * ends.
 */
function readRebuiltNodes(attachment: Unknown): void {
  const steps = stepsOf(attachment);
  const nodes = Object.entries(attachment).filter(([key]) => key !== 'job_step');
  expect(nodes).not.toHaveLength(0);
  for (const [address, value] of nodes) {
    expect(address).toMatch(/^[\d.]+_\d+$/);
    const node = objectOf(value, address);
    expect(nodeStates).toContain(node['status']);
    expect(steps).toContain(node['step']);
    textOf(node['error_info'], `${address}.error_info`);
  }
}
