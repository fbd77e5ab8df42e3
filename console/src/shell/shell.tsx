import { Link, Outlet, useRouterState } from '@tanstack/react-router';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { clusterHealthText, toneOf } from '../data/health.ts';
import { LiveProvider } from '../data/live.tsx';
import { sessionQuery } from '../data/queries.ts';
import { useWords } from '../data/settings.tsx';
import { needsSignIn } from '../data/signed-in.ts';
import { useTopology } from '../data/topology.ts';
import { Mark } from '../parts/mark.tsx';
import { SignIn } from '../screens/sign-in.tsx';
import { AlarmBadge } from './alarm-badge.tsx';
import { ConnectionBanner, ConnectionMark } from './connection.tsx';
import { Finder } from './finder.tsx';
import { SettingsMenu } from './settings-menu.tsx';

/** The frame around all pages, or only the sign-in page if the user must sign in. */
export function Shell() {
  const session = useQuery(sessionQuery);
  const path = useRouterState({ select: ({ location }) => location.pathname });
  if (path.endsWith('/sign-in')) return <Outlet />;
  if (needsSignIn(session.error)) return <SignIn />;
  return (
    <LiveProvider>
      <Frame />
    </LiveProvider>
  );
}

function Frame() {
  const words = useWords();
  const [isOpen, setOpen] = useState(false);
  return (
    <div className="shell">
      <a className="skip" href="#content">
        {words.nav.skip}
      </a>
      <header className="top">
        <button
          type="button"
          className="menu-button"
          aria-expanded={isOpen}
          aria-controls="navigation"
          onClick={() => setOpen(!isOpen)}
        >
          {words.nav.menu}
        </button>
        <Link to="/" className="brand">
          <svg width="26" height="26" viewBox="0 0 32 32" aria-hidden="true">
            <rect width="32" height="32" rx="7" className="brand-ground" />
            <path d="M16 8v7M16 15 8.500 22M16 15l7.500 7M16 15v8" className="brand-lines" />
            <circle cx="16" cy="8" r="3.200" />
            <circle cx="8" cy="23" r="3" />
            <circle cx="16" cy="23.500" r="3" />
            <circle cx="24" cy="23" r="3" />
          </svg>
          Kluster
        </Link>
        <Finder />
        <AlarmBadge />
        <ConnectionMark />
        <SettingsMenu />
      </header>
      <Navigation isOpen={isOpen} onChosen={() => setOpen(false)} />
      <main id="content" tabIndex={-1}>
        <ConnectionBanner />
        <Outlet />
      </main>
    </div>
  );
}

function Navigation({ isOpen, onChosen }: { readonly isOpen: boolean; readonly onChosen: () => void }) {
  const words = useWords();
  const { data } = useTopology();
  return (
    <nav id="navigation" className={isOpen ? 'side open' : 'side'} onClick={onChosen}>
      <Link to="/" activeOptions={{ exact: true }}>
        {words.nav.overview}
      </Link>
      <Link to="/alarms">{words.alarms.title}</Link>
      <Link to="/jobs">{words.nav.jobs}</Link>
      <Link to="/machines">{words.nav.machines}</Link>
      <Link to="/managers">{words.managers.title}</Link>
      <Link to="/history">{words.nav.history}</Link>
      <Link to="/do">{words.nav.order}</Link>
      {data !== undefined && data.clusters.length > 0 && <h2>{words.nav.clusters}</h2>}
      <div className="side-clusters">
        {data?.clusters.map((cluster) => (
          <Link
            key={cluster.cluster_id}
            to="/clusters/$cluster"
            params={{ cluster: String(cluster.cluster_id) }}
          >
            <Mark tone={toneOf(cluster.health)} size={14} />
            <span>{cluster.nick_name || cluster.cluster_name}</span>
            <span className="hidden">{clusterHealthText(cluster, words)}</span>
          </Link>
        ))}
      </div>
    </nav>
  );
}
