import { readFile } from 'node:fs/promises';
import { hostname, release, version } from 'node:os';
import { gauge, type Metric, type MetricSample } from '../../base/core/metrics.ts';
import { FileSystems } from './file-systems.ts';

/** Clock ticks per second in /proc, independent of the kernel's timer: sysconf(3), _SC_CLK_TCK. */
const ticksPerSecond = 100;
const sectorBytes = 512;
const kibibyte = 1024;

const cpuModes = ['user', 'nice', 'system', 'idle', 'iowait', 'irq', 'softirq', 'steal'] as const;
/** Disks that are already included in the values of others. */
const ignoredDisks = /^(?:z?ram|loop|fd|sr)\d+$|^(?:[shv]|xv)d[a-z]+\d+$|^nvme\d+n\d+p\d+$/;
/** Virtual devices of containers and bridges, which can be numerous. */
const ignoredDevices = /^(?:veth|docker|br-|cali|cni|flannel)/;

const numberAt = (fields: readonly string[], index: number): number => Number(fields[index] ?? 0);
const lines = (text: string): readonly (readonly string[])[] =>
  text
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .filter(([first]) => first !== '');

/** /proc/stat */
function kernelMetrics(text: string): readonly Metric[] {
  const cores = lines(text).filter(([name = '']) => /^cpu\d+$/.test(name));
  const single = (name: string): number => numberAt(lines(text).find(([first]) => first === name) ?? [], 1);
  const counter = (name: string, help: string, value: number): Metric => ({
    name,
    help,
    type: 'counter',
    samples: [{ value }],
  });
  return [
    {
      name: 'node_cpu_seconds_total',
      help: 'Seconds that each processor has spent in each mode',
      type: 'counter',
      samples: cores.flatMap(([name = '', ...ticks]) =>
        cpuModes.map((mode, index) => ({
          labels: { cpu: name.slice(3), mode },
          value: numberAt(ticks, index) / ticksPerSecond,
        })),
      ),
    },
    gauge('node_boot_time_seconds', 'When the machine was started', single('btime')),
    gauge('node_procs_running', 'Processes that run or could run', single('procs_running')),
    gauge('node_procs_blocked', 'Processes that wait for a disk', single('procs_blocked')),
    counter('node_context_switches_total', 'Context switches', single('ctxt')),
    counter('node_forks_total', 'Processes made', single('processes')),
  ];
}

/** /proc/meminfo */
export function memoryMetrics(text: string): readonly Metric[] {
  return lines(text).map(([label = '', amount = '0', unit]) => {
    const name = label.replace(':', '').replaceAll(/[()]/g, '_').replace(/_$/, '');
    if (unit === undefined) return gauge(`node_memory_${name}`, `/proc/meminfo: ${name}`, Number(amount));
    return gauge(`node_memory_${name}_bytes`, `/proc/meminfo: ${name}`, Number(amount) * kibibyte);
  });
}

/** /proc/loadavg */
function loadMetrics(text: string): readonly Metric[] {
  const fields = text.split(' ');
  return [1, 5, 15].map((minutes, index) =>
    gauge(`node_load${String(minutes)}`, `Load of ${String(minutes)} minutes`, numberAt(fields, index)),
  );
}

type Column = readonly [name: string, help: string, index: number, factor: number];

function table(
  rows: readonly (readonly string[])[],
  nameAt: number,
  columns: readonly Column[],
): readonly Metric[] {
  return columns.map(([name, help, index, factor]) => ({
    name,
    help,
    type: name.endsWith('_now') ? 'gauge' : 'counter',
    samples: rows.map((fields): MetricSample => ({
      labels: { device: (fields[nameAt] ?? '').replace(':', '') },
      value: numberAt(fields, index) * factor,
    })),
  }));
}

/** /proc/diskstats (Documentation/admin-guide/iostats.rst) */
export function diskMetrics(text: string): readonly Metric[] {
  const disks = lines(text).filter(([, , name = '']) => !ignoredDisks.test(name));
  return table(disks, 2, [
    ['node_disk_reads_completed_total', 'Reads', 3, 1],
    ['node_disk_read_bytes_total', 'Bytes read', 5, sectorBytes],
    ['node_disk_read_time_seconds_total', 'Seconds that reads have taken', 6, 0.001],
    ['node_disk_writes_completed_total', 'Writes', 7, 1],
    ['node_disk_written_bytes_total', 'Bytes written', 9, sectorBytes],
    ['node_disk_write_time_seconds_total', 'Seconds that writes have taken', 10, 0.001],
    ['node_disk_io_now', 'Reads and writes under way', 11, 1],
    ['node_disk_io_time_seconds_total', 'Seconds with at least one read or write under way', 12, 0.001],
    ['node_disk_io_time_weighted_seconds_total', 'The same, times the number under way', 13, 0.001],
  ]);
}

/** /proc/net/dev */
export function networkMetrics(text: string): readonly Metric[] {
  // There may be no space between the colon and a large number.
  const devices = lines(text.replaceAll(':', ': ')).filter(
    ([name = '']) => name.endsWith(':') && !ignoredDevices.test(name),
  );
  return table(devices, 0, [
    ['node_network_receive_bytes_total', 'Bytes received', 1, 1],
    ['node_network_receive_packets_total', 'Packets received', 2, 1],
    ['node_network_receive_errs_total', 'Errors while receiving', 3, 1],
    ['node_network_receive_drop_total', 'Received packets that were dropped', 4, 1],
    ['node_network_transmit_bytes_total', 'Bytes sent', 9, 1],
    ['node_network_transmit_packets_total', 'Packets sent', 10, 1],
    ['node_network_transmit_errs_total', 'Errors while sending', 11, 1],
    ['node_network_transmit_drop_total', 'Packets that were dropped instead of sent', 12, 1],
  ]);
}

const sources: readonly (readonly [path: string, metrics: (text: string) => readonly Metric[]])[] = [
  ['/proc/stat', kernelMetrics],
  ['/proc/meminfo', memoryMetrics],
  ['/proc/loadavg', loadMetrics],
  ['/proc/diskstats', diskMetrics],
  ['/proc/net/dev', networkMetrics],
];

/** The metrics of node_exporter that matter for the engines. */
export class MachineMetrics {
  readonly #fileSystems = new FileSystems();

  /** @param paths directories of the engines */
  async read(paths: readonly string[]): Promise<readonly Metric[]> {
    const texts = await Promise.all(
      sources.map(async ([path, metrics]) => {
        // Some containers hide files in /proc.
        const text = await readFile(path, 'utf8').catch(() => null);
        return text === null ? [] : metrics(text);
      }),
    );
    const names = { nodename: hostname(), release: release(), version: version(), sysname: 'Linux' };
    return [
      { name: 'node_uname_info', help: 'Its system', type: 'gauge', samples: [{ labels: names, value: 1 }] },
      gauge('node_time_seconds', 'Its clock', Date.now() / 1000),
      ...texts.flat(),
      ...(await this.#fileSystems.metrics(await readFile('/proc/self/mounts', 'utf8'), paths)),
    ];
  }
}
