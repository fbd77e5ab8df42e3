import { useQuery } from '@tanstack/react-query';
import type { TableJson } from '../../../src/base/client/index.ts';
import { useWords } from '../data/settings.tsx';
import { tableDefinitionQuery } from '../data/tables.ts';
import { Loading, Problem } from './notices.tsx';

function Head({ titles }: { readonly titles: Readonly<Record<string, string>> }) {
  return (
    <thead>
      <tr>
        {Object.values(titles).map((title) => (
          <th key={title}>{title}</th>
        ))}
      </tr>
    </thead>
  );
}

/** The columns and indexes of a table. */
export function TableDefinition({ cluster, table }: { readonly cluster: number; readonly table: TableJson }) {
  const { tables: words, order } = useWords();
  const { data, error } = useQuery(tableDefinitionQuery(cluster, table));
  if (error !== null) return <Problem error={error} />;
  if (data === undefined) return <Loading />;
  return (
    <div className="definition">
      <table>
        <Head titles={words.columns} />
        <tbody>
          {data.columns.map((column) => (
            <tr key={column.name}>
              <td>{column.name}</td>
              <td>
                <code>{column.type}</code>
              </td>
              <td>{column.nullable ? order.yes : order.no}</td>
              <td>
                <code>{column.default}</code>
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      {data.indexes.length === 0 ? (
        <p className="quiet">{words.noIndexes}</p>
      ) : (
        <table>
          <Head titles={words.indexes} />
          <tbody>
            {data.indexes.map(({ name, kind, definition, flaw }) => (
              <tr key={name}>
                <td>{name}</td>
                <td>{words.indexKinds[kind]}</td>
                <td>
                  <code>{definition}</code>
                  {flaw !== null && <span className="reason">{flaw}</span>}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </div>
  );
}
