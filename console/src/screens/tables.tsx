import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import type { TableJson } from '../../../src/base/client/index.ts';
import { useSettings } from '../data/settings.tsx';
import { shardRate, tableKey, tableRate, tablesQuery, type ReadTables } from '../data/tables.ts';
import { valueText } from '../parts/chart-scale.ts';
import { MoveMenu } from '../parts/move-menu.tsx';
import { Loading, Notice, Problem } from '../parts/notices.tsx';
import { TableDefinition } from '../parts/table-definition.tsx';

/** The tables of a cluster, the largest first, and the sums of its shards. */
export function Tables({ cluster }: { readonly cluster: number }) {
  const { words } = useSettings();
  const { data, error } = useQuery(tablesQuery(cluster));
  if (data === undefined) return error === null ? <Loading /> : <Problem error={error} />;
  return (
    <>
      {error !== null && <Problem error={error} />}
      <ShardSums found={data} />
      {data.shards.length === 1 && <p className="quiet">{words.tables.oneShard}</p>}
      {data.tables.length > 0 && <TableList cluster={cluster} found={data} />}
      {data.tables.length === 0 && data.shards.every((shard) => shard.error === null) && (
        <p className="quiet">{words.tables.none}</p>
      )}
      {!data.complete && <p className="quiet">{words.tables.first(data.tables.length)}</p>}
    </>
  );
}

function ShardSums({ found }: { readonly found: ReadTables }) {
  const { words, language } = useSettings();
  const largest = Math.max(1, ...found.shards.map(({ bytes }) => bytes));
  return (
    <section className="card shard-sums">
      {found.shards.map(({ shard_id: id, shard_name: name, tables, bytes, error }) => {
        const rate = shardRate(found, id);
        const size = valueText(bytes, 'bytes', language);
        return error === null ? (
          <div key={id}>
            <strong>{name}</strong>
            <meter max={largest} value={bytes} aria-label={`${name}: ${size}`} />
            <span>
              {words.tables.sum(tables, size)}
              {rate !== null && `, ${words.tables.perSecond(valueText(rate, 'count', language))}`}
            </span>
          </div>
        ) : (
          <Notice key={id} tone="warn">
            {name}: {error}
          </Notice>
        );
      })}
    </section>
  );
}

function TableList({ cluster, found }: { readonly cluster: number; readonly found: ReadTables }) {
  const { words } = useSettings();
  const { tables } = words;
  return (
    // oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- to scroll it with the keyboard
    <div className="card table-card" tabIndex={0} role="region" aria-label={tables.title}>
      <table>
        <thead>
          <tr>
            <th>{tables.name}</th>
            <th>{tables.shard}</th>
            <th className="number">{tables.size}</th>
            <th className="number">{tables.rows}</th>
            <th className="number">{tables.load}</th>
            {found.shards.length > 1 && <th />}
          </tr>
        </thead>
        <tbody>
          {found.tables.map((table) => (
            <TableRow key={tableKey(table)} cluster={cluster} table={table} found={found} />
          ))}
        </tbody>
      </table>
    </div>
  );
}

function TableRow({
  cluster,
  table,
  found,
}: {
  readonly cluster: number;
  readonly table: TableJson;
  readonly found: ReadTables;
}) {
  const { words, language } = useSettings();
  const { database, schema, name, partition_of: parents } = table;
  const rate = tableRate(found, table);
  const [parent] = parents;
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <tr>
        <td>
          <button
            type="button"
            className="disclosure"
            aria-expanded={isOpen}
            onClick={() => setOpen(!isOpen)}
          >
            {database}.{schema}.<strong>{name}</strong>
          </button>
          {parent !== undefined && <span className="quiet"> {words.tables.partitionOf(parent)}</span>}
        </td>
        <td>{found.shards.find(({ shard_id: id }) => id === table.shard_id)?.shard_name}</td>
        <td className="number">{valueText(table.bytes, 'bytes', language)}</td>
        <td className="number">{valueText(table.rows, 'count', language)}</td>
        <td className="number">{rate === null ? '…' : valueText(rate, 'count', language)}</td>
        {found.shards.length > 1 && (
          <td className="row-actions">
            <MoveMenu
              cluster={cluster}
              table={table}
              targets={found.shards.filter(({ shard_id: id }) => id !== table.shard_id)}
            />
          </td>
        )}
      </tr>
      {isOpen && (
        <tr>
          <td colSpan={found.shards.length > 1 ? 6 : 5}>
            <TableDefinition cluster={cluster} table={table} />
          </td>
        </tr>
      )}
    </>
  );
}
