import {
  isErrorName,
  KlusterError,
  type SqlFaultJson,
  type Violation,
} from '../core/errors/kluster-error.ts';
import { isJsonObject, type Json } from '../core/json.ts';

function violationOf(value: Json): Violation | undefined {
  if (!isJsonObject(value)) return undefined;
  const { field, rule, code, value: shown } = value;
  if (typeof field !== 'string' || typeof rule !== 'string' || typeof code !== 'number') return undefined;
  return { field, rule, code, value: typeof shown === 'string' ? shown : undefined };
}

function sqlFaultOf(value: Json | undefined): SqlFaultJson | undefined {
  if (!isJsonObject(value)) return undefined;
  const { sqlstate, message, detail, hint, position } = value;
  if (typeof sqlstate !== 'string' || typeof message !== 'string') return undefined;
  return {
    sqlstate,
    message,
    detail: typeof detail === 'string' ? detail : null,
    hint: typeof hint === 'string' ? hint : null,
    position: typeof position === 'number' ? position : null,
  };
}

function parsed(text: string): Json | undefined {
  try {
    return JSON.parse(text) as Json;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/**
 * Converts an application/problem+json response to an error; `manager_unreachable` if it has another format.
 */
export function problemError(url: string, status: number, text: string): KlusterError {
  const problem = parsed(text);
  if (!isJsonObject(problem) || !isErrorName(problem['kind'])) {
    const said = text.slice(0, 200);
    return new KlusterError(
      'manager_unreachable',
      `${url} answers HTTP ${String(status)}, but is not a manager: ${said}`,
    );
  }
  const { kind, detail, code, violations } = problem;
  return new KlusterError(kind, typeof detail === 'string' ? detail : '', {
    ...(typeof code === 'number' ? { code } : {}),
    sql: sqlFaultOf(problem['sql']),
    violations: (Array.isArray(violations) ? violations : [])
      .map(violationOf)
      .filter((violation) => violation !== undefined),
  });
}
