const highest = '18446744073709551615';

/**
 * What the statements of Kluster rely on, whatever the defaults of the server are. Any account may set these. Limits are
 * only raised. Compute nodes have their own list in `compute/src/remote/connections/connect.c`.
 */
const settings: Readonly<Record<string, string>> = {
  autocommit: '1',
  completion_type: "'NO_CHAIN'",
  transaction_isolation: "'REPEATABLE-READ'",
  // `quoteOption` relies on backslash escapes.
  sql_mode:
    "'STRICT_TRANS_TABLES,NO_ZERO_IN_DATE,NO_ZERO_DATE,ERROR_FOR_DIVISION_BY_ZERO,NO_ENGINE_SUBSTITUTION'",
  time_zone: "'+00:00'",
  lc_messages: "'en_US'",
  sql_select_limit: highest,
  max_join_size: highest,
  sql_big_selects: '1',
  sql_safe_updates: '0',
  sql_auto_is_null: '0',
  sql_quote_show_create: '1',
  max_execution_time: '0',
  foreign_key_checks: '1',
  unique_checks: '1',
  auto_increment_increment: '1',
  auto_increment_offset: '1',
  div_precision_increment: '4',
  default_storage_engine: "'InnoDB'",
  default_tmp_storage_engine: "'InnoDB'",
  old_alter_table: '0',
  group_concat_max_len: '16777216',
  max_sort_length: 'CAST(GREATEST(@@max_sort_length, 1024) AS UNSIGNED)',
  cte_max_recursion_depth: 'CAST(GREATEST(@@cte_max_recursion_depth, 1000) AS UNSIGNED)',
  // Idle sessions hold locks and snapshots.
  wait_timeout: 'CAST(GREATEST(@@wait_timeout, 28800) AS UNSIGNED)',
  net_read_timeout: 'CAST(GREATEST(@@net_read_timeout, 30) AS UNSIGNED)',
  net_write_timeout: 'CAST(GREATEST(@@net_write_timeout, 60) AS UNSIGNED)',
};

/** The first statement of every session. */
export const sessionSettings = `SET SESSION ${Object.entries(settings)
  .map(([name, value]) => `${name} = ${value}`)
  .join(', ')}`;
