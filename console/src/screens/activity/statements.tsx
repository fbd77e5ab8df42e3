import { useQuery } from '@tanstack/react-query';
import { getRouteApi, Link } from '@tanstack/react-router';
import { useCallback, useEffect, useState } from 'react';
import type { StatementJson, StatementOrder } from '../../../../src/base/client/index.ts';
import { statementOrders } from '../../../../src/base/core/api/statement-query.ts';
import {
  inOrder,
  periods,
  statementSearch,
  statementsQuery,
  type StatementSearch,
} from '../../data/activity.ts';
import { useSettings, useWords } from '../../data/settings.tsx';
import { Mark } from '../../parts/mark.tsx';
import { Loading, Problem } from '../../parts/notices.tsx';
import { Gaps } from './gaps.tsx';
import { StatementDetail } from './statement-detail.tsx';
import { figureText } from './statement-figures.ts';
import './activity.css';

const clusterRoute = getRouteApi('/clusters/$cluster');

/** In ms; the cluster is asked when typing pauses. */
const typingMs = 300;
const longestSearch = 200;

type Change = (changes: StatementSearch) => void;

/** The most expensive statements of a cluster, or one of them with its plan. */
export function Statements({ cluster }: { readonly cluster: number }) {
  const { statements: words } = useWords();
  const search = statementSearch({ ...clusterRoute.useSearch() });
  const navigate = clusterRoute.useNavigate();
  const change = useCallback<Change>(
    (changes) => {
      void navigate({
        search: (before) => ({ tab: 'statements', ...statementSearch({ ...before, ...changes }) }),
        replace: true,
        resetScroll: false,
      });
    },
    [navigate],
  );
  const { statement, ...list } = search;
  return (
    <>
      <div className="activity-bar">
        {statement === undefined ? (
          <SearchField find={search.find ?? ''} onChange={change} />
        ) : (
          <Link
            to="/clusters/$cluster"
            params={{ cluster: String(cluster) }}
            search={{ tab: 'statements', ...list }}
            activeOptions={{ exact: true }}
          >
            {words.back}
          </Link>
        )}
        <fieldset className="segmented">
          <legend className="hidden">{words.period}</legend>
          {periods.map((since) => (
            <button
              key={since}
              type="button"
              aria-pressed={since === (search.since ?? '1h')}
              onClick={() => change({ since })}
            >
              {words.periods[since]}
            </button>
          ))}
        </fieldset>
      </div>
      {statement === undefined ? (
        <StatementList cluster={cluster} search={search} onChange={change} />
      ) : (
        <StatementDetail cluster={cluster} id={statement} since={search.since} />
      )}
    </>
  );
}

function SearchField({ find, onChange }: { readonly find: string; readonly onChange: Change }) {
  const { statements: words } = useWords();
  /** Null while the URL has what the field shows. */
  const [typed, setTyped] = useState<string | null>(null);
  useEffect(() => {
    if (typed === null) return undefined;
    const timer = setTimeout(() => (typed === find ? setTyped(null) : onChange({ find: typed })), typingMs);
    return () => clearTimeout(timer);
  }, [typed, find, onChange]);
  return (
    <input
      type="search"
      aria-label={words.search}
      placeholder={words.search}
      maxLength={longestSearch}
      value={typed ?? find}
      onChange={(event) => setTyped(event.target.value)}
    />
  );
}

interface ListProps {
  readonly cluster: number;
  readonly search: StatementSearch;
  readonly onChange: Change;
}

function StatementList({ cluster, search, onChange }: ListProps) {
  const { statements: words, activity } = useWords();
  const { data, error, isPlaceholderData } = useQuery(statementsQuery(cluster, search));
  if (data === undefined) return error === null ? <Loading /> : <Problem error={error} />;
  const sort = search.sort ?? 'total';
  const orders = statementOrders.filter((order) => order !== 'max' || sort === 'max');
  return (
    <>
      <Gaps missing={data.missing} error={error} />
      {data.statements.length === 0 ? (
        <p className="quiet">{words.none}</p>
      ) : (
        <section
          className="card table-card statement-list"
          aria-label={words.title}
          aria-busy={isPlaceholderData}
        >
          <table>
            <thead>
              <tr>
                <th>{activity.statement}</th>
                {orders.map((order) => (
                  <th key={order} className="number" aria-sort={order === sort ? 'descending' : undefined}>
                    <button
                      type="button"
                      title={`${words.sortBy}: ${words.columns[order]}`}
                      onClick={() => onChange({ sort: order })}
                    >
                      {words.columns[order]}
                      {order === sort && <span aria-hidden="true">&nbsp;↓</span>}
                    </button>
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>
              {data.statements.map((statement) => (
                <StatementRow
                  key={statement.id}
                  cluster={cluster}
                  search={search}
                  statement={statement}
                  orders={orders}
                />
              ))}
            </tbody>
          </table>
        </section>
      )}
      {!data.complete && <p className="quiet">{words.first(data.statements.length)}</p>}
      {data.statements.length > 0 && <p className="quiet">{words.legend}</p>}
    </>
  );
}

interface RowProps extends Omit<ListProps, 'onChange'> {
  readonly statement: StatementJson;
  readonly orders: readonly StatementOrder[];
}

function StatementRow({ cluster, search, statement, orders }: RowProps) {
  const { words, language } = useSettings();
  const { id, query, role, database, share, errors } = statement;
  return (
    <tr>
      <td className="statement-cell">
        <Link
          to="/clusters/$cluster"
          params={{ cluster: String(cluster) }}
          search={{ tab: 'statements', ...search, statement: id }}
          className="statement-text"
        >
          {inOrder(query) || id}
        </Link>
        <span className="statement-notes">
          <span className="quiet">{[database, role].filter(Boolean).join(' · ')}</span>
          {statement.reads_too_much && (
            <span className="with-mark flag warn">
              <Mark tone="warn" size={13} />
              {words.statements.readsTooMuch}
            </span>
          )}
        </span>
      </td>
      {orders.map((order) => (
        <td
          key={order}
          className={order === 'errors' && errors > 0 ? 'number failing' : 'number'}
          data-label={words.statements.columns[order]}
        >
          {figureText(statement, order, language)}
          {order === 'total' && (
            <span className="share" aria-hidden="true">
              <span style={{ width: `${String(share * 100)}%` }} />
            </span>
          )}
        </td>
      ))}
    </tr>
  );
}
