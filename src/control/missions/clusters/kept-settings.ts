import Type, { type Static } from 'typebox';
import { isPlainSetting } from '../../../base/core/parameters/secrecy.ts';
import { seal, unseal } from '../../../base/core/trust/seal.ts';
import type { Services } from '../../jobs/services.ts';

/** The value of a server's setting in the record of a job. It is encrypted if it may be a secret. */
export const KeptValue = Type.Union([Type.String(), Type.Object({ sealed: Type.String() })]);
type KeptValue = Static<typeof KeptValue>;

export const keptValue = ({ installationSecret }: Services, variable: string, value: string): KeptValue =>
  isPlainSetting(value, { variable }) ? value : { sealed: seal(installationSecret, 'job-parameters', value) };

export const openValue = ({ installationSecret }: Services, value: KeptValue): string =>
  typeof value === 'string' ? value : unseal(installationSecret, 'job-parameters', value.sealed);

/** Those of ALTER SYSTEM. */
export const KeptSettings = Type.Array(Type.Tuple([Type.String(), KeptValue]));
type KeptSettings = Static<typeof KeptSettings>;

export const keptSettings = (services: Services, settings: ReadonlyMap<string, string>): KeptSettings =>
  [...settings].map(([name, value]) => [name, keptValue(services, name, value)]);

export const openSettings = (services: Services, settings: KeptSettings): ReadonlyMap<string, string> =>
  new Map(settings.map(([name, value]) => [name, openValue(services, value)]));
