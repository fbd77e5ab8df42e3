import { useQueryClient, type QueryClient } from '@tanstack/react-query';
import { createContext, useContext, useEffect, useState, type ReactNode } from 'react';
import type { EventJson, SignJson } from '../../../src/base/client/index.ts';
import { client } from './client.ts';
import { keys } from './queries.ts';

type News = EventJson | SignJson;

/** State of the event stream; `since` is a time on the clock of this page. */
export type Connection =
  { readonly state: 'connecting' | 'live' } | { readonly state: 'lost'; readonly since: number };

const Context = createContext<Connection>({ state: 'connecting' });
export const useConnection = (): Connection => useContext(Context);

/** In ms; the stream has a heartbeat every 2 s. After two missed ones, the connection counts as lost. */
const silenceMs = 4500;
const gatherMs = 120;

function topicsOf(event: News): readonly (readonly unknown[])[] {
  switch (event.type) {
    case 'beat':
      return [];
    case 'look':
      return [keys.topology];
    case 'job':
      return [keys.jobs, keys.job(event.job_id), keys.history, keys.topology];
    case 'step':
      return [keys.job(event.job_id), keys.jobs];
    case 'shard':
    case 'node':
      return [keys.topology, keys.history, keys.failovers];
    case 'comp':
    case 'machine':
    case 'cluster':
      return [keys.topology, keys.history];
  }
}

/** Reads the stream without end, and continues after interruptions. */
async function readStream(after: () => number | undefined, take: (news: News) => void, signal: AbortSignal) {
  while (!signal.aborted) {
    const last = after();
    try {
      for await (const news of client.events({ signal, ...(last !== undefined && { after: last }) }))
        take(news);
    } catch {
      // The stream is simply opened again. The next request of the page shows the error.
    }
    await new Promise((resolve) => setTimeout(resolve, 1000));
  }
}

/**
 * Browsers allow only six connections to a host for all tabs together. So one tab reads the stream and sends
 * the events to the others; when it is closed, another tab takes over. Pages from other machines without TLS
 * have no locks, so each has its own stream.
 */
function listen(take: (news: News) => void, signal: AbortSignal): void {
  let last: number | undefined;
  const receive = (news: News): void => {
    last = news.sequence ?? last;
    take(news);
  };
  if (!window.isSecureContext) {
    void readStream(() => last, receive, signal);
    return;
  }
  const tabs = new BroadcastChannel('kluster-events');
  tabs.addEventListener('message', ({ data }: MessageEvent<News>) => receive(data));
  signal.addEventListener('abort', () => tabs.close(), { once: true });
  const lead = (): Promise<void> =>
    readStream(
      () => last,
      (news) => {
        // oxlint-disable-next-line unicorn/require-post-message-target-origin -- that of a window, not of a channel
        tabs.postMessage(news);
        receive(news);
      },
      signal,
    );
  navigator.locks.request('kluster-events', { signal }, lead).catch(() => undefined);
}

/** Reloads the data that events are about. Several events in a short time cause one request. */
function rereader(queries: QueryClient): (news: News) => void {
  const waiting = new Map<string, readonly unknown[]>();
  let timer: ReturnType<typeof setTimeout> | undefined;
  const readAgain = (): void => {
    timer = undefined;
    for (const queryKey of waiting.values()) void queries.invalidateQueries({ queryKey });
    waiting.clear();
  };
  return (news) => {
    for (const topic of topicsOf(news)) waiting.set(JSON.stringify(topic), topic);
    if (waiting.size > 0) timer ??= setTimeout(readAgain, gatherMs);
  };
}

export function LiveProvider({ children }: { readonly children: ReactNode }) {
  const queries = useQueryClient();
  const [connection, setConnection] = useState<Connection>({ state: 'connecting' });
  useEffect(() => {
    const stop = new AbortController();
    let heardAt = Date.now();
    let isLost = false;
    const reread = rereader(queries);
    const take = (news: News): void => {
      heardAt = Date.now();
      reread(news);
      // Events may have been missed, so everything is read again.
      if (isLost) void queries.invalidateQueries();
      isLost = false;
      setConnection((before) => (before.state === 'live' ? before : { state: 'live' }));
    };
    listen(take, stop.signal);
    const timer = setInterval(() => {
      if (Date.now() - heardAt < silenceMs || isLost) return;
      isLost = true;
      setConnection({ state: 'lost', since: heardAt });
    }, 250);
    return () => {
      clearInterval(timer);
      stop.abort();
    };
  }, [queries]);
  return <Context value={connection}>{children}</Context>;
}
