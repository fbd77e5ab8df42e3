import type { StatementJson, StatementOrder } from '../../../../src/base/client/index.ts';
import { millisecondsText } from '../../../../src/features/activity/core/activity-text.ts';
import type { Language } from '../../data/settings.tsx';
import { valueText } from '../../parts/chart-scale.ts';

export const timeText = (milliseconds: number | null): string =>
  milliseconds === null ? '–' : millisecondsText(milliseconds);

/** The figure of a statement by which an order sorts. */
export function figureText(statement: StatementJson, order: StatementOrder, language: Language): string {
  const count = (value: number): string => valueText(value, 'count', language);
  switch (order) {
    case 'total':
    case 'p50':
    case 'p99':
    case 'max':
      return timeText(statement[`${order}_ms`]);
    case 'rows_read':
      return `${statement.shard_rows_estimated ? '~' : ''}${count(statement.shard_rows_read)}`;
    case 'calls':
    case 'errors':
    case 'rows':
    case 'round_trips':
      return count(statement[order]);
  }
}
