import { chmod, mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import Type from 'typebox';
import { KlusterError, errorText } from '../../../base/core/errors/kluster-error.ts';
import { replaceFile } from '../../../base/system/replace-file.ts';
import { defineImmediateJob } from '../../jobs/immediate.ts';
import type { Services } from '../../jobs/services.ts';
import { scrapeTargets } from '../../queries/scrape-targets.ts';

/** Prometheus runs as a different user. */
const readableByAll = 0o644;

/**
 * Writes the addresses of all metrics endpoints to a file that Prometheus reads automatically
 * (file_sd_configs).
 */
export const updatePrometheus = defineImmediateJob<Services>()({
  jobType: 'update_prometheus',
  aliases: [],
  touches: 'installation',
  summary: 'Write the addresses of all metrics endpoints into a file for Prometheus',
  paras: Type.Object({}),
  example: {},
  changes: true,
  async answer(services, _paras, signal) {
    const { targetsFile } = services;
    const groups = await scrapeTargets(services, signal);
    try {
      await mkdir(dirname(targetsFile), { recursive: true, mode: 0o755 });
      await replaceFile(targetsFile, `${JSON.stringify(groups, null, 2)}\n`);
      await chmod(targetsFile, readableByAll);
    } catch (error) {
      throw new KlusterError('prometheus_targets', `${targetsFile} cannot be written: ${errorText(error)}`, {
        cause: error,
      });
    }
    return {
      file: targetsFile,
      targets: String(groups.reduce((sum, { targets }) => sum + targets.length, 0)),
    };
  },
});
