import type { Logger } from 'pino';
import { errorText } from '../../core/errors/kluster-error.ts';
import type { EngineInstance } from '../../engines/engine.ts';

interface Ended {
  readonly engine: EngineInstance;
  readonly logger: Logger;
}

/** Never fails, e.g. on a full disk: the next start then treats the data as after a failure of the machine. */
export async function afterEnd({ engine, logger }: Ended): Promise<void> {
  try {
    await engine.afterEnd?.();
  } catch (error) {
    logger.warn(
      { datadir: engine.datadir, reason: errorText(error) },
      'the files of an ended server are not synced',
    );
  }
}
