import { QueryClient, QueryClientProvider } from '@tanstack/react-query';
import { RouterProvider } from '@tanstack/react-router';
import { StrictMode, Suspense } from 'react';
import { createRoot } from 'react-dom/client';
import { KlusterError } from '../../src/base/client/index.ts';
import { SettingsProvider } from './data/settings.tsx';
import { router } from './router.tsx';
import './style.css';

const queries = new QueryClient({
  defaultOptions: {
    queries: {
      // Events tell when data have changed (`data/live.tsx`).
      staleTime: 30_000,
      refetchOnWindowFocus: false,
      retry: (failures, error) =>
        failures < 3 && error instanceof KlusterError && error.kind === 'manager_unreachable',
    },
  },
});

/**
 * After an update of the manager, the files of the console have new names. The page is then reloaded once.
 */
const reloadedAt = 'kluster.reloaded';
window.addEventListener('vite:preloadError', () => {
  if (Date.now() - Number(sessionStorage.getItem(reloadedAt) ?? 0) < 60_000) return;
  sessionStorage.setItem(reloadedAt, String(Date.now()));
  window.location.reload();
});

const root = document.querySelector('#root');
if (root === null) throw new Error('the page has no root');
createRoot(root).render(
  <StrictMode>
    <Suspense>
      <SettingsProvider>
        <QueryClientProvider client={queries}>
          <RouterProvider router={router} />
        </QueryClientProvider>
      </SettingsProvider>
    </Suspense>
  </StrictMode>,
);
