import Type from 'typebox';
import { parasError } from '../../../base/core/parameters/violation.ts';
import { defineImmediateJob } from '../../../control/jobs/immediate.ts';
import type { Services } from '../../../control/jobs/services.ts';
import type { ImportRecord } from '../../../control/catalog/imports/imports.ts';
import { sourceUrl, type SourceAddress } from '../../../base/core/imports/source-address.ts';
import { withSource } from '../engines/postgres/source-connection.ts';
import { addressOf, type Scope } from './keep/sides.ts';
import {
  codes,
  from,
  importFields,
  limitFields,
  loginFields,
  mebibyte,
  rateOf,
  sourceOf,
} from './parameters.ts';
import { requireImport } from './running-import.ts';

const updateParas = Type.Object({
  ...importFields,
  from: Type.Optional(from('The new URL of the same database. The password must be given with it.')),
  ...loginFields,
  ...limitFields,
});

/** Everything that an import has on the source has its name. */
const madeQuery = `
  SELECT FROM pg_publication WHERE starts_with(pubname::text, $1)
   UNION ALL SELECT FROM pg_namespace WHERE starts_with(nspname::text, $1)`;

/** The stored password never goes to another address. */
async function changedSource(
  scope: Scope,
  { id, name, phase }: ImportRecord,
  { from: url, password, ssl_ca: ca }: Type.Static<typeof updateParas>,
): Promise<SourceAddress> {
  const old = await addressOf(scope, id);
  const source = sourceOf({
    from: url ?? `${sourceUrl(old)}?sslmode=${old.sslmode}`,
    password: password ?? (url === undefined ? old.password : ''),
    ...(old.ca !== null && { ssl_ca: old.ca }),
    ...(ca !== undefined && { ssl_ca: ca }),
  });
  const made = await withSource(source, scope.signal, (session) => session.rows(madeQuery, [name]));
  if (url === undefined || made.length > 0) return source;
  const rule =
    phase === 'defining'
      ? 'can be changed only when the copy has begun'
      : `must be the database that is imported, but it has nothing of ${name}`;
  throw parasError('from', url, rule, codes.invalid);
}

export const updateImport = defineImmediateJob<Services>()({
  jobType: 'update_import',
  aliases: [],
  touches: 'installation',
  summary: 'Change the address or the password of the source of an import, or its limits',
  paras: updateParas,
  example: { cluster_id: '1', slot_limit: '20480' },
  changes: true,
  async answer(services, paras, signal) {
    const { catalog } = services;
    const { pv_limit: rate, slot_limit: limit } = paras;
    const one = await requireImport(services, paras);
    const isNewLogin = [paras.from, paras.password, paras.ssl_ca].some((value) => value !== undefined);
    const source = isNewLogin ? await changedSource({ services, signal }, one, paras) : null;
    await catalog.database.write(async (sql) => {
      if (source !== null) await catalog.imports.setSource(sql, one.id, source);
      await catalog.imports.change(sql, one.id, {
        ...(rate !== undefined && { bytesPerSecond: rateOf(rate) }),
        ...(limit !== undefined && { slotLimitBytes: limit * mebibyte }),
      });
    }, signal);
    return { import_id: String(one.id) };
  },
});
