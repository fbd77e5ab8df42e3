/**
 * pg_dump gives a view that can only be defined after the rows a placeholder with one row of NULLs. It stays if the definition fails,
 * and cannot be dropped, because restored tables can have columns of its type.
 */

/** Every dump turns it off. */
const setting = 'check_function_bodies';

/**
 * Makes it an error to read the placeholder, except while a dump is loaded: its constraints and indexes get what PostgreSQL would give
 * them. Without OFFSET the planner would see that no NULL meets a reader's condition, and skip the error.
 */
export const unreadable = (placeholder: string): string =>
  `${placeholder.slice(0, -1)}\n  WHERE (CASE current_setting('${setting}') WHEN 'off' THEN 'true' ELSE 'logical_restore has not defined this view: see the job' END)::boolean OFFSET 0;`;
