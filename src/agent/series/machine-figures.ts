import type { MachineFigure } from '../../base/core/figures.ts';
import {
  extreme,
  total,
  type FigureSource,
  type FigureSources,
  type Look,
} from '../../base/engines/figure-meter.ts';

const value = (look: Look): FigureSource => ({ as: 'value', look });
const rate = (look: Look): FigureSource => ({ as: 'rate', look });

const usedMemory: Look = (metrics) => {
  const [all, free] = ['MemTotal', 'MemAvailable'].map((name) => total(`node_memory_${name}_bytes`)(metrics));
  return typeof all === 'number' && typeof free === 'number' ? all - free : null;
};

/** Without connections of the machine to itself. */
const network =
  (name: string): Look =>
  (metrics) =>
    (metrics.get(name)?.samples ?? [])
      .filter(({ labels }) => labels?.['device'] !== 'lo')
      .reduce((sum, sample) => sum + sample.value, 0);

/** The figures of a machine, calculated from its metrics. */
export const machineFigureSources: FigureSources<MachineFigure> = {
  cpu: {
    as: 'rest',
    part: total('node_cpu_seconds_total', 'mode', 'idle', 'iowait'),
    whole: total('node_cpu_seconds_total'),
  },
  load: value(total('node_load1')),
  memory: value(usedMemory),
  memory_free: value(total('node_memory_MemAvailable_bytes')),
  disk_free: value(extreme('min', 'node_filesystem_avail_bytes')),
  disk_queue: rate(total('node_disk_io_time_weighted_seconds_total')),
  disk_read: rate(total('node_disk_read_bytes_total')),
  disk_written: rate(total('node_disk_written_bytes_total')),
  received: rate(network('node_network_receive_bytes_total')),
  sent: rate(network('node_network_transmit_bytes_total')),
};
