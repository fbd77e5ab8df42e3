/**
 * Variables that `npm run sanitize` sets for the tests: the libraries to preload into compute nodes, and the
 * directory for reports.
 */
export const preloadVariable = 'KLUSTER_TEST_PRELOAD';
export const reportsVariable = 'KLUSTER_TEST_REPORTS';

/** Environment for a compute node whose extension is built with sanitizers; empty in normal runs. */
export function sanitizerEnvironment(
  environment: Readonly<Record<string, string | undefined>>,
): Readonly<Record<string, string>> {
  const [preload, reports] = [environment[preloadVariable], environment[reportsVariable]];
  if (preload === undefined || reports === undefined) return {};
  // Exit status 0, because PostgreSQL would treat another one as a crash.
  // Each process reports the leaks of PostgreSQL when it ends. Finding their source lines would take most of the run.
  const address = [
    'detect_leaks=1',
    'exitcode=0',
    'abort_on_error=1',
    'symbolize=0',
    `log_path=${reports}/address`,
  ];
  const undefinedBehaviour = ['print_stacktrace=1', `log_path=${reports}/undefined`];
  return {
    LD_PRELOAD: preload,
    ASAN_OPTIONS: address.join(':'),
    UBSAN_OPTIONS: undefinedBehaviour.join(':'),
  };
}
