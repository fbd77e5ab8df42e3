import { KlusterError } from './errors/kluster-error.ts';

/** For a manager whose address was changed in `config.json` after its first start. */
export const changedAddress = (now: string, before: string): KlusterError =>
  new KlusterError(
    'configuration',
    `hostaddr in config.json is ${now}, but was ${before} at the first start. An installation keeps its address: write ${before} again`,
  );
