import {
  createRootRoute,
  createRoute,
  createRouter,
  lazyRouteComponent,
  type SearchSchemaInput,
} from '@tanstack/react-router';
import { statementSearch } from './data/activity.ts';
import { clusterTabs, type ClusterSearch } from './data/cluster-search.ts';
import { spans } from './data/series.ts';
import { NoPage } from './parts/notices.tsx';
import { Overview } from './screens/overview.tsx';
import { SignIn } from './screens/sign-in.tsx';
import { Shell } from './shell/shell.tsx';

type Given = Readonly<Record<string, unknown>> & SearchSchemaInput;

const textOf = (value: unknown): string | undefined =>
  typeof value === 'string' || typeof value === 'number' ? String(value) : undefined;

/** The state of a page is in its URL, so a link opens the same view. */
const rootRoute = createRootRoute({ component: Shell, notFoundComponent: NoPage });

const overviewRoute = createRoute({ getParentRoute: () => rootRoute, path: '/', component: Overview });

const signInRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: '/sign-in',
  component: SignIn,
});

const clusterRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: '/clusters/$cluster',
  component: lazyRouteComponent(() => import('./screens/cluster.tsx'), 'ClusterScreen'),
  validateSearch: (given: Given): ClusterSearch => {
    const tab = clusterTabs.find((name) => name === given['tab']);
    const [node, task, at] = [textOf(given['node']), textOf(given['task']), textOf(given['at'])];
    const hours = spans.find((span) => String(span) === textOf(given['hours']));
    return {
      ...(hours !== undefined && { hours }),
      ...(tab !== undefined && { tab }),
      ...(node !== undefined && { node }),
      ...(task !== undefined && { task }),
      ...(at !== undefined && { at }),
      ...statementSearch(given),
    };
  },
});

const jobsRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: '/jobs',
  component: lazyRouteComponent(() => import('./screens/jobs.tsx'), 'Jobs'),
  validateSearch: (given: Given): { readonly status?: string; readonly before?: number } => {
    const status = textOf(given['status']);
    const before = Number(given['before']);
    return { ...(status !== undefined && { status }), ...(before > 0 && { before }) };
  },
});

const jobRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: '/jobs/$job',
  component: lazyRouteComponent(() => import('./screens/job.tsx'), 'Job'),
});

const chooseRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: '/do',
  component: lazyRouteComponent(() => import('./screens/choose.tsx'), 'Choose'),
});

const orderRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: '/do/$type',
  component: lazyRouteComponent(() => import('./screens/order.tsx'), 'Order'),
  validateSearch: (given: Given): Readonly<Record<string, string>> =>
    Object.fromEntries(
      Object.entries(given).flatMap(([name, value]) => {
        const text = typeof value === 'object' ? JSON.stringify(value) : textOf(value);
        return text === undefined ? [] : [[name, text]];
      }),
    ),
});

const machinesRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: '/machines',
  component: lazyRouteComponent(() => import('./screens/machines.tsx'), 'Machines'),
});

/** Of a list with several pages. */
function listSearch(given: Given): { readonly show?: string; readonly before?: number } {
  const show = textOf(given['show']);
  const before = Number(given['before']);
  return { ...(show !== undefined && { show }), ...(before > 0 && { before }) };
}

const historyRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: '/history',
  component: lazyRouteComponent(() => import('./screens/history.tsx'), 'History'),
  validateSearch: listSearch,
});

const alarmsRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: '/alarms',
  component: lazyRouteComponent(() => import('./screens/alarms.tsx'), 'Alarms'),
  validateSearch: listSearch,
});

const managersRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: '/managers',
  component: lazyRouteComponent(() => import('./screens/managers.tsx'), 'Managers'),
});

/** Without quotes and escapes, because people read and type these URLs. */
function searchText(search: Readonly<Record<string, unknown>>): string {
  const pairs = Object.entries(search).flatMap(([name, value]) => {
    const text = textOf(value);
    return text === undefined ? [] : [[name, text]];
  });
  return pairs.length === 0 ? '' : `?${new URLSearchParams(pairs).toString()}`;
}

export const router = createRouter({
  basepath: '/console',
  parseSearch: (text) => Object.fromEntries(new URLSearchParams(text)),
  stringifySearch: searchText,
  routeTree: rootRoute.addChildren([
    overviewRoute,
    signInRoute,
    clusterRoute,
    jobsRoute,
    jobRoute,
    chooseRoute,
    orderRoute,
    machinesRoute,
    historyRoute,
    alarmsRoute,
    managersRoute,
  ]),
});

declare module '@tanstack/react-router' {
  interface Register {
    router: typeof router;
  }
}
