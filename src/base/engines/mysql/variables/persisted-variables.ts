import { join } from 'node:path';
import { isJsonObject, type Json } from '../../../core/json.ts';
import type { FormerSetting } from '../../../core/agent-protocol.ts';
import { readPlainFile } from '../../../system/plain-file.ts';
import { replaceFile } from '../../../system/replace-file.ts';

/** Settings that must not survive a restart, because only the manager makes a node writable. */
const neverPersisted: ReadonlySet<string> = new Set([
  'read_only',
  'super_read_only',
  'skip_replica_start',
  'skip_slave_start',
  'group_replication_start_on_boot',
  'group_replication_bootstrap_group',
  'offline_mode',
]);

export const persistedFile = (dataDirectory: string): string => join(dataDirectory, 'mysqld-auto.cnf');

/**
 * Removes the settings above; the file has variables in sections (MySQL manual, "Persisted System
 * Variables").
 */
export const withoutForbidden = (persisted: Json): Json => without(persisted, neverPersisted);

function without(persisted: Json, names: ReadonlySet<string>): Json {
  if (!isJsonObject(persisted)) return persisted;
  const kept = Object.entries(persisted).filter(([name]) => !names.has(name));
  return Object.fromEntries(
    kept.map(([name, value]) => [name, value === undefined ? null : without(value, names)]),
  );
}

/** Sets a variable back to its former value, or removes it. */
export function withFormer(persisted: Json, { name, value }: FormerSetting): Json {
  if (!isJsonObject(persisted)) return persisted;
  return Object.fromEntries(
    Object.entries(persisted).flatMap(([key, entry = null]) => {
      if (key !== name) return [[key, withFormer(entry, { name, value })]];
      return value === null || !isJsonObject(entry) ? [] : [[key, { ...entry, Value: value }]];
    }),
  );
}

/** Resets a variable while the server is down. */
export async function restorePersisted(dataDirectory: string, former: FormerSetting): Promise<void> {
  await changePersisted(dataDirectory, (persisted) => withFormer(persisted, former));
}

/**
 * Persisted variables have priority over the option file. Removes those that would make a node writable, or
 * start its replication, without the manager.
 */
export async function dropForbiddenPersisted(dataDirectory: string): Promise<void> {
  await changePersisted(dataDirectory, withoutForbidden);
}

interface DynamicVariable {
  readonly name: string;
  /** Its deprecated name, under which the server stores the value a second time. */
  readonly formerName: string;
  readonly value: string;
}

/** Like SET PERSIST, for a server that is down and has persisted other variables before. */
export async function persistWhileDown(
  dataDirectory: string,
  { name, formerName, value }: DynamicVariable,
): Promise<void> {
  const entry = { Value: value, Metadata: { Host: '', User: 'kluster_agent', Timestamp: Date.now() * 1000 } };
  await changePersisted(dataDirectory, (persisted) => {
    const others = without(persisted, new Set([formerName]));
    if (!isJsonObject(others)) throw new TypeError(`${persistedFile(dataDirectory)} has no sections`);
    const section = others['mysql_dynamic_variables'] ?? null;
    return {
      ...others,
      mysql_dynamic_variables: { ...(isJsonObject(section) ? section : {}), [name]: entry },
    };
  });
}

async function changePersisted(dataDirectory: string, change: (persisted: Json) => Json): Promise<void> {
  const path = persistedFile(dataDirectory);
  const persisted = await readPersisted(path);
  const kept = change(persisted);
  if (JSON.stringify(kept) !== JSON.stringify(persisted)) await replaceFile(path, JSON.stringify(kept));
}

/** Null if the file does not exist. */
async function readPersisted(path: string): Promise<Json> {
  const text = await readPlainFile(path);
  return text === null ? null : (JSON.parse(text) as Json);
}

/** The value that SET PERSIST has stored for a variable, as text; undefined if there is none. */
export async function persistedValue(dataDirectory: string, name: string): Promise<string | undefined> {
  return valueIn(await readPersisted(persistedFile(dataDirectory)), name);
}

function valueIn(persisted: Json, name: string): string | undefined {
  if (!isJsonObject(persisted)) return undefined;
  for (const [key, value] of Object.entries(persisted)) {
    if (key === name && isJsonObject(value) && typeof value['Value'] === 'string') return value['Value'];
    const found = value === undefined ? undefined : valueIn(value, name);
    if (found !== undefined) return found;
  }
  return undefined;
}
