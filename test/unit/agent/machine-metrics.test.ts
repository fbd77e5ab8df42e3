import { expect, test } from 'vitest';
import { diskMetrics, memoryMetrics, networkMetrics } from '../../../src/agent/monitoring/machine-metrics.ts';
import { metricsText } from '../../../src/base/core/metrics.ts';

test('memory has the names of node_exporter, in bytes', () => {
  const text = metricsText(memoryMetrics('MemTotal: 2 kB\nActive(anon):   1 kB\nHugePages_Total:  0\n'));
  expect(text.match(/^node.*$/gm)).toEqual([
    'node_memory_MemTotal_bytes 2048',
    'node_memory_Active_anon_bytes 1024',
    'node_memory_HugePages_Total 0',
  ]);
});

test('whole disks are counted, their partitions are not', () => {
  const disks = [
    '259 0 nvme0n1 10 0 4 2000 20 0 8 1000 3 5000 7000 0 0 0 0',
    '259 1 nvme0n1p1 10 0 4 2000 20 0 8 1000 3 5000 7000',
    '7 0 loop0 10 0 4 2000 20 0 8 1000 3 5000 7000',
  ].join('\n');
  const text = metricsText(diskMetrics(disks));
  expect(text.match(/^node_disk_(?:read|written)_bytes.*$/gm)).toEqual([
    'node_disk_read_bytes_total{device="nvme0n1"} 2048',
    'node_disk_written_bytes_total{device="nvme0n1"} 4096',
  ]);
  expect(text).toContain('node_disk_io_time_seconds_total{device="nvme0n1"} 5');
});

test('a device without a space between colon and counter is read', () => {
  const head = 'Inter-| Receive\n face |bytes packets\n';
  const text = metricsText(networkMetrics(`${head}  eth0:4294967296 2 0 0 0 0 0 0 7 1 0 0 0 0 0 0\n`));
  expect(text).toContain('node_network_receive_bytes_total{device="eth0"} 4294967296');
  expect(text).toContain('node_network_transmit_bytes_total{device="eth0"} 7');
  expect(text.match(/device=/g)).toHaveLength(8);
});
