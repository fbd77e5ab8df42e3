import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { unlessMissing } from '../../../core/errors/has-code.ts';
import { KlusterError } from '../../../core/errors/kluster-error.ts';
import { inDirectory } from '../../../system/held-directory.ts';
import { readPlainFile, withPlainFile } from '../../../system/plain-file.ts';
import { RecentFile } from '../../../system/recent-file.ts';
import type { MysqlLayout } from '../layout.ts';
import type { LogSource } from '../../log-source.ts';

const uuidPattern = /^\s*server[-_]uuid\s*=\s*([0-9a-f-]{36})\s*$/im;

type LogPlaces = Pick<MysqlLayout, 'binlog' | 'data'>;

export const logsOnDisk = (places: LogPlaces): LogSource => filesNamed('binlog', places);

/** What a replica has received through a channel. */
export const relayLogsOnDisk = (places: LogPlaces, channel: string): LogSource =>
  filesNamed(`relay-${channel}`, places);

/** The logs belong to the engine user, so they are opened with the rules for files of other users. */
function filesNamed(base: string, { binlog, data }: LogPlaces): LogSource {
  const pattern = new RegExp(String.raw`^${base}\.(\d+)$`);
  const recent = new RecentFile();
  return {
    async serverUuid() {
      const file = join(data, 'auto.cnf');
      const uuid = uuidPattern.exec((await readPlainFile(file)) ?? '')?.[1];
      if (uuid !== undefined) return uuid.toLowerCase();
      throw new KlusterError('binary_log_unreadable', `${file} does not contain the UUID of the server`);
    },

    async files() {
      const names =
        (await unlessMissing(inDirectory(binlog, (directory) => readdir(directory.at('.'))))) ?? [];
      const files = names.flatMap((name) => {
        const number = pattern.exec(name)?.[1];
        return number === undefined ? [] : [{ name, number: Number(number) }];
      });
      return files.toSorted((a, b) => a.number - b.number);
    },

    async durableBytes({ name }) {
      return withPlainFile(join(binlog, name), async (file) => {
        const { size } = await file.stat();
        await file.datasync();
        return size;
      });
    },

    async read({ name }, offset, length) {
      return recent.read(join(binlog, name), offset, length);
    },
  };
}
