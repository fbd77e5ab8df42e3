import { statfs } from 'node:fs/promises';
import type { Metric, MetricLabels } from '../../base/core/metrics.ts';
import { within } from '../../base/core/timing.ts';

interface Mount {
  readonly mountpoint: string;
  readonly device: string;
  readonly fstype: string;
}

interface Space {
  readonly size: number;
  readonly free: number;
  readonly available: number;
  readonly files: number;
  readonly filesFree: number;
}

/** In ms; a working disk answers faster. */
const patienceMs = 1000;

/** The table contains spaces and other special characters as octal numbers, proc(5). */
const unescaped = (text: string): string =>
  text.replaceAll(/\\([0-7]{3})/g, (_match, digits: string) =>
    String.fromCodePoint(Number.parseInt(digits, 8)),
  );

/** Parses /proc/self/mounts. Later mounts come first, because they hide earlier ones. */
function parseMounts(table: string): readonly Mount[] {
  return table
    .split('\n')
    .map((line) => line.split(' ').map(unescaped))
    .flatMap(([device, mountpoint, fstype]) =>
      device === undefined || mountpoint === undefined || fstype === undefined
        ? []
        : [{ device, mountpoint, fstype }],
    )
    .toReversed();
}

const contains = (mountpoint: string, path: string): boolean =>
  mountpoint === '/' || path === mountpoint || path.startsWith(`${mountpoint}/`);

/** The file systems that contain these paths. */
function mountsOf(table: string, paths: readonly string[]): readonly Mount[] {
  const mounts = parseMounts(table).toSorted((a, b) => b.mountpoint.length - a.mountpoint.length);
  const found = paths.flatMap((path) => mounts.find(({ mountpoint }) => contains(mountpoint, path)) ?? []);
  return [...new Set(found)];
}

const metrics: readonly (readonly [name: string, help: string, value: (space: Space) => number])[] = [
  ['node_filesystem_size_bytes', 'Size of the file system', ({ size }) => size],
  ['node_filesystem_free_bytes', 'Free space', ({ free }) => free],
  ['node_filesystem_avail_bytes', 'Free space for unprivileged processes', ({ available }) => available],
  ['node_filesystem_files', 'Maximum number of files', ({ files }) => files],
  ['node_filesystem_files_free', 'Number of files that can still be created', ({ filesFree }) => filesFree],
];

/**
 * Disk space of the file systems that engines use. Others are ignored, because each hung file system would
 * block a thread of the agent.
 */
export class FileSystems {
  /** Running requests by mount point. */
  readonly #asked = new Map<string, Promise<Space>>();

  async metrics(mountTable: string, paths: readonly string[]): Promise<readonly Metric[]> {
    const found = await Promise.all(
      mountsOf(mountTable, paths).map(async (mount) => ({
        mount,
        space: await this.#space(mount.mountpoint),
      })),
    );
    const labels = ({ device, fstype, mountpoint }: Mount): MetricLabels => ({ device, fstype, mountpoint });
    return [
      {
        name: 'node_filesystem_device_error',
        help: '1 while the size of the file system cannot be read',
        type: 'gauge',
        samples: found.map(({ mount, space }) => ({ labels: labels(mount), value: Number(space === null) })),
      },
      ...metrics.map(([name, help, value]): Metric => ({
        name,
        help,
        type: 'gauge',
        samples: found.flatMap(({ mount, space }) =>
          space === null ? [] : [{ labels: labels(mount), value: value(space) }],
        ),
      })),
    ];
  }

  /** Null if the file system does not answer. There is only one request at a time per file system. */
  async #space(mountpoint: string): Promise<Space | null> {
    const asked = this.#asked.get(mountpoint) ?? this.#ask(mountpoint);
    try {
      const space = await within(patienceMs, asked);
      return space === 'late' ? null : space;
    } catch (error) {
      if (error instanceof Error && 'code' in error) return null;
      throw error;
    }
  }

  #ask(mountpoint: string): Promise<Space> {
    const answer = statfs(mountpoint).then(({ bsize, blocks, bfree, bavail, files, ffree }) => ({
      size: blocks * bsize,
      free: bfree * bsize,
      available: bavail * bsize,
      files,
      filesFree: ffree,
    }));
    const forget = (): void => {
      this.#asked.delete(mountpoint);
    };
    answer.then(forget, forget);
    this.#asked.set(mountpoint, answer);
    return answer;
  }
}
