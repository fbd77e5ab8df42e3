import { useQuery } from '@tanstack/react-query';
import type {
  StatementDetailJson,
  StatementJson,
  StatementOrder,
} from '../../../../src/base/client/index.ts';
import { statementOrders } from '../../../../src/base/core/api/statement-query.ts';
import { inOrder, statementQuery, type Period } from '../../data/activity.ts';
import { useSettings, useWords } from '../../data/settings.tsx';
import { valueText } from '../../parts/chart-scale.ts';
import { Loading, Notice, Problem } from '../../parts/notices.tsx';
import { Time } from '../../parts/time.tsx';
import { Gaps } from './gaps.tsx';
import { figureText, timeText } from './statement-figures.ts';

interface DetailProps {
  readonly cluster: number;
  readonly id: string;
  readonly since: Period | undefined;
}

/** One statement with its figures and its plan. */
export function StatementDetail({ cluster, id, since }: DetailProps) {
  const { activity, statements: words } = useWords();
  const { data, error } = useQuery(statementQuery(cluster, id, since));
  if (data === undefined) return error === null ? <Loading /> : <Problem error={error} />;
  const { statement } = data;
  return (
    <>
      <Gaps missing={data.missing} error={error} />
      <section className="card activity-card">
        <h2>{activity.statement}</h2>
        <pre className="sql-text">{inOrder(statement.query)}</pre>
        <dl className="fact-list">
          <dt>{activity.database}</dt>
          <dd>{statement.database}</dd>
          <dt>{activity.role}</dt>
          <dd>{statement.role}</dd>
          <dt>{words.nodes}</dt>
          <dd>{statement.compute_nodes.join(', ')}</dd>
          {statement.last_error !== null && (
            <>
              <dt>{words.lastError}</dt>
              <dd>{statement.last_error}</dd>
            </>
          )}
        </dl>
      </section>
      <Figures statement={statement} />
      <section className="card activity-card">
        <h2>{words.plan}</h2>
        <Plan detail={data} />
      </section>
    </>
  );
}

function Figures({ statement }: { readonly statement: StatementJson }) {
  const { words: all, language } = useSettings();
  const words = all.statements;
  const mean = (count: number): string => valueText(count / Math.max(1, statement.calls), 'count', language);
  const notes: Partial<Record<StatementOrder, string>> = {
    total: words.share(valueText(statement.share * 100, 'percent', language)),
    rows: words.perCall(mean(statement.rows)),
    rows_read: words.perCall(mean(statement.shard_rows_read)),
    round_trips: words.perCall(mean(statement.round_trips)),
  };
  return (
    <section className="card activity-card">
      <h2>{words.figures}</h2>
      <dl className="figure-tiles">
        {statementOrders.map((order) => (
          <div key={order}>
            <dt className="quiet">{words.columns[order]}</dt>
            <dd>
              <strong className="number">{figureText(statement, order, language)}</strong>
              <span className="quiet">{notes[order]}</span>
            </dd>
          </div>
        ))}
      </dl>
      {statement.reads_too_much && (
        <Notice tone="warn">
          {words.readsAdvice(mean(statement.shard_rows_read), mean(statement.rows))}
        </Notice>
      )}
      <p className="quiet">{words.legend}</p>
    </section>
  );
}

function Plan({ detail: { plan, values_hidden: isHidden } }: { readonly detail: StatementDetailJson }) {
  const { statements: words } = useWords();
  if (isHidden) return <Notice tone="info">{words.hidden}</Notice>;
  if (plan === null) return <p className="quiet">{words.noPlan}</p>;
  return (
    <>
      <p className="quiet">
        {words.planOrigin(timeText(plan.duration_ms), plan.compute_node ?? '?')}{' '}
        {plan.captured_at !== null && <Time at={plan.captured_at} />}
      </p>
      {plan.plan === null ? (
        <p className="quiet">{words.noPlan}</p>
      ) : (
        <pre className="sql-text">{inOrder(plan.plan)}</pre>
      )}
      {plan.example !== null && (
        <>
          <h3>{words.example}</h3>
          <pre className="sql-text">{inOrder(plan.example)}</pre>
        </>
      )}
    </>
  );
}
